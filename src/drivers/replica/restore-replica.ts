/** Reads the state from which a replica starts. */
import type { RestoredReplica } from '../../core/raft/contract.ts';
import type { RaftStorage } from '../../ports/raft-storage.ts';

export interface StoredReplica {
  readonly restored: RestoredReplica;
  /** The content of the snapshot, if there is one. */
  readonly content: Uint8Array | null;
}

/**
 * If the snapshot cannot be read, closes the storage, as `load` does if an entry cannot be read.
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
