/** The limits of `tendril plan`. */
export const planLimits = {
  /** Plans that one replica computes at a time. Protects its memory. */
  concurrentPlans: 2,
  /** The time for one plan. A replica that forwards the request gives up soon after this. */
  planMs: 28_000,
  /** The time for one call to a site. Protects the plan from a site that does not respond. */
  siteCallMs: 10_000,
  /** Open calls of one plan. Protects the streams for logs and debugging. */
  concurrentCalls: 64,
  /** Images that one plan measures at a time. Protects registries. */
  concurrentImages: 4,
  /** The time for which a plan computes without a break. Protects heartbeats. */
  sliceMs: 10,
  /** Instances in a state that is copied, which cannot be interrupted. Protects heartbeats. */
  copiedInstances: 20_000,
  /**
   * Turns in which the children of an orchestrator get a version. Protects the plan's time, because
   * each turn is a round trip. With more children, more than `update.maxParallel` share a turn.
   */
  turns: 25,
  /** Messages for one child, and reports from it. Protects the parent from a hostile child. */
  messages: 1_000,
  /** Changes, problems or downloads of one site. Protects the parent's memory. */
  itemsPerSite: 1_000,
  /** The virtual time that a rehearsal covers. */
  horizonMs: 366 * 24 * 3_600_000,
} as const;
