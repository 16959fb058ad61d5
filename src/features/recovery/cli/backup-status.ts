/** Shows whether an orchestrator can be restored. */
import { accept } from '../../../cli/api/accept.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { printable } from '../../../cli/shell.ts';
import { backupStatusSchema, type OrchestratorBackupStatus } from '../core/schema.ts';

export async function readBackupStatus(transport: ApiTransport): Promise<OrchestratorBackupStatus> {
  return accept(backupStatusSchema, await transport.json('GET', '/v1/backup'));
}

/** What would be lost with the orchestrator's machine. */
export function listRisks({ name, protection }: OrchestratorBackupStatus): string[] {
  const store = `The backup store is a single copy on the disk of ${name}. Use S3: docs/how-to/backups.md`;
  return [
    ...(protection.problem === null ? [] : [`${name} is unprotected: ${protection.problem}`]),
    ...(protection.isStoreOnOwnDisk ? [store] : []),
  ];
}

export function formatBackupStatus(status: OrchestratorBackupStatus): string {
  const { lastRun, lastStoredAtMs, name, protection, settings } = status;
  const { recipient = 'none', schedule } = settings ?? {};
  const timeOf = (ms: number) => new Date(ms).toISOString();
  const lines = [
    `Orchestrator:  ${name}`,
    `Protected:     ${protection.problem === null ? 'yes, a backup has left its machine' : 'no'}`,
    `Recovery key:  ${recipient}`,
    `Schedule:      ${schedule ? `${schedule.cron} (${schedule.timeZone}), keeping ${schedule.keep}` : 'none'}`,
    ...(schedule?.to?.length ? [`Members:       ${schedule.to.join(', ')}`] : []),
    `Last stored:   ${lastStoredAtMs === null ? 'never' : timeOf(lastStoredAtMs)}`,
    ...protection.copies.map(({ atMs, missingImages, place }) => {
      const contents = missingImages.length > 0 ? 'lacks the images' : 'complete';
      return `Backup:        ${place}, ${timeOf(atMs)}, ${contents} ${missingImages.join(', ')}`.trim();
    }),
    ...(lastRun?.problem ? [`Failed:        ${timeOf(lastRun.atMs)}: ${lastRun.problem}`] : []),
    ...listRisks(status),
  ];
  return printable(`${lines.join('\n')}\n`);
}

export function warnOfMissingImages(names: string): string {
  const hint = 'Push them again after a restore.';
  return names && printable(`warning: the backup lacks the images ${names}\n  hint: ${hint}\n`);
}
