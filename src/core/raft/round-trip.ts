/**
 * The round-trip time to one follower that the election timeout has to allow for: the usual one, or
 * half of the longest recent one if that is more. The timeout is ten times as long
 * (election-timeout.ts).
 *
 * The longest round trip counts because TCP retransmits a lost packet only after a few hundred
 * milliseconds, and such losses recur. At half weight, the timeout is five such delays long, which
 * is enough for a heartbeat that is lost twice: it arrives after three delays, and the previous
 * heartbeat was a third of a timeout earlier. At full weight, a single pause of 100 ms on a busy
 * machine would raise the time to replace a stopped leader to a second, for half a minute and more.
 */
const OUTLIER_WEIGHT = 0.5;
/**
 * The half-life of the longest round trip. It decays with time rather than per response, because
 * responses are frequent when the timeout is short.
 */
const HALF_LIFE_MS = 30_000;
/** The weight of each response in the smoothed round-trip time, as in TCP (RFC 6298). */
const SMOOTHING = 1 / 8;

/** Returns `value` after `ms` of exponential decay. */
export function decayed(value: number, ms: number): number {
  return value * 0.5 ** (Math.max(0, ms) / HALF_LIFE_MS);
}

export class RoundTrip {
  #usualMs: number;
  #longestMs: number;
  #updatedAtMs: number;
  /** The longest round trip since the last update. */
  #newLongestMs = 0;

  /** `expectedMs` is used until responses have been measured. */
  constructor(expectedMs: number, nowMs: number) {
    this.#usualMs = expectedMs;
    this.#longestMs = expectedMs / OUTLIER_WEIGHT;
    this.#updatedAtMs = nowMs;
  }

  get ms(): number {
    return Math.max(this.#usualMs, OUTLIER_WEIGHT * this.#longestMs);
  }

  /**
   * Records a round trip, capped at `maxMs` so that one late response from a suspended process does
   * not inflate the estimate for many minutes.
   */
  measured(tookMs: number, maxMs: number): void {
    const ms = Math.min(tookMs, maxMs);
    this.#usualMs += SMOOTHING * (ms - this.#usualMs);
    this.#newLongestMs = Math.max(this.#newLongestMs, ms);
  }

  update(nowMs: number): void {
    this.#longestMs = Math.max(
      this.#newLongestMs,
      decayed(this.#longestMs, nowMs - this.#updatedAtMs),
    );
    this.#newLongestMs = 0;
    this.#updatedAtMs = nowMs;
  }
}
