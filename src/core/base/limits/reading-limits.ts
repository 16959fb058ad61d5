/** Limits on the usage history of nodes, clusters and services. They are part of `limits`. */
export const readingLimits = {
  /**
   * Instances whose resource usage one child reports; further instances are not counted. Protects
   * the child's link.
   */
  instanceReadings: 2_000,
  /**
   * Services with a usage history at one orchestrator; the same limit applies to clusters. Protects
   * the orchestrator's memory: each history takes 14 kB per day. For the rest, only the current
   * usage is available, in `/metrics`.
   */
  readingHistories: 1_000,
  /**
   * How long CPU, memory and disk usage is kept. Protects the memory of the leader: 30 days take
   * 130 kB for each node.
   */
  retentionMs: 30 * 86_400_000,
  /** The longest duration in a cleanup policy. Protects users from typing errors. */
  cleanupMs: 365 * 86_400_000,
} as const;
