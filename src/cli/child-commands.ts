/** The commands that `tendril node`, `tendril site` and `tendril cluster` share. */

import type { Command } from 'commander';
import { limits } from '../core/base/limits/limits.ts';
import type { ChildKind } from '../core/model/messages/membership.ts';
import { registerNodeLink } from '../services/links/cli/node-link.ts';
import { addRevokeCommands } from '../services/sites/cli/revoke-commands.ts';
import { followDrain } from '../services/volume-moves/cli/follow-moves.ts';
import type { ApiClient } from './api/api-client.ts';
import { isStoreLocal } from './api/backup-store.ts';
import { inCluster } from './api/in-cluster.ts';
import { type GetFlags, show } from './commands/get.ts';
import { withClient } from './connect.ts';
import { nameOf } from './kinds.ts';
import { registerLabel } from './label-command.ts';
import {
  addExamples,
  addOutputOption,
  addWaitOptions,
  durationOption,
  selectorOption,
  type WaitFlags,
} from './options.ts';
import type { Shell } from './shell.ts';
import { nameBound, waitUntilDrained } from './wait-stopped.ts';

export interface ChildCommands {
  readonly kind: ChildKind;
  /** The name of the command, and the word for a child in its help and output. */
  readonly word: ChildKind | 'site';
  readonly description: string;
  readonly example: string;
}

interface VerbFlags {
  readonly acceptLoss?: boolean;
}

export function registerChildCommands(program: Command, shell: Shell, init: ChildCommands): void {
  const { kind, word, description, example } = init;
  const group = program.command(word).description(description);
  registerList(group, shell, word);

  const verb = (
    name: string,
    text: string,
    done: string,
    act: (client: ApiClient, child: string, flags: VerbFlags) => Promise<unknown>,
  ) =>
    addExamples(
      group.command(name).description(text).argument('<names...>', `names of ${word}s`),
      `tendril ${word} ${name} ${example}`,
    ).action(async (names: string[], flags: VerbFlags, called: Command) => {
      await withClient(shell, called, async (client) => {
        for (const written of names) {
          const child = nameOf(word, written);
          await act(client, child, flags);
          shell.stdout.write(`${word}/${child} ${done}\n`);
        }
      });
    });

  verb(
    'cordon',
    `Stops placing new instances on the ${word}. Its current instances keep running.`,
    'cordoned',
    (client, child) => client.cordon(kind, child, true),
  );
  verb(
    'uncordon',
    `Allows new instances on the ${word} again, after cordon or drain.`,
    'uncordoned',
    async (client, child) => {
      await client.drain(kind, child, false);
      await client.cordon(kind, child, false);
    },
  );
  registerDrain(group, shell, init);
  registerLabel(group, shell, init);
  registerReportInterval(group, shell, init);
  if (word === 'site') addRevokeCommands(group, shell);
  if (kind === 'node') {
    registerNodeLink(group, shell);
    verb(
      'promote',
      'Promotes a learner to a voter once it has caught up with the log.',
      'becomes a voter',
      (client, name) => client.setReplicaRole(name, 'voter'),
    );
    verb(
      'demote',
      'Demotes a voter to a learner, which receives the log but does not vote. A leader transfers leadership first.',
      'becomes a learner',
      (client, name) => demote(shell, client, name),
    );
  }
  verb(
    'remove',
    `Removes the ${word} and revokes its certificate. Its instances are replaced elsewhere. To avoid downtime, drain it first. ${kind === 'node' ? 'Services with data on it wait until you restore that data or accept its loss.' : 'If it has volumes or host folders, the command lists them and fails, unless you add --accept-loss.'}`,
    'removed',
    (client, child, flags) => removeChild(shell, client, { ...flags, kind, child }),
  ).option('--accept-loss', 'give up its data: services start elsewhere with empty volumes');
}

export async function demote(
  shell: Pick<Shell, 'stderr'>,
  client: ApiClient,
  name: string,
): Promise<void> {
  const { replicas } = await client.group().catch(() => ({ replicas: [] }));
  await client.setReplicaRole(name, 'learner');
  const [last, other] = replicas.filter((one) => one.role === 'voter' && one.name !== name);
  if (last && !other)
    shell.stderr.write(
      `warning: ${last.name} is the only voter left, so nothing can be changed while it is down\n`,
    );
}

