/**
 * Limits the total size of the works and variables of runs. Each run gets the configs of its
 * moment, so a small request could otherwise store hundreds of megabytes (ADR 0130).
 *
 * Invariant:
 *  - tasks/bounded-works: The runs of one namespace have at most `namespaceRunsBytes` of works and
 *    variables, and all runs `runsBytes`. Finished runs make room for new ones, oldest first.
 */
import { namespaceOfId } from '../../../core/base/namespaces.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { RequestRefusal } from '../../../core/model/requests.ts';
import { taskLimits } from './limits.ts';
import type { TaskRun } from './records.ts';
import type { TaskWork } from './task-messages.ts';
import type { NewRun, TaskQueue } from './task-queue.ts';
import { sizeOfVariables, sizeOfWork } from './works.ts';

/**
 * Returns the finished runs to remove so that `added` fit, or a refusal if the unfinished runs
 * leave no room. Runs that the parent has leased are exempt, because the parent has admitted them.
 */
export function findDisplacedRuns(
  queue: TaskQueue,
  added: readonly NewRun[],
): Result<TaskRun[], RequestRefusal> {
  const sizes = new RunSizes();
  for (const { env, id, work } of added) {
    const refusal = sizes.add(id, queue.findWork(work) ?? work, env);
    if (refusal) return refused(refusal);
  }
  if (queue.storedBytes + sizes.total <= taskLimits.namespaceRunsBytes) return ok([]);

  const own = [...queue.runs.values()].filter(({ isOfParent }) => !isOfParent);
  const add = (run: TaskRun) => sizes.add(run.id, queue.workOf(run), run.env);
  for (const run of own) {
    const refusal = run.endedAtMs === undefined ? add(run) : null;
    if (refusal) return refused(refusal);
  }
  return ok(own.toReversed().filter((run) => run.endedAtMs !== undefined && add(run) !== null));
}

/** A running total of runs, in which each work object counts once. */
export class RunSizes {
  readonly #works = new Set<TaskWork>();
  readonly #byNamespace = new Map<string, number>();
  total = 0;

  /** Counts the run unless it would exceed a limit. */
  add(id: string, work: TaskWork, env: TaskRun['env']): RequestRefusal | null {
    const namespace = namespaceOfId(id);
    const bytes = sizeOfVariables(env) + (this.#works.has(work) ? 0 : sizeOfWork(work));
    const own = (this.#byNamespace.get(namespace) ?? 0) + bytes;
    if (own > taskLimits.namespaceRunsBytes)
      return refuse(`the namespace ${namespace}`, taskLimits.namespaceRunsBytes);
    if (this.total + bytes > taskLimits.runsBytes)
      return refuse('all namespaces together', taskLimits.runsBytes);
    this.#works.add(work);
    this.#byNamespace.set(namespace, own);
    this.total += bytes;
    return null;
  }
}

function refuse(owner: string, limitBytes: number): RequestRefusal {
  const what = `the unfinished runs of ${owner} can have at most ${limitBytes / 2 ** 20} MiB of specs, configs and parameters; wait for some of them, or put large files into an artifact`;
  return { code: 'limit_reached', what, details: [] };
}
