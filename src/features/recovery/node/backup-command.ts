/** `tendril backup` */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { unescape as decodeQuery } from 'node:querystring';
import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import * as z from 'zod/mini';
import { accept } from '../../../cli/api/accept.ts';
import { fetchCaHistory } from '../../../cli/api/ca-history.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { confirmOverwrite } from '../../../cli/confirm/confirm-overwrite.ts';
import { withTransport } from '../../../cli/connect.ts';
import { loadConfig } from '../../../cli/context/config-file.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { addExamples, wholeNumber } from '../../../cli/options.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { lineWidthOf } from '../../../cli/output/wrap-text.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { nearest } from '../../../core/base/nearest.ts';
import { roundBytes } from '../../../core/base/quantity.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import { fingerprintOfCa, lineageOf } from '../../../formats/pinned-ca.ts';
import { replaceFile } from '../../../io/replace-file.ts';
import { systemCode } from '../../../io/system-code.ts';
import { formatBackupStatus, readBackupStatus, warnOfMissingImages } from '../cli/backup-status.ts';
import {
  backupStatusSchema,
  DEFAULT_SCHEDULE,
  MISSING_IMAGES_HEADER,
  type OrchestratorBackupStatus,
  storedBackupsSchema,
} from '../core/schema.ts';
import { createRecoveryKey, endorseAuthority, readRecoveryKey } from './recovery-key.ts';

const POLL_MS = 250;
const NOTICE_MS = 5_000;
/** The backup continues after this time, and `tendril backup status` shows its outcome. */
const FIRST_BACKUP_MS = 600_000;

interface SetupFlags {
  readonly key: string;
  readonly to?: string;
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
        const response = await transport.forward('POST', '/v1/backup/file', {});
        await save(response, resolve(shell.cwd, file));
        shell.stdout.write(`Wrote ${file}.\n`);
        const missing = decodeQuery(String(response.headers[MISSING_IMAGES_HEADER] ?? ''));
        shell.stderr.write(warnOfMissingImages(missing));
      }),
  );

  const setup = backup
    .command('setup')
    .description(
      'Protects the orchestrator against the loss of its machine.\n\n' +
        'Creates the recovery key here, and gives the orchestrator only its public half. A backup then goes to the backup store if that is on another machine, and to the members in --to: at once, and every night.',
    )
    .requiredOption('--key <file>', 'file with the recovery key; created if it does not exist')
    .option('--to <names>', 'sites or nodes that keep the encrypted backups, separated by commas')
    .option('--replace-key', 'allow another key than the current one')
    .option('--schedule <cron>', 'when to take a backup; initially "0 3 * * *"')
    .option('--no-schedule', 'end the scheduled backups')
    .option('--time-zone <name>', 'time zone of the schedule; initially UTC')
    .option('--keep <count>', 'how many backups the store keeps; initially 14', wholeNumber);
  addExamples(setup, 'tendril backup setup --key recovery.key --to ulm,graz').action(
    (flags: SetupFlags) =>
      withTransport(shell, setup, (transport) => setUp(transport, shell, flags)),
  );

  const status = backup
    .command('status')
    .description('Shows whether the orchestrator can be restored, and where its backups are.');
  addExamples(status, 'tendril backup status').action(async () => {
    shell.stdout.write(formatBackupStatus(await withTransport(shell, status, readBackupStatus)));
  });
  addStoreCommands(backup, shell);
}

/**
 * Writes a backup on behalf of another command, and returns a line for each file that it used. An
 * orchestrator without a recovery key is given one. Each has its own key file, because a region
 * could list a site with the root's name to get its authority endorsed (restore/no-forgery).
 */
export async function takeBackup(transport: ApiTransport, shell: Shell): Promise<string[]> {
  const { cluster } = transport;
  const lines: string[] = [];
  // Release 0.1.0 does not report its protection.
  const schema = z.omit(backupStatusSchema, { protection: true });
  const { authority, name, settings } = accept(schema, await transport.json('GET', '/v1/backup'));
  if (settings === null) {
    await checkClaimedName(transport, shell, name);
    const keyFile = `${['recovery', ...cluster].join('_')}.key`;
    const path = resolve(shell.cwd, keyFile);
    if (!existsSync(path)) await createRecoveryKey(path);
    const key = await readRecoveryKey(path);
    const body = { recipient: key.recipient, endorsement: endorseAuthority(key, name, authority) };
    await transport.json('PUT', '/v1/backup', { body });
    lines.push(`its recovery key is now ${keyFile}; keep that file secret and safe`);
  }
  const time = new Date(shell.nowMs()).toISOString().replaceAll(/[-:]|\.\d+/g, '');
  const file = `${['backup', ...cluster, time].join('_')}.age`;
  await save(await transport.forward('POST', '/v1/backup/file', {}), resolve(shell.cwd, file));
  return [...lines, `wrote the backup ${file}`];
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
            ? formatTable({ head: ['NAME', 'SIZE', 'STORED'], rows }, lineWidthOf(shell))
            : 'The store has no backups. For those at members, see tendril backup status.\n',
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
  if (flags.schedule === false && flags.to)
    throw new CodedError(
      'invalid_request',
      'members get only scheduled backups; omit --no-schedule',
    );
  const status = await readBackupStatus(transport);
  const { authority, name, settings } = status;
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
  const body = {
    recipient: key.recipient,
    endorsement: endorseAuthority(key, name, authority),
    schedule: chooseSchedule(flags, status),
  };
  await transport.json('PUT', '/v1/backup', { body });
  const result = await awaitFirstBackup(transport, shell);
  shell.stdout.write(formatBackupStatus(result));
  if (result.lastRun?.problem && result.protection.problem !== null) throw new Exit('failed');
}

/** Without a place off the machine, a default schedule would only fill the disk. */
function chooseSchedule(flags: SetupFlags, { protection, settings }: OrchestratorBackupStatus) {
  const before = settings?.schedule;
  const to =
    flags.to === undefined ? before?.to : [...new Set(flags.to.split(',').filter(Boolean))];
  const hasPlace = Boolean(to?.length) || !protection.isStoreOnOwnDisk;
  if (flags.schedule === false || !(flags.schedule || before || hasPlace)) return undefined;
  const { cron, keep, timeZone } = before ?? DEFAULT_SCHEDULE;
  return {
    cron: flags.schedule ?? cron,
    timeZone: flags.timeZone ?? timeZone,
    keep: flags.keep ?? keep,
    to,
  };
}

async function awaitFirstBackup(transport: ApiTransport, shell: Shell) {
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const status = await readBackupStatus(transport);
    if (!status.settings?.schedule || status.lastRun || waitedMs >= FIRST_BACKUP_MS) return status;
    if (waitedMs === NOTICE_MS) shell.stderr.write('Waiting for the first backup.\n');
    await delay(POLL_MS, undefined, { signal: shell.interrupted }).catch(() => {
      throw new Exit('interrupted');
    });
  }
}
