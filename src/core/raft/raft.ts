/**
 * One replica of the log: the Raft protocol without I/O, in the manner of etcd-io/raft. `step`
 * takes one input, passes it to the part that it concerns, and returns the effects. The parts share
 * a `ReplicaState`.
 *
 * The protocol is that of the Raft paper (Ongaro and Ousterhout, 2014) with extensions from
 * Ongaro's dissertation (2014). Comments cite the paper with the word "section" (section 5.4.2),
 * and the dissertation with the number alone (4.2.2).
 *
 *   elections.ts             section 5.2   timers, votes, pre-vote (9.6)
 *   leadership-transfer.ts   3.10
 *   log-replication.ts       section 5.3   the leader: entries, heartbeats, commits, pipelining
 *                                          (10.2.1), check-quorum (6.2)
 *   append-receiver.ts       section 5.3   the follower
 *   proposals.ts                           entries of this replica, and their outcome
 *   snapshot-sender.ts       section 7     the leader; a snapshot is sent in pieces
 *   snapshot-receiver.ts     section 7     the follower
 *   membership-changes.ts    4.1           one replica at a time; learners (4.2.1)
 *   reads.ts                 6.4           linearizable reads without writing to the log
 *   busyness.ts              ADR 0010      a busy leader asks for a longer election timeout
 *   idleness.ts              ADR 0010      standing leadership: an idle leader sends few heartbeats
 *   quiescence.ts            ADR 0011      leadership on demand: an idle group has no leader
 *
 * The driver has three duties. It carries out the effects of a step in their order before the next
 * step. It makes writes durable in the order of their numbers. It holds each `send` back until the
 * write named in `after` is durable.
 *
 * Invariants of one replica. Those of all replicas together are figure 3 of the paper; the
 * simulation checks both.
 *  - raft/monotonic-state: The term, the vote in a term and the commit index never go back.
 *  - raft/durable-before-send: What a message promises (a vote, an acknowledged entry) is durable
 *    before the message leaves.
 *  - raft/commit-own-term: A leader counts replicas only for entries of its own term. Earlier
 *    entries are committed with them (section 5.4.2).
 *  - raft/never-truncate-commits: A committed entry is never truncated.
 *  - raft/one-membership-change: Only one change of membership is in progress at a time, and a
 *    leader starts none before an entry of its own term is committed.
 *  - raft/clock-free-safety: Safety never depends on a clock.
 *  - raft/heartbeat-within-timeout: The pause between two heartbeats of a leader is shorter than
 *    the election timeout that it has announced to its followers.
 *  - raft/busy-leader-stays: A leader announces a longer election timeout before it applies large
 *    entries and after a stall, and never counts its own stall as the silence of its followers.
 *  - raft/wake-restores-timeout: Once a follower of an idle group needs the leader, the usual
 *    election timeout applies.
 */
import { unreachable } from '../base/assert.ts';
import type { Random } from '../base/prng.ts';
import { AppendReceiver } from './append-receiver.ts';
import type { RaftEffect, RaftInit, RaftInput, RaftRole, RestoredReplica } from './contract.ts';
import { Elections } from './elections.ts';
import { needsLeader } from './idleness.ts';
import { LeadershipTransfer } from './leadership-transfer.ts';
import { LogReplication } from './log-replication.ts';
import type { Membership, ReplicaId } from './membership.ts';
import { MembershipChanges } from './membership-changes.ts';
import type { RaftMessage, RaftMessageOf, SnapshotMetadata } from './messages.ts';
import { PeerLiveness } from './peer-liveness.ts';
import { Proposals } from './proposals.ts';
import { Quiescence } from './quiescence.ts';
import { Reads } from './reads.ts';
import { ReplicaState } from './replica-state.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';
import { SnapshotSender } from './snapshot-sender.ts';

