/**
 * A rate limit: allows `burst` actions at once, and one more in every period of `oneEachMs`.
 */
export class TokenBucket {
  readonly #burst: number;
  readonly #oneEachMs: number;
  #tokens: number;
  #filledAtMs: number;

  constructor(init: {
    readonly burst: number;
    readonly oneEachMs: number;
    readonly nowMs: number;
  }) {
    this.#burst = init.burst;
    this.#oneEachMs = init.oneEachMs;
    this.#tokens = init.burst;
    this.#filledAtMs = init.nowMs;
  }

  /** Takes a token if one is available, and returns whether the action is allowed. */
  take(nowMs: number): boolean {
    if (this.waitMs(nowMs) > 0) return false;
    this.#tokens -= 1;
    return true;
  }

  /**
   * The time until an action is allowed. Setting the clock back neither adds nor removes tokens.
   */
  waitMs(nowMs: number): number {
    const passedMs = Math.max(0, nowMs - this.#filledAtMs);
    this.#tokens = Math.min(this.#burst, this.#tokens + passedMs / this.#oneEachMs);
    this.#filledAtMs = nowMs;
    return Math.max(0, 1 - this.#tokens) * this.#oneEachMs;
  }
}
