/** Words for volumes, shared by the command line and the dashboard. */
import { hasLostSchedule } from '../../core/model/views/lost-schedule.ts';
import type { VolumeView } from '../../core/model/views/views.ts';

/** What is wrong with the volume's backups, in one word. Empty if nothing is. */
export function describeBackupFault({ backup }: VolumeView, nowMs: number): string {
  if (nowMs > (backup?.overdueAtMs ?? nowMs)) return 'overdue';
  if (backup?.verifyProblem || backup?.problem) return 'failing';
  return backup && hasLostSchedule(backup) ? 'unscheduled' : '';
}
