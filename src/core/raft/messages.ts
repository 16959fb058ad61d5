/**
 * The messages between replicas (Ongaro's dissertation, 2014: appendix A and 3.10, 4.2.1, 5.1, 6.4,
 * 9.6). They are plain values. adapters/peer/frames.ts turns them into bytes, and validates them on
 * arrival.
 */
import { limits } from '../base/limits/limits.ts';
import type { Membership, ReplicaId } from './membership.ts';

/**
 * One entry of the log. The state machine receives `data` entries only; the others belong to Raft.
 */
export interface RaftEntry {
  readonly index: number;
  readonly term: number;
  readonly kind: 'data' | 'membership' | 'blank';
  readonly data: Uint8Array;
}

/** Describes a snapshot, which replaces the entries up to `index`. */
export interface SnapshotMetadata {
  readonly index: number;
  readonly term: number;
  /** The members at `index`. */
  readonly membership: Membership;
  readonly bytes: number;
}

/** The number of pieces in which a snapshot is sent. Even an empty snapshot has one. */
export function piecesOf({ bytes }: SnapshotMetadata): number {
  return Math.max(1, Math.ceil(bytes / limits.snapshotPieceBytes));
}

/**
 * Messages outside the Raft protocol, which may be lost. With leadership on demand, a replica
 * reports its children with its vote, on request, and after changes.
 */
export type GroupMessage =
  | { readonly type: 'reportRequest'; readonly term: number }
  | { readonly type: 'report'; readonly term: number; readonly attachment: Uint8Array }
  /**
   * The members according to the sender's log, with their version (`peersVersion` of the status). A
   * replica that was offline may not know the newer members, one of which may be the leader, so it
   * learns them from a member that it does know.
   */
  | {
      readonly type: 'membership';
      readonly term: number;
      readonly version: number;
      readonly members: Membership;
    };

/** Every message between replicas. */
export type PeerMessage = RaftMessage | GroupMessage;

export type RaftMessage =
  | {
      readonly type: 'voteRequest';
      readonly term: number;
      /**
       * Pre-vote: only asks whether the candidate could win, and changes nothing (dissertation
       * 9.6).
       */
      readonly pre: boolean;
      /**
       * The leader asked for this election, so voters grant it although they still hear that leader
       * (dissertation 3.10).
       */
      readonly transfer: boolean;
      readonly lastIndex: number;
      readonly lastTerm: number;
    }
  | {
      readonly type: 'voteResponse';
      readonly term: number;
      readonly pre: boolean;
      readonly granted: boolean;
      /** The leader that the voter hears, so that the candidate can follow it. */
      readonly leader: ReplicaId | null;
      /** With leadership on demand: the load of the voter. Raft does not interpret it. */
      readonly attachment: Uint8Array | null;
    }
  | {
      /** Entries to append. Without entries it is a heartbeat. */
      readonly type: 'append';
      readonly term: number;
      readonly previousIndex: number;
      readonly previousTerm: number;
      readonly entries: readonly RaftEntry[];
      readonly commit: number;
      /**
       * The latest round of reads. The response echoes it, which confirms the leader for these
       * reads.
       */
      readonly round: number;
      /**
       * The time on the leader's clock. The response echoes it, so the round trip is measured with
       * one clock.
       */
      readonly sentAtMs: number;
      readonly electionTimeoutMs: number;
      /**
       * With leadership on demand, the group quiesces: no message follows, and followers stop their
       * election timers. With standing leadership, the leader is idle (idleness.ts).
       */
      readonly quiesce: boolean;
    }
  | {
      readonly type: 'appendResponse';
      readonly term: number;
      readonly success: boolean;
      /** `previousIndex` of the `append` that this answers. */
      readonly previousIndex: number;
      /**
       * On success, the last index at which the logs agree. On rejection, the last at which they
       * may (section 5.3).
       */
      readonly index: number;
      /** The follower's term at `index`. */
      readonly hintTerm: number;
      readonly round: number;
      readonly sentAtMs: number;
    }
  | {
      readonly type: 'snapshotPiece';
      readonly term: number;
      readonly head: SnapshotMetadata;
      readonly piece: number;
      readonly data: Uint8Array;
    }
  /**
   * Acknowledges a snapshot piece by naming the next one that the follower expects. A number past
   * the last piece means that the whole snapshot is durable.
   */
  | {
      readonly type: 'snapshotResponse';
      readonly term: number;
      readonly snapshotIndex: number;
      readonly piece: number;
    }
  | { readonly type: 'timeoutNow'; readonly term: number }
  /** A follower asks for a read index. `read` is the follower's number for the read. */
  | { readonly type: 'readRequest'; readonly term: number; readonly read: number }
  | {
      readonly type: 'readResponse';
      readonly term: number;
      readonly read: number;
      readonly index: number | null;
    };

export type RaftMessageOf<T extends RaftMessage['type']> = Extract<RaftMessage, { type: T }>;
