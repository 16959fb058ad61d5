/** The limits of containers and their engine: a part of limits.ts. */
export const containerLimits = {
  /**
   * Mounts of one container, and likewise its devices and its tmpfs mounts. Protects the log and
   * the messages to nodes.
   */
  mounts: 32,
  /** Capabilities that a container adds or drops. Protects the log. Linux has about 40. */
  capabilities: 64,
  /** Entries of each list in `allow` of a namespace. Protects the log. */
  hostAllowances: 64,
  /** Concurrent short requests to the container engine. Protects small machines. */
  engineConnections: 8,
  /** Images whose check for device files a node remembers. Protects memory. */
  checkedImages: 1_000,
  /** A path in an image. Protects the check for device files, which a longer path could evade. */
  imagePathBytes: 3_072,
  /**
   * Time for a response from the container engine. Protects tendril from an engine that hangs. An
   * engine under load on an SD card can be slow.
   */
  engineReplyTimeoutMs: 120_000,
  /**
   * Time without progress while an image is pulled or loaded. Protects a start from registries that
   * hang. It expires before the default deadline of an update.
   */
  imagePullIdleMs: 180_000,
  /** Initial back-off between attempts to reach a container engine. Protects the CPU. */
  engineRetryMinMs: 100,
  /** Longest back-off between attempts to reach a container engine. Protects reports from delay. */
  engineRetryMaxMs: 5_000,
} as const;
