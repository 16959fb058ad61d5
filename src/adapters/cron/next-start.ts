/**
 * Parses cron expressions as in crontab(5), taking time zones and their clock changes into account.
 */
import { Cron } from 'croner';

export interface CronSchedule {
  readonly cron: string;
  readonly timeZone: string;
}

/**
 * Returns the first start time after `afterMs`, or null if there is none or the schedule is
 * invalid.
 */
export function nextStart({ cron, timeZone }: CronSchedule, afterMs: number): number | null {
  try {
    const line = new Cron(cron, { mode: '5-part', paused: true, timezone: timeZone });
    return line.nextRun(new Date(afterMs))?.getTime() ?? null;
  } catch {
    return null;
  }
}
