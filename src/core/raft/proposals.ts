/**
 * Proposals of this replica: a leader turns them into entries, and each is remembered by the index
 * of its entry until its outcome is known. Another leader may overwrite the entry. Example: this
 * replica led term 2 and proposed entry 5, and another replica led term 3.
 *
 *   event                             outcome of the proposal at index 5
 *   entry 5 of term 2 is committed    committed
 *   entry 5 of term 3 is committed    dropped; it will never be committed
 *   a snapshot up to 6 is received    dropped; the outcome is unknown
 */
import { limits } from '../base/limits/limits.ts';
import type { ProposalFate } from '../model/messages/leadership.ts';
import type { CommittedEntry } from './contract.ts';
import type { LeadershipTransfer } from './leadership-transfer.ts';
import type { LogReplication } from './log-replication.ts';
import type { RaftEntry, SnapshotMetadata } from './messages.ts';
import type { ReplicaState } from './replica-state.ts';

const OVERWRITTEN = 'another leader took over before it was committed';
const POSSIBLY_OVERWRITTEN =
  'another leader took over; this replica cannot tell whether it was committed';

interface PendingProposal {
  /** The term in which the entry was proposed. */
  readonly term: number;
  /** The number that the proposer has given the proposal. */
  readonly number: number;
  readonly bytes: number;
}

export class Proposals {
  readonly #replica: ReplicaState;
  readonly #replication: LogReplication;
  readonly #transfer: LeadershipTransfer;
  readonly #byIndex = new Map<number, PendingProposal>();
  #bytes = 0;

  constructor(replica: ReplicaState, replication: LogReplication, transfer: LeadershipTransfer) {
    this.#replica = replica;
    this.#replication = replication;
    this.#transfer = transfer;
  }

  propose(number: number, data: Uint8Array): void {
    const refusal = this.refusal(data.length);
    if (refusal === null) this.append(number, 'data', data);
    else this.drop(number, refusal, 'never');
  }

  /** The reason why a proposal of this size is refused. Null if it is accepted. */
  refusal(bytes: number): string | null {
    if (this.#replica.role !== 'leader') return 'this replica is not the leader';
    if (this.#transfer.isInProgress) return 'the leadership is being transferred: try again';
    if (bytes > limits.logEntryBytes)
      return `an entry of ${bytes} bytes is over the limit of ${limits.logEntryBytes}`;
    if (this.#byIndex.size >= limits.logQueueEntries)
      return `${limits.logQueueEntries} proposals are already waiting for a quorum`;
    if (this.#bytes + bytes > limits.logQueueBytes)
      return `${this.#bytes} bytes of proposals are already waiting for a quorum`;
    return null;
  }

  /** Appends the entry of an accepted proposal. */
  append(number: number, kind: RaftEntry['kind'], data: Uint8Array): RaftEntry {
    this.#replication.appendNoOp();
    const { log, term, nowMs } = this.#replica;
    const index = log.lastIndex + 1;
    // The entry of the earlier proposal was overwritten here. Another replica may still hold it,
    // and it may yet be committed.
    const earlier = this.#take(index);
    if (earlier) this.drop(earlier.number, POSSIBLY_OVERWRITTEN, 'unknown');
    this.#byIndex.set(index, { term, number, bytes: data.length });
    this.#bytes += data.length;
    this.#replication.expectEntries(this.#bytes);
    this.#replica.activeAtMs = nowMs;
    const entry: RaftEntry = { index, term, kind, data };
    this.#replica.append([entry]);
    return entry;
  }

  /**
   * If the committed entry is this replica's proposal, adds the proposal's number to it. If a
   * different entry was committed at that index, the proposal was overwritten and is dropped.
   */
  withProposal(entry: RaftEntry): CommittedEntry {
    const own = this.#take(entry.index);
    if (!own) return entry;
    const { index, term, kind, data } = entry;
    if (own.term === term) return { index, term, kind, data, proposal: own.number };
    this.drop(own.number, OVERWRITTEN, 'never');
    return entry;
  }

  /**
   * Drops the proposals from terms before `term`. Terms never decrease along the log, so they can
   * no longer be committed once an entry of `term` is.
   */
  dropOlderThan(term: number): void {
    for (const [index, proposal] of this.#byIndex) {
      if (proposal.term >= term) continue;
      this.#take(index);
      this.drop(proposal.number, OVERWRITTEN, 'never');
    }
  }

  /**
   * Drops the proposals that a received snapshot covers. Their outcome is unknown, because a
   * snapshot does not say which entries it replaces.
   */
  snapshotReceived({ index, term }: SnapshotMetadata): void {
    this.#dropUnknown(0, index, POSSIBLY_OVERWRITTEN);
    this.dropOlderThan(term);
  }

  /**
   * Drops the uncommitted proposals with an unknown outcome, because a removed replica cannot learn
   * whether they were committed.
   */
  replicaRemoved(): void {
    const reason = 'this replica was removed; it cannot tell whether it was committed';
    this.#dropUnknown(this.#replica.commit + 1, Number.POSITIVE_INFINITY, reason);
  }

  #dropUnknown(first: number, last: number, reason: string): void {
    for (const [index, { number }] of this.#byIndex) {
      if (index < first || index > last) continue;
      this.#take(index);
      this.drop(number, reason, 'unknown');
    }
  }

  drop(proposal: number, reason: string, fate: ProposalFate): void {
    this.#replica.emit({ type: 'dropped', proposal, reason, fate });
  }

  /** Removes and returns the proposal at `index`. */
  #take(index: number): PendingProposal | undefined {
    const proposal = this.#byIndex.get(index);
    if (!proposal) return undefined;
    this.#byIndex.delete(index);
    this.#bytes -= proposal.bytes;
    return proposal;
  }
}
