/** `tendril restore` */

import { createReadStream } from 'node:fs';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { requireFullPackage } from '../../../cli/context/cli-only.ts';
import { addExamples } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { systemCode } from '../../../io/system-code.ts';
import { warnOfMissingImages } from '../cli/backup-status.ts';
import { addReviewCommands } from '../cli/review-commands.ts';
import { receiveBackup } from './receive-backup.ts';
import { type RecoveryKey, readRecoveryKey } from './recovery-key.ts';
import { restoreBackup } from './restore-backup.ts';
import { readFromS3 } from './stored-backups.ts';

interface RestoreFlags {
  readonly key?: string;
  readonly dataDir?: string;
  readonly of?: string;
  readonly name?: string;
  readonly listen: string;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('restore')
    .description(
      'Creates the data directory of an orchestrator from a backup. Start it with `tendril up`.\n\n' +
        'Its nodes and sites keep running unchanged until you have accepted the differences.',
    )
    .argument(
      '<backup>',
      'a file, a store as s3:https://HOST/BUCKET/PREFIX, or a site or node as member:NAME',
    )
    .option('--of <name>', 'restore this orchestrator, and refuse the backup of any other')
    .option('--listen <address>', 'with a member: where it expects its orchestrator', ':7443')
    .option('--name <name>', 'with S3: this backup instead of the latest')
    .option('--key <file>', 'file with the recovery key')
    .option('--data-dir <DIR>', 'new or empty data directory, as with `tendril up`');
  addExamples(
    command,
    'tendril restore hq.age --key recovery.key --data-dir /var/lib/tendril',
    'tendril restore member:ulm --of hq --key recovery.key --data-dir /var/lib/tendril',
  ).action(async (source: string, flags: RestoreFlags) => {
    requireFullPackage(shell, 'restoring a backup');
    if (flags.key === undefined)
      throw new CodedError('invalid_request', 'add --key with the file of the recovery key');
    const key = await readRecoveryKey(resolve(shell.cwd, flags.key));
    const directory = resolve(shell.cwd, await shell.dataDirectory(flags.dataDir));
    const file = openSource(source, flags, key, shell);
    const {
      createdAtMs,
      missingImages = [],
      name,
    } = await restoreBackup(file, {
      directory,
      key,
      name: flags.of?.split('/').at(-1),
      nowMs: shell.nowMs(),
    });
    shell.stdout.write(
      `Restored ${printable(name)} as of ${new Date(createdAtMs).toISOString()}.\n` +
        'A new admin token is in documents/admin-token of the data directory.\n' +
        `Start it: tendril up --data-dir ${directory}\n` +
        'Then see what would change: tendril restore diff\n',
    );
    shell.stderr.write(warnOfMissingImages(missingImages.join(', ')));
  });
  addReviewCommands(command, shell);
}

function openSource(source: string, flags: RestoreFlags, key: RecoveryKey, shell: Shell) {
  if (source.startsWith('s3:'))
    return readFromS3(source, { site: flags.of ?? '', name: flags.name }, shell);
  if (!source.startsWith('member:'))
    return readBackup(resolve(shell.cwd, source), shell.interrupted);
  // Anyone can connect, and a stolen site has a valid backup of itself.
  if (flags.of === undefined)
    throw new CodedError('invalid_request', 'add --of with the name of the lost orchestrator');
  return receiveBackup(source.slice('member:'.length), { key, listen: flags.listen }, shell);
}

async function* readBackup(path: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  try {
    yield* createReadStream(path, { signal });
  } catch (error) {
    throw new CodedError('invalid_request', `${path} cannot be read (${systemCode(error)})`);
  }
}
