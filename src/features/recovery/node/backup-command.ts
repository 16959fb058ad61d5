/** `tendril backup` */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { accept } from '../../../cli/api/accept.ts';
import { ApiClient } from '../../../cli/api/api-client.ts';
import { isStoreLocal } from '../../../cli/api/backup-store.ts';
import { fetchCaHistory } from '../../../cli/api/ca-history.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { confirmOverwrite } from '../../../cli/confirm/confirm-overwrite.ts';
import { withTransport } from '../../../cli/connect.ts';
import { loadConfig } from '../../../cli/context/config-file.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { addExamples, wholeNumber } from '../../../cli/options.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { nearest } from '../../../core/base/nearest.ts';
import { roundBytes } from '../../../core/base/quantity.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import { fingerprintOfCa, lineageOf } from '../../../formats/pinned-ca.ts';
import { replaceFile } from '../../../io/replace-file.ts';
import { systemCode } from '../../../io/system-code.ts';
import {
  backupStatusSchema,
  type OrchestratorBackupStatus,
  storedBackupsSchema,
} from '../core/schema.ts';
import { createRecoveryKey, endorseAuthority, readRecoveryKey } from './recovery-key.ts';

interface SetupFlags {
  readonly key: string;
  readonly replaceKey?: true;
  readonly schedule?: string | false;
  readonly timeZone?: string;
  readonly keep?: number;
}

export function register(program: Command, shell: Shell): void {
  const backup = program
    .command('backup')
    .description(
      "Writes the running orchestrator's state, keys and artifacts to one file, which only the recovery key opens.\n\n" +
        'The file contains no volumes. Run `tendril backup setup` once before the first backup.',
    )
    .argument('<file>', 'where to write the backup');
  addExamples(backup, 'tendril backup hq.age', 'tendril --site ulm backup ulm.age').action(
    (file: string) =>
      withTransport(shell, backup, async (transport) => {
        refuseMistypedCommand(backup, file);
        await confirmOverwrite(shell, file);
        await save(
          await transport.forward('POST', '/v1/backup/file', {}),
          resolve(shell.cwd, file),
        );
        shell.stdout.write(`Wrote ${file}.\n`);
      }),
  );

  const setup = backup
    .command('setup')
    .description(
      'Gives the orchestrator the public half of the recovery key, and sets its schedule.',
    )
    .requiredOption('--key <file>', 'file with the recovery key; created if it does not exist')
    .option('--replace-key', 'allow another key than the current one')
    .option('--schedule <cron>', 'when to send a backup to the backup store, such as "0 3 * * *"')
    .option('--no-schedule', 'end the scheduled backups')
    .option('--time-zone <name>', 'time zone of the schedule; initially UTC')
    .option('--keep <count>', 'how many scheduled backups to keep; initially 14', wholeNumber);
  addExamples(setup, 'tendril backup setup --key recovery.key --schedule "0 3 * * *"').action(
    (flags: SetupFlags) =>
      withTransport(shell, setup, (transport) => setUp(transport, shell, flags)),
  );

  const status = backup
    .command('status')
    .description('Shows the public recovery key, the schedule and the last scheduled backup.');
  addExamples(status, 'tendril backup status').action(async () => {
    shell.stdout.write(formatStatus(await withTransport(shell, status, readStatus)));
  });
  addStoreCommands(backup, shell);
}

function refuseMistypedCommand(backup: Command, file: string): void {
  const near = nearest(file, ['--help', ...backup.commands.map((one) => one.name())]);
  if (near !== undefined && /^[a-z]+$/.test(file))
    throw new CodedError(
      'invalid_request',
      `did you mean backup ${near}? For a file, write ./${file}`,
    );
}

function addStoreCommands(backup: Command, shell: Shell): void {
  const of = ['--of <site>', "use this site's backups, even if the site is offline"] as const;
  const list = backup
    .command('list')
    .description('Lists the scheduled backups in the backup store.')
    .option(...of);
  addExamples(list, 'tendril backup list --of ulm').action(
    ({ of: site = '' }: { readonly of?: string }) =>
      withTransport(shell, list, async (transport) => {
        const response = await transport.json(
          'GET',
          `/v1/backup/stored?site=${encodeURIComponent(site)}`,
        );
        const { items, problems = [] } = accept(storedBackupsSchema, response);
        for (const problem of problems)
          shell.stderr.write(`warning: the list may be incomplete: ${printable(problem)}\n`);
        const rows = items.map(({ bytes, name, storedAtMs }) => [
          printable(name),
          roundBytes(bytes),
          new Date(storedAtMs).toISOString(),
        ]);
        shell.stdout.write(
          rows.length > 0
            ? formatTable({ head: ['NAME', 'SIZE', 'STORED'], rows })
            : 'There are no backups.\n',
        );
      }),
  );

  const fetch = backup
    .command('fetch')
    .description('Downloads a scheduled backup from the backup store.')
    .argument('<file>', 'where to write the backup')
    .option(...of)
    .option('--name <name>', 'this backup instead of the latest');
  addExamples(fetch, 'tendril backup fetch ulm.age --of ulm').action(
    (file: string, flags: { readonly of?: string; readonly name?: string }) =>
      withTransport(shell, fetch, async (transport) => {
        await confirmOverwrite(shell, file);
        const body = { site: flags.of, name: flags.name };
        const response = await transport
          .forward('POST', '/v1/backup/stored/file', { body })
          .catch((error: unknown) => {
            throw explainFailedFetch(error, transport, flags.of);
          });
        await save(response, resolve(shell.cwd, file));
        shell.stdout.write(`Wrote ${file}.\n`);
      }),
  );
}

