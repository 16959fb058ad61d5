/**
 * The follower's side of a snapshot (section 7). The follower stores each piece and asks for the
 * next one. After the last piece, the snapshot replaces its log.
 */
import { must } from '../base/assert.ts';
import type { ReplicaId } from './membership.ts';
import type { MembershipChanges } from './membership-changes.ts';
import { piecesOf, type RaftMessageOf, type SnapshotMetadata } from './messages.ts';
import type { Proposals } from './proposals.ts';
import type { ReplicaState } from './replica-state.ts';

export class SnapshotReceiver {
  readonly #replica: ReplicaState;
  readonly #membershipChanges: MembershipChanges;
  readonly #proposals: Proposals;

  constructor(replica: ReplicaState, membershipChanges: MembershipChanges, proposals: Proposals) {
    this.#replica = replica;
    this.#membershipChanges = membershipChanges;
    this.#proposals = proposals;
  }

  pieceReceived(from: ReplicaId, { head, piece, data }: RaftMessageOf<'snapshotPiece'>): void {
    const replica = this.#replica;
    // The log already contains the last entry of the snapshot (section 7). Keep the entries after
    // it, because this replica may have acknowledged them. Everything in a snapshot is committed.
    if (replica.log.termAt(head.index) === head.term)
      replica.commit = Math.max(replica.commit, head.index);
    if (head.index <= replica.commit) {
      this.#respond(from, head, piecesOf(head));
      return;
    }
    const incoming = this.#incomingFrom(from, head);
    if (piece === incoming.piece) {
      replica.save(); // so that earlier changes are written before this piece
      incoming.piece += 1;
      replica.emit({ type: 'keepPiece', write: replica.writes.begin(0), head, piece, data });
      if (incoming.piece === piecesOf(head)) this.#adopt(head);
    }
    this.#respond(from, head, incoming.piece);
  }

  /**
   * Returns the state of the incoming snapshot transfer. The transfer starts over if the leader
   * changes, because another leader's snapshot may have different bytes even at the same index.
   */
  #incomingFrom(from: ReplicaId, head: SnapshotMetadata): { piece: number } {
    const { incoming } = this.#replica;
    const isSame =
      incoming?.from === from &&
      incoming.head.index === head.index &&
      incoming.head.term === head.term;
    if (!isSame) this.#replica.incoming = { from, head, piece: 0 };
    return must(this.#replica.incoming, 'a snapshot that is being received');
  }

  #adopt(head: SnapshotMetadata): void {
    const replica = this.#replica;
    replica.incoming = null;
    replica.snapshot = head;
    replica.log.reset(head.index, head.term);
    replica.commit = replica.delivered = head.index;
    // Entries from before the snapshot no longer count as durable. The snapshot is durable once
    // this write has completed.
    const write = replica.writes.adoptSnapshot(head.index);
    this.#proposals.snapshotReceived(head);
    replica.emit({ type: 'adoptSnapshot', write, head });
    this.#membershipChanges.snapshotAdopted(head);
  }

  /**
   * Asks the leader for piece `next`. A number past the last piece signals that the snapshot is
   * durable.
   */
  #respond(to: ReplicaId, head: SnapshotMetadata, next: number): void {
    const { term, writes } = this.#replica;
    this.#replica.send(
      to,
      { type: 'snapshotResponse', term, snapshotIndex: head.index, piece: next },
      writes.current,
    );
  }
}
