/** The limits of steps, lists, policy modules and rebalancing. They are a part of limits.ts. */
export const placementLimits = {
  /** Children or instances that one step looks at. Protects heartbeats, which wait for it. */
  recordsPerStep: 1_000,
  /** Characters of a snapshot that one step writes. Protects heartbeats, which wait for it. */
  snapshotPartLength: 128 * 1024,
  /** Items in one page of a list. Protects heartbeats, which wait while it is chosen. */
  pageItems: 1_000,
  /** Time in which lists are written without a pause. Protects heartbeats, which wait for it. */
  listPartMs: 2,
  /** The file of a policy module. Protects the memory of the orchestrator. */
  policyModuleBytes: 1024 * 1024,
  /** Time for Node to start the process of a policy module. Protects waiting placements. */
  policyModuleStartMs: 10_000,
  /** Time for a policy module to load and to answer. Protects waiting placements. */
  policyModuleTimeoutMs: 2_000,
  /** The memory of the process of a policy module. Protects the machine of the orchestrator. */
  policyModuleMemoryBytes: 256 * 1024 * 1024,
  /**
   * What a policy module prints and returns for one question. Protects the memory of the
   * orchestrator. The scores of `children` candidates fit.
   */
  policyModuleOutputBytes: 1024 * 1024,
  /** Answers of a policy module that an orchestrator keeps. Protects its memory. */
  policyModuleAnswers: 128,
  /** Moves of one `tendril rebalance`. Protects the nodes from too many starts at once. */
  rebalanceMoves: 1_000,
  /** Candidates that one plan of `tendril rebalance` compares. Protects the orchestrator's CPU. */
  rebalanceComparisons: 100_000,
  /** Time for all answers of a policy module in one plan. Protects the waiting client. */
  rebalanceTimeoutMs: 4_000,
} as const;
