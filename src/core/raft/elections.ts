/**
 * Elections (section 5.2): the roles of a replica, its election timer, and its votes.
 *
 *   follower      --  timer fires        -->  preCandidate
 *   preCandidate  --  quorum would vote  -->  candidate      after a pre-vote
 *   candidate     --  quorum votes       -->  leader
 *   any           --  newer term         -->  follower
 *
 * A pre-vote asks whether the replica could win, without a new term (dissertation 9.6).
 * These skip the pre-vote: the only voter of a group, a quiesced replica that has something to
 * decide, a leader that ends the quiescence for a lagging follower, and the chosen successor of a
 * leader.
 */
import { assert } from '../base/assert.ts';
import type { Random } from '../base/prng.ts';
import type { GrantedVote } from './contract.ts';
import { NO_READ } from './idleness.ts';
import type { LeadershipTransfer } from './leadership-transfer.ts';
import type { LogReplication } from './log-replication.ts';
import { hasReplica, isOnlyVoter, isVoter, quorumOf, type ReplicaId } from './membership.ts';
import type { RaftMessageOf } from './messages.ts';
import type { Reads } from './reads.ts';
import type { ReplicaState } from './replica-state.ts';

export interface ElectionsComponents {
  readonly replica: ReplicaState;
  readonly random: Random;
  readonly reads: Reads;
  readonly replication: LogReplication;
  readonly transfer: LeadershipTransfer;
}

export class Elections {
  readonly #replica: ReplicaState;
  readonly #random: Random;
  readonly #reads: Reads;
  readonly #replication: LogReplication;
  readonly #transfer: LeadershipTransfer;
  /** When the election timer fires. Null while it is stopped. */
  #timerAtMs: number | null = null;
  #leaderHeardAtMs = Number.NEGATIVE_INFINITY;
  /** The responses to the current campaign. Null stands for a refused vote. */
  #votes = new Map<ReplicaId, GrantedVote | null>();
  #failedCampaigns = 0;
  /** When the last campaign of each kind began. */
  readonly #campaignsAtMs = { pre: 0, real: 0 };

  constructor({ replica, random, reads, replication, transfer }: ElectionsComponents) {
    this.#replica = replica;
    this.#random = random;
    this.#reads = reads;
    this.#replication = replication;
    this.#transfer = transfer;
  }

  /** When the election timer fires, or Infinity while it is stopped. */
  get timerAtMs(): number {
    return this.#timerAtMs ?? Number.POSITIVE_INFINITY;
  }

  // ---- roles

  becomeFollower(term: number, leader: ReplicaId | null): void {
    const replica = this.#replica;
    const before = { term: replica.term, leader: replica.leader };
    const wasLeader = replica.role === 'leader';
    if (term > replica.term) replica.setTermAndVote(term, null);
    replica.role = 'follower';
    replica.leader = leader;
    replica.idleness.end(replica.nowMs);
    this.#transfer.cancel();
    this.#votes.clear();
    if (wasLeader) replica.progress.clear();
    if (before.leader !== leader) this.#reads.refuseUnconfirmed();
    if (leader === null) {
      if (wasLeader || this.#timerAtMs === null) this.setTimer();
    } else {
      replica.quiesced = null;
      this.#failedCampaigns = 0;
    }
    if (before.term !== term || before.leader !== leader) this.#reportLeader([]);
  }

  /** Follows the leader that has sent a message in this term. */
  leaderHeard(from: ReplicaId): void {
    const { role, term, leader, quiesced, nowMs } = this.#replica;
    assert(role !== 'leader', `election safety: ${from} and this replica both lead term ${term}`);
    this.#leaderHeardAtMs = nowMs;
    // Ignore a delayed message that this leader sent before it quiesced the group.
    if (quiesced?.term === term) return;
    if (leader !== from || role !== 'follower' || quiesced !== null)
      this.becomeFollower(term, from);
  }

  #becomeLeader(votes: readonly GrantedVote[]): void {
    const replica = this.#replica;
    assert(replica.role === 'candidate', 'a candidate is elected');
    replica.role = 'leader';
    replica.leader = replica.init.id;
    replica.incoming = null;
    this.#failedCampaigns = 0;
    this.stopTimer();
    this.#replication.begin(replica.nowMs - this.#campaignsAtMs.real);
    this.#reportLeader(votes);
  }

