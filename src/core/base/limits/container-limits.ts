/** Limits on containers and the container engine. They are part of `limits`. */
export const containerLimits = {
  /** How long crun or runc may take to start, which an image can block. Protects other starts. */
  containerStartMs: 60_000,
  /** How long a machine's shutdown waits for containers. Protects it from a long `stopGrace`. */
  containerShutdownMs: 600_000,
  /**
   * The total `stopGrace` that a reboot waits for. Protects the stopped services from one that
   * ignores its stop signal.
   */
  rebootGraceMs: 300_000,
  /**
   * Time that a node waits for its instances to stop before a reboot, beyond their `stopGrace`.
   * Protects the reboot from a hung runtime.
   */
  rebootStopMarginMs: 30_000,
  /** What a node reads of an image's configuration, users or groups. Protects its memory. */
  imageSettingsBytes: 2 * 1024 * 1024,
  /** The lines that a node reads of an image's users or groups. Protects its CPU. */
  imageAccounts: 10_000,
  /**
   * Mounts of one container, and likewise its devices and its tmpfs mounts. Protects the log and
   * the messages to nodes.
   */
  mounts: 32,
  /** Capabilities that a container adds or drops. Protects the log. Linux has about 40. */
  capabilities: 64,
  /** Networks of one container. Protects the log, and the time that a start takes. */
  containerNetworks: 16,
  /** Aliases of a container in one network. Protects the log. */
  networkAliases: 32,
  /**
   * Networks of a namespace on a node without an engine, and likewise its name servers. Protects
   * the node's subnets and memory.
   */
  namespaceNetworks: 256,
  /** Characters in the names that a namespace's name servers have. Protects the node's memory. */
  namespaceNamesLength: 1024 * 1024,
  /** Subnets of one network. Protects the log and the firewall rules. */
  networkSubnets: 4,
  /** Driver options of one network. Protects the log. */
  networkDriverOptions: 16,
  /**
   * Entries in each of a container's lists of engine options, such as `dns`, `extraHosts` and
   * `sysctls`. Protects the log and the messages to nodes.
   */
  engineOptions: 64,
  /** Characters of a security option, which may be a whole seccomp profile. Protects the log. */
  securityOptionLength: 32 * 1024,
  /** Entries in `containerLabels`. Protects the log and the engine's list of containers. */
  containerLabels: 128,
  /** Characters of a value in `containerLabels`. Protects the log and the engine's responses. */
  containerLabelLength: 4_096,
  /** Entries in each of a namespace's `allow` lists. Protects the log. */
  hostAllowances: 64,
  /** Concurrent short requests to the container engine. Protects small machines. @internal */
  engineConnections: 8,
  /**
   * Images for which a node caches the result of its check for device files. Protects memory.
   * @internal
   */
  checkedImages: 1_000,
  /** Interrupted image transfers that a node remembers across restarts. Protects the disk. */
  interruptedImageTransfers: 100,
  /** Size of the list of files that verifies an image after a power cut. Protects memory. */
  imageListingBytes: 128 * 1024 * 1024,
  /**
   * Length of a path in an image. Protects the check for device files, which a longer path could
   * evade.
   */
  imagePathBytes: 3_072,
  /** Distinct layers of an unpacked image. Protects the mount options, which must fit in a page. */
  unpackedLayers: 128,
  /** Files, folders and links in one layer. Protects the inodes of a node's disk. */
  layerEntries: 1_000_000,
  /** Size of the index of a layer's folders and symbolic links. Protects memory. */
  layerIndexBytes: 64 * 1024 * 1024,
  /** Disk space that unpacking a layer leaves free. Protects the running instances. */
  layerReserveBytes: 256 * 1024 * 1024,
  /**
   * Time for a response from the container engine. Protects tendril from an engine that hangs. An
   * engine under load on an SD card can be slow.
   */
  engineReplyTimeoutMs: 120_000,
  /**
   * How long an image pull or load may make no progress. Protects a starting instance from a
   * registry that hangs. It is shorter than the default update deadline.
   */
  imagePullIdleMs: 180_000,
  /** Initial back-off between attempts to reach a container engine. Protects the CPU. @internal */
  engineRetryMinMs: 100,
  /**
   * Longest back-off between attempts to reach a container engine. Protects reports from delay.
   * @internal
   */
  engineRetryMaxMs: 5_000,
} as const;
