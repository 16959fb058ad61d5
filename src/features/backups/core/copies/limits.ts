export const copyLimits = {
  /**
   * Bytes of a backup in one request. Protects the memory of the orchestrators that relay it.
   * @internal
   */
  copyChunkBytes: 512 * 1024,
  /** Concurrent backup requests of one child. Protects the memory of its parent. */
  copyRequestsPerChild: 128,
  /** Unfinished S3 requests of one type that a site may have given up. Protects memory. */
  abandonedCopyRequests: 16,
  /** The size of one file in a backup store. Protects uploads to S3, which have this limit. */
  copyFileBytes: 5 * 1024 ** 3,
  /** The size of the file list of one copy. Protects the memory of a backup store. */
  copyListBytes: 4 * 1024 ** 2,
  /** The size of the record of one copy. Protects the memory of a backup store. */
  copyRecordBytes: 128 * 1024,
  /** Incomplete files that a backup store keeps for one site. Protects the orchestrator's disk. */
  partialCopyFiles: 128,
  /** How long a backup store keeps an upload that is not continued. Protects its space. */
  abandonedUploadMs: 7 * 86_400_000,
  /** Files of one site in a backup store. Protects the memory that listing them takes. */
  storedFilesPerSite: 200_000,
  /** Sites without a Site resource that share one backup quota. Protects listings. */
  sitesPerBackupQuota: 256,
  /** A backup store leaves a fifth of its disk free, up to this size. Protects other data. */
  backupStoreFreeBytes: 2 * 1024 ** 3,
  /** Nodes that are asked for the peer copies of an application. Protects large sites. */
  backupPeers: 16,
  /** How long a restore lets a child read a snapshot. Protects the data of other sites. */
  copyGrantMs: 86_400_000,
} as const;
