/**
 * The inputs and effects of a Raft replica. The header of raft.ts explains how a driver carries out
 * the effects.
 */
import type { Proposal } from '../log/proposal-queue.ts';
import type { ProposalFate } from '../model/messages/leadership.ts';
import type { Membership, MembershipChange, ReplicaId } from './membership.ts';
import type { RaftEntry, RaftMessage, SnapshotMetadata } from './messages.ts';

export type RaftRole = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** The term and the vote must both be durable before a message that depends on them is sent. */
export interface TermAndVote {
  readonly term: number;
  readonly votedFor: ReplicaId | null;
}

export interface HardState extends TermAndVote {
  /**
   * The commit index when the hard state was written; the real one may be higher. Safety does not
   * need it, and it causes no write of its own. It lets a replica that starts without a quorum
   * deliver more than its last snapshot.
   */
  readonly commit: number;
}

/** What the storage holds when a process starts. Entries have no gaps. */
export interface RestoredReplica {
  readonly hard: HardState;
  readonly snapshot: SnapshotMetadata | null;
  readonly entries: readonly RaftEntry[];
}

export type RaftInput =
  | {
      readonly type: 'messageReceived';
      readonly from: ReplicaId;
      readonly message: RaftMessage;
      /**
       * This replica's load, to be sent with its vote. Used only with a `voteRequest` under
       * leadership on demand.
       */
      readonly attachment?: Uint8Array | null;
    }
  | { readonly type: 'proposed'; readonly proposals: readonly Proposal[] }
  | {
      readonly type: 'membershipProposed';
      readonly proposal: number;
      readonly change: MembershipChange;
    }
  /**
   * A client requests a linearizable read. `read` must be unique across restarts of this replica,
   * because a response to an earlier process may still arrive.
   */
  | { readonly type: 'readRequested'; readonly read: number }
  | { readonly type: 'transferRequested'; readonly to: ReplicaId }
  /** Called when this replica has something to decide, or a request for the leader. */
  | { readonly type: 'leadershipWanted' }
  /** Requests of this total size are about to block the event loop. */
  | { readonly type: 'workExpected'; readonly bytes: number }
  /** All writes up to this number are durable. */
  | { readonly type: 'persisted'; readonly write: number }
  /**
   * A snapshot of this replica's state machine is durable. Entries that it covers may be dropped.
   */
  | { readonly type: 'snapshotTaken'; readonly head: SnapshotMetadata }
  /** A connection was opened or closed. Messages that were in flight are lost. */
  | { readonly type: 'peerConnected'; readonly peer: ReplicaId }
  | { readonly type: 'peerDisconnected'; readonly peer: ReplicaId }
  | { readonly type: 'timePassed' };

export type RaftEffect =
  /**
   * Make the hard state and the entries durable in one atomic write. The entries replace everything
   * from the index of the first one on. Writes are numbered 1, 2, 3 ... and complete in this order.
   */
  | {
      readonly type: 'persist';
      readonly write: number;
      readonly hard: HardState;
      readonly entries: readonly RaftEntry[];
    }
  /** Send a message once write number `after` is durable, or immediately if `after` is 0. */
  | {
      readonly type: 'send';
      readonly to: ReplicaId;
      readonly message: RaftMessage;
      readonly after: number;
    }
  /** Read a piece of this replica's snapshot and send it as a `snapshotPiece` of this term. */
  | {
      readonly type: 'sendPiece';
      readonly to: ReplicaId;
      readonly term: number;
      readonly head: SnapshotMetadata;
      readonly piece: number;
    }
  /**
   * Store a piece of the leader's snapshot. Piece 0 replaces the pieces of an unfinished snapshot.
   */
  | {
      readonly type: 'keepPiece';
      readonly write: number;
      readonly head: SnapshotMetadata;
      readonly piece: number;
      readonly data: Uint8Array;
    }
  /**
   * All pieces are stored: replace the snapshot and all entries, and restore the state machine from
   * it.
   */
  | { readonly type: 'adoptSnapshot'; readonly write: number; readonly head: SnapshotMetadata }
  /** Entries that are committed and durable here, in order and without gaps. */
  | { readonly type: 'committed'; readonly entries: readonly CommittedEntry[] }
  | {
      readonly type: 'dropped';
      readonly proposal: number;
      readonly reason: string;
      readonly fate: ProposalFate;
    }
  /**
   * The state machine is recent enough for this read. A null index means that no leader confirmed
   * the read, so it has to be retried.
   */
  | { readonly type: 'readReady'; readonly read: number; readonly index: number | null }
  | {
      readonly type: 'leadershipChanged';
      readonly term: number;
      readonly leader: ReplicaId | null;
      readonly votes: readonly GrantedVote[];
    }
  /**
   * With leadership on demand: a vote that arrived after the election was won. The load report
   * attached to it is still used.
   */
  | { readonly type: 'lateVote'; readonly vote: GrantedVote }
  | { readonly type: 'membershipChanged'; readonly membership: Membership }
  /** `peers` or `peersVersion` of the status has changed. */
  | { readonly type: 'peersChanged' };

export interface CommittedEntry extends RaftEntry {
  readonly proposal?: number;
}

/** A vote for this leader, with the load that the voter sent along. */
export interface GrantedVote {
  readonly voter: ReplicaId;
  readonly attachment: Uint8Array | null;
}

export interface RaftInit {
  readonly id: ReplicaId;
  /**
   * The initial members, for a log with no snapshot and no entries: this replica alone, or none if
   * it joins a group.
   */
  readonly membership: Membership;
  readonly leadership: 'standing' | 'on-demand';
  readonly electionTimeoutMinMs: number;
  readonly electionTimeoutMaxMs: number;
  /** With leadership on demand, the group quiesces when nothing was proposed for this long. */
  readonly quietMs: number;
}
