/**
 * Changes of the members (dissertation 4.1): one replica at a time, each as an entry in the log. A
 * membership is in force as soon as its entry is in the log, committed or not. Example: A leads,
 * and removes C.
 *
 *   index   entry             a quorum, for a replica whose log ends here
 *   5       voters A, B, C    two of A, B and C
 *   6       voters A, B       A and B
 *
 * As long as B lacks entry 6, C can still win an election with the vote of B. C then overwrites
 * entry 6, and the membership of entry 5 is in force again. So A and B stay connected to C until
 * entry 6 is committed.
 */
import type { Elections } from './elections.ts';
import type { LogReplication } from './log-replication.ts';
import {
  applyChange,
  decodeMembership,
  encodeMembership,
  hasReplica,
  isVoter,
  type Membership,
  type MembershipChange,
} from './membership.ts';
import type { RaftEntry, SnapshotMetadata } from './messages.ts';
import type { PeerLiveness } from './peer-liveness.ts';
import type { Proposals } from './proposals.ts';
import type { ReplicaState } from './replica-state.ts';

export interface MembershipChangesComponents {
  readonly replica: ReplicaState;
  readonly elections: Elections;
  readonly replication: LogReplication;
  readonly proposals: Proposals;
  readonly liveness: PeerLiveness;
}

export class MembershipChanges {
  readonly #replica: ReplicaState;
  readonly #elections: Elections;
  readonly #replication: LogReplication;
  readonly #proposals: Proposals;
  readonly #liveness: PeerLiveness;
  #peers: Membership;
  #peersVersion: number;

  constructor(components: MembershipChangesComponents) {
    const { replica, elections, replication, proposals, liveness } = components;
    this.#replica = replica;
    this.#elections = elections;
    this.#replication = replication;
    this.#proposals = proposals;
    this.#liveness = liveness;
    this.#peers = replica.memberships.membersSince(replica.commit);
    this.#peersVersion = replica.memberships.committedIndex(replica.commit);
  }

  /** The members, and those that an uncommitted change removes. */
  get peers(): Membership {
    return this.#peers;
  }

  /** The index of the last committed membership. */
  get peersVersion(): number {
    return this.#peersVersion;
  }

  /**
   * Proposes a membership change. It is refused while another change is in progress, or until the
   * leader has committed an entry of its own term (raft/one-membership-change).
   */
  propose(proposal: number, change: MembershipChange): void {
    const { commit, ownTermIndex, memberships } = this.#replica;
    const refusal =
      this.#proposals.refusal(0) ??
      (commit < ownTermIndex
        ? 'the leader has not committed an entry of its term yet: try again'
        : null) ??
      (memberships.currentIndex > commit
        ? 'another membership change is in progress: try again'
        : null);
    const after = refusal ?? applyChange(memberships.current, change);
    if (typeof after === 'string') {
      this.#proposals.drop(proposal, after, 'never');
      return;
    }
    const entry = this.#proposals.append(proposal, 'membership', encodeMembership(after));
    this.entriesAppended([entry]);
  }

  /** Applies any membership changes among the newly appended entries. */
  entriesAppended(entries: readonly RaftEntry[]): void {
    for (const { kind, index, data } of entries)
      if (kind === 'membership') {
        this.#replica.memberships.add(index, decodeMembership(data));
        this.#changed();
      }
  }

  /**
   * Reverts to an earlier membership if the current one was among the entries removed from `index`
   * on.
   */
  entriesTruncated(index: number): void {
    if (this.#replica.memberships.truncateFrom(index)) this.#changed();
  }

  /** Adopts the membership of a snapshot that has replaced the log (dissertation 5.1). */
  snapshotAdopted({ index, membership }: SnapshotMetadata): void {
    this.#replica.memberships.reset(index, membership);
    this.#changed();
  }

  #changed(): void {
    const { membership, role, log, nowMs } = this.#replica;
    this.#liveness.setMembers(membership, nowMs);
    if (role === 'leader') this.#replication.trackFollowers(log.lastIndex);
    else this.#elections.membershipChanged();
    this.#replica.emit({ type: 'membershipChanged', membership });
  }

  /**
   * A removed or demoted leader steps down once that is committed (dissertation 4.2.2). It asks the
   * most advanced voter to take over.
   */
  stepDownIfRemoved(): void {
    const { init, memberships, membership, commit, progress, term } = this.#replica;
    if (isVoter(membership, init.id) || commit < memberships.currentIndex) return;
    const successor = progress.mostAdvanced(this.#replica.voters);
    if (successor !== null) this.#replica.send(successor, { type: 'timeoutNow', term });
    this.#elections.becomeFollower(term, null);
    if (!hasReplica(membership, init.id)) this.#proposals.replicaRemoved();
  }

  /**
   * Reports a change of the peers. Runs after every step, since a commit may change them as well.
   */
  updatePeers(): void {
    const { memberships, commit } = this.#replica;
    const peers = memberships.membersSince(commit);
    const version = memberships.committedIndex(commit);
    const isSame =
      peers.length === this.#peers.length && peers.every((one, at) => one === this.#peers[at]);
    if (isSame && version === this.#peersVersion) return;
    this.#peers = peers;
    this.#peersVersion = version;
    this.#replica.emit({ type: 'peersChanged' });
  }
}
