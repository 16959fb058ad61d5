/**
 * Finds the tasks whose schedules are due. Start times that were missed while there was no leader
 * cause a single catch-up run.
 */

import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import type { ResourceRecord } from '../../../../core/orchestrator/state/records.ts';
import type { BeginTask } from '../steps.ts';
import type { DeclaredTask, TaskSchedule } from '../task.ts';
import { TaskQueue } from '../task-queue.ts';

/**
 * Returns the first start time after `afterMs`, or null if there is none or the schedule is
 * invalid.
 */
export type NextStart = (schedule: TaskSchedule, afterMs: number) => number | null;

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
      readonly handledMs: number;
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
    return state.resourcesOf('Task').flatMap((record): BeginTask[] => {
      const startMs = this.#nextStartOf(record);
      return startMs !== null && startMs <= nowMs ? [{ do: 'begin', task: record.name }] : [];
    });
  }

  #nextStartOf(record: ResourceRecord): number | null {
    const { init, nowMs, state } = this.#context;
    const { schedule } = record.spec as DeclaredTask;
    if (!schedule) return null;
    const handledMs = state.part(TaskQueue).triggers.handledMsOf(record.name);
    const known = this.#next.get(record.name);
    if (known?.record === record && known.handledMs === handledMs) {
      // Recompute if the clock was set back, because the next start is then sooner. Also recompute
      // once the clock is corrected, as after a boot in 1970, so that times that were already
      // handled do not start the task again.
      const hasCaughtUp = known.afterMs < handledMs && handledMs <= nowMs;
      if (known.afterMs <= nowMs && !hasCaughtUp) return known.startMs;
    }
    const afterMs = Math.min(handledMs, nowMs);
    const startMs = init.nextStart?.(schedule, afterMs) ?? null;
    this.#next.set(record.name, { record, handledMs, afterMs, startMs });
    return startMs;
  }
}
