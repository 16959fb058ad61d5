/**
 * Translates Raft's leadership into the leadership that the log's listener sees. An elected replica
 * may decide only once it has delivered every entry that earlier leaders committed, which is the
 * case when
 *
 *  - an entry of its own term is delivered (Raft paper, section 8), or
 *  - all entries that were in its log when it was elected are delivered. A leader's log has every
 *    committed entry (section 5.4).
 *
 * With leadership on demand, the second case also requires the votes of all connected voters,
 * because votes carry their reports.
 */
import type { Leadership } from '../../core/model/messages/leadership.ts';
import type { RaftInit } from '../../core/raft/contract.ts';
import { type ReplicaId, votersOf } from '../../core/raft/membership.ts';
import type { RaftStatus } from '../../core/raft/raft.ts';

export class ReplicaLeadership {
  readonly #self: ReplicaId;
  readonly #isOnDemand: boolean;
  #term = 0;
  #leader: ReplicaId | null = null;
  #leads = false;
  #quiescedLeader: ReplicaId | null = null;
  /** The voters whose votes for this leader have arrived. */
  #voters = new Set<ReplicaId>();

  constructor({ id, leadership }: RaftInit) {
    this.#self = id;
    this.#isOnDemand = leadership === 'on-demand';
  }

  /**
   * The other replica that quiesced the group. Null if this one did, or if the group is not
   * quiesced.
   */
  get otherQuiescedLeader(): ReplicaId | null {
    return this.#quiescedLeader === this.#self ? null : this.#quiescedLeader;
  }

  get term(): number {
    return this.#term;
  }

  /** The leader, if it is another replica. */
  get otherLeader(): ReplicaId | null {
    return this.#leader === this.#self ? null : this.#leader;
  }

  /** Whether this replica has won the election but may not make decisions yet. */
  get isElected(): boolean {
    return this.#leader === this.#self && !this.#leads;
  }

  setTerm(term: number): void {
    this.#term = term;
  }

  /** Records Raft's current term and leader, and returns whether anything changed. */
  update(
    term: number,
    leader: ReplicaId | null,
    quiescedLeader: ReplicaId | null,
    voters: readonly ReplicaId[],
  ): boolean {
    const isChanged =
      term !== this.#term || leader !== this.#leader || quiescedLeader !== this.#quiescedLeader;
    this.#quiescedLeader = quiescedLeader;
    this.#term = term;
    this.#leader = leader;
    this.#voters = new Set(voters);
    if (isChanged) this.#leads = false;
    return isChanged;
  }

  addVoter(voter: ReplicaId): void {
    this.#voters.add(voter);
  }

  /**
   * Records that an entry of `term` has been delivered. Returns whether this replica leads from now
   * on.
   */
  delivered(term: number): boolean {
    return this.#begin(term === this.#term);
  }

  /**
   * Whether this replica can start leading before an entry of its own term is delivered. `index` is
   * the index of the last delivered entry.
   */
  canLeadEarly(
    index: number,
    { ownTermIndex, membership }: RaftStatus,
    connected: ReadonlySet<ReplicaId>,
  ): boolean {
    const voters = votersOf(membership);
    const isComplete = index >= ownTermIndex - 1 && voters.length > 1;
    const missing = voters.filter((voter) => connected.has(voter) && !this.#voters.has(voter));
    return this.#begin(isComplete && !(this.#isOnDemand && missing.length > 0));
  }

  view(nameOf: (id: ReplicaId | null) => string | null): Leadership {
    const [leads, term] = [this.#leads, this.#term];
    // While this replica is elected but may not decide yet, report no leader, because it could not
    // serve any client.
    const leader = nameOf(leads ? this.#self : this.otherLeader);
    const votes = [...this.#voters].flatMap((voter) => nameOf(voter) ?? []);
    if (!this.#isOnDemand) return { leads, term, leader };
    return {
      leads,
      term,
      leader,
      quiescedLeader: nameOf(this.#quiescedLeader),
      ...(leads ? { votes } : {}),
    };
  }

  #begin(isReady: boolean): boolean {
    if (!isReady || this.#leads || this.#leader !== this.#self) return false;
    this.#leads = true;
    return true;
  }
}
