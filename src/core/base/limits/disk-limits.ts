/** Limits for a disk that fills up (ADR 0050). */
export const diskLimits = {
  /**
   * Disk space that an orchestrator sets aside, in addition to the size of its log. Protects its
   * start and deletions on a full disk.
   */
  reserveMinBytes: 8 * 1024 * 1024,
  /** The largest such reserve. Protects the space of services. */
  reserveMaxBytes: 256 * 1024 * 1024,
  /** With fewer free inodes than this, a disk counts as full. Protects against many empty files. */
  freeInodesMin: 64,
  /**
   * A disk is low when its free space is below a tenth of its size, capped at this value. The node
   * then stops workloads that grow beyond their limit. Protects the log and the other services.
   */
  lowDiskMaxBytes: 512 * 1024 * 1024,
  /** The longest grace period for such a stop. Protects against a program that keeps writing. */
  diskStopGraceMs: 10_000,
  /** Time to measure one folder. Protects the checks of the other instances. */
  diskMeasureMs: 120_000,
  /** Disk quotas of namespaces that a child knows. Protects its memory. */
  diskQuotas: 2_000,
} as const;
