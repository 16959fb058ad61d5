/** Validates a cron schedule and identifies the invalid field. */
import type { ErrorDetail } from '../../core/model/errors.ts';
import { type CronSchedule, nextStart } from './next-start.ts';

const FIELDS = [
  { name: 'minute', values: '0 to 59' },
  { name: 'hour', values: '0 to 23' },
  { name: 'day of the month', values: '1 to 31' },
  { name: 'month', values: '1 to 12 or JAN to DEC' },
  { name: 'day of the week', values: '0 to 7 or SUN to SAT' },
] as const;

/** Returns what is wrong with the schedule, or null if it has a start time after `nowMs`. */
export function scheduleProblem(
  schedule: CronSchedule,
  nowMs: number,
  fields = { cron: 'spec.schedule.cron', timeZone: 'spec.schedule.timeZone' },
): ErrorDetail | null {
  if (nextStart(schedule, nowMs) !== null) return null;
  const hasStart = (cron: string) => nextStart({ ...schedule, cron }, nowMs) !== null;
  if (!hasStart('* * * * *'))
    return {
      field: fields.timeZone,
      message: `"${schedule.timeZone}" is not a time zone; expected for example Europe/Rome or UTC`,
    };
  return { field: fields.cron, message: lineProblem(schedule.cron, hasStart) };
}

function lineProblem(cron: string, hasStart: (cron: string) => boolean): string {
  const parts = cron.trim().split(/\s+/);
  if (parts.length !== FIELDS.length)
    return `expected 5 fields (minute, hour, day of the month, month, day of the week) as in "0 3 * * *", got ${parts.length}`;
  // The parser does not always name the field, so each one is tried alone.
  for (const [at, { name, values }] of FIELDS.entries())
    if (!hasStart(parts.map((part, index) => (index === at ? part : '*')).join(' ')))
      return `the ${name} "${parts[at]}" is not valid; expected ${values}, as a value, list, range or step`;
  return `"${cron}" never matches: no such day exists in this month`;
}
