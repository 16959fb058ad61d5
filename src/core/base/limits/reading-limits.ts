/** The limits of the history of nodes, clusters and services. They are part of `limits`. */
export const readingLimits = {
  /** Instances whose use one child reports. Protects its link. The others are not counted. */
  instanceReadings: 2_000,
  /**
   * Services with a history at one orchestrator, and as many clusters. Protects its memory: each
   * takes 14 kB for a day. The others have only their present use, in `/metrics`.
   */
  readingHistories: 1_000,
} as const;
