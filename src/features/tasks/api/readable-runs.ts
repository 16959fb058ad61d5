/** The runs as one user sees them (access/no-existence-leak). */
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { scopeOfRun } from '../../../core/access/scopes.ts';
import type { RunSelection, RunView } from '../core/run-view.ts';

export interface RunReader {
  runs(selection: RunSelection): readonly RunView[];
  run(id: string): RunView | null;
  /**
   * Resolves when the run has finished or does not exist, or at the latest when `signal` aborts.
   */
  runEnds(id: string, signal: AbortSignal): Promise<void>;
}

/**
 * Restricts `all` to the runs that the user may read. `run` and `runEnds` throw `forbidden` if the
 * user lacks the permission.
 */
export function readableRuns(user: UserBackend, all: RunReader): RunReader {
  return {
    runs: (selection) =>
      all.runs({ ...selection, isIncluded: (id) => user.may('tasks.read', scopeOfRun(id)) }),
    run(id) {
      user.require('tasks.read', scopeOfRun(id));
      return all.run(id);
    },
    runEnds(id, signal) {
      user.require('tasks.read', scopeOfRun(id));
      return all.runEnds(id, signal);
    },
  };
}

/** Whether the attempt ran on this node and belongs to a run whose output the user may read. */
export function hasRunOn(
  user: UserBackend,
  all: RunReader,
  attempt: string,
  node: string,
): boolean {
  const words = attempt.split('.');
  return words.some((_, count) => {
    const id = words.slice(0, count).join('.');
    const run = user.may('logs.read', scopeOfRun(id)) ? all.run(id) : null;
    return run?.parts.some((part) => part.id === attempt && part.node === node);
  });
}
