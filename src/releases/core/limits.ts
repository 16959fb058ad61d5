/** The limits of the history of an application, or of a service outside one. */

export const releaseLimits = {
  /** Releases in a history. Protects the size of snapshots. */
  releases: 100,
  /** Rollbacks, restarts and changes of settings in a history. Protects the size of snapshots. */
  otherChanges: 100,
  /** The latest releases, whose images and artifacts are kept. Protects the disk. */
  releasesWithFiles: 10,
  /**
   * Total size of the manifests in a history. Older releases stay listed, but cannot be restored.
   * Protects the size of snapshots.
   */
  manifestBytes: 4 * 1024 * 1024,
} as const;
