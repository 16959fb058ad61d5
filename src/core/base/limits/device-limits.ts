/** Limits on devices and variants. They are part of `limits`. */
export const deviceLimits = {
  /**
   * Devices on one node. Protects the size of its reports. The node ignores further devices, and
   * reports that it does.
   */
  nodeDevices: 64,
  /**
   * Kinds of devices in one spec, node or cluster. Protects the size of summaries. Above the limit,
   * a cluster's totals omit kinds that operators have named.
   */
  deviceKinds: 32,
  /** Device kinds that a parent uses from one child's summary. Protects the parent's CPU. */
  summaryDeviceKinds: 128,
  /**
   * Variants of one service. Protects the log, and the messages to children, which carry all
   * variants.
   */
  variants: 8,
} as const;
