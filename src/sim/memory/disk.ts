/**
 * The disk of a simulated machine, which the machine's log and store share and which survives their
 * crashes. A write becomes durable when its sync completes, after `syncMs`, and syncs run one at a
 * time. A crash before that loses the write. As on a real disk, a crash may also keep the first few
 * unfinished writes, or tear one of them.
 */
import { must } from '../../core/base/assert.ts';
import { chance, integerBetween, type Random } from '../../core/base/prng.ts';
import type { CodedError } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import { damagedRecord, NO_RAFT, type RaftContent, tear } from './raft-content.ts';

export interface StoredSnapshot {
  readonly content: Uint8Array;
  readonly index: number;
}

/** The durable content. The log's entries follow its snapshot without gaps. */
export interface DiskContent {
  snapshot: StoredSnapshot | null;
  entries: Uint8Array[];
  readonly raft: RaftContent;
  readonly documents: Map<string, Uint8Array>;
}

interface PendingWrite {
  readonly apply: (content: DiskContent) => void;
  readonly done: (failure: CodedError | null) => void;
}

export class MemoryDisk {
  readonly content: DiskContent = {
    snapshot: null,
    entries: [],
    raft: { ...NO_RAFT },
    documents: new Map(),
  };
  /** The duration of one sync. */
  syncMs = 0;
  /** While set, every write fails with this error and changes nothing. */
  failure: CodedError | null = null;
  /** The number of writes that became durable. An idle machine adds none. */
  syncs = 0;
  /** The number of torn writes that were detected. */
  tornWrites = 0;
  /** The log that uses the disk. A second log is refused. */
  logOwner: object | null = null;

  readonly #clock: Clock;
  #pending: PendingWrite[] = [];
  #busyUntilMs = 0;
  #generation = 0;
  /** The content before the torn write. */
  #beforeTear: RaftContent | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Gives a process access to the disk until the next crash. */
  attach(): DiskAttachment {
    return new DiskAttachment(this, this.#generation);
  }

  /**
   * Kills the machine's processes, so that none of their callbacks runs again. With `random`, a
   * random prefix of the unfinished writes survives; without it, none do. `tearRate` is the
   * probability that the next write is torn.
   */
  crash(random?: Random, tearRate = 0): void {
    const survivors = random ? integerBetween(random, 0, this.#pending.length) : 0;
    for (const write of this.#pending.slice(0, survivors)) write.apply(this.content);
    const next = this.#pending[survivors];
    if (random && next && chance(random, tearRate)) this.#tear(next, random);
    this.#pending = [];
    this.#busyUntilMs = 0;
    this.#generation += 1;
    this.logOwner = null;
  }

  #tear({ apply }: PendingWrite, random: Random): void {
    const before = { ...this.content.raft };
    apply(this.content);
    if (tear(this.content.raft, before, random)) this.#beforeTear = before;
  }

  /**
   * Call this at startup. Detects a torn write by its checksum and restores the earlier content.
   * Returns a description of any other damage, or null if there is none.
   */
  recover(): string | null {
    const { raft } = this.content;
    const damage = damagedRecord(raft);
    if (damage === null || this.#beforeTear === null) return damage;
    Object.assign(raft, this.#beforeTear);
    this.#beforeTear = null;
    this.tornWrites += 1;
    return damagedRecord(raft);
  }

  isCurrent(generation: number): boolean {
    return generation === this.#generation;
  }

  defer(generation: number, callback: () => void): void {
    this.#clock.startTimer(0, () => {
      if (this.isCurrent(generation)) callback();
    });
  }

  write(
    generation: number,
    apply: (content: DiskContent) => void,
    done: (failure: CodedError | null) => void,
  ): void {
    if (!this.isCurrent(generation)) return;
    this.#pending.push({ apply, done });
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#clock.nowMs()) + this.syncMs;
    this.#clock.startTimer(this.#busyUntilMs - this.#clock.nowMs(), () => {
      if (!this.isCurrent(generation)) return;
      // Real timers with different delays can fire out of order, so finish the oldest write.
      const write = must(this.#pending.shift(), 'a pending write');
      const { failure } = this;
      if (!failure) {
        write.apply(this.content);
        this.syncs += 1;
      }
      write.done(failure);
    });
  }
}

export class DiskAttachment {
  readonly disk: MemoryDisk;
  readonly #generation: number;

  constructor(disk: MemoryDisk, generation: number) {
    this.disk = disk;
    this.#generation = generation;
  }

  /** Runs `callback` later, unless the machine crashes first. */
  defer(callback: () => void): void {
    this.disk.defer(this.#generation, callback);
  }

  /** Calls `apply` and then `done` when the sync ends. After a crash it calls neither. */
  write(apply: (content: DiskContent) => void, done: (failure: CodedError | null) => void): void {
    this.disk.write(this.#generation, apply, done);
  }
}
