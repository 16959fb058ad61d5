/** Limits of images (ADR 0034). */
export const imageLimits = {
  /** Images of one namespace. Protects the memory and the snapshots of an orchestrator. */
  images: 1_000,
  /** Tags of one image, of which the oldest is dropped. Protects snapshots. */
  imageTags: 32,
  /** Images that one namespace looks up in registries at the same time. Protects memory. */
  registryLookups: 32,
  /** How long a credential helper may run. Protects `apply` and downloads from one that hangs. */
  credentialHelperMs: 10_000,
  /** Output of a credential helper. Protects memory. */
  credentialHelperBytes: 64 * 1024,
  /** Layers of one image, as in Docker. Protects nodes, which mount all of them. */
  imageLayers: 127,
  /** Architectures of one image. Protects snapshots. */
  imageArchitectures: 16,
  /** Size of an image's manifest, configuration or signature. Protects the memory of its reader. */
  imageDocumentBytes: 4 * 1024 * 1024,
  /** Size to which any layer may decompress, however small it is. Protects disks from a bomb. */
  layerExpansionBytes: 512 * 1024 * 1024,
  /** Factor by which decompressing may grow a larger layer. Protects disks from a bomb. */
  layerExpansion: 100,
  /** Signatures that are checked for one image. Protects `apply` from a hostile registry. */
  imageSignatures: 32,
  /** Minimum time for which an unused image is kept. Protects a push that precedes its `apply`. */
  imageKeptMs: 3_600_000,
  /** Unused pushed images that are kept for each repository. Protects the orchestrator's disk. */
  unusedPushedImages: 10,
} as const;
