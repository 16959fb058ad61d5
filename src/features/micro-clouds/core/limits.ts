/** The limits of clusters that are formed from free nodes. */
export const formationLimits = {
  /** Topologies of one orchestrator. Protects its memory and its snapshots. */
  topologies: 100,
  /**
   * Nodes per formed cluster. Bounds the size of a formation, which every member receives in full.
   */
  formationMembers: 250,
  /** Clusters in a topology file of constellations. Protects the CPU during its conversion. */
  convertedClusters: 1_000,
  /** Scaling policies of one orchestrator. Protects the CPU of the leader. */
  scalingPolicies: 100,
  /**
   * The longest period of high or low load that a policy may require before scaling. Protects users
   * from typos.
   */
  scalingWindowMs: 86_400_000,
  /**
   * How far one report of a formed cluster can advance the numbers of formations after a restore.
   * Protects them from overflowing. @internal
   */
  formationNumberJump: 100_000,
  /** Finished operations that an orchestrator keeps. Bounds the size of its snapshots. */
  operations: 200,
  /** Steps recorded per operation. Bounds the size of snapshots. */
  operationSteps: 200,
} as const;
