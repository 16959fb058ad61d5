/**
 * Linearizable reads by read index (dissertation 6.4). Example with leader A and follower B, which
 * is asked:
 *
 *   1. B forwards the read to A.
 *   2. A notes its commit index, 7, and starts a round: each heartbeat carries the round's number.
 *   3. A quorum repeats the number. So A still led when the round began, and all that was committed
 *      by then is in entries 1 to 7. A answers B: index 7.
 *   4. B has delivered entry 7, and serves the read.
 *
 * Reads that arrive during a round share the next one.
 */
import { limits } from '../base/limits/limits.ts';
import type { ReplicaId } from './membership.ts';
import type { ReplicaState } from './replica-state.ts';

interface PendingRead {
  readonly read: number;
  /** The replica that requested the read, or null for this one. */
  readonly to: ReplicaId | null;
}

export class Reads {
  readonly #replica: ReplicaState;
  #round = 0;
  /** Reads that wait for the next round. */
  #waiting: PendingRead[] = [];
  /** Reads that wait for the current round, and the commit index at its beginning. */
  #inRound: PendingRead[] = [];
  #roundIndex = 0;
  #confirmedRound = 0;
  #responses: { readonly to: ReplicaId; readonly read: number; readonly index: number }[] = [];
  /** Reads that the leader was asked to confirm, each with its deadline. */
  readonly #forwarded = new Map<number, number>();
  /** Confirmed reads that wait until their index is delivered. */
  #confirmed: { readonly read: number; readonly index: number }[] = [];
  #refused: number[] = [];

  constructor(replica: ReplicaState) {
    this.#replica = replica;
  }

  /**
   * The number of the last round. It grows over all terms, so a late response confirms no later
   * round.
   */
  get round(): number {
    return this.#round;
  }

  get hasPending(): boolean {
    return this.#waiting.length > 0 || this.#inRound.length > 0;
  }

  /** Whether reads wait for a round and none is in progress. */
  get needsRound(): boolean {
    return this.#waiting.length > 0 && this.#inRound.length === 0;
  }

  /** When the first forwarded read expires. Infinity if there is none. */
  get deadlineMs(): number {
    return Math.min(...this.#forwarded.values());
  }

  get #isFull(): boolean {
    return (
      this.#waiting.length + this.#inRound.length + this.#forwarded.size + this.#confirmed.length >=
      limits.raftReads
    );
  }

  /** Starts a read for a client of this replica. */
  request(read: number): void {
    const { role, leader, term, nowMs, electionTimeout } = this.#replica;
    if (this.#isFull) this.#answer(read, null);
    else if (role === 'leader') this.#waiting.push({ read, to: null });
    else if (leader === null) this.#answer(read, null);
    else {
      this.#forwarded.set(read, nowMs + 2 * electionTimeout.ms);
      this.#replica.send(leader, { type: 'readRequest', term, read });
    }
  }

  requestReceived(from: ReplicaId, read: number): void {
    if (this.#replica.role !== 'leader' || this.#isFull) this.#respond(from, read, null);
    else this.#waiting.push({ read, to: from });
  }

  /**
   * Handles the leader's response to a forwarded read. A null `index` means that the leader could
   * not confirm the read.
   */
  responseReceived(from: ReplicaId, read: number, index: number | null): void {
    if (from !== this.#replica.leader || !this.#forwarded.delete(read)) return;
    if (index === null) this.#refused.push(read);
    else this.#confirmed.push({ read, index });
  }

  beginRound(commit: number): void {
    this.#round += 1;
    this.#roundIndex = commit;
    this.#inRound = this.#waiting;
    this.#waiting = [];
  }

  /** Called when a quorum has confirmed the leader for all rounds up to `round`. */
  confirmRound(round: number): void {
    this.#confirmedRound = Math.max(this.#confirmedRound, round);
    if (this.#inRound.length === 0 || this.#confirmedRound < this.#round) return;
    this.#confirm(this.#inRound, this.#roundIndex);
    this.#inRound = [];
  }

  /**
   * Confirms all pending reads when this replica is the only voter, including those of a round that
   * began with more voters.
   */
  confirmAll(readIndex: number | null): void {
    if (readIndex === null) return;
    this.#confirm(this.#inRound, this.#roundIndex);
    this.#confirm(this.#waiting, readIndex);
    this.#inRound = [];
    this.#waiting = [];
  }

  #confirm(reads: readonly PendingRead[], index: number): void {
    for (const { to, read } of reads) {
      if (to === null) this.#confirmed.push({ read, index });
      else this.#responses.push({ to, read, index });
    }
  }

  sendResponses(): void {
    for (const { to, read, index } of this.#responses.splice(0)) this.#respond(to, read, index);
  }

  /** Responds to refused reads, and to confirmed reads whose index has been delivered. */
  serve(): void {
    if (this.#confirmed.length === 0 && this.#refused.length === 0) return;
    for (const read of this.#refused.splice(0)) this.#answer(read, null);
    // After a snapshot was received, reads wait until it is durable and the state machine is
    // restored from it.
    const delivered = Math.min(this.#replica.delivered, this.#replica.writes.durableIndex);
    const ready = this.#confirmed.filter(({ index }) => index <= delivered);
    this.#confirmed = this.#confirmed.filter(({ index }) => index > delivered);
    for (const { read, index } of ready) this.#answer(read, index);
  }

  /** Refuses forwarded reads that the leader has not confirmed in time. */
  expire(): void {
    for (const [read, deadlineMs] of this.#forwarded) {
      if (this.#replica.nowMs < deadlineMs) continue;
      this.#forwarded.delete(read);
      this.#answer(read, null);
    }
  }

  /** Refuses the unconfirmed reads after a change of leaders. Confirmed ones stay valid. */
  refuseUnconfirmed(): void {
    const unconfirmed = [...this.#waiting, ...this.#inRound];
    const forwarded = [...this.#forwarded.keys()];
    this.#waiting = [];
    this.#inRound = [];
    this.#forwarded.clear();
    for (const { to, read } of unconfirmed) {
      if (to === null) this.#answer(read, null);
      else this.#respond(to, read, null);
    }
    for (const read of forwarded) this.#answer(read, null);
  }

  #answer(read: number, index: number | null): void {
    this.#replica.emit({ type: 'readReady', read, index });
  }

  #respond(to: ReplicaId, read: number, index: number | null): void {
    this.#replica.send(to, { type: 'readResponse', term: this.#replica.term, read, index });
  }
}
