/** Limits of artifacts (ADR 0030). */
export const artifactLimits = {
  /** Artifacts of one orchestrator. Protects its memory and its snapshots. */
  artifacts: 1_000,
  /** Objects of one orchestrator. Protects its memory and its snapshots. */
  objects: 10_000,
  /** Characters of the key of an object. Protects the size of snapshots. */
  objectKeyLength: 253,
  /** Objects that one request sets. Protects the log, and other requests, which wait for it. */
  objectsPerRequest: 1_000,
  /** Patterns of objects that one service or task uses. Protects the messages to nodes. */
  objectUses: 32,
  /** Connections of one instance to its object socket. Protects the memory of the node. */
  objectConnections: 32,
  /** One file of an artifact. Protects the disks of voters from a typing error. */
  blobBytes: 64 * 1024 ** 3,
  /** Files in the folder of one artifact. Protects the memory, which holds their list. */
  artifactFiles: 10_000,
  /**
   * Subfolders in the folder of one artifact. Protects the disks of nodes, which create them for
   * each instance.
   */
  artifactFolders: 10_000,
  /** Nesting depth of the subfolders of an artifact. Protects the disks of nodes. */
  artifactDepth: 32,
  /**
   * Minimum size that a file or a subfolder is counted as. Protects disks and quotas from empty
   * files.
   */
  blockBytes: 4096,
  /** Size of the file list of an artifact. Protects the memory of every process that reads it. */
  artifactListBytes: 4 * 1024 * 1024,
  /** Artifacts of one service. Protects the messages to nodes. */
  serviceArtifacts: 32,
  /**
   * Size of the piece of an artifact that a client uploads in one request. Protects the memory of
   * the API, and clients with a slow link: a request has to arrive within 30 seconds.
   */
  blobPieceBytes: 512 * 1024,
  /**
   * Total size of the cached files that nothing on the machine uses any more. Protects the
   * machine's disk.
   */
  blobCacheBytes: 4 * 1024 ** 3,
  /**
   * Minimum time for which an unused file is kept. Protects long uploads, because an artifact is
   * named only once all of its files have arrived.
   */
  blobKeptMs: 3_600_000,
  /**
   * Disk space that artifacts leave free. Protects the log of an orchestrator, and the other
   * programs of the machine.
   */
  diskReserveBytes: 256 * 1024 * 1024,
  /** Files that a machine fetches at the same time. Protects its memory and its link. */
  blobFetches: 4,
  /** Files for which an orchestrator remembers the user who uploaded them. Protects its memory. */
  knownBlobs: 50_000,
  /**
   * Total size of the pieces that all concurrent readers of stored files get at a time. Protects
   * the memory of an orchestrator when all of its children fetch a file at once.
   */
  blobReadBytes: 8 * 1024 * 1024,
  /**
   * Time for which a download may receive no bytes. Protects the start of an instance from a link
   * that hangs.
   */
  blobIdleMs: 30_000,
} as const;
