/** Describes a backup policy, for the command line and the dashboard. */
import { formatDuration } from '../../core/base/duration.ts';
import type { BackupPolicyView, VolumeView } from '../../core/model/views/views.ts';

export function describePolicy({ volumes }: { readonly volumes: readonly VolumeView[] }): string {
  const policy = volumes.find((one) => one.policy)?.policy;
  if (!policy) return 'no backup';
  const { copyTo, isDefault, keep, restoreMaxAgeMs, schedules } = policy;
  return [
    describeSchedules(schedules.snapshot) + (isDefault ? ' (default)' : ''),
    `keeps ${keep}`,
    copyTo.length > 0 ? `copies to the ${copyTo.join(' and a ')}` : 'stays on the node',
    schedules.verify.length > 0 && `verified ${describeSchedules(schedules.verify)}`,
    restoreMaxAgeMs && `restores a backup up to ${formatDuration(restoreMaxAgeMs)} old by itself`,
  ]
    .filter(Boolean)
    .join(', ');
}

function describeSchedules(schedules: BackupPolicyView['schedules']['snapshot']): string {
  const describe = (cron: string) => {
    const [, minute, hour] = /^(\d+) (\d+) \* \* \*$/.exec(cron) ?? [];
    return minute && hour
      ? `daily at ${hour.padStart(2, '0')}:${minute.padStart(2, '0')}`
      : `at "${cron}"`;
  };
  return schedules.map(({ cron, timeZone }) => `${describe(cron)} ${timeZone}`).join(' and ');
}
