/** Reads the state from which a replica starts. */
import type { RestoredReplica } from '../../core/raft/contract.ts';
import type { RaftStorage } from '../../ports/raft-storage.ts';

export interface StoredReplica {
  readonly restored: RestoredReplica;
  /** The content of the snapshot, if there is one. */
  readonly content: Uint8Array | null;
}

/**
 * Loads the replica's stored state and snapshot. If the snapshot cannot be read, the storage is
 * closed, as it is when `load` cannot read an entry.
 */
export async function restoreReplica(storage: RaftStorage): Promise<StoredReplica> {
  const restored = await storage.load();
  try {
    return { restored, content: restored.snapshot === null ? null : await storage.readSnapshot() };
  } catch (error) {
    await storage.close();
    throw error;
  }
}
