/** The limits of devices: a part of limits.ts. */
export const deviceLimits = {
  /** Devices of one node. Protects its reports. The node ignores further ones, and says so. */
  nodeDevices: 64,
  /**
   * Kinds of devices in one spec, node or cluster. Protects the size of summaries. With more, the
   * totals of a cluster leave out kinds that operators have named.
   */
  deviceKinds: 32,
} as const;
