/** The limits of gossip between the members of a cluster. They are a part of limits.ts. */
export const gossipLimits = {
  /**
   * Members of a cluster that gossip, the same number as `children`. Protects the size of
   * datagrams: one bit per member fits into one datagram.
   */
  gossipMembers: 10_000,
  /** Size of a gossip datagram. Protects it from fragmentation on most links. */
  datagramBytes: 1_400,
  /**
   * Size of a gossip datagram's payload. Protects `datagramBytes`, by leaving room for the
   * encryption overhead and the sender's name. @internal
   */
  datagramContentBytes: 1_290,
  /**
   * Sessions of other members' processes that a member remembers. Protects its memory. The session
   * that has been silent longest is forgotten, after which its datagrams could be replayed.
   */
  gossipSessions: 20_000,
  /**
   * Keys of a cluster that are valid at once during a rotation. Protects the members from an
   * endless list. @internal
   */
  gossipKeys: 8,
  /**
   * Updates in one datagram. Protects its size. The remaining updates follow in later datagrams.
   * @internal
   */
  gossipUpdates: 24,
  /**
   * Members whose state one ping carries. Protects its size. The states of the other members follow
   * in turn. @internal
   */
  gossipPage: 64,
} as const;
