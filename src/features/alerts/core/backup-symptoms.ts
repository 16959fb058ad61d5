/**
 * Finds the backups that are overdue or have failed their verification.
 *
 *  - alerts/deadline-outlives-site: Each orchestrator compares the deadlines in its own log with
 *    the root's time, so the alert needs neither the site nor its clock.
 *  - alerts/schedule-in-effect: A volume whose node has lost a schedule that the current version
 *    declares is overdue, for example after a pin or a rollback at its site.
 */
import { splitLevel } from '../../../core/base/ids.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import {
  type BackupSettings,
  fullVolumeName,
  isHostFolders,
  listedVolumesOf,
  possibleVolumesOf,
} from '../../../core/model/spec/volume.ts';
import { hasLostSchedule } from '../../../core/model/views/lost-schedule.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { applicationOfUser } from '../../../data/core/application-data.ts';
import { backupSettingsOf } from '../../../data/core/backup-settings.ts';
import { correctedBackupOf } from '../../../data/core/backup-status.ts';
import { pathOfNode } from '../../../data/core/data-table.ts';
import { ownerOfService } from '../../../data/core/volumes.ts';
import type { Symptom } from './symptoms.ts';

/** Lets the children of an orchestrator that was off report their newer backups. */
const OVERDUE_MS = 120_000;
/** Longer than an update, during which the member with the schedule has no instance. */
const UNSCHEDULED_MS = 600_000;
const UNSCHEDULED =
  'no instance there has the backup settings; check for a pin, a rollback or a member with 0 replicas';

export function findBackupSymptoms(state: OrchestratorState, referenceMs: number): Symptom[] {
  const symptoms: Symptom[] = [];
  let applications: ReadonlyMap<string, string> | undefined;
  let declared: ReadonlyMap<string, readonly BackupSettings[]> | undefined;
  for (const record of state.volumes.reported()) {
    const backup = correctedBackupOf(record);
    if (!backup || record.state === 'lost') continue;
    const isOverdue = referenceMs > (backup.overdueAtMs ?? Infinity);
    const isUnscheduled = hasLostSchedule(backup);
    if (!isOverdue && !isUnscheduled && !backup.verifyProblem) continue;
    applications ??= indexApplications(state);
    const application = applications.get(record.name);
    if (application === undefined) continue;
    const path = pathOfNode(record).split('/');
    const node = path.pop();
    const subject = { ...splitLevel(application), source: path.join('/') };
    // The alert already names the site, and the only node of a site usually has the same name.
    const prefix = node === path.at(-1) ? '' : `${node}: `;
    const add = (type: Symptom['type'], cause: string, delayMs: number) =>
      symptoms.push({ ...subject, type, reason: `${prefix}${cause}`, delayMs });
    if (isOverdue)
      add('BackupOverdue', backup.problem ?? 'no new backup has been reported', OVERDUE_MS);
    if (isUnscheduled) {
      declared ??= indexSettings(state);
      const settings = declared.get(application) ?? [];
      const isCovered = !isHostFolders(record.name) || settings.some((one) => one.hostFolders);
      if (isCovered && settings.some((one) => one.schedule))
        add('BackupOverdue', UNSCHEDULED, UNSCHEDULED_MS);
    }
    if (backup.verifyProblem) add('BackupVerifyFailed', backup.verifyProblem, 0);
  }
  return symptoms;
}

/** The application of each volume that is still in use. */
function indexApplications(state: OrchestratorState): Map<string, string> {
  const applications = new Map<string, string>();
  for (const service of state.services.values()) {
    const owner = ownerOfService(service);
    for (const spec of service.deleting ? [] : service.specs.values())
      for (const volume of [...possibleVolumesOf(spec), ...listedVolumesOf(spec)])
        applications.set(fullVolumeName(owner, volume), applicationOfUser({ owner, spec }));
  }
  return applications;
}

/** The backup settings of each application's current version. */
function indexSettings(state: OrchestratorState): Map<string, BackupSettings[]> {
  const settings = new Map<string, BackupSettings[]>();
  for (const service of state.services.values()) {
    const spec = service.specs.get(service.generation);
    if (!spec || service.deleting || isAbsent(spec)) continue;
    const application = applicationOfUser({ owner: ownerOfService(service), spec });
    settings.set(application, [...(settings.get(application) ?? []), ...backupSettingsOf(spec)]);
  }
  return settings;
}
