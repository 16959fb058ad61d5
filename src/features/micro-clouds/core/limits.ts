/** The limits of clusters that are formed from free nodes: a part of limits.ts. */
export const formationLimits = {
  /** Topologies of one orchestrator. Protects its memory and its snapshots. */
  topologies: 100,
  /**
   * Nodes of one formed cluster. Protects the size of formations, which each member gets as a
   * whole.
   */
  formationMembers: 250,
  /** Scaling policies of one orchestrator. Protects the CPU of the leader. */
  scalingPolicies: 100,
  /**
   * The longest time of high or low load before a cluster changes. Protects users from a typing
   * error.
   */
  scalingWindowMs: 86_400_000,
  /** Finished operations that an orchestrator remembers. Protects the size of its snapshots. */
  operations: 200,
  /** Steps that an operation remembers. Protects the size of snapshots. */
  operationSteps: 200,
} as const;
