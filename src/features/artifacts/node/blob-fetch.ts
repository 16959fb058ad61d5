import { Condition } from '../../../async/condition.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Clock } from '../../../ports/clock.ts';

/** A blob that is being fetched. Several readers can follow it. */
export class BlobFetch {
  readonly #clock: Clock;
  readonly #bytes: number;
  readonly #progress = new Condition();
  /** Resolves when the blob is complete. */
  readonly ended: Promise<void>;
  /** Each is called whenever the counts change. */
  readonly observers = new Set<() => void>();
  #storedBytes = 0;
  #wireBytes = 0;
  #expectedBytes: number;
  #resumedAt: number | null = null;
  #isOver = false;

  /** `run` reports its progress with `stored` and `received`. */
  constructor(clock: Clock, bytes: number, run: (fetch: BlobFetch) => Promise<void>) {
    this.#clock = clock;
    this.#bytes = bytes;
    this.#expectedBytes = bytes;
    this.ended = run(this).finally(() => {
      this.#isOver = true;
      this.#progress.notifyAll();
    });
    this.ended.catch(() => undefined); // readers may have left
  }

  get wireBytes(): number {
    return this.#wireBytes;
  }

  /** Assumes that the rest of the blob shrinks as much as the part that has arrived. */
  get expectedWireBytes(): number {
    return Math.max(this.#wireBytes, this.#expectedBytes);
  }

  stored(totalBytes: number): void {
    this.#storedBytes = totalBytes;
    this.#resumedAt ??= totalBytes;
    const newBytes = totalBytes - this.#resumedAt;
    const ratio = newBytes > 0 ? Math.min(1, this.#wireBytes / newBytes) : 1;
    this.#expectedBytes = this.#wireBytes + Math.ceil(ratio * (this.#bytes - totalBytes));
    this.#notify();
  }

  received(wireBytes: number): void {
    this.#wireBytes += wireBytes;
    this.#notify();
  }

  /** Resolves once a source has responded, or the byte at `position` is stored. */
  untilStarted(position: number): Promise<void> {
    return this.#until(() => this.#wireBytes > 0 || this.#storedBytes > position);
  }

  /**
   * Resolves once more than `position` bytes are stored. Rejects if the fetch fails before that.
   */
  untilBeyond(position: number): Promise<void> {
    return this.#until(() => this.#storedBytes > position);
  }

  async #until(isMet: () => boolean): Promise<void> {
    const isOver = () => this.#isOver || isMet();
    while (!isOver()) {
      const before = this.#wireBytes;
      await this.#progress.waitUntil(this.#clock, limits.blobIdleMs, isOver);
      if (!isOver() && this.#wireBytes === before)
        throw new CodedError('unavailable', 'the download stalled');
    }
    if (this.#isOver) await this.ended;
  }

  #notify(): void {
    this.#progress.notifyAll();
    for (const observer of this.observers) observer();
  }
}
