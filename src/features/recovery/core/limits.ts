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
  /** The size up to which pushed images may grow a backup in a store or a file. Protects disks. */
  imagesInStoreBytes: 2 * 1024 ** 3,
  /** The same for a backup at a member, which gets it whole after each change. Protects links. */
  imagesInMemberBytes: 4 * 1024 ** 2,
  /** The size of a backup at a member. Protects its disk and its link. */
  memberBackupBytes: 256 * 1024 ** 2,
  /** A member that keeps backups leaves a tenth of its disk free, up to this size. */
  memberFreeBytes: 1024 ** 3,
  /** Members that keep the backups of one orchestrator. Protects the time of a backup. */
  backupKeepers: 8,
  /** Missing images that a status names. Protects the log. A backup's manifest names all. */
  namedMissingImages: 20,
} as const;
