/**
 * The state that all parts of a replica share, in the order of figure 2 of the Raft paper. State
 * that one part alone needs is private to that part. Each part changes the state and requests
 * effects; `takeEffects` returns them at the end of the step.
 */
import { assert } from '../base/assert.ts';
import type { RaftEffect, RaftInit, RaftRole, RestoredReplica, TermAndVote } from './contract.ts';
import { DiskWrites } from './disk-writes.ts';
import { ElectionTimeout } from './election-timeout.ts';
import { EntryLog } from './entry-log.ts';
import { Idleness } from './idleness.ts';
import {
  decodeMembership,
  type Membership,
  MembershipHistory,
  type ReplicaId,
  votersOf,
} from './membership.ts';
import type { RaftEntry, RaftMessage, SnapshotMetadata } from './messages.ts';
import { ProgressTracker } from './progress-tracker.ts';

export class ReplicaState {
  readonly init: RaftInit;
  readonly electionTimeout: ElectionTimeout;
  readonly idleness: Idleness;
  /** The time of the current step. */
  nowMs = 0;
  #effects: RaftEffect[] = [];

  // Persistent state on all replicas. `writes` asks the driver to save its changes.
  #hard: TermAndVote;
  readonly log: EntryLog;
  /** The memberships in the snapshot and in the log. */
  readonly memberships: MembershipHistory;
  snapshot: SnapshotMetadata | null;
  readonly writes: DiskWrites;

  // Volatile state on all replicas.
  role: RaftRole = 'follower';
  leader: ReplicaId | null = null;
  /** The index of the last entry that is known to be committed. */
  commit: number;
  /** The index of the last entry that was delivered (`lastApplied` in the paper). */
  delivered: number;
  /**
   * While the group is quiesced (leadership on demand): the leader that quiesced it, and its term.
   */
  quiesced: { readonly leader: ReplicaId; readonly term: number } | null = null;
  /** The snapshot that this replica is receiving, and the piece that it expects next. */
  incoming: { readonly from: ReplicaId; readonly head: SnapshotMetadata; piece: number } | null =
    null;

  // Volatile state on leaders.
  /** The followers (`nextIndex` and `matchIndex` in the paper). Empty unless this replica leads. */
  readonly progress: ProgressTracker;
  /**
   * The index of the first entry in the last term that this replica led. With leadership on demand,
   * the entry may not exist yet.
   */
  ownTermIndex = 0;
  /**
   * When this leader last had something to decide or, with standing leadership, when any replica
   * last needed it.
   */
  activeAtMs = 0;

  constructor(init: RaftInit, { snapshot, entries, hard }: RestoredReplica) {
    const base = snapshot?.index ?? 0;
    const after = entries.filter(({ index }) => index > base);
    this.init = init;
    this.electionTimeout = new ElectionTimeout(init);
    this.idleness = new Idleness(init);
    this.#hard = hard;
    this.log = new EntryLog(base, snapshot?.term ?? 0, after);
    this.memberships = new MembershipHistory(base, snapshot?.membership ?? init.membership);
    for (const { kind, index, data } of after)
      if (kind === 'membership') this.memberships.add(index, decodeMembership(data));
    this.snapshot = snapshot;
    this.writes = new DiskWrites(this.log.lastIndex);
    this.commit = Math.max(base, Math.min(hard.commit, this.log.lastIndex));
    this.delivered = base;
    this.progress = new ProgressTracker(init.id);
  }

  get term(): number {
    return this.#hard.term;
  }

  /** The vote of this replica in this term. */
  get votedFor(): ReplicaId | null {
    return this.#hard.votedFor;
  }

  get isQuiesced(): boolean {
    return this.quiesced !== null;
  }

  get membership(): Membership {
    return this.memberships.current;
  }

  get voters(): readonly ReplicaId[] {
    return votersOf(this.membership);
  }

  setTermAndVote(term: number, votedFor: ReplicaId | null): void {
    this.#hard = { term, votedFor };
    this.writes.hardStateChanged();
  }

  /** Appends entries. `MembershipChanges` must be notified of entries that hold a membership. */
  append(entries: readonly RaftEntry[]): void {
    this.log.append(entries);
    this.writes.append(entries);
  }

  truncateFrom(index: number): void {
    assert(index > this.commit, `raft/never-truncate-commits: ${index} is committed`);
    this.log.truncateFrom(index);
    this.writes.truncateFrom(index);
  }

  emit(effect: RaftEffect): void {
    this.#effects.push(effect);
  }

  /**
   * Sends a message once the write `after` is durable. Every message also waits until its term is
   * durable. Otherwise a replica could forget the term in a crash and lead it a second time, with
   * other entries at the same indices. This could happen to a single voter, which elects itself
   * before the term is on its disk.
   */
  send(to: ReplicaId, message: RaftMessage, after = 0): void {
    this.emit({ type: 'send', to, message, after: Math.max(after, this.writes.hardState) });
  }

  /** Requests one write of everything that has changed since the last one. */
  save(): void {
    const { term, votedFor } = this.#hard;
    const persist = this.writes.flush({ term, votedFor, commit: this.commit });
    // raft/durable-before-send: messages of this step refer to this write, so it comes first.
    if (persist !== null) this.#effects.unshift(persist);
  }

  /** Returns and clears the effects collected during this step. */
  takeEffects(): readonly RaftEffect[] {
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }
}
