/**
 * Delivers the log to one replica. It reads the state at one revision, then follows a watch, and
 * delivers each entry immediately and in order. It also detects when etcd has lost entries.
 */

import { sleep } from '../../async/sleep.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { LogEntry } from '../../ports/log.ts';
import { isEtcdError } from './etcd-error.ts';
import type { KeyChange, Page } from './map.ts';
import { type Append, RecordReader } from './records.ts';
import {
  type LogLeader,
  type LogPage,
  readLeader,
  type StoredHead,
  type StoredLog,
} from './stored-log.ts';

/**
 * How often a follower checks that its watch is complete: as often as a leader renews its lease.
 */
const CHECK_MS = (limits.etcdLeaseSeconds * 1_000) / 3;

export interface ReplicaListener {
  restored(content: Uint8Array, index: number): void;
  committed(entries: readonly LogEntry[]): void;
}

export class EtcdReplica {
  readonly #clock: Clock;
  readonly #stored: StoredLog;
  readonly logId: string;
  readonly #listener: ReplicaListener;
  readonly #reader = new RecordReader();
  /**
   * The revision of the last record that was read; null if there has never been one. That record is
   * never deleted, so it shows whether etcd still has the same log.
   */
  #previousRevision: number | null = null;
  #isNew = true;
  head: StoredHead | null = null;

  /** `logId` identifies the log that this replica follows, and never changes. */
  constructor(clock: Clock, stored: StoredLog, logId: string, listener: ReplicaListener) {
    this.#clock = clock;
    this.#stored = stored;
    this.logId = logId;
    this.#listener = listener;
  }

  /** The last index delivered. */
  get index(): number {
    return this.#reader.index;
  }

  get nextRecord(): number {
    return this.#reader.nextRecord;
  }

  get previousRevision(): number | null {
    return this.#previousRevision;
  }

