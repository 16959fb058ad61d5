/**
 * The writes that a replica has requested from its driver, and what they make durable. Writes are
 * numbered 1, 2, 3 ... and complete in this order. Each message names the write that has to
 * complete before it may be sent (raft/durable-before-send).
 *
 * Example: a follower with entries 1 to 5 on its disk receives 6 and 7, and then a conflicting 7.
 *
 *   event                    write   its last entry   durable entries
 *   entries 6 and 7 arrive   1       7                1 to 5
 *   7 is replaced            2       7                1 to 5, and write 1 now counts up to 6 only
 *   write 1 completes                                 1 to 6
 *   write 2 completes                                 1 to 7
 */
import { must } from '../base/assert.ts';
import type { HardState, RaftEffect } from './contract.ts';
import type { RaftEntry } from './messages.ts';

export class DiskWrites {
  #durableIndex: number;
  #lastWrite = 0;
  /** The write that holds the current term and vote. */
  #hardStateWrite = 0;
  #isHardStateUnsaved = false;
  #unsavedEntries: RaftEntry[] = [];
  /** Writes that have not completed. */
  #pending: { readonly write: number; lastIndex: number }[] = [];

  constructor(durableIndex: number) {
    this.#durableIndex = durableIndex;
  }

  /** This replica's entries are on its disk up to this index. */
  get durableIndex(): number {
    return this.#durableIndex;
  }

  get hasUnsavedEntries(): boolean {
    return this.#unsavedEntries.length > 0;
  }

  /**
   * The number of the write that holds everything decided so far, including changes whose write has
   * not been requested yet.
   */
  get current(): number {
    return this.#isHardStateUnsaved || this.hasUnsavedEntries
      ? this.#lastWrite + 1
      : this.#lastWrite;
  }

  /** The number of the write that holds the current term and vote. */
  get hardState(): number {
    return this.#isHardStateUnsaved ? this.#lastWrite + 1 : this.#hardStateWrite;
  }

  hardStateChanged(): void {
    this.#isHardStateUnsaved = true;
  }

  append(entries: readonly RaftEntry[]): void {
    this.#unsavedEntries.push(...entries);
  }

  /**
   * Records that the entries from `index` on are being replaced, so that earlier writes no longer
   * count as making them durable.
   */
  truncateFrom(index: number): void {
    this.#unsavedEntries = this.#unsavedEntries.filter((entry) => entry.index < index);
    this.#durableIndex = Math.min(this.#durableIndex, index - 1);
    for (const write of this.#pending) write.lastIndex = Math.min(write.lastIndex, index - 1);
  }

  /**
   * Requests one write of everything unsaved, or returns null if there is nothing to save. A new
   * commit index alone does not cause a write.
   */
  flush(hard: HardState): Extract<RaftEffect, { type: 'persist' }> | null {
    if (!this.#isHardStateUnsaved && !this.hasUnsavedEntries) return null;
    const entries = this.#unsavedEntries;
    const write = this.begin(entries.at(-1)?.index ?? 0);
    if (this.#isHardStateUnsaved) this.#hardStateWrite = write;
    this.#isHardStateUnsaved = false;
    this.#unsavedEntries = [];
    return { type: 'persist', write, hard, entries };
  }

  /**
   * Assigns a number to a write that makes entries up to `lastIndex` durable. `lastIndex` is 0 if
   * the write holds no entries.
   */
  begin(lastIndex: number): number {
    this.#lastWrite += 1;
    this.#pending.push({ write: this.#lastWrite, lastIndex });
    return this.#lastWrite;
  }

  /** Records that all writes up to `write` have completed. The log ends at `lastIndex`. */
  ended(write: number, lastIndex: number): void {
    while (this.#pending[0] && this.#pending[0].write <= write) {
      const ended = must(this.#pending.shift(), 'a pending write');
      this.#durableIndex = Math.max(this.#durableIndex, Math.min(ended.lastIndex, lastIndex));
    }
  }

  /**
   * Records that a snapshot replaces the log, so earlier writes no longer make any entry durable.
   * Returns the number of the write that adopts the snapshot.
   */
  adoptSnapshot(index: number): number {
    this.#durableIndex = 0;
    for (const write of this.#pending) write.lastIndex = 0;
    return this.begin(index);
  }
}
