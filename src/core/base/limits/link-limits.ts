/** Limits on the links between children and their parents. They are part of `limits`. */
export const linkLimits = {
  /**
   * The lowest download rate, in bytes per second. Protects downloads from their idle timeout when
   * several of them share the rate.
   */
  downloadRateMin: 8 * 1024,
  /** The lowest monthly budget, in bytes. Protects the log, which stores each twentieth of it. */
  monthlyBudgetMin: 1024 * 1024,
  /**
   * The size of a compressed message after decompression; larger messages are sent uncompressed.
   * Protects the receiver from a few bytes that take long to parse. @internal
   */
  uplinkInflatedBytes: 256 * 1024,
  /** Digests of specs and texts in a hello. Protects a link that often reconnects. @internal */
  helloDigests: 512,
  /** Digests of a session before both ends forget them. Protects the parent's memory. @internal */
  sessionDigests: 4_096,
  /**
   * Characters of a session's specs and texts before both ends forget them. Protects the child.
   * @internal
   */
  sessionTextsLength: 8 * 1024 * 1024,
} as const;
