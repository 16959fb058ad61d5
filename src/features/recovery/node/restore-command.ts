/** `tendril restore` */

import { createReadStream } from 'node:fs';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { requireFullPackage } from '../../../cli/context/cli-only.ts';
import { addExamples } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { systemCode } from '../../../io/system-code.ts';
import { addReviewCommands } from '../cli/review-commands.ts';
import { readRecoveryKey } from './recovery-key.ts';
import { restoreBackup } from './restore-backup.ts';
import { readFromS3 } from './stored-backups.ts';

interface RestoreFlags {
  readonly key?: string;
  readonly dataDir?: string;
  readonly of?: string;
  readonly name?: string;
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
      'a file from `tendril backup`, or a store as s3:https://HOST/BUCKET/PREFIX',
    )
    .option('--of <site>', 'restore this site, and refuse the backup of any other orchestrator')
    .option('--name <name>', 'with S3: this backup instead of the latest')
    .option('--key <file>', 'file with the recovery key')
    .option('--data-dir <DIR>', 'new or empty data directory, as with `tendril up`');
  addExamples(
    command,
    'tendril restore hq.age --key recovery.key --data-dir /var/lib/tendril',
  ).action(async (source: string, flags: RestoreFlags) => {
    requireFullPackage(shell, 'restoring a backup');
    if (flags.key === undefined)
      throw new CodedError('invalid_request', 'add --key with the file of the recovery key');
    const key = await readRecoveryKey(resolve(shell.cwd, flags.key));
    const directory = resolve(shell.cwd, await shell.dataDirectory(flags.dataDir));
    const file = source.startsWith('s3:')
      ? readFromS3(source, { site: flags.of ?? '', name: flags.name }, shell)
      : readBackup(resolve(shell.cwd, source), shell.interrupted);
    const { createdAtMs, name } = await restoreBackup(file, {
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
  });
  addReviewCommands(command, shell);
}

async function* readBackup(path: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  try {
    yield* createReadStream(path, { signal });
  } catch (error) {
    throw new CodedError('invalid_request', `${path} cannot be read (${systemCode(error)})`);
  }
}
