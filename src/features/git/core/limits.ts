/** The limits of Git sources. */
export const gitLimits = {
  /** Git sources of one orchestrator. Protects the CPU of its leader. */
  gitSources: 200,
  /** Git sources of one namespace. Protects the other namespaces. */
  gitSourcesPerNamespace: 50,
  /** Git sources that sync at once; a namespace or user gets half. Protects the leader's memory. */
  gitSyncs: 4,
  /** New commits and errors that the Git sources of a namespace log at once. Protects the log. */
  gitRecords: 100,
  /** The pause between the syncs of a namespace that has reached `gitRecords`. Protects the log. */
  gitRecordMs: 10_000,
  /** The shortest time between two polls of a Git source. Protects against floods of webhooks. */
  gitPollGapMs: 1_000,
  /** How long a Git server may take to list its refs. Protects the other sources. */
  gitPollMs: 30_000,
  /** How long fetching and applying one commit may take. Protects the other sources. */
  gitSyncMs: 300_000,
  /** The compressed size of one commit with all of its files. Protects the leader's disk. */
  gitPackBytes: 128 * 1024 * 1024,
  /** The memory of each process that reads a repository. Protects against compression bombs. */
  gitMemoryBytes: 512 * 1024 * 1024,
  /** The files in the folder of a Git source, uncompressed. Protects the leader's memory. */
  gitFolderBytes: 32 * 1024 * 1024,
  /** Files and folders in the folder of a Git source. Protects the leader's disk. */
  gitFolderEntries: 5_000,
  /** A list of refs, files or commits that `git` prints. Protects the leader's memory. */
  gitListBytes: 2 * 1024 * 1024,
  /** How far back a branch is searched for its last applied commit. Protects the leader's link. */
  gitHistoryCommits: 1_000,
  /** The host keys or certificates of a Git source. Protects the size of snapshots. */
  gitTrustLength: 16 * 1024,
  /** A URL, ref or path of a Git source. Protects the size of snapshots. */
  gitFieldLength: 500,
  /** The files or profiles that a Git source lists. Protects the size of snapshots. */
  gitListedItems: 16,
} as const;
