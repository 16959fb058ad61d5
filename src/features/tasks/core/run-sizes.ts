/**
 * Limits the total size of runs. Each run has a copy of its configs and can have thousands of
 * parts, so a small request could otherwise store hundreds of megabytes (ADR 0021).
 *
 * Invariant:
 *  - tasks/bounded-works: The runs of one namespace have at most `namespaceRunsBytes` of works,
 *    variables and unfinished parts, and all runs `runsBytes`. Finished runs make room for new
 *    ones, oldest first.
 */

import { Ledger } from '../../../core/base/collections/ledger.ts';
import { namespaceOfId } from '../../../core/base/namespaces.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { RequestRefusal } from '../../../core/model/requests.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { taskLimits } from './limits.ts';
import type { TaskRun } from './records.ts';
import type { TaskWork } from './task-messages.ts';
import { type NewRun, TaskQueue } from './task-queue.ts';
import { sizeOfVariables, sizeOfWork } from './works.ts';

/** About what a part takes in memory. Once its run has ended, `LargeResults` counts the part. */
const PART_BYTES = 128;

/**
 * Returns the finished runs to remove so that `added` fit, or a refusal if the unfinished runs
 * leave no room. Runs that the parent has leased are exempt, because the parent has admitted them.
 */
export function findDisplacedRuns(
  state: OrchestratorState,
  added: readonly NewRun[],
): Result<TaskRun[], RequestRefusal> {
  const queue = state.part(TaskQueue);
  // A run with one part per place gets its parts later, and counts with the most that it can get.
  const places = state.children.size + 1;
  const sizes = new RunSizes();
  for (const run of added) {
    const { parallel } = run.work.rules;
    const parts = typeof parallel === 'number' ? parallel : places;
    const refusal = sizes.add(run, queue.findWork(run.work) ?? run.work, parts);
    if (refusal) return refused(refusal);
  }
  const partsBytes = (queue.openParts + queue.unplaced.size * places) * PART_BYTES;
  if (queue.storedBytes + partsBytes + sizes.ledger.total <= taskLimits.namespaceRunsBytes)
    return ok([]);

  const own = [...queue.runs.values()].filter(({ isOfParent }) => !isOfParent);
  for (const run of own) {
    if (run.endedAtMs !== undefined) continue;
    const parts = queue.unplaced.has(run) ? places : run.parts.length;
    const refusal = sizes.add(run, queue.workOf(run), parts);
    if (refusal) return refused(refusal);
  }
  const finished = own.filter(({ endedAtMs }) => endedAtMs !== undefined);
  return ok(finished.toReversed().filter((run) => sizes.add(run, queue.workOf(run)) !== null));
}

/** A running total of runs, in which each work object counts once. */
export class RunSizes {
  readonly #works = new Set<TaskWork>();
  readonly ledger = new Ledger();

  /** Counts the run unless it would exceed a limit. */
  add(
    { env, id }: Pick<NewRun, 'env' | 'id'>,
    work: TaskWork,
    openParts = 0,
  ): RequestRefusal | null {
    const namespace = namespaceOfId(id);
    const workBytes = this.#works.has(work) ? 0 : sizeOfWork(work);
    const bytes = workBytes + sizeOfVariables(env) + openParts * PART_BYTES;
    const budget = { share: taskLimits.namespaceRunsBytes, total: taskLimits.runsBytes };
    const excess = this.ledger.findExcess(namespace, bytes, budget);
    if (excess) {
      const what = `the unfinished runs of ${excess.who} can have at most ${excess.limit / 2 ** 20} MiB of specs, configs, parameters and parts; wait for some of them, or put large files into an artifact`;
      return { code: 'limit_reached', what, details: [] };
    }
    this.#works.add(work);
    this.ledger.add(namespace, bytes);
    return null;
  }
}
