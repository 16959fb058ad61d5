/** Limits of artifacts (ADR 0034). */
export const artifactLimits = {
  /** Artifacts of one orchestrator. Protects its memory and its snapshots. */
  artifacts: 1_000,
  /** Objects of one orchestrator. Protects its memory and its snapshots. */
  objects: 10_000,
  /** Objects that one request sets. Protects the log, and other requests, which wait for it. */
  objectsPerRequest: 1_000,
  /**
   * Copies of upstream objects that a cluster or a node saves. Protects its memory and its disk.
   */
  objectCopies: 10_000,
  /**
   * Total size of the copies of upstream objects that are never evicted. Protects the disk space
   * that artifacts need.
   */
  objectCopyBytes: 2 * 1024 ** 3,
  /** Size of the file list of an artifact. Protects the memory of every process that reads it. */
  artifactListBytes: 4 * 1024 * 1024,
  /**
   * Total size of the cached files that nothing on the machine uses any more. Protects the
   * machine's disk.
   */
  blobCacheBytes: 4 * 1024 ** 3,
  /**
   * Minimum time for which an uploaded file is kept. Protects long uploads, because an artifact is
   * named only once all of its files have arrived.
   */
  blobKeptMs: 3_600_000,
  /**
   * Disk space that artifacts leave free. Protects the log of an orchestrator, and the other
   * programs of the machine.
   */
  diskReserveBytes: 256 * 1024 * 1024,
  /** Copies of one artifact with different modes or owners on a node. Protects its disk. */
  artifactCopies: 16,
  /** Files that a machine fetches at the same time. Protects its memory and its link. @internal */
  blobFetches: 4,
  /** Uploaded files that a machine remembers, and their users. Protects its memory. */
  knownBlobs: 50_000,
  /**
   * Total size of the pieces that all concurrent readers of stored files get at a time. Protects
   * the memory of an orchestrator when all of its children fetch a file at once. @internal
   */
  blobReadBytes: 8 * 1024 * 1024,
  /**
   * Blobs that a child names as the bases of one delta. Protects the CPU of its parent. @internal
   */
  deltaBases: 32,
  /**
   * Different lists of bases with which a child gets deltas of one blob. With further lists, the
   * blob is only compressed. Protects the CPU and the disk of its parent. @internal
   */
  deltaBaseLists: 4,
  /**
   * Files of an archive, and of its bases together, that are compared for a delta. Further files
   * are only compressed. Protects the memory of an orchestrator. @internal
   */
  deltaFiles: 200_000,
  /** Downloads whose bases or failures a machine remembers. Protects its memory. @internal */
  rememberedDeltas: 10_000,
  /** Downloads that get deltas while the parent's disk is full. Protects its memory. @internal */
  unsavedPatches: 32,
  /**
   * Minimum time between checks of a blob that children report as damaged. Protects the disk.
   * @internal
   */
  blobVerifyIntervalMs: 600_000,
  /** Upgrade packages that a machine keeps as bases for the next ones. Protects its disk. */
  knownPackages: 8,
} as const;
