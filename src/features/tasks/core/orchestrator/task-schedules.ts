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
    return state.resourcesOf('Task').flatMap((record): BeginTask[] => {
      const startMs = this.#nextStartOf(record);
      return startMs !== null && startMs <= nowMs ? [{ do: 'begin', task: record.name }] : [];
    });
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
