/** The limits of live migrations. They are part of `limits`. */
export const migrationLimits = {
  /** Time without progress in a live migration. Protects both nodes from a broken link. */
  migrationSilenceMs: 30_000,
  /** Time for each step while the guest is paused. Protects its users from a long outage. */
  migrationPausedStepMs: 10_000,
  /**
   * Passes that copy the guest's changed memory. Protects the link from a guest that writes faster
   * than the link can transfer.
   */
  migrationPasses: 50,
} as const;
