/**
 * Reads the decision records of a stopped orchestrator from its data directory, by replaying its
 * log. LevelDB writes to a database when it opens it, so this opens a temporary copy.
 */
import { cp, mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LevelRaftStorage } from '../../../adapters/level/raft-storage.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ChainVerdict, DecisionRecord } from '../../../core/model/views/decisions.ts';
import { apply } from '../../../core/orchestrator/state/apply.ts';
import { decodeCommand } from '../../../core/orchestrator/state/commands.ts';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { restoreReplica } from '../../../drivers/replica/restore-replica.ts';
import { sha256 } from '../../../drivers/sha256.ts';
import type { RaftStorage } from '../../../ports/raft-storage.ts';

/** The decision records in a data directory. */
interface DecisionReader {
  list(limit: number, after?: number): readonly DecisionRecord[];
  record(number: number): DecisionRecord | null;
  verify(): ChainVerdict;
}

/**
 * Reads the decision records from a data directory. Throws `data_dir_foreign` or
 * `data_dir_corrupt`.
 */
export async function readStoredDecisions(directory: string): Promise<DecisionReader> {
  const source = join(directory, 'log');
  const status = await stat(source).catch(() => null);
  if (!status?.isDirectory())
    throw new CodedError('data_dir_foreign', `${directory} does not contain an orchestrator's log`);
  const scratch = await mkdtemp(join(tmpdir(), 'tendril-decisions-'));
  try {
    const copy = join(scratch, 'log');
    await cp(source, copy, { recursive: true });
    const state = await replay(new LevelRaftStorage(copy));
    return {
      list: (limit, after) => state.decisions.list(limit, after),
      record: (number) => state.decisions.record(number) ?? null,
      verify: () => state.decisions.verify(state.firstEpoch),
    };
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/**
 * Rebuilds the state by applying every log entry. On a follower, the last entries may be
 * uncommitted, and may never be committed.
 */
async function replay(storage: RaftStorage): Promise<OrchestratorState> {
  const decoder = new TextDecoder();
  try {
    const { restored, content } = await restoreReplica(storage);
    const state =
      content === null
        ? new OrchestratorState(sha256)
        : OrchestratorState.fromJSON(JSON.parse(decoder.decode(content)), sha256);
    for (const { index, kind, data } of restored.entries)
      if (kind === 'data' && index > (restored.snapshot?.index ?? 0))
        apply(state, decodeCommand(decoder.decode(data)));
    return state;
  } finally {
    await storage.close();
  }
}
