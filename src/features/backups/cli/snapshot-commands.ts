/** `tendril volume snapshot`, `snapshots`, `restore` and `verify` */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { HintedError } from '../../../cli/hinted-error.ts';
import { confirmFacts } from '../../../cli/manifest/questions.ts';
import { addExamples } from '../../../cli/options.ts';
import { formatAge, formatTime } from '../../../cli/output/age.ts';
import { formatJson } from '../../../cli/output/json.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { lineWidthOf } from '../../../cli/output/wrap-text.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { splitLevel } from '../../../core/base/ids.ts';
import { roundBytes } from '../../../core/base/quantity.ts';
import type { VolumeJob } from '../core/node-calls.ts';
import type { ListedSnapshot } from '../core/snapshot.ts';
import {
  findSnapshot,
  foldersOf,
  keeperOf,
  originOf,
  placeOf,
  restorePlaceOf,
  shorten,
} from '../core/snapshot-choice.ts';
import { ON_OPTION, type VolumeClient, withVolumes } from './volume-client.ts';

const NAME = ['<name>', 'an application, or one of its services or volumes'] as const;
const SNAPSHOT = ['[snapshot]', 'the ID of a snapshot; default: the latest backup'] as const;

export interface ReplaceFlags {
  readonly yes?: boolean;
  readonly discardCurrent?: boolean;
}

export function addSnapshotCommands(group: Command, shell: Shell): void {
  const snapshot = group
    .command('snapshot')
    .description(
      "Takes a snapshot of all volumes of an application, and copies it off its node. The application's writers are frozen for the last pass.",
    )
    .argument(...NAME)
    .option(...ON_OPTION);
  addExamples(snapshot, 'tendril volume snapshot shop --on ulm').action(
    (name: string, _flags: unknown, called: Command) =>
      withVolumes(shell, called, name, async (client) => {
        const { on, taken } = await client.runJob({ type: 'snapshot' });
        const size = roundBytes(taken?.sizeBytes ?? 0);
        shell.stdout.write(`snapshot ${shorten(taken?.id)} of ${name} taken on ${on} (${size})\n`);
      }),
  );

  const list = group
    .command('snapshots')
    .description('Lists the snapshots of an application, newest first, and where they are stored.')
    .argument(...NAME)
    .option(...ON_OPTION)
    .addOption(new Option('-o, --output <format>', 'output format').choices(['json']));
  addExamples(
    list,
    'tendril volume snapshots shop',
    'tendril volume snapshots shop --on ulm',
  ).action((name: string, { output }: { readonly output?: string }, called: Command) =>
    withVolumes(shell, called, name, async (client) => {
      const { items } = await client.listSnapshots();
      if (output) shell.stdout.write(formatJson({ items }));
      else if (items.length === 0) shell.stderr.write(`${name} has no snapshots.\n`);
      else shell.stdout.write(formatSnapshots(items, shell));
    }),
  );

  addRestore(group, shell);

  const verify = group
    .command('verify')
    .description(
      'Restores a snapshot into a scratch folder and checks every file. Its copies are checked where they are stored, and repaired. The application keeps running.',
    )
    .argument(...NAME)
    .argument(...SNAPSHOT)
    .option(...ON_OPTION);
  addExamples(verify, 'tendril volume verify shop --on ulm').action(
    (name: string, id: string | undefined, _flags: unknown, called: Command) =>
      withVolumes(shell, called, name, async (client) => {
        const chosen = await chooseSnapshot(shell, client, id);
        await client
          .at(client.target.on ?? originOf(chosen))
          .runJob({ type: 'verify', snapshot: chosen.id });
        shell.stdout.write(`snapshot ${shorten(chosen.id)} of ${name} can be restored\n`);
      }),
  );
}

