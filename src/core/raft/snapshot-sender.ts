/**
 * The snapshot of this replica: when a newer one may replace it, and how a leader sends it to a
 * follower that needs compacted entries (section 7). It is sent in pieces. The follower responds to
 * each piece with the number of the next one that it expects.
 */
import { assert, must } from '../base/assert.ts';
import { limits } from '../base/limits/limits.ts';
import { type ReplicaId, votersOf } from './membership.ts';
import { piecesOf, type RaftMessageOf, type SnapshotMetadata } from './messages.ts';
import type { Progress } from './progress.ts';
import type { ReplicaState } from './replica-state.ts';

export class SnapshotSender {
  readonly #replica: ReplicaState;

  constructor(replica: ReplicaState) {
    this.#replica = replica;
  }

  /**
   * Returns the metadata for a snapshot up to `index` that the state machine is about to write.
   * Returns null if the current snapshot already reaches that far, or if a slow follower still
   * needs the data that the new one would replace.
   */
  metadataAt(index: number, bytes: number): SnapshotMetadata | null {
    const { delivered, snapshot, log, memberships } = this.#replica;
    assert(
      index <= delivered,
      `a snapshot up to ${index} of a log that has delivered ${delivered}`,
    );
    if (index <= (snapshot?.index ?? 0) || this.#isNeededByFollower(index)) return null;
    const term = must(log.termAt(index), `term at ${index}`);
    const membership = memberships.at(index);
    // Peers would reject the initial membership of a replica that has joined at a learner.
    return votersOf(membership).length === 0 ? null : { index, term, membership, bytes };
  }

  /**
   * Whether a follower that is catching up still needs the current snapshot or the entries after
   * it. If snapshots were replaced faster than a slow follower can load one, it would never catch
   * up. The wait ends when the log has become too long.
   */
  #isNeededByFollower(index: number): boolean {
    const { log, snapshot, progress, nowMs } = this.#replica;
    const isLong =
      log.lastIndex - (snapshot?.index ?? 0) >=
        limits.raftSnapshotsHeld * limits.logEntriesPerSnapshot ||
      log.bytes >= limits.raftSnapshotsHeld * limits.logBytesPerSnapshot;
    if (isLong) return false;
    const first = this.tailStart(index);
    return [...progress].some(
      ([, one]) => one.isCatchingUp && one.match < first - 1 && one.isAdvancing(nowMs),
    );
  }

  /**
   * The first entry to keep with a snapshot up to `index`. Thanks to this tail, a follower that was
   * briefly offline needs no snapshot.
   */
  tailStart(index: number): number {
    return this.#replica.log.tailStart(index, limits.logTailEntries, limits.logTailBytes);
  }

  /** Drops the entries covered by a snapshot that the state machine has just written. */
  snapshotTaken(head: SnapshotMetadata): void {
    const { snapshot, log, memberships } = this.#replica;
    if (head.index <= (snapshot?.index ?? 0)) return;
    this.#replica.snapshot = head;
    log.dropUpTo(this.tailStart(head.index) - 1);
    memberships.dropUpTo(log.firstIndex - 1);
  }

  begin(to: ReplicaId, progress: Progress): void {
    const head = must(this.#replica.snapshot, 'entries are compacted only after a snapshot');
    progress.beginSnapshot(head, this.#replica.nowMs);
    this.#sendPiece(to, head, 0);
  }

  responseReceived(
    from: ReplicaId,
    progress: Progress,
    { snapshotIndex, piece }: RaftMessageOf<'snapshotResponse'>,
  ): void {
    const { snapshot: newest, nowMs } = this.#replica;
    progress.isActive = true;
    // The leader had stopped waiting because the follower's disk or link is slow, so resume the
    // transfer.
    if (progress.snapshot === null && newest !== null && progress.match < newest.index && piece > 0)
      progress.beginSnapshot(newest, nowMs);
    const { snapshot: sending } = progress;
    if (sending === null || sending.head.index !== snapshotIndex) return;
    if (piece >= piecesOf(sending.head)) {
      progress.probeFrom(sending.head.index + 1, nowMs);
      progress.acknowledged(sending.head.index, nowMs);
      return;
    }
    if (piece <= sending.piece) return; // this piece is already on its way
    // A newer snapshot has replaced the one that was being sent. Start again with the new one.
    if (newest?.index !== sending.head.index) {
      this.begin(from, progress);
      return;
    }
    sending.piece = piece;
    progress.advanced(nowMs);
    this.#sendPiece(from, sending.head, piece);
  }

  #sendPiece(to: ReplicaId, head: SnapshotMetadata, piece: number): void {
    this.#replica.emit({ type: 'sendPiece', to, term: this.#replica.term, head, piece });
  }
}
