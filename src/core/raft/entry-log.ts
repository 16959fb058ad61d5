/**
 * The entries in a replica's memory: those after its snapshot, and a tail from before the end of
 * the snapshot, so that a follower that is a little behind needs no snapshot. The first entry has
 * index 1. Index 0 with term 0 stands for the empty log.
 */
import { assert, must } from '../base/assert.ts';
import type { RaftEntry } from './messages.ts';

export class EntryLog {
  /** The entry before the first one in memory. */
  #baseIndex: number;
  #baseTerm: number;
  #entries: RaftEntry[];
  #bytes: number;

  constructor(baseIndex: number, baseTerm: number, entries: readonly RaftEntry[]) {
    this.#baseIndex = baseIndex;
    this.#baseTerm = baseTerm;
    this.#entries = [...entries];
    this.#bytes = bytesOf(entries);
    for (const [at, { index }] of entries.entries())
      assert(
        index === baseIndex + 1 + at,
        `entry ${index} comes where ${baseIndex + 1 + at} is expected`,
      );
  }

  /** The index of the first entry in memory. */
  get firstIndex(): number {
    return this.#baseIndex + 1;
  }

  get lastIndex(): number {
    return this.#baseIndex + this.#entries.length;
  }

  /** The size of all data in memory. */
  get bytes(): number {
    return this.#bytes;
  }

  get lastTerm(): number {
    return this.#entries.at(-1)?.term ?? this.#baseTerm;
  }

  /**
   * Returns the term of the entry at `index`, or null if the index is past the end or before the
   * first entry in memory.
   */
  termAt(index: number): number | null {
    if (index === this.#baseIndex) return this.#baseTerm;
    return this.#entries[index - this.firstIndex]?.term ?? null;
  }

  at(index: number): RaftEntry {
    return must(this.#entries[index - this.firstIndex], `entry ${index}`);
  }

  append(entries: readonly RaftEntry[]): void {
    for (const entry of entries) {
      assert(
        entry.index === this.lastIndex + 1,
        `entry ${entry.index} is appended to a log that ends at ${this.lastIndex}`,
      );
      this.#entries.push(entry);
      this.#bytes += entry.data.length;
    }
  }

  /** Removes the entry at `index` and all after it. */
  truncateFrom(index: number): void {
    assert(
      index >= this.firstIndex,
      `entry ${index} is truncated from a log that begins at ${this.firstIndex}`,
    );
    this.#bytes -= bytesOf(this.#entries.slice(index - this.firstIndex));
    this.#entries.length = index - this.firstIndex;
  }

  /**
   * Returns the entries starting at index `from`, limited to `count` entries and `bytes` of data.
   * The first entry is included even if it exceeds the limit.
   */
  slice(from: number, count: number, bytes: number): readonly RaftEntry[] {
    const first = from - this.firstIndex;
    let end = first;
    let total = 0;
    for (; end < this.#entries.length && end - first < count; end += 1) {
      total += must(this.#entries[end], 'an entry').data.length;
      if (total > bytes && end > first) break;
    }
    return this.#entries.slice(first, end);
  }

  /**
   * The index of the first entry of a tail that ends at `index` and has up to `count` entries and
   * `bytes` of data.
   */
  tailStart(index: number, count: number, bytes: number): number {
    let first = index + 1;
    for (let total = 0; first > this.firstIndex && index + 1 - first < count; first -= 1) {
      total += this.at(first - 1).data.length;
      if (total > bytes) break;
    }
    return first;
  }

  /** Drops the entries up to `index`. */
  dropUpTo(index: number): void {
    if (index <= this.#baseIndex) return;
    const term = must(this.termAt(index), `term at ${index}`);
    this.#bytes -= bytesOf(this.#entries.slice(0, index - this.#baseIndex));
    this.#entries = this.#entries.slice(index - this.#baseIndex);
    this.#baseIndex = index;
    this.#baseTerm = term;
  }

  /** Discards all entries, because a snapshot that ends at `index` and `term` replaces them. */
  reset(index: number, term: number): void {
    this.#baseIndex = index;
    this.#baseTerm = term;
    this.#entries = [];
    this.#bytes = 0;
  }

  /**
   * The last index, up to `index`, whose term is at most `term`. Follower and leader both use it to
   * find where their logs may agree, so that one rejection skips many entries that differ (section
   * 5.3; etcd-io/raft). The table has the term of each entry.
   *
   *   index      1 2 3 4 5 6 7 8 9
   *   leader     1 3 3 3 5 5 5 5 5
   *   follower   1 1 1 1 2 2
   *
   *   1. The leader sends an entry that follows entry 9.
   *   2. The follower has no entry 9 and rejects. Its last entry is 6, of term 2.
   *   3. In the leader's log, entries 2 to 6 have higher terms than 2. So they differ from the
   *      follower's, and the logs can agree up to entry 1 only. The leader sends from entry 2 on.
   *   4. Entry 1 is the same in both logs, and the follower accepts.
   *
   * A result before the first entry in memory means that the follower needs a snapshot.
   */
  findConflictByTerm(index: number, term: number): number {
    let candidate = Math.min(index, this.lastIndex);
    for (; candidate >= this.#baseIndex; candidate -= 1) {
      const there = this.termAt(candidate);
      if (there !== null && there <= term) return candidate;
    }
    return Math.max(0, candidate);
  }
}

function bytesOf(entries: readonly RaftEntry[]): number {
  return entries.reduce((sum, { data }) => sum + data.length, 0);
}
