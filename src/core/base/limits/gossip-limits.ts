/** The limits of gossip between the members of a cluster. They are a part of limits.ts. */
export const gossipLimits = {
  /**
   * Members of a cluster that gossip. Protects the size of datagrams: one bit for each fits into
   * one. It is as many as `children`.
   */
  gossipMembers: 10_000,
  /** A datagram between members. Protects it from fragmentation on most links. */
  datagramBytes: 1_400,
  /**
   * The content of a datagram. Protects `datagramBytes`: the rest is for the seal and the name of
   * the sender.
   */
  datagramContentBytes: 1_290,
  /**
   * Processes of other members from which a member has heard. Protects its memory. The one that was
   * silent for the longest time is forgotten, and its datagrams could be repeated.
   */
  gossipSessions: 20_000,
  /**
   * Keys of a cluster that are valid at once, while they are changed. Protects the members from an
   * endless list.
   */
  gossipKeys: 8,
  /** News in one datagram. Protects its size. The others follow with the next ones. */
  gossipUpdates: 24,
  /** Members whose state a ping carries. Protects its size. Those of others follow in turn. */
  gossipPage: 64,
} as const;
