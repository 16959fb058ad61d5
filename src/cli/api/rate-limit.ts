/** Retries a request after the delay that a 429 response specifies. */
import { setTimeout as delay } from 'node:timers/promises';
import { Exit } from '../exit-codes.ts';
import { RateLimited } from './failures.ts';

/**
 * The longest total wait. It is limited because other clients in the namespace may keep using up
 * the rate limit first.
 */
const WAIT_MAX_MS = 60_000;

interface Patience {
  /** A time limit that the user has set. */
  readonly retryMs?: number | undefined;
  readonly waiting?: (reason: string) => void;
}

export class RateLimitWaiter {
  readonly #patience: Patience;
  readonly #ended: AbortSignal;
  /** A command with many requests announces the wait only once. */
  #hasAnnounced = false;

  constructor(patience: Patience, ended: AbortSignal) {
    this.#patience = patience;
    this.#ended = ended;
  }

  async send<T>(request: () => Promise<T>): Promise<T> {
    const { retryMs = WAIT_MAX_MS, waiting } = this.#patience;
    for (let waitedMs = 0; ;) {
      try {
        return await request();
      } catch (error) {
        if (!(error instanceof RateLimited) || waitedMs + error.waitMs > retryMs) throw error;
        if (!this.#hasAnnounced) waiting?.(`${error.message}; waiting`);
        this.#hasAnnounced = true;
        waitedMs += error.waitMs;
        await delay(error.waitMs, undefined, { signal: this.#ended }).catch(() => {
          throw new Exit('interrupted');
        });
      }
    }
  }
}
