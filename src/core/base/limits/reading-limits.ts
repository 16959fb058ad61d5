/** The limits of the history of nodes, clusters and services. They are part of `limits`. */
export const readingLimits = {
  /** Instances whose use one child reports. Protects its link. The others are not counted. */
  instanceReadings: 2_000,
  /**
   * Services with a history at one orchestrator, and as many clusters. Protects its memory: each
   * takes 14 kB for a day. The others have only their present use, in `/metrics`.
   */
  readingHistories: 1_000,
  /**
   * How long the use of CPU, memory and disk is remembered. Protects the memory of the leader: 30
   * days take 130 kB for each node.
   */
  retentionMs: 30 * 86_400_000,
  /** The longest time in a cleanup policy. Protects users from typing errors. */
  cleanupMs: 365 * 86_400_000,
} as const;