export interface RaftStatus {
  readonly role: RaftRole;
  readonly term: number;
  readonly leader: ReplicaId | null;
  /** The vote of this replica in this term. */
  readonly votedFor: ReplicaId | null;
  readonly isQuiesced: boolean;
  /** The leader that quiesced the group. Null unless the group is quiesced. */
  readonly quiescedLeader: ReplicaId | null;
  readonly commit: number;
  readonly lastIndex: number;
  readonly membership: Membership;
  /**
   * The replicas to connect to: the members, and until a change is committed those that it removes.
   */
  readonly peers: Membership;
  /**
   * The index of the last committed membership. A replica with a higher version has a more recent
   * member list.
   */
  readonly peersVersion: number;
  /**
   * The index of the first entry in the last term that this replica led. With leadership on demand,
   * the entry may not exist yet.
   */
  readonly ownTermIndex: number;
  /** On the leader: for each follower, the last index at which both logs are known to agree. */
  readonly matchIndices: ReadonlyMap<ReplicaId, number>;
  /**
   * The replicas that do not respond to this one. Empty unless this replica leads or campaigns,
   * since it expects responses only then.
   */
  readonly unresponsive: ReadonlySet<ReplicaId>;
}

export class Raft {
  readonly #replica: ReplicaState;
  readonly #liveness = new PeerLiveness();
  readonly #reads: Reads;
  readonly #snapshotSender: SnapshotSender;
  readonly #replication: LogReplication;
  readonly #transfer: LeadershipTransfer;
  readonly #elections: Elections;
  readonly #proposals: Proposals;
  readonly #membershipChanges: MembershipChanges;
  readonly #quiescence: Quiescence;
  readonly #appendReceiver: AppendReceiver;
  readonly #snapshotReceiver: SnapshotReceiver;

