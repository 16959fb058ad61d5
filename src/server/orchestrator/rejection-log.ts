/**
 * Logs rejected connections and requests. Both sides need the reason: the user who created a token
 * reads here why a node could not join with it.
 */
import { isName } from '../../core/base/ids.ts';
import { TokenBucket } from '../../core/base/token-bucket.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';

/**
 * After a burst of this many lines, the rate drops to one per second, so that an attacker cannot
 * fill the disk.
 */
const BURST = 20;

export class RejectionLog {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #lines: TokenBucket;
  #omitted = 0;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
    this.#lines = new TokenBucket({ burst: BURST, oneEachMs: 1_000, nowMs: clock.nowMs() });
  }

  /** Logs a rejection. `subject` is the name of a node or replica, or an address. */
  add(reason: string, subject: string): void {
    if (!this.#lines.take(this.#clock.nowMs())) {
      this.#omitted += 1;
      return;
    }
    const others = this.#omitted === 0 ? '' : ` (and ${this.#omitted} others)`;
    this.#logger.warn({ reason: `${reason}${others}`, who: subject }, 'connection rejected');
    this.#omitted = 0;
  }

  /** Returns the outcome of `answer`, and logs it if it is a refusal. */
  async watch<T>(answer: Promise<T>, subject: string): Promise<T> {
    try {
      return await answer;
    } catch (error) {
      if (error instanceof CodedError) this.add(`${error.message} (${error.code})`, subject);
      throw error;
    }
  }
}

/** Extracts the name from an unvalidated join request. */
export function nameIn(body: unknown): string {
  const name = typeof body === 'object' && body !== null && 'name' in body ? body.name : null;
  return typeof name === 'string' && isName(name) ? name : 'unknown';
}
