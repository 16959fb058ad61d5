/**
 * Retries actions that must eventually succeed, however long the disk is full or Docker is
 * unavailable. Other actions continue meanwhile.
 */
import { Condition } from '../async/condition.ts';
import { backOffMs } from '../core/base/back-off.ts';
import { CodedError } from '../core/model/errors.ts';
import type { Clock } from '../ports/clock.ts';
import type { Logger } from '../ports/logger.ts';
import { logDefect } from './log-defect.ts';

/** The initial back-off, which doubles with each further failure. */
const PAUSE_MS = 1_000;
/** The maximum back-off. */
const PAUSE_MAX_MS = 30_000;

export class Retries {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #retryCondition = new Condition();
  #isClosed = false;

  constructor(components: { readonly clock: Clock; readonly logger: Logger }) {
    this.#clock = components.clock;
    this.#logger = components.logger;
  }

  /**
   * Retries `action` until it succeeds, and rejects only after `close`. `name` describes the action
   * in log messages.
   */
  async untilDone(name: string, action: () => Promise<void>): Promise<void> {
    for (let failures = 0; ; failures += 1) {
      const pauseMs = backOffMs(failures, PAUSE_MS, PAUSE_MAX_MS);
      try {
        await action();
        return;
      } catch (error) {
        // Stop retrying on shutdown rather than wait for the disk or Docker. The next start
        // finishes the remaining work.
        if (this.#isClosed) throw error;
        if (error instanceof CodedError)
          this.#logger.warn(
            { code: error.code, problem: error.message, againInMs: pauseMs },
            `${name} failed`,
          );
        else logDefect(this.#logger, error, name);
      }
      await this.#retryCondition.wait(this.#clock, pauseMs);
    }
  }

  /** Cuts all back-offs short, because the cause of a failure may be gone. */
  retryNow(): void {
    this.#retryCondition.notifyAll();
  }

  close(): void {
    this.#isClosed = true;
    this.retryNow();
  }
}