  constructor(init: RaftInit, restored: RestoredReplica, random: Random) {
    const replica = new ReplicaState(init, restored);
    const reads = new Reads(replica);
    const snapshotSender = new SnapshotSender(replica);
    const replication = new LogReplication(replica, reads, snapshotSender);
    const transfer = new LeadershipTransfer(replica);
    const elections = new Elections({ replica, random, reads, replication, transfer });
    const proposals = new Proposals(replica, replication, transfer);
    const membershipChanges = new MembershipChanges({
      replica,
      elections,
      replication,
      proposals,
      liveness: this.#liveness,
    });
    const quiescence = new Quiescence({ replica, elections, replication, transfer, reads });
    this.#replica = replica;
    this.#reads = reads;
    this.#snapshotSender = snapshotSender;
    this.#replication = replication;
    this.#transfer = transfer;
    this.#elections = elections;
    this.#proposals = proposals;
    this.#membershipChanges = membershipChanges;
    this.#quiescence = quiescence;
    this.#appendReceiver = new AppendReceiver({
      replica,
      elections,
      membershipChanges,
      quiescence,
    });
    this.#snapshotReceiver = new SnapshotReceiver(replica, membershipChanges, proposals);
  }

  get status(): RaftStatus {
    const replica = this.#replica;
    const { nowMs, electionTimeout, idleness, progress } = replica;
    return {
      role: replica.role,
      term: replica.term,
      leader: replica.leader,
      votedFor: replica.votedFor,
      isQuiesced: replica.isQuiesced,
      quiescedLeader: replica.quiesced?.leader ?? null,
      commit: replica.commit,
      lastIndex: replica.log.lastIndex,
      membership: replica.membership,
      peers: this.#membershipChanges.peers,
      peersVersion: this.#membershipChanges.peersVersion,
      ownTermIndex: replica.ownTermIndex,
      matchIndices: new Map([...progress].map(([id, { match }]) => [id, match])),
      unresponsive: this.#liveness.unresponsive(
        this.#askedPeers,
        nowMs,
        idleness.silenceMs(electionTimeout.unresponsiveMs, nowMs),
      ),
    };
  }

  get #askedPeers(): readonly ReplicaId[] {
    const { role, progress, voters, init } = this.#replica;
    return role === 'leader' ? progress.ids : voters.filter((id) => id !== init.id);
  }

  /** When the driver has to pass `timePassed`. Null if only another input can change anything. */
  get wakeAtMs(): number | null {
    const { role, progress } = this.#replica;
    if (role === 'leader')
      return progress.isEmpty
        ? null
        : Math.min(this.#replication.wakeAtMs, this.#transfer.deadlineMs);
    // A learner has no election timer, but its forwarded reads must time out if the leader is gone.
    const wakeAtMs = Math.min(this.#elections.timerAtMs, this.#reads.deadlineMs);
    return wakeAtMs === Number.POSITIVE_INFINITY ? null : wakeAtMs;
  }

  /**
   * Returns the metadata for a snapshot up to `index` that the state machine is about to write.
   * Returns null if no snapshot is needed, or if a slow follower still needs the data that it would
   * replace.
   */
  metadataAt(index: number, bytes: number): SnapshotMetadata | null {
    return this.#snapshotSender.metadataAt(index, bytes);
  }

  /** The first entry to keep with a snapshot up to `index`. */
  tailStart(index: number): number {
    return this.#snapshotSender.tailStart(index);
  }

  step(nowMs: number, input: RaftInput): readonly RaftEffect[] {
    const replica = this.#replica;
    replica.nowMs = nowMs;
    if (replica.role === 'leader') this.#replication.makeUpForStall();
    if (replica.init.leadership === 'standing' && needsLeader(input)) this.#wake();
    this.#dispatch(input);
    if (replica.role === 'leader') this.#advanceLeader();
    // After losing its quorum, a former leader still expects responses, because it campaigns when
    // its next timer fires.
    const { role, leader, isQuiesced } = replica;
    this.#liveness.setAsking(role !== 'follower' || (leader === null && !isQuiesced), nowMs);
    this.#membershipChanges.updatePeers();
    // While there are entries to write, deliver nothing: applying entries takes time, and the
    // leader is waiting to hear that these are durable. The next input, `persisted`, delivers them.
    const hasEntries = replica.writes.hasUnsavedEntries;
    replica.save();
    if (!hasEntries) this.#deliver();
    return replica.takeEffects();
  }

  #wake(): void {
    this.#replica.activeAtMs = this.#replica.nowMs;
    if (this.#replica.role === 'leader') this.#replication.endIdleness();
    else this.#elections.askIdleLeader();
  }

  #dispatch(input: RaftInput): void {
    const replica = this.#replica;
    switch (input.type) {
      case 'messageReceived':
        this.#messageReceived(input.from, input.message, input.attachment ?? null);
        return;
      case 'proposed':
        for (const { proposal, data } of input.proposals) this.#proposals.propose(proposal, data);
        return;
      case 'membershipProposed':
        this.#membershipChanges.propose(input.proposal, input.change);
        return;
      case 'readRequested':
        this.#reads.request(input.read);
        return;
      case 'transferRequested':
        this.#transfer.begin(input.to);
        return;
      case 'leadershipWanted':
        this.#quiescence.leadershipWanted();
        return;
      case 'workExpected':
        if (replica.role === 'leader') this.#replication.announceWork(input.bytes);
        return;
      case 'persisted':
        replica.writes.ended(input.write, replica.log.lastIndex);
        return;
      case 'snapshotTaken':
        this.#snapshotSender.snapshotTaken(input.head);
        return;
      case 'peerConnected':
        replica.progress.get(input.peer)?.probeAgain(replica.nowMs);
        this.#quiescence.leadFor(input.peer);
        return;
      case 'peerDisconnected':
        replica.progress.get(input.peer)?.probeAgain(replica.nowMs);
        this.#elections.peerDisconnected(input.peer);
        return;
      case 'timePassed':
        this.#timePassed();
        return;
      default:
        unreachable(input);
    }
  }

  #messageReceived(from: ReplicaId, message: RaftMessage, attachment: Uint8Array | null): void {
    this.#liveness.heardFrom(from, this.#replica.nowMs);
    if (message.type === 'voteRequest') {
      this.#elections.voteRequestReceived(from, message, attachment);
      return;
    }
    // A granted pre-vote carries the term of the election that it allows, which has not begun.
    const isPreVote = message.type === 'voteResponse' && message.pre && message.granted;
    if (message.term > this.#replica.term && !isPreVote)
      this.#elections.becomeFollower(message.term, null);
    if (message.term < this.#replica.term && !isPreVote) {
      if (message.type === 'append' || message.type === 'snapshotPiece')
        this.#appendReceiver.rejectOldTerm(from, message);
      return;
    }
    switch (message.type) {
      case 'voteResponse':
        this.#elections.voteResponseReceived(from, message);
        return;
      case 'append':
        this.#elections.leaderHeard(from);
        this.#appendReceiver.appendReceived(from, message);
        return;
      case 'snapshotPiece':
        this.#elections.leaderHeard(from);
        this.#elections.setTimer();
        this.#snapshotReceiver.pieceReceived(from, message);
        return;
      case 'appendResponse':
      case 'snapshotResponse':
        this.#followerResponded(from, message);
        return;
      case 'timeoutNow':
        if (this.#replica.role !== 'leader') this.#elections.campaign('real', true);
        return;
      case 'readRequest':
        this.#reads.requestReceived(from, message.read);
        return;
      case 'readResponse':
        this.#reads.responseReceived(from, message.read, message.index);
        return;
      default:
        unreachable(message);
    }
  }

  #followerResponded(
    from: ReplicaId,
    message: RaftMessageOf<'appendResponse' | 'snapshotResponse'>,
  ): void {
    const { progress, log } = this.#replica;
    const follower = progress.get(from);
    if (follower === undefined) {
      // This replica is no longer the leader. If it quiesced the group and the follower is still
      // missing entries, it has to lead again to send them.
      const isComplete =
        message.type === 'appendResponse' && message.success && message.index >= log.lastIndex;
      if (!isComplete) this.#quiescence.leadFor(from);
    } else if (message.type === 'appendResponse')
      this.#replication.responseReceived(follower, message);
    else this.#snapshotSender.responseReceived(from, follower, message);
  }

  #timePassed(): void {
    const { role, progress, term } = this.#replica;
    if (role !== 'leader') {
      this.#reads.expire();
      this.#elections.timePassed();
      return;
    }
    this.#transfer.cancelIfLate();
    if (progress.isEmpty) return;
    if (this.#replication.checkForLostQuorum()) this.#elections.becomeFollower(term, null);
    else this.#replication.sendHeartbeatsIfDue();
  }

  /**
   * Runs after every input of a leader: commits what a quorum has, and sends what followers and
   * readers wait for.
   */
  #advanceLeader(): void {
    const { progress } = this.#replica;
    this.#replication.appendNoOpIfDue();
    this.#replication.advanceCommit();
    this.#membershipChanges.stepDownIfRemoved();
    if (this.#replica.role !== 'leader') return;
    if (progress.isEmpty) {
      // A single replica is its own quorum, and never quiesces.
      this.#reads.confirmAll(this.#replication.readIndex);
      return;
    }
    this.#replication.sendEntries();
    this.#replication.sendCommit();
    this.#replication.confirmReads();
    this.#transfer.finish();
    this.#quiescence.quiesceIfIdle();
  }

  /**
   * Delivers committed entries once they are also durable on this replica's disk
   * (log/durable-and-ordered).
   */
  #deliver(): void {
    const replica = this.#replica;
    const first = replica.delivered + 1;
    const last = Math.min(replica.commit, replica.writes.durableIndex);
    if (last >= first) {
      const entries = replica.log.slice(first, last - first + 1, Number.POSITIVE_INFINITY);
      replica.delivered = last;
      replica.emit({
        type: 'committed',
        entries: entries.map((entry) => this.#proposals.withProposal(entry)),
      });
      const firstOfTerm = entries.findLast(({ kind }) => kind === 'blank');
      if (firstOfTerm) this.#proposals.dropOlderThan(firstOfTerm.term);
    }
    this.#reads.serve();
  }
}
