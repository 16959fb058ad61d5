/**
 * Reads the decision records of a stopped orchestrator from its data directory, by replaying its
 * log. LevelDB writes to a database when it opens it, so this opens a temporary copy.
 */
import { cp, mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CodedError } from '../../../core/model/errors.ts';
import type { ChainVerdict, DecisionRecord } from '../../../core/model/views/decisions.ts';
import { readLog, restoreState } from '../../../server/replica/restore-state.ts';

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
    const state = await restoreState(await readLog(copy));
    return {
      list: (limit, after) => state.decisions.list(limit, after),
      record: (number) => state.decisions.record(number) ?? null,
      verify: () => state.decisions.verify(state.firstEpoch),
    };
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}
