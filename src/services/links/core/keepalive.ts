/**
 * Finds the longest keepalive interval at which the parent can still reach a quiet child through
 * the NATs and proxies between them. As in RFC 5780, section 4.6, a trial asks the parent to send
 * something after a delay. That the child's own packets get through proves nothing, because they
 * may create a new mapping in the NAT.
 *
 *  - links/keepalive-converges: An interval is used only after it has passed a trial, and one that
 *    has failed is not tried again for a day. A single outage never shortens the interval.
 */

export interface KeepaliveStep {
  readonly intervalMs: number;
  /** A `tcp` probe costs half as much as a `ping`, but a proxy does not pass it on. */
  readonly probe: 'tcp' | 'ping';
}

/** From the most expensive to the cheapest. Each stays a little below a common NAT timeout. */
const STEPS = [
  { intervalMs: 10_000, probe: 'ping' },
  { intervalMs: 25_000, probe: 'ping' },
  { intervalMs: 25_000, probe: 'tcp' },
  { intervalMs: 50_000, probe: 'tcp' },
  { intervalMs: 105_000, probe: 'tcp' },
  { intervalMs: 160_000, probe: 'tcp' },
] as const satisfies readonly KeepaliveStep[];
const FIRST_STEP = 2;
/** How often the search starts again, because the path may have changed unnoticed. */
const RESTART_MS = 86_400_000;

/** A pair has to notice an outage soon (ADR 0049). These probes cost 6 to 8 MB a month. */
export const PAIRED_KEEPALIVE_MS = 50_000;

export class KeepaliveSearch {
  readonly #longestMs: number;
  #index = FIRST_STEP;
  #isOver = false;
  #hasFailedOnce = false;
  #startedAtMs = 0;

  constructor(longestMs = Number.POSITIVE_INFINITY) {
    this.#longestMs = longestMs;
  }

  get current(): KeepaliveStep {
    return STEPS[this.#index] ?? STEPS[0];
  }

  /** The interval to try next, or undefined if the search is over. */
  get trialMs(): number | undefined {
    const next = this.#isOver ? undefined : STEPS[this.#index + 1]?.intervalMs;
    return next !== undefined && next <= this.#longestMs ? next : undefined;
  }

  /** `elapsedMs` is from a clock that never jumps. */
  timePassed(elapsedMs: number): void {
    if (elapsedMs - this.#startedAtMs < RESTART_MS) return;
    this.#startedAtMs = elapsedMs;
    this.#index = FIRST_STEP;
    this.#isOver = this.#hasFailedOnce = false;
  }

  trialEnded(hasPassed: boolean): void {
    if (hasPassed) this.#index += 1;
    else this.#isOver = true;
  }

  /** The connection has lasted from one rare heartbeat to the next. */
  survived(): void {
    this.#hasFailedOnce = false;
  }

  /** The connection has died outside of a trial, after `quietMs` without a message. */
  failed(quietMs: number): void {
    if (quietMs <= STEPS[0].intervalMs || this.#index === 0) return;
    this.#hasFailedOnce = !this.#hasFailedOnce;
    if (this.#hasFailedOnce) return;
    this.#index -= 1;
    this.#isOver = true;
  }
}
