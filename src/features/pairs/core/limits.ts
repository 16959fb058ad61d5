/** The limits of pairs. */
export const pairLimits = {
  /** The free space that a mirror needs besides the data, and that its disk keeps besides it. */
  pairSpareBytes: 256 * 2 ** 20,
  /** How long the token for a second box is valid. The box may have to be shipped first. */
  pairTokenMs: 7 * 86_400_000,
  /** How long a parent offers an ordered takeover to a box that waits for one. */
  pairTakeoverMs: 15 * 60_000,
  /** The replaced boxes of a pair that its parent recognises, and keeps from starting the site. */
  pairFormerPartners: 8,
  /** Log entries that one pair can cause at its parent at once. Protects the parent's log. */
  pairWritesAtOnce: 30,
  /** After that, a pair can cause one entry in this time. */
  pairWriteEachMs: 5_000,
} as const;