function addRestore(group: Command, shell: Shell): void {
  const restore = group
    .command('restore')
    .description(
      "Replaces an application's volumes with a snapshot. The node unpacks the snapshot, stops the application, takes a snapshot of the current data, replaces it and starts the application.",
    )
    .argument(...NAME)
    .argument(...SNAPSHOT)
    .option(...ON_OPTION)
    .option('--from <site>', 'use a snapshot of another site')
    .option('--keep-setuid', 'keep setuid and setgid bits and file capabilities in host folders');
  addExamples(
    addReplaceOptions(restore),
    'tendril volume restore shop --on ulm',
    'tendril volume restore shop 3f9a01c2 --on lab --from ulm',
  ).action(
    (
      name: string,
      id: string | undefined,
      flags: ReplaceFlags & { from?: string; keepSetuid?: boolean },
      called: Command,
    ) =>
      withVolumes(shell, called, name, async (client) => {
        const { discardCurrent: discardsCurrent, from, keepSetuid: keepsSetuid } = flags;
        if (from !== undefined && client.target.on === undefined)
          throw new InvalidArgumentError('--from needs --on, the site that gets the data');
        const chosen = await chooseSnapshot(shell, client.at(from ?? client.target.on), id);
        const target = client.at(client.target.on ?? restorePlaceOf(chosen));
        const place = target.target.on ? ` on ${target.target.on}` : '';
        const source = `snapshot ${shorten(chosen.id)}, taken on ${placeOf(chosen)} at ${formatTime(chosen.createdAtMs)}`;
        await confirm(
          shell,
          flags,
          `This stops ${splitLevel(chosen.application).name}${place}, and replaces\n${listFolders(chosen)}with ${source}.`,
        );
        const allowsOtherSite = from !== undefined;
        const action = { snapshot: chosen.id, allowsOtherSite, discardsCurrent, keepsSetuid };
        const job = await target.runJob({ type: 'restore', ...action });
        shell.stdout.write(`${name} restored on ${job.on} from snapshot ${shorten(chosen.id)}\n`);
        shell.stdout.write(describeUndo(client, job));
      }),
  );
}

export async function forgetLocally(shell: Shell, client: VolumeClient, id: string): Promise<void> {
  const chosen = await chooseSnapshot(shell, client, id);
  const { on } = await client.at(keeperOf(chosen)).runJob({ type: 'forget', snapshot: chosen.id });
  shell.stdout.write(`snapshot ${shorten(chosen.id)} deleted on ${on}\n`);
}

export function addReplaceOptions(command: Command): Command {
  return command
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--discard-current', 'take no snapshot of the data that is replaced');
}

export async function confirm(shell: Shell, { yes }: ReplaceFlags, facts: string): Promise<void> {
  if (!yes) await confirmFacts(shell, [facts]);
}

export function describeUndo(
  { target, transport }: VolumeClient,
  { on, taken }: VolumeJob,
): string {
  const site = transport.cluster.length > 0 ? ` --site ${transport.cluster.join('/')}` : '';
  const command = `tendril${site} volume restore ${target.name} ${shorten(taken?.id)} --on ${on}`;
  return taken ? `To undo this: ${command}\n` : '';
}

async function chooseSnapshot(
  shell: Shell,
  client: VolumeClient,
  id: string | undefined,
): Promise<ListedSnapshot> {
  const found = findSnapshot(await client.listSnapshots(), { ...client.target, id }, shell.nowMs());
  if (found.ok) return found.value;
  throw new HintedError(found.error.code, found.error.what, [], found.error.hint);
}

function listFolders(snapshot: ListedSnapshot): string {
  return foldersOf(snapshot)
    .map((name) => `  ${printable(name)}\n`)
    .join('');
}

function formatSnapshots(items: readonly ListedSnapshot[], shell: Shell): string {
  const rows = items.map((one) => [
    shorten(one.id),
    placeOf(one),
    formatAge(shell.nowMs() - one.createdAtMs),
    one.trigger,
    roundBytes(one.sizeBytes),
    one.locations.join(','),
  ]);
  return formatTable(
    { head: ['ID', 'TAKEN-ON', 'AGE', 'TRIGGER', 'SIZE', 'STORED'], rows },
    lineWidthOf(shell),
  );
}
