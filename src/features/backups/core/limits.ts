export const backupLimits = {
  /** Volumes, or host folders, in one snapshot. Protects the size of its record. */
  snapshotFolders: 256,
  /** Repository files that one copy of a snapshot lists. Protects the memory of a store. */
  snapshotFiles: 20_000,
  /** Snapshots in one response. Protects the memory of an orchestrator. */
  listedSnapshots: 5_000,
  /** How long a snapshot may freeze an application. Protects the application's users. */
  freezeMs: 120_000,
  /** The same for a snapshot under the default policy. */
  defaultFreezeMs: 10_000,
  /** What default copies may send in a month over a link without a budget. Protects LTE plans. */
  monthlyAllowanceBytes: 200_000_000,
  /** How long `backup.command` may run. Protects the next snapshots from a command that hangs. */
  backupCommandMs: 3_600_000,
  /** Snapshots, restores and verifications that a node remembers. Protects its memory. */
  volumeJobs: 64,
  /** Jobs of one application that run or wait on a node. Protects the node's memory. */
  runningVolumeJobs: 4,
  /**
   * Uncompressed size of a chunk of an import. Protects a slow link from large retries. @internal
   */
  importChunkBytes: 512 * 1024,
  /** How long an import waits for its next chunk. Protects the disk from an abandoned import. */
  importSilenceMs: 120_000,
} as const;
