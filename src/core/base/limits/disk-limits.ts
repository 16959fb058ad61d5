/** Limits for a disk that fills up (ADR 0039). */
export const diskLimits = {
  /**
   * Disk space that an orchestrator reserves, in addition to the size of its log. Protects its
   * ability to start and to process deletions when the disk is full.
   */
  reserveMinBytes: 8 * 1024 * 1024,
  /**
   * Maximum disk space that an orchestrator reserves for a full disk. Protects the space available
   * to services.
   */
  reserveMaxBytes: 256 * 1024 * 1024,
  /** With fewer free inodes than this, a disk counts as full. Protects against many empty files. */
  freeInodesMin: 64,
  /**
   * A disk is low when its free space is below a tenth of its size, capped at this value. The node
   * then stops workloads that grow beyond their limit. Protects the log and the other services.
   */
  lowDiskMaxBytes: 512 * 1024 * 1024,
  /**
   * Maximum grace period for a workload that is stopped because the disk is low. Protects against a
   * program that keeps writing.
   */
  diskStopGraceMs: 10_000,
  /**
   * Time allowed for measuring the size of one folder. Protects the disk checks of other instances
   * from delay.
   */
  diskMeasureMs: 120_000,
  /** Namespace disk quotas that a child stores. Protects its memory. */
  diskQuotas: 2_000,
} as const;
