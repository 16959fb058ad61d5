/** The limits of `tendril plan`. */
export const planLimits = {
  /** Plans that a replica computes at a time for users, and for its parent. Protects its memory. */
  concurrentPlans: 2,
  /** The time for one plan. Protects it from the timeout of a replica that forwards it. */
  planMs: 28_000,
  /** The time for all calls to a site. Protects the plan from a site that does not respond. */
  planSiteMs: 10_000,
  /** The size of a site's response, which is parsed without a break. Protects heartbeats. */
  planSiteBytes: 512 * 1024,
  /** Responses and reports of a site in one pass. Each costs a tick. Protects the plan's time. */
  planSiteTicks: 200,
  /** The share by which the three limits above grow for each site and instance in a child. */
  planGrowth: 0.05,
  /** Retries of a call to a site that is busy. Protects the plan's time. */
  planRetries: 3,
  /** Open calls of one plan. Protects the streams for logs and debugging. @internal */
  planCalls: 64,
  /** Images that one plan measures at a time. Protects registries. @internal */
  planImages: 4,
  /** The time for which a plan computes without a break. Protects heartbeats. @internal */
  planSliceMs: 10,
  /** Instances in a state that is copied, which cannot be interrupted. Protects heartbeats. */
  planInstances: 20_000,
  /**
   * Turns in which the children of an orchestrator get a version. Protects the plan's time, because
   * each turn is a round trip. With more children, more than `update.maxParallel` share a turn.
   */
  planTurns: 25,
  /** Messages for one child, and reports from it. Protects the parent from a hostile child. */
  planMessages: 1_000,
  /** Changes, problems or downloads of one site. Protects the parent's memory. */
  planSiteItems: 1_000,
  /** The virtual time that a rehearsal covers. Protects it from absurd times in reports. */
  planHorizonMs: 366 * 24 * 3_600_000,
} as const;
