/** The limits of devices and variants: a part of limits.ts. */
export const deviceLimits = {
  /** Devices of one node. Protects its reports. The node ignores further ones, and says so. */
  nodeDevices: 64,
  /**
   * Kinds of devices in one spec, node or cluster. Protects the size of summaries. Above the limit,
   * a cluster's totals omit kinds that operators have named.
   */
  deviceKinds: 32,
  /**
   * Variants of one service. Protects the log, and the messages to children, which carry all
   * variants.
   */
  variants: 8,
} as const;
