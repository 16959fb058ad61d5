/**
 * Decides when a node takes and verifies snapshots. As with anacron, the times that a box has
 * missed while it was off lead to one run.
 *
 *  - backups/survive-clock-steps: A step of the clock never stops a schedule, and causes at most
 *    one extra run. Correcting a clock that was behind causes none.
 */

import { isClockSet } from '../../../core/base/clock-history.ts';
import type { BackupSchedule } from '../../../data/core/backup-settings.ts';

/** As in cron, a clock that goes back by less than this does not repeat a time. */
const SMALL_STEP_MS = 3 * 3_600_000;
const GRACE_MS = { min: 600_000, max: 6 * 3_600_000 };

export type FindStart = (schedule: BackupSchedule, afterMs: number) => number | null;

export class Timetable {
  readonly #findStart: FindStart;
  /** When a clock that is not set was first seen far behind the last run. */
  #behindSinceMs = Number.POSITIVE_INFINITY;
  /**
   * A last run that lay in the future, the offset of the wall clock from the monotonic one at that
   * moment, and the monotonic time of the latest run since.
   */
  #doubted: { readonly runMs: number; readonly offsetMs: number; ranAtMs?: number } | null = null;
  /** Parsing a schedule with its time zone is too slow for every check of an idle node. */
  readonly #starts = new Map<string, number>();

  constructor(findStart: FindStart) {
    this.#findStart = findStart;
  }

  /**
   * Returns the time to store as the last run, or null if the stored one is right. A time in the
   * future is replaced, because a box that is off at the scheduled time would never catch up. If
   * the clock then steps forward to that time, it was the clock that was behind.
   */
  correct(lastRunMs: number | undefined, nowMs: number, elapsedMs: number): number | null {
    if (lastRunMs === undefined) return nowMs;
    if (nowMs < lastRunMs - SMALL_STEP_MS) {
      this.#doubted ??= { runMs: lastRunMs, offsetMs: nowMs - elapsedMs };
      return isClockSet(nowMs) ? nowMs : null;
    }
    if (!this.#doubted) return null;
    const { offsetMs, ranAtMs, runMs } = this.#doubted;
    const hasStepped = nowMs - elapsedMs - offsetMs > SMALL_STEP_MS;
    if (!hasStepped || nowMs < runMs - SMALL_STEP_MS) return null;
    const trueMs = ranAtMs === undefined ? runMs : nowMs - (elapsedMs - ranAtMs);
    if (lastRunMs < trueMs - SMALL_STEP_MS) return trueMs;
    this.#doubted = null;
    return null;
  }

  noteRun(elapsedMs: number): void {
    if (this.#doubted) this.#doubted.ranAtMs = elapsedMs;
  }

  isDue(schedules: readonly BackupSchedule[], lastRunMs: number, nowMs: number): boolean {
    const isBehind = nowMs < lastRunMs - SMALL_STEP_MS;
    this.#behindSinceMs = isBehind
      ? Math.min(this.#behindSinceMs, nowMs)
      : Number.POSITIVE_INFINITY;
    return this.#next(schedules, Math.min(lastRunMs, this.#behindSinceMs)) <= nowMs;
  }

  /**
   * When the backup after the one at `lastMs` is overdue. Undefined if none is scheduled. Invalid
   * schedules have a deadline too, because no other alert would say that they never start.
   */
  findDeadline(schedules: readonly BackupSchedule[], lastMs: number): number | undefined {
    if (schedules.length === 0) return undefined;
    const dueMs = this.#next(schedules, lastMs);
    if (!Number.isFinite(dueMs)) return lastMs + GRACE_MS.min;
    const intervalMs = this.#next(schedules, dueMs) - dueMs;
    return dueMs + Math.max(GRACE_MS.min, Math.min(intervalMs, GRACE_MS.max));
  }

  #next(schedules: readonly BackupSchedule[], afterMs: number): number {
    const key = JSON.stringify([schedules, afterMs]);
    const startMs =
      this.#starts.get(key) ??
      Math.min(...schedules.flatMap((one) => this.#findStart(one, afterMs) ?? []));
    if (this.#starts.size > 8) this.#starts.clear();
    this.#starts.set(key, startMs);
    return startMs;
  }
}
