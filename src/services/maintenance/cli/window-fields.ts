/** Formats the maintenance windows in `tendril describe site`. */
import { formatAge } from '../../../cli/output/age.ts';
import type { Field } from '../../../cli/output/fields.ts';
import { isTimeZone } from '../../../core/model/rollouts/maintenance.ts';
import type { SiteView } from '../../sites/core/schema.ts';
import { findOpenPeriod, formatOpening, type MaintenanceSchedule } from '../core/windows.ts';

export function windowFields(spec: SiteView['spec'], nowMs: number): Field[] {
  const { maintenanceWindows: windows, timeZone = '' } = spec;
  if (!windows) return [];
  const listed = windows.map(({ days, from, to }) => `${days?.join(',') ?? 'daily'} ${from}-${to}`);
  return [
    ['Windows', listed.join('\n')],
    ['Next window', isTimeZone(timeZone) ? describeNext({ windows, timeZone }, nowMs) : ''],
  ];
}

function describeNext(schedule: MaintenanceSchedule, nowMs: number): string {
  const { closesAtMs, opensAtMs } = findOpenPeriod(schedule, nowMs);
  if (opensAtMs > nowMs)
    return `${formatOpening(schedule, opensAtMs)} at the site, in ${formatAge(opensAtMs - nowMs)}`;
  return Number.isFinite(closesAtMs) ? `open for ${formatAge(closesAtMs - nowMs)}` : 'always open';
}
