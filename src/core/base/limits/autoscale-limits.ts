/** Limits on autoscaled services. They are part of `limits`. */
export const autoscaleLimits = {
  /** The longest `upAfter` and `downAfter` of `autoscale`. Protects users from typing errors. */
  autoscaleWindowMs: 3_600_000,
  /** How often undone scale-downs double `downAfter`. Protects capacity from long holds. */
  autoscaleReversals: 3,
  /** The highest load that a node reports for an instance. Protects the sums at its site. */
  reportedLoad: 1_000_000,
  /**
   * Sites whose scaling is reported and shown for one service, those that need attention first.
   * Protects the link of a region.
   */
  scalingGroups: 100,
} as const;
