/** Reads cron lines, as in crontab(5), with time zones and their changes of the clock. */
import { Cron } from 'croner';
import type { TaskSchedule } from '../../core/task.ts';

/** The first time after `afterMs`. Null: there is none, or the schedule is not valid. */
export function nextStart({ cron, timeZone }: TaskSchedule, afterMs: number): number | null {
  try {
    const line = new Cron(cron, { mode: '5-part', paused: true, timezone: timeZone });
    return line.nextRun(new Date(afterMs))?.getTime() ?? null;
  } catch {
    return null;
  }
}
