/** Limits of the blobs and objects that a service spec can name (ADR 0034). */
export const blobLimits = {
  /** Length of an object's key. Protects the size of snapshots. */
  objectKeyLength: 253,
  /**
   * Object key patterns that one service or task may use. Protects the size of messages to nodes.
   */
  objectUses: 32,
  /** Connections of one instance to its object socket. Protects the memory of the node. */
  objectConnections: 32,
  /** Size of one file in an artifact. Protects the disks of voters from an accidental upload. */
  blobBytes: 64 * 1024 ** 3,
  /** Files in one folder artifact. Protects memory, because the whole file list is held there. */
  artifactFiles: 10_000,
  /**
   * Subfolders in the folder of one artifact. Protects the disks of nodes, which create them for
   * each instance.
   */
  artifactFolders: 10_000,
  /** Nesting depth of the subfolders of an artifact. Protects the disks of nodes. */
  artifactDepth: 32,
  /** The target of a symbolic link, as in Linux. Protects the size of a file list. */
  linkTargetLength: 4_095,
  /**
   * Path segments in a chain of symbolic links. A longer chain counts as leaving its folder.
   * Protects the CPU.
   */
  linkParts: 1_000,
  /**
   * Minimum size that a file or a subfolder is counted as. Protects disks and quotas from empty
   * files.
   */
  blockBytes: 4096,
  /** Artifacts of one service. Protects the messages to nodes. */
  serviceArtifacts: 32,
  /**
   * Size of the piece of an artifact that a client uploads in one request. Protects the memory of
   * the API, and clients with a slow link: a request has to arrive within 30 seconds.
   */
  blobPieceBytes: 512 * 1024,
  /**
   * How long a download may stall without receiving data. Protects a starting instance from a hung
   * connection.
   */
  blobIdleMs: 30_000,
  /** How long a registry may take to resolve a tag. Protects `apply` from a stalled registry. */
  imageResolveMs: 15_000,
} as const;
