export const recoveryLimits = {
  /** The characters of one held child's inventory. Protects the memory of its parent. */
  inventoryLength: 32 * 1024 * 1024,
  /**
   * Instances of one service that a held child keeps beyond twice the service's count, in case the
   * service was scaled after the backup. Protects the CPU of its parent.
   */
  surplusInstances: 32,
  /** Differences that a review lists for one held child. Protects the size of the response. */
  childDifferences: 1_000,
  /** Refused machines that a restored orchestrator lists. Protects its memory. */
  unknownMembers: 1_000,
  /** The manifest or the state in a backup. Protects the memory of `tendril restore`. */
  backupDocumentBytes: 500 * 1024 * 1024,
  /** The disk space that a scheduled backup leaves free. Protects the services on that disk. */
  backupFreeBytes: 256 * 1024 * 1024,
} as const;
