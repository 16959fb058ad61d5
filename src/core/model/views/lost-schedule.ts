import type { BackupStatus } from '../messages/volume-ids.ts';

/** Whether a volume that is still in use has had a backup schedule, and has none now. */
export function hasLostSchedule({ deadlineFromMs, overdueAtMs }: BackupStatus): boolean {
  return deadlineFromMs !== undefined && overdueAtMs === undefined;
}