  /** Delivers everything up to the current revision, and returns the state at that revision. */
  async catchUp(signal: AbortSignal): Promise<LogPage> {
    for (;;) {
      const state = await this.#stored.readState(this.nextRecord, signal);
      this.#assertSameLog(state);
      this.head = state.head;
      try {
        let page = (await this.#restore(state, signal))
          ? await this.#pageAt(state, signal)
          : state.records;
        this.#isNew = false;
        for (; ; page = await this.#pageAt(state, signal)) {
          this.#readPage(page);
          if (!page.hasMore) return state;
        }
      } catch (error) {
        // The history was compacted during the read, so there is a newer state to read.
        if (!isEtcdError(error, 'compacted')) throw error;
      }
    }
  }

  /**
   * Delivers later entries. Returns when `catchUp` is needed again: there is no leader, or the
   * watch has missed something.
   */
  async follow(
    state: LogPage,
    signal: AbortSignal,
    onLeaderChanged: (leader: LogLeader) => void,
  ): Promise<void> {
    const over = new AbortController();
    const either = AbortSignal.any([signal, over.signal]);
    let failure: unknown = null;
    const checking = this.#check(either)
      .catch((error: unknown) => {
        failure = error;
      })
      .finally(() => over.abort());
    try {
      await this.#stored.map.watch(
        this.#stored.keys.leaderAndRecords,
        state.revision + 1,
        either,
        (changes) => {
          if (!this.#take(changes, onLeaderChanged)) over.abort();
        },
      );
    } catch (error) {
      if (!isEtcdError(error, 'compacted')) throw error;
    } finally {
      over.abort();
      await checking;
    }
    if (failure !== null && !signal.aborted) throw failure;
  }

  /** Call this after this replica has appended records at `revision`. */
  appended(append: Append, revision: number): void {
    this.#reader.appended(append);
    this.#previousRevision = revision;
  }

  /**
   * For a snapshot up to `index`, returns the first record after the snapshot and the oldest record
   * to keep. Keeping some older records lets slightly lagging followers catch up without a
   * snapshot.
   */
  recordsAround(index: number): { readonly nextRecord: number; readonly oldestRecord: number } {
    const nextRecord = this.#reader.recordAfter(index);
    const tail = this.#reader.cutTail(index, limits.logTailEntries, limits.etcdTailBytes);
    return { nextRecord, oldestRecord: Math.max(1, Math.min(tail, nextRecord - 1)) };
  }

  /**
   * Throws if etcd has lost entries that it returned earlier, which means that it is a different
   * etcd or was restored from a backup.
   */
  #assertSameLog({ id, head, previousRevision }: LogPage): void {
    if (id !== this.logId)
      throw new CodedError(
        'etcd_damaged',
        id === null ? 'the log no longer exists' : 'the log was replaced by a different one',
      );
    if (this.#previousRevision === null || this.#previousRevision === previousRevision) return;
    const isDeleted =
      previousRevision === null && head !== null && head.oldestRecord >= this.nextRecord;
    if (!isDeleted)
      throw new CodedError('etcd_damaged', `record ${this.nextRecord - 1} was modified`);
  }

  /** Restores the snapshot if this replica needs it. Returns whether it did. */
  async #restore({ head, revision }: LogPage, signal: AbortSignal): Promise<boolean> {
    if (head === null || !(this.#isNew || head.oldestRecord > this.nextRecord)) return false;
    // Skip loading the snapshot if this replica already has all its entries. The deleted records
    // then held only the beginning of an entry that was never completed.
    const isNewer = this.#isNew || head.index > this.index;
    const content = isNewer ? await this.#stored.snapshotAt(head, revision, signal) : null;
    const previous = await this.#stored.revisionOf(head.nextRecord - 1, revision, signal);
    if (previous === null && head.nextRecord > 1)
      throw new CodedError('etcd_damaged', `record ${head.nextRecord - 1} is missing`);
    this.#reader.restore(head.index, head.nextRecord);
    this.#previousRevision = previous;
    if (content !== null) this.#listener.restored(content, head.index);
    return true;
  }

  #pageAt(state: LogPage, signal: AbortSignal): Promise<Page> {
    return this.#stored.recordsAt(this.nextRecord, state.revision, signal);
  }

  #readPage({ items }: Page): void {
    const entries: LogEntry[] = [];
    for (const { key, value, revision } of items) {
      const number = this.#stored.keys.recordNumber(key);
      if (number !== this.nextRecord)
        throw new CodedError(
          'etcd_damaged',
          `${key} exists, but record ${this.nextRecord} is missing`,
        );
      entries.push(...this.#reader.read(value));
      this.#previousRevision = revision;
    }
    if (entries.length > 0) this.#listener.committed(entries);
  }

  /** Delivers changes. Returns false if there is no leader, or if a record is missing. */
  #take(changes: readonly KeyChange[], onLeaderChanged: (leader: LogLeader) => void): boolean {
    const entries: LogEntry[] = [];
    let isComplete = true;
    for (const { key, item, revision } of changes) {
      if (key === this.#stored.keys.leader) {
        const leader = readLeader(item);
        isComplete = leader !== null;
        if (leader !== null) onLeaderChanged(leader);
        continue;
      }
      const number = this.#stored.keys.recordNumber(key);
      // Deleted after a snapshot, or written again by a delayed request. No reader needs these
      // records.
      if (item === null || number === null || number < this.nextRecord) continue;
      if (number > this.nextRecord) {
        isComplete = false;
        break;
      }
      entries.push(...this.#reader.read(item.value));
      this.#previousRevision = revision;
    }
    if (entries.length > 0) this.#listener.committed(entries);
    return isComplete;
  }

  /**
   * Periodically checks that the watch is keeping up. Returns when there is no leader, or when the
   * watch has failed to deliver a record that existed at the previous check.
   */
  async #check(signal: AbortSignal): Promise<void> {
    const { map, keys } = this.#stored;
    let overdue: number | null = null;
    for (;;) {
      await sleep(this.#clock, CHECK_MS, signal);
      if (signal.aborted) return;
      const { nextRecord } = this;
      const gets = [keys.leader, keys.record(nextRecord)].map(
        (key) => ({ type: 'get', key, keysOnly: true }) as const,
      );
      const { found } = await map.getAll(gets, signal);
      const [leader, record] = found;
      if (leader?.items.length === 0) return;
      if (record?.items.length === 0) overdue = null;
      else if (overdue === nextRecord && this.nextRecord === nextRecord) return;
      else overdue = nextRecord;
    }
  }
}
