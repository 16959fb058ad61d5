/**
 * Finds the tasks whose schedules are due. Start times that were missed while there was no leader
 * cause a single catch-up run.
 *
 * Invariant:
 *  - tasks/bounded-starts: An entry starts at most `taskStarts` due tasks, and as many followers.
 *    The others stay due, and namespaces take turns (ADR 0012).
 */

import { takeInTurns } from '../../../../core/base/collections/ledger.ts';
import { namespaceOf } from '../../../../core/base/namespaces.ts';
import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import type { ResourceRecord } from '../../../../core/orchestrator/state/records.ts';
import { taskLimits } from '../limits.ts';
import type { TaskRun } from '../records.ts';
import type { BeginTask } from '../steps.ts';
import type { DeclaredTask, TaskSchedule } from '../task.ts';
import type { TaskReport } from '../task-messages.ts';
import { TaskQueue } from '../task-queue.ts';

/**
 * Returns the first start time after `afterMs`, or null if there is none or the schedule is
 * invalid.
 */
export type NextStart = (schedule: TaskSchedule, afterMs: number) => number | null;

/**
 * A clock that was set back by up to this much passes start times again without starting the task,
 * as in cron. After a longer step, the earlier time was probably wrong, so the schedule follows the
 * new one.
 */
const REPEATED_MS = 3 * 3_600_000;

export class TaskSchedules {
  readonly #context: OrchestratorContext;
  /**
   * Caches the next start time of each task. An entry is recomputed when the task or the time of
   * its last start changes.
   */
  readonly #next = new Map<
    string,
    {
      readonly record: ResourceRecord;
      /** `startMs` is the first start after this time. */
      readonly afterMs: number;
      readonly startMs: number | null;
    }
  >();

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  due(): BeginTask[] {
    const { nowMs, state } = this.#context;
    const due = state.resourcesOf('Task').flatMap((record) => {
      const startMs = this.#isDeferred(record) ? 0 : this.#nextStartOf(record);
      return startMs !== null && startMs <= nowMs ? { task: record.name, startMs } : [];
    });
    due.sort((a, b) => a.startMs - b.startMs);
    const first = takeInTurns(due, ({ task }) => namespaceOf(task)).slice(0, taskLimits.taskStarts);
    return first.map(({ task }) => ({ do: 'begin', task }));
  }

  /**
   * A deferred follower remembers only one start. So a round records successes of only one run of
   * each task that has followers, and none while one of these followers is deferred.
   */
  *withoutEarlySuccesses<Result extends { readonly report: TaskReport }>(
    results: Iterable<Result>,
  ): Iterable<Result> {
    const { state } = this.#context;
    /** The run whose successes are recorded, for each task with followers. */
    const chosen = new Map<string, TaskRun | 'any' | 'none'>();
    for (const record of state.resourcesOf('Task')) {
      const choice = this.#isDeferred(record) ? 'none' : 'any';
      for (const task of (record.spec as DeclaredTask).after)
        if (chosen.get(task) !== 'none') chosen.set(task, choice);
    }
    for (const result of results) {
      const { id, outcome } = result.report;
      const isRelevant = chosen.size > 0 && outcome === 'succeeded';
      const run = isRelevant ? state.part(TaskQueue).find(id)?.run : undefined;
      if (run?.isDeclared && chosen.get(run.name) === 'any') chosen.set(run.name, run);
      if (!run?.isDeclared || (chosen.get(run.name) ?? run) === run) yield result;
    }
  }

  #isDeferred({ name, spec }: ResourceRecord): boolean {
    const { triggers } = this.#context.state.part(TaskQueue);
    return triggers.haveAllSucceeded(name, (spec as DeclaredTask).after);
  }

  #nextStartOf(record: ResourceRecord): number | null {
    const { clock, init, nowMs, state } = this.#context;
    const { schedule } = record.spec as DeclaredTask;
    if (!schedule) return null;
    const handledMs = state.part(TaskQueue).triggers.handledMsOf(record.name);
    const known = this.#next.get(record.name);
    const isRepeating = handledMs > nowMs && handledMs - nowMs <= REPEATED_MS;
    const afterMs = isRepeating ? handledMs : clock.correct(handledMs);
    if (known?.record === record && known.afterMs === afterMs) return known.startMs;
    const startMs = init.nextStart?.(schedule, afterMs) ?? null;
    this.#next.set(record.name, { record, afterMs, startMs });
    return startMs;
  }
}
