/** Finds the data that a change takes out of the scheduled backups (ADR 0155). */
import { writableFoldersOf } from '../../../core/model/spec/host-folders.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { BackupSettings } from '../../../core/model/spec/volume.ts';
import { backupSettingsOf } from '../../../data/core/backup-settings.ts';

/** The services of an application, or a single service. */
type Services = readonly { readonly spec: ServiceSpec }[];

/** Returns the setting whose loss ends backups, or null. One member's setting covers all. */
export function findLostBackupSetting(
  before: Services,
  after: Services,
): 'schedule' | 'hostFolders' | null {
  const isSet = (services: Services, setting: keyof BackupSettings) =>
    services.some(({ spec }) => backupSettingsOf(spec).some((one) => one[setting]));
  if (!isSet(before, 'schedule')) return null;
  if (!isSet(after, 'schedule')) return 'schedule';
  const hasFolders = after.some(({ spec }) => writableFoldersOf(spec).length > 0);
  const isLost = isSet(before, 'hostFolders') && !isSet(after, 'hostFolders');
  return hasFolders && isLost ? 'hostFolders' : null;
}
