/**
 * The durable state of a Raft replica. The adapters are LevelDB and a simulated disk. The
 * conformance suite is test/conformance/raft-storage.ts.
 *
 * Every adapter guarantees:
 *  - raft-storage/durable-in-order: A write is durable once its promise has resolved, also after a
 *    crash or a power cut. Writes become durable in the order of the calls, each one completely or
 *    not at all.
 *  - raft-storage/intact-after-load: After `load`, the entries have no gap. Without a snapshot they
 *    begin at 1. With a snapshot they begin right after it, or earlier if `takeSnapshot` has kept
 *    some. Damaged records are found by their checksum and never returned. A crash can damage only
 *    records at the end that were not acknowledged.
 *  - raft-storage/no-idle-writes: Without calls, nothing is written to the disk.
 */
import type { HardState, RestoredReplica } from '../core/raft/contract.ts';
import type { RaftEntry, SnapshotMetadata } from '../core/raft/messages.ts';

export interface RaftStorage {
  /**
   * Loads the stored state. Rejects with a `CodedError` if the storage is locked, damaged,
   * read-only or in a newer format.
   */
  load(): Promise<RestoredReplica>;
  /**
   * Writes the hard state and the entries, overwriting any stored entries from the first new index
   * onwards. Rejects with a `CodedError`, after which no more writes are allowed.
   */
  persist(hard: HardState, entries: readonly RaftEntry[]): Promise<void>;
  /** Reads entries for a lagging follower, up to a total of `bytes` but always at least one. */
  readEntries(fromIndex: number, toIndex: number, bytes: number): Promise<readonly RaftEntry[]>;
  /**
   * Saves a snapshot of this replica's state, and deletes the entries before `keepFromIndex`, which
   * is at most `head.index + 1`. Does nothing if the current snapshot is as new.
   */
  takeSnapshot(head: SnapshotMetadata, content: Uint8Array, keepFromIndex: number): Promise<void>;
  /**
   * Returns one piece (`limits.snapshotPieceBytes`) of the snapshot at `index`, or null if a newer
   * snapshot has replaced it.
   */
  readPiece(index: number, piece: number): Promise<Uint8Array | null>;
  readSnapshot(): Promise<Uint8Array | null>;
  /**
   * Saves a piece of a snapshot from the leader. Piece 0 begins a new snapshot and discards an
   * unfinished one, as a restart does.
   */
  keepPiece(head: SnapshotMetadata, piece: number, data: Uint8Array): Promise<void>;
  /**
   * Installs the leader's snapshot once its last piece has been saved, deletes all entries, and
   * returns the snapshot's content.
   */
  adoptSnapshot(head: SnapshotMetadata): Promise<Uint8Array>;
  close(): Promise<void>;
}