  #reportLeader(votes: readonly GrantedVote[]): void {
    const { term, leader } = this.#replica;
    this.#replica.emit({ type: 'leadershipChanged', term, leader, votes });
  }

  // ---- the election timer

  /**
   * Sets a random timeout, so that candidates seldom compete. Learners and quiesced groups have no
   * timer.
   */
  setTimer(): void {
    const { nowMs, electionTimeout, idleness, isQuiesced } = this.#replica;
    const backoffMs = electionTimeout.backoffMs(this.#failedCampaigns);
    this.#timerAtMs =
      this.#canCampaign() && !isQuiesced
        ? nowMs + electionTimeout.ms + this.#random.next() * backoffMs
        : null;
    if (this.#timerAtMs !== null && idleness.isIdle) this.#timerAtMs = nowMs + idleness.patienceMs;
  }

  /**
   * Makes an idle follower query its leader and return to the normal election timeout
   * (raft/wake-restores-timeout). The leader responds with heartbeats, and the other followers
   * query it too. Returns whether this follower was idle.
   */
  askIdleLeader(): boolean {
    const { idleness, init, nowMs, role, term, voters } = this.#replica;
    if (role !== 'follower' || !idleness.end(nowMs)) return false;
    this.#leaderHeardAtMs = nowMs;
    this.setTimer();
    for (const voter of voters)
      if (voter !== init.id)
        this.#replica.send(voter, { type: 'readRequest', term, read: NO_READ });
    return true;
  }

  stopTimer(): void {
    this.#timerAtMs = null;
  }

  /**
   * Starts or stops the election timer, because a new membership may grant or revoke this replica's
   * right to campaign.
   */
  membershipChanged(): void {
    if (this.#timerAtMs === null || !this.#canCampaign()) this.setTimer();
  }

  timePassed(): void {
    const { role, leader, isQuiesced, nowMs, electionTimeout } = this.#replica;
    if (this.#timerAtMs === null) {
      if (leader === null && !isQuiesced) this.#startFollowing();
      return;
    }
    if (nowMs < this.#timerAtMs || this.askIdleLeader()) return;
    // If the timer fires far too late, this process was suspended, which explains why it heard no
    // leader. Listen for one before campaigning.
    if (nowMs - this.#timerAtMs > electionTimeout.ms && role === 'follower') this.setTimer();
    else this.campaign('pre');
  }

  /** Called when the process starts. A single voter elects itself immediately. */
  #startFollowing(): void {
    const { membership, init } = this.#replica;
    if (isOnlyVoter(membership, init.id)) this.campaign('real');
    else this.setTimer();
  }

  /**
   * Handles a lost connection. If the peer was the leader, its process has probably exited, so this
   * replica campaigns soon. Pre-vote makes that harmless if the leader is still alive.
   */
  peerDisconnected(peer: ReplicaId): void {
    const { role, leader, isQuiesced, nowMs, electionTimeout } = this.#replica;
    if (peer !== leader || role !== 'follower' || isQuiesced) return;
    this.#reads.refuseUnconfirmed();
    this.#leaderHeardAtMs = Number.NEGATIVE_INFINITY;
    if (this.#timerAtMs === null) return;
    const soonMs = this.#random.next() * electionTimeout.heartbeatMs;
    this.#timerAtMs = Math.min(this.#timerAtMs, nowMs + soonMs);
  }

  // ---- the candidate

  /**
   * Whether this replica may campaign. Voters may, and so may a replica whose demotion or removal
   * is not committed yet, because its log may be the only one that can win (dissertation 4.2.2).
   */
  #canCampaign(): boolean {
    const { init, memberships, commit } = this.#replica;
    return (
      isVoter(memberships.current, init.id) ||
      (memberships.currentIndex > commit && isVoter(memberships.previous, init.id))
    );
  }

  /**
   * Requests votes from the voters. With `isTransfer`, the leader has requested this election, so
   * voters grant their votes although they still hear from that leader.
   */
  campaign(kind: 'pre' | 'real', isTransfer = false): void {
    const replica = this.#replica;
    const { id } = replica.init;
    if (!this.#canCampaign()) {
      this.stopTimer(); // the demotion was committed after the timer had been set
      return;
    }
    replica.idleness.end(replica.nowMs);
    replica.leader = null;
    this.#reads.refuseUnconfirmed();
    replica.quiesced = null;
    this.#votes = new Map([[id, { voter: id, attachment: null }]]);
    replica.role = kind === 'pre' ? 'preCandidate' : 'candidate';
    if (kind === 'real') {
      replica.setTermAndVote(replica.term + 1, id);
      this.#failedCampaigns += 1;
      this.#reportLeader([]);
    }
    this.#campaignsAtMs[kind] = replica.nowMs;
    this.setTimer();
    if (this.#countVotes()) return;
    const request = {
      type: 'voteRequest',
      term: kind === 'pre' ? replica.term + 1 : replica.term,
      pre: kind === 'pre',
      transfer: isTransfer,
      lastIndex: replica.log.lastIndex,
      lastTerm: replica.log.lastTerm,
    } as const;
    for (const voter of replica.voters)
      if (voter !== id) replica.send(voter, request, replica.writes.current);
  }

  voteResponseReceived(from: ReplicaId, message: RaftMessageOf<'voteResponse'>): void {
    const { role, term, nowMs, electionTimeout } = this.#replica;
    const { granted, pre, attachment } = message;
    if (role === 'leader' && granted && !pre && attachment !== null)
      this.#replica.emit({ type: 'lateVote', vote: { voter: from, attachment } });
    if (role !== 'candidate' && role !== 'preCandidate') return;
    electionTimeout.growFor(nowMs - this.#campaignsAtMs[pre ? 'pre' : 'real'], nowMs);
    const isExpected = role === 'candidate' ? !pre && message.term === term : pre;
    if (!isExpected) return;
    if (granted && pre && message.term !== term + 1) return; // a vote for an earlier campaign
    if (!granted) this.#votes.set(from, null);
    else if (!this.#votes.has(from)) this.#votes.set(from, { voter: from, attachment });
    this.#countVotes();
  }

  /**
   * Advances the campaign to its next phase if a quorum has granted its votes, and returns whether
   * it did.
   */
  #countVotes(): boolean {
    const { voters, role } = this.#replica;
    const granted = voters.flatMap((voter) => this.#votes.get(voter) ?? []);
    if (granted.length < quorumOf(voters.length)) return false;
    if (role === 'preCandidate') this.campaign('real');
    else this.#becomeLeader(granted);
    return true;
  }

  // ---- the voter

  /**
   * Handles a vote request. `attachment` is application data to send with the vote. With leadership
   * on demand, it holds this replica's observations.
   */
  voteRequestReceived(
    from: ReplicaId,
    message: RaftMessageOf<'voteRequest'>,
    attachment: Uint8Array | null,
  ): void {
    const replica = this.#replica;
    if (!message.transfer) this.askIdleLeader();
    const refusesElection = this.#hearsLeader() && !message.transfer;
    if (!refusesElection && !message.pre && message.term > replica.term)
      this.becomeFollower(message.term, null);
    const isUpToDate = this.#isUpToDate(message);
    const { votedFor, term } = replica;
    const hasVote = message.pre
      ? message.term > term
      : message.term === term &&
        replica.role !== 'leader' &&
        (votedFor === null || votedFor === from);
    const granted = !refusesElection && isUpToDate && hasVote;
    if (replica.isQuiesced && !isUpToDate && hasReplica(replica.membership, from))
      this.#unquiesce();
    if (granted && !message.pre) {
      replica.role = 'follower';
      if (votedFor === null) replica.setTermAndVote(term, from);
      replica.quiesced = null;
      this.setTimer();
    }
    const response = {
      type: 'voteResponse',
      term: granted ? message.term : term,
      pre: message.pre,
      granted,
      leader: refusesElection ? replica.leader : null,
      attachment: granted ? attachment : null,
    } as const;
    replica.send(from, response, replica.writes.current);
  }

  /**
   * Whether this replica is the leader or has recently heard from one. If so, it refuses to vote
   * unless the leader asked for the election (dissertation 4.2.3).
   */
  #hearsLeader(): boolean {
    const { role, leader, isQuiesced, nowMs, electionTimeout } = this.#replica;
    if (role === 'leader') return true;
    return leader !== null && !isQuiesced && nowMs - this.#leaderHeardAtMs < electionTimeout.ms;
  }

  /**
   * Whether the candidate's log is as complete as this one, so that a leader has all committed
   * entries (section 5.4.1): its last entry has a higher term, or the same term and at least the
   * same index. The table has the term of each entry.
   *
   *   index         1 2 3 4
   *   this log      1 1 2
   *   candidate A   1 1 3       yes: last term 3 is higher than 2
   *   candidate B   1 1 2 2     yes: the same last term, and longer
   *   candidate C   1 1 1 1     no: last term 1 is lower, although the log is longer
   */
  #isUpToDate({ lastTerm, lastIndex }: RaftMessageOf<'voteRequest'>): boolean {
    const { log } = this.#replica;
    return lastTerm > log.lastTerm || (lastTerm === log.lastTerm && lastIndex >= log.lastIndex);
  }

  /**
   * Leaves quiescence when a candidate lacks entries and cannot win. Restarting the election timer
   * lets a replica that has those entries become leader and send them.
   */
  #unquiesce(): void {
    this.#replica.quiesced = null;
    this.setTimer();
  }
}
