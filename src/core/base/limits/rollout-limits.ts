export const rolloutLimits = {
  /** Waves of one rollout. Protects the size of specs. */
  waves: 16,
  /** Pinned sites of one application or service. Protects the size of snapshots and messages. */
  pins: 200,
  /** Failed and skipped sites in a region's report; a wave waits for the rest. Protects its link. */
  siteOutcomes: 100,
  /** Times that the progress of one soak is stored. Protects the disk. */
  soakCheckpoints: 20,
  /** Maintenance windows of one Site. Protects the size of snapshots. */
  maintenanceWindows: 14,
} as const;
