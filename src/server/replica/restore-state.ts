/** Rebuilds the state of a stopped orchestrator from its log or from a backup. */
import { LevelRaftStorage } from '../../adapters/level/raft-storage.ts';
import { apply } from '../../core/orchestrator/state/apply.ts';
import { decodeCommand } from '../../core/orchestrator/state/commands.ts';
import { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import type { RestoredReplica } from '../../core/raft/contract.ts';
import { restoreReplica } from '../../drivers/replica/restore-replica.ts';
import { sha256 } from '../../drivers/sha256.ts';

export interface LogContent {
  readonly snapshot: string | null;
  /** The entries after the snapshot. On a follower, the last ones may never be committed. */
  readonly entries: readonly string[];
}

/** LevelDB writes to the folder when it opens it. */
export async function readLog(folder: string): Promise<LogContent & { raft: RestoredReplica }> {
  const storage = new LevelRaftStorage(folder);
  const { content, restored } = await restoreReplica(storage);
  await storage.close();
  const decoder = new TextDecoder();
  return {
    raft: restored,
    snapshot: content && decoder.decode(content),
    entries: restored.entries
      .filter(({ index, kind }) => kind === 'data' && index > (restored.snapshot?.index ?? 0))
      .map(({ data }) => decoder.decode(data)),
  };
}

export async function restoreState({ entries, snapshot }: LogContent): Promise<OrchestratorState> {
  const stored = snapshot === null ? null : JSON.parse(snapshot);
  // A snapshot does not name its format, but only format 4 has this field.
  if (stored?.volumeIds) {
    const { convertState } = await import('../../migrations/format-4-state.ts');
    return convertState(stored, entries, sha256);
  }
  const state = new OrchestratorState(sha256);
  if (stored) state.restore(stored);
  for (const entry of entries) apply(state, decodeCommand(entry));
  return state;
}
