/**
 * Stores one row of bytes per minute, newest last. Missed minutes are stored as gap rows, so a
 * row's index determines its time.
 */
import { READING_MS } from '../model/messages/node-use.ts';

/** The byte value that marks a minute without data. It is never a valid percentage. */
export const GAP = 255;

export class MinuteRows {
  readonly #width: number;
  bytes = new Uint8Array(0);
  /** The number of minutes since the first row, capped at the capacity of the buffer. */
  minutes = 0;
  /** The start time of the newest row. */
  lastMs = 0;

  /** `width` is the number of bytes in a row. */
  constructor(width: number) {
    this.#width = width;
  }

  /**
   * Adds a row, replacing any row of the same minute. `retentionMs` sets how long rows are kept
   * from now on.
   */
  add(row: readonly number[], nowMs: number, retentionMs: number): void {
    this.#resize(Math.max(1, Math.ceil(retentionMs / READING_MS)) * this.#width);
    const passed = Math.round((nowMs - this.lastMs) / READING_MS);
    // If the clock was set back, continue from the new time.
    const minutes = this.minutes === 0 || passed < 0 ? 1 : passed;
    if (minutes > 0) this.#pass(minutes, nowMs);
    this.bytes.set(row, this.bytes.length - this.#width);
  }

  /**
   * Returns the rows, oldest first, with null for each minute without data. A row's first byte
   * marks it as a gap.
   */
  rows(): (Uint8Array | null)[] {
    const first = this.bytes.length - this.minutes * this.#width;
    return Array.from({ length: this.minutes }, (_, minute) => {
      const at = first + minute * this.#width;
      return this.bytes[at] === GAP ? null : this.bytes.subarray(at, at + this.#width);
    });
  }

  #pass(minutes: number, nowMs: number): void {
    this.bytes.copyWithin(0, minutes * this.#width);
    this.bytes.fill(GAP, -minutes * this.#width);
    this.minutes = Math.min(this.minutes + minutes, this.bytes.length / this.#width);
    this.lastMs = nowMs;
  }

  #resize(length: number): void {
    if (this.bytes.length === length) return;
    const kept = this.bytes.subarray(-length);
    this.bytes = new Uint8Array(length).fill(GAP);
    this.bytes.set(kept, length - kept.length);
    this.minutes = Math.min(this.minutes, length / this.#width);
  }
}