function explainFailedFetch(error: unknown, { program }: ApiTransport, site?: string): unknown {
  if (!(error instanceof CodedError)) return error;
  const { code, details, message } = error;
  const withHint = (hint: string) =>
    new HintedError(code, withoutTitle(code, message), details, hint);
  if (code === 'conflict') return withHint('Fix the cause, or choose a backup with --name.');
  if (!message.endsWith('in the backup store')) return error; // such as an unknown --site
  const list = `${program} backup list${site ? ` --of ${site}` : ''}`;
  return withHint(
    `Only scheduled backups are stored (backup setup --schedule). List them: ${list}`,
  );
}

async function readStatus(transport: ApiTransport): Promise<OrchestratorBackupStatus> {
  return accept(backupStatusSchema, await transport.json('GET', '/v1/backup'));
}

/** An earlier file at `path` stays until the new one is complete. */
async function save(response: AsyncIterable<Uint8Array>, path: string): Promise<void> {
  await replaceFile(path, response, { isSharedFolder: true }).catch((error: unknown) => {
    const code = systemCode(error);
    throw code === 'ECONNRESET'
      ? new CodedError(
          'unavailable',
          `the backup was interrupted, so ${path} was not written; see the orchestrator's log`,
        )
      : new CodedError('invalid_request', `${path} cannot be written (${code})`);
  });
}

/** A stolen site must not get its authority endorsed under the name of the root. */
async function checkClaimedName(transport: ApiTransport, shell: Shell, name: string) {
  const site = transport.cluster.at(-1) ?? name;
  if (site !== name) throw new CodedError('conflict', `the site ${site} claims to be ${name}`);
  const known = (await loadConfig(shell)).contexts.find((context) => context.name === name);
  if (transport.cluster.length > 0 || !known || known.cluster) return;
  const history = await fetchCaHistory(transport);
  if (lineageOf(history).includes(fingerprintOfCa(known.caPem) ?? '')) return;
  const what = `the server claims to be ${name}, but context ${name} has another CA`;
  const hint = `Use --context ${name}, or delete that context if it is out of date.`;
  throw new HintedError('conflict', what, [], hint);
}

async function setUp(transport: ApiTransport, shell: Shell, flags: SetupFlags): Promise<void> {
  const { authority, name, settings } = await readStatus(transport);
  await checkClaimedName(transport, shell, name);
  const path = resolve(shell.cwd, flags.key);
  const mayChangeKey = settings === null || flags.replaceKey;
  if (mayChangeKey && !existsSync(path)) {
    await createRecoveryKey(path);
    shell.stdout.write(
      `Created ${flags.key}. Keep it secret, and away from the orchestrator: no backup opens without it.\n`,
    );
  }
  const hint = 'Pass the current key with --key, or add --replace-key to change the key.';
  if (!existsSync(path))
    throw new HintedError(
      'conflict',
      `${flags.key} does not exist, and ${name} already has a recovery key`,
      [],
      hint,
    );
  const key = await readRecoveryKey(path);
  if (!mayChangeKey && key.recipient !== settings.recipient)
    throw new HintedError('conflict', `${name} has another recovery key`, [], hint);
  const before = settings?.schedule;
  const {
    keep = before?.keep ?? 14,
    schedule: cron = before?.cron,
    timeZone = before?.timeZone ?? 'UTC',
  } = flags;
  const body = {
    recipient: key.recipient,
    endorsement: endorseAuthority(key, name, authority),
    schedule: typeof cron === 'string' ? { cron, timeZone, keep } : undefined,
  };
  await transport.json('PUT', '/v1/backup', { body });
  shell.stdout.write(formatStatus(await readStatus(transport)));
  if (body.schedule && (await isStoreLocal(new ApiClient(transport))))
    shell.stderr.write(
      `warning: scheduled backups are stored on ${name}, and would be lost with it\n  hint: Store them in S3: docs/how-to/backup-stores.md\n`,
    );
}

function formatStatus({
  lastRun,
  lastStoredAtMs,
  name,
  settings,
}: OrchestratorBackupStatus): string {
  const { recipient = 'none; run tendril backup setup', schedule } = settings ?? {};
  const timeOf = (ms: number) => new Date(ms).toISOString();
  const lines = [
    `Orchestrator:  ${name}`,
    `Recovery key:  ${recipient}`,
    `Schedule:      ${schedule ? `${schedule.cron} (${schedule.timeZone}), keeping ${schedule.keep}` : 'none'}`,
    `Last stored:   ${lastStoredAtMs === null ? 'never' : timeOf(lastStoredAtMs)}`,
    ...(lastRun?.problem ? [`Failed:        ${timeOf(lastRun.atMs)}: ${lastRun.problem}`] : []),
  ];
  return printable(`${lines.join('\n')}\n`);
}
