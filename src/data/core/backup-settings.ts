/** Reads `backup`, which applies to a whole application wherever one of its services sets it. */
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { BackupSettings } from '../../core/model/spec/volume.ts';

export function backupSettingsOf({ backup, volumes }: ServiceSpec): BackupSettings[] {
  return [backup, ...volumes.map((volume) => volume.backup)].filter((one) => one !== undefined);
}
