export const rolloutLimits = {
  /** Waves of one rollout. Protects the size of specs. */
  waves: 16,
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
  /** Times that the progress of one soak is stored. Protects the disk. */
  soakCheckpoints: 20,
  /** Maintenance windows of one Site. Protects the size of snapshots. */
  maintenanceWindows: 14,
} as const;
