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
  /** Connections of one instance to its socket for objects. Protects the memory of the node. */
  objectConnections: 32,
  /** One file of an artifact. Protects the disks of voters from a typing error. */
  blobBytes: 64 * 1024 ** 3,
  /** Files in the folder of one artifact. Protects the memory, which holds their list. */
  artifactFiles: 10_000,
  /** Subfolders in it. Protects the disks of nodes, which create them for each instance. */
  artifactFolders: 10_000,
  /** How deep its subfolders nest. Protects the same. */
  artifactDepth: 32,
  /** What a file or a subfolder counts at least. Protects disks and quotas from empty files. */
  blockBytes: 4096,
  /** The list of the files of an artifact. Protects the memory of all who read it. */
  artifactListBytes: 4 * 1024 * 1024,
  /** Artifacts of one service. Protects the messages to nodes. */
  serviceArtifacts: 32,
  /**
   * What a client sends of an artifact in one request. Protects the memory of the API, and clients
   * with a slow link: a request has to arrive within 30 seconds.
   */
  blobPieceBytes: 512 * 1024,
  /** Files that nothing on the machine uses any more. Protects its disk. */
  blobCacheBytes: 4 * 1024 ** 3,
  /**
   * Time for which such a file is kept at least. Protects long uploads: an artifact gets its name
   * when all of its files are there.
   */
  blobKeptMs: 3_600_000,
  /**
   * Disk space that artifacts leave free. Protects the log of an orchestrator, and the other
   * programs of the machine.
   */
  diskReserveBytes: 256 * 1024 * 1024,
  /** Files that a machine fetches at the same time. Protects its memory and its link. */
  blobFetches: 4,
  /** Files for which an orchestrator remembers that a user has sent them. Protects its memory. */
  knownBlobs: 50_000,
  /**
   * What all readers of stored files get in one piece each, together. Protects the memory of an
   * orchestrator when all of its children fetch a file at once.
   */
  blobReadBytes: 8 * 1024 * 1024,
  /** Time without any bytes of a file that is fetched. Protects a start from a link that hangs. */
  blobIdleMs: 30_000,
} as const;
