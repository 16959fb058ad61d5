export const rolloutLimits = {
  /** Waves of one rollout. Protects the size of specs. */
  waves: 16,
  /** Maintenance windows of one Site. Protects the size of snapshots. */
  maintenanceWindows: 14,
} as const;
