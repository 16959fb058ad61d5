export const rolloutLimits = {
  /** Waves of one rollout. Protects the size of specs. */
  waves: 16,
  /**
   * Characters in the selectors of all waves of one rollout. Protects the CPU, because each check
   * of the rollout matches them against every site.
   */
  waveSelectorsLength: 4_096,
  /**
   * Sites and instances that the checks of rollouts examine in one tick; the other rollouts follow
   * in later ticks. Protects heartbeats and requests, which wait for the tick. @internal
   */
  rolloutRecordsPerTick: 10_000,
  /**
   * Size of the paths of one child's undeclared sites in each list that a rollout stores. Protects
   * the log and snapshots from a child that invents sites. About 500 ordinary paths fit.
   */
  undeclaredPathBytes: 8 * 1024,
  /** The largest `update.maxLock`. Protects updates from a lock that is never released. */
  maxLockMs: 24 * 3_600_000,
  /**
   * How long an update lock delays an automatic rollback, or a removal that is no update. Protects
   * a site from a failing program.
   */
  urgentLockMs: 30_000,
  /**
   * Time without its orchestrator after which a node reopens closed update locks. Protects programs
   * from an update that cannot continue.
   */
  lockReopenMs: 60_000,
  /** Characters in the reason for an update lock. Protects the size of reports. */
  lockReasonLength: 80,
  /** Pinned sites of one application or service. Protects the size of snapshots and messages. */
  pins: 200,
  /** Failed and skipped sites in a region's report. Protects its link. Others look pending. */
  siteOutcomes: 100,
  /** Times that the progress of one soak is stored. Protects the disk. @internal */
  soakCheckpoints: 20,
  /** Maintenance windows of one Site. Protects the size of snapshots. */
  maintenanceWindows: 14,
} as const;
