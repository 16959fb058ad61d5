import { Condition } from '../../../async/condition.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Clock } from '../../../ports/clock.ts';

/** A blob that is being fetched. Several readers can follow it. */
export class BlobFetch {
  readonly #clock: Clock;
  readonly #progress = new Condition();
  /** Resolves when the blob is complete. */
  readonly ended: Promise<void>;
  #received = 0;
  #isOver = false;

  /** `fetch` calls `received` with the number of bytes stored so far. */
  constructor(clock: Clock, fetch: (received: (bytes: number) => void) => Promise<void>) {
    this.#clock = clock;
    this.ended = fetch((bytes) => {
      this.#received = bytes;
      this.#progress.notifyAll();
    }).finally(() => {
      this.#isOver = true;
      this.#progress.notifyAll();
    });
    this.ended.catch(() => undefined); // readers may have left
  }

  /**
   * Resolves once more than `position` bytes are stored. Rejects if the fetch fails before that.
   */
  async untilBeyond(position: number): Promise<void> {
    const isMet = () => this.#isOver || this.#received > position;
    await this.#progress.waitUntil(this.#clock, limits.blobIdleMs, isMet);
    if (this.#isOver) await this.ended;
    else if (!isMet()) throw new CodedError('unavailable', 'the download stalled');
  }
}
