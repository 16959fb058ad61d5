/** The limits of volumes. They are part of `limits`. */

export const volumeLimits = {
  /** Volumes of one service. Protects the log and the messages to nodes. */
  volumes: 32,
  /**
   * Instances of one orchestrator whose volumes are kept, including instances of deleted services.
   * Protects the orchestrator's memory and snapshots.
   */
  volumeSets: 10_000,
  /** Volumes of one service at one child, including earlier ones. Protects the snapshots. */
  ownedVolumes: 128,
  /** Volumes of all instances in one namespace. Protects the orchestrator's memory. */
  namespaceVolumes: 100_000,
  /** Services that a shared volume remembers as its users. Protects the size of snapshots. */
  volumeUsers: 64,
  /** Volumes that one node or cluster reports. Protects the memory and the log of its parent. */
  reportedVolumes: 1_024,
  /** Characters in the host folders that one child reports. Protects its messages and the log. */
  reportedFoldersLength: 32_768,
  /**
   * Size of the volume reports in one log entry, as JSON. Protects `logEntryBytes`. Only a hostile
   * child exceeds it alone, and its reports are ignored. @internal
   */
  volumeEntryBytes: 3 * 1024 * 1024,
  /**
   * Volumes or instances listed in the error when a removal or a drain is refused. Protects the
   * size of the response.
   */
  consentDetails: 50,
  /** Attempts to change keys of a resource that others keep changing. Protects the log. */
  keyChangeAttempts: 20,
  /**
   * Subfolders that a node searches to find out whether a host folder contains any file. Protects
   * its disk.
   */
  searchedSubfolders: 64,
  /** How long a node waits for a volume or a host folder. Protects its other services. */
  hostFolderTimeoutMs: 10_000,
  /** How long a node may measure one folder. Protects the sizes of its other volumes. */
  volumeMeasureMs: 1_800_000,
  /** Unmounted data that one assignment names. Protects the messages to nodes. */
  unmountedData: 32,
  /** Paths at which a node reports that data was last mounted. Protects its messages. */
  dataPaths: 8,
  /** Length of such a path. A longer one is not compared with new storage. Protects the log. */
  dataPathLength: 256,
  /** Other names that data is remembered under. Protects the size of snapshots. */
  dataAliases: 4,
  /** Migrations of one application that its data remembers. Protects the record of a snapshot. */
  dataReleases: 16,
  /** Completed programs of a migration that its data remembers. Protects the same record. */
  completedMigrations: 32,
  /** Volume ids in one assignment. Protects the messages to a cluster with many nodes. */
  assignedVolumeIds: 256,
  /**
   * Removed children whose volume ids are kept in case they rejoin. Protects the size of snapshots.
   */
  formerVolumeHolders: 1_024,
  /** Length of the reason for a failed backup. Protects the log, which has one for each volume. */
  backupProblemLength: 256,
  /** Schedules, or exempt data, in the backup policy of an application. Protects its messages. */
  backupOrderItems: 1_024,
  /** The largest `backup.keep`. Protects the disk of a node, and the size of listings. */
  keptSnapshots: 500,
  /**
   * How long a snapshot or a restore waits for other users of the data. Protects an application
   * from staying half stopped.
   */
  volumeHoldWaitMs: 300_000,
} as const;
