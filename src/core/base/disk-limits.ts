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
} as const;
