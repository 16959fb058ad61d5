/**
 * Leadership transfer (dissertation 3.10). The leader stops accepting proposals, sends the chosen
 * voter the rest of its log, and then asks it to campaign immediately. If no other leader is
 * elected within an election timeout, the leader resumes its work.
 */
import { isVoter, type ReplicaId } from './membership.ts';
import type { ReplicaState } from './replica-state.ts';

export class LeadershipTransfer {
  readonly #replica: ReplicaState;
  #current: { readonly to: ReplicaId; readonly deadlineMs: number; isSent: boolean } | null = null;

  constructor(replica: ReplicaState) {
    this.#replica = replica;
  }

  get isInProgress(): boolean {
    return this.#current !== null;
  }

  /** When the current transfer times out, or Infinity if there is none. */
  get deadlineMs(): number {
    return this.#current?.deadlineMs ?? Number.POSITIVE_INFINITY;
  }

  begin(to: ReplicaId): void {
    const { role, init, membership, nowMs, electionTimeout } = this.#replica;
    if (role !== 'leader' || to === init.id || !isVoter(membership, to)) return;
    if (this.#current !== null) return; // two candidates at once would split the votes
    this.#current = { to, deadlineMs: nowMs + electionTimeout.ms, isSent: false };
  }

  /** Once the chosen voter has the whole log, asks it to campaign. */
  finish(): void {
    const { progress, log, term } = this.#replica;
    if (this.#current === null || this.#current.isSent) return;
    const { to } = this.#current;
    if (progress.get(to)?.match !== log.lastIndex) return;
    this.#current.isSent = true;
    this.#replica.send(to, { type: 'timeoutNow', term });
  }

  cancel(): void {
    this.#current = null;
  }

  cancelIfLate(): void {
    if (this.#replica.nowMs >= this.deadlineMs) this.cancel();
  }
}