async function removeChild(
  shell: Shell,
  client: ApiClient,
  { acceptLoss, child, kind }: VerbFlags & { kind: ChildKind; child: string },
): Promise<void> {
  // A failed check must not keep a stolen machine in the group.
  const isStore = kind === 'node' && (await mayHoldBackups(client, child).catch(() => false));
  await client.removeChild(kind, child, acceptLoss);
  if (isStore)
    shell.stderr.write(
      `warning: backups stored while ${child} was the leader are only on its disk\n  hint: Keep its folder backup-store: docs/how-to/backups.md\n`,
    );
}

async function mayHoldBackups(client: ApiClient, node: string): Promise<boolean> {
  const { replicas } = await client.group();
  return replicas.some(({ name }) => name === node) && isStoreLocal(client);
}

function registerDrain(group: Command, shell: Shell, { kind, word, example }: ChildCommands): void {
  const drain = group
    .command('drain')
    .description(
      `Cordons the ${word} and moves its instances to other nodes. Instances that cannot move, such as those with volumes, keep running and are listed. Per-node instances stop. If a site would lose a per-site or per-node service, as a site with one node does, the command lists these instances and changes nothing, unless you add --force. To keep them running, use cordon.`,
    )
    .option('--force', 'also stop services that have no other node at their site')
    .argument('<names...>', `names of ${word}s`);
  if (kind === 'node')
    drain.option('--move-volumes', 'also move instances with data within the site, and wait');
  addWaitOptions(drain, `the ${word} has no instances; fails if one cannot leave`);
  addExamples(drain, `tendril ${word} drain ${example} --wait`).action(
    (
      names: string[],
      flags: WaitFlags & { force?: boolean; moveVolumes?: boolean },
      called: Command,
    ) =>
      withClient(shell, called, async (client) => {
        const paths = names.map((written) => nameOf(word, written));
        // Cordon all the children before waiting for any, so that no instance moves to one that is
        // drained next.
        for (const path of paths) {
          await client.drain(
            kind,
            path,
            true,
            flags.force,
            flags.moveVolumes && paths.length === 1,
          );
          shell.stdout.write(`${word}/${path} draining\n`);
        }
        for (const path of flags.moveVolumes && paths.length > 1 ? paths : [])
          await client.drain(kind, path, true, flags.force, true);
        for (const path of paths) {
          // Ask the child's own orchestrator, because it also knows the services that were declared
          // at its site.
          const cluster = [...client.transport.cluster, ...path.split('/')];
          const child = { kind, name: cluster.pop() ?? path, isForced: flags.force };
          if (flags.moveVolumes)
            await inCluster(client, cluster, (at) => followDrain(at, shell, child.name));
          await inCluster(client, cluster, (at) =>
            flags.wait
              ? waitUntilDrained(at, shell, child, flags.timeout)
              : nameBound(at, shell, child),
          );
          if (flags.wait) shell.stdout.write(`${word}/${path} drained\n`);
        }
      }),
  );
}

function registerReportInterval(
  group: Command,
  shell: Shell,
  { kind, word, example }: ChildCommands,
): void {
  const command = group
    .command('report-interval')
    .description(
      `Sets how often the ${word} reports while nothing changes. A longer interval saves traffic, but its load is less current and its failure is noticed later.`,
    )
    .argument('<name>', `name of the ${word}`)
    .argument('<interval>', `from 1s to ${limits.reportIntervalMs / 1_000}s, or default`);
  addExamples(command, `tendril ${word} report-interval ${example} 15s`).action(
    async (written: string, interval: string, _flags: unknown, called: Command) => {
      const name = nameOf(word, written);
      const intervalMs = interval === 'default' ? null : durationOption(interval);
      const { effect } = await withClient(shell, called, (client) =>
        client.setReportInterval(kind, name, intervalMs),
      );
      shell.stdout.write(`${word}/${name} ${effect}\n`);
    },
  );
}

function registerList(group: Command, shell: Shell, word: ChildCommands['word']): void {
  const list = addOutputOption(group.command('list'))
    .description(`Lists ${word}s, like \`tendril get ${word}s\`.`)
    .option('-l, --selector <labels>', 'filter by labels, for example zone=north', selectorOption)
    .option('-w, --watch', 'print each change until Ctrl-C');
  addExamples(list, `tendril ${word} list -o wide`).action((flags: GetFlags, called: Command) =>
    withClient(shell, called, (client) => show(shell, client, word, [], flags)),
  );
}
