/**
 * Limits on the work done in one orchestrator step, and on lists, policy modules and rebalancing.
 * They are part of `limits`.
 */
export const placementLimits = {
  /**
   * Children or instances that one step examines. Protects heartbeats, which wait for the step.
   * @internal
   */
  recordsPerStep: 1_000,
  /**
   * Characters of a snapshot that one step writes. Protects heartbeats, which wait for the step.
   * @internal
   */
  snapshotPartLength: 128 * 1024,
  /** Items in one page of a list. Protects heartbeats, which wait while the page is selected. */
  pageItems: 1_000,
  /**
   * Time spent writing a list before yielding to other work. Protects heartbeats, which wait
   * meanwhile. @internal
   */
  listPartMs: 2,
  /** Size of a policy module's file. Protects the memory of the orchestrator. */
  policyModuleBytes: 1024 * 1024,
  /** Time for Node to start the process of a policy module. Protects waiting placements. */
  policyModuleStartMs: 10_000,
  /** Time for a policy module to load and to respond. Protects waiting placements. */
  policyModuleTimeoutMs: 2_000,
  /** Memory that the process of a policy module may use. Protects the orchestrator's machine. */
  policyModuleMemoryBytes: 256 * 1024 * 1024,
  /**
   * Size of what a policy module prints and returns for one query. Protects the memory of the
   * orchestrator. It is large enough for one score per child, up to the `children` limit.
   */
  policyModuleOutputBytes: 1024 * 1024,
  /** Responses of a policy module that an orchestrator caches. Protects its memory. @internal */
  policyModuleResponses: 128,
  /** The highest priority of a service. */
  priority: 1_000,
  /** Instances that one instance may displace. Protects the size of an assignment. */
  preemptionVictims: 256,
  /** Sets of victims that are compared on one node. Protects the orchestrator's CPU. */
  preemptionSearchSteps: 2_000,
  /** Priorities for which a group reports its reclaimable capacity. Protects the uplink. */
  reclaimableLevels: 3,
  /** Moves of one `tendril rebalance`. Protects the nodes from too many starts at once. */
  rebalanceMoves: 1_000,
  /** Candidates that one plan of `tendril rebalance` compares. Protects the orchestrator's CPU. */
  rebalanceComparisons: 100_000,
  /**
   * Total time for all responses of a policy module in one rebalancing plan. Protects the waiting
   * client.
   */
  rebalanceTimeoutMs: 4_000,
} as const;
