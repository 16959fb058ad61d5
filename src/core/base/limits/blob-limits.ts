/** Limits of the blobs and objects that a service spec can name (ADR 0030). */
export const blobLimits = {
  /** Characters of the key of an object. Protects the size of snapshots. */
  objectKeyLength: 253,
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
  /** Artifacts of one service. Protects the messages to nodes. */
  serviceArtifacts: 32,
  /**
   * Size of the piece of an artifact that a client uploads in one request. Protects the memory of
   * the API, and clients with a slow link: a request has to arrive within 30 seconds.
   */
  blobPieceBytes: 512 * 1024,
  /**
   * Time for which a download may receive no bytes. Protects the start of an instance from a link
   * that hangs.
   */
  blobIdleMs: 30_000,
} as const;
