/** `tendril migrate INSTANCE [--to TARGET]` */
import type { Command } from 'commander';
import { InvalidArgumentError } from 'commander';
import { ApiClient } from '../../../cli/api/api-client.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { withTransport } from '../../../cli/connect.ts';
import { withInstance } from '../../../cli/names/with-instance.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import { addExamples, addWaitOptions, type WaitFlags } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import type { InstanceView } from '../../../core/model/views/views.ts';
import { migrateData } from '../../volume-moves/cli/migrate-data.ts';

interface MigrateFlags extends WaitFlags {
  readonly to?: string;
  readonly live?: boolean;
  readonly unlock?: boolean;
}

interface MigrationPlace {
  readonly cluster?: string;
  readonly node?: string;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('migrate')
    .description(
      'Moves an instance: a new instance starts on the target, then the old one stops. ' +
        'The old one keeps running if the new one cannot be placed within 2 minutes, or if the new ' +
        'one is not ready within update.deadline.\n\n' +
        'An instance with data moves with its application and its volumes, and is stopped briefly. ' +
        'The command waits for such a move (docs/how-to/volumes.md).\n\n' +
        'To cancel a migration, migrate the instance to the node where it runs now.',
    )
    .argument('<instance>', 'name of the instance, for example web-3')
    .option(
      '--to <target>',
      'node, site or SITE/NODE; if a node and a site have the same name: node/NAME or ' +
        'site/NAME (default: any other node)',
      checkPlace,
    )
    .option(
      '--live',
      'move a running virtual machine with its memory and disk, and wait until it has arrived',
    )
    .option('--unlock', 'start with the data of an unfinished move whose orchestrator is lost');
  addWaitOptions(command, 'the new instance is running');
  addExamples(
    command,
    'tendril migrate web-3 --to n2',
    'tendril migrate web-3 --to garching --wait',
    'tendril migrate web-3 --to garching/n2',
    'tendril migrate machine-1 --to n2 --live',
  ).action(async (instance: string, flags: MigrateFlags, called: Command) => {
    const migrate = async (transport: ApiTransport, name: string) => {
      const client = new ApiClient(transport);
      const id = fullNameIn(client, 'instance', name);
      if (flags.unlock) return unlock(client, shell, id);
      const view = await client.instance(id);
      const { service, child, node: path } = view;
      const place = flags.to === undefined ? {} : await resolvePlace(client, flags.to);
      if (flags.live) return migrateLive(client, shell, id, place);
      if (view.isBound) return migrateData(client, shell, view, await pathOf(client, view, place));
      await client.migrate(id, place);
      const effect = isThere(child, path, place) ? 'stays on' : 'is migrating to';
      shell.stdout.write(
        `instance/${id} ${flags.to === undefined ? 'is migrating' : `${effect} ${flags.to}`}\n`,
      );
      if (!flags.wait) return;
      const { waitForServices } = await import('../../../cli/wait-running.ts');
      await waitForServices(client, shell, [service], flags.timeout);
    };
    await withTransport(shell, called, (transport) => withInstance(transport, instance, migrate));
  });
}

async function unlock({ transport }: ApiClient, shell: Shell, id: string): Promise<void> {
  await transport.json('POST', `/v1/instances/${encodeURIComponent(id)}/unlock`);
  shell.stdout.write(`instance/${id} unlocked\n`);
}

/** The name of a node alone means a node of this orchestrator, or else of the instance's site. */
async function pathOf(client: ApiClient, view: InstanceView, { cluster, node }: MigrationPlace) {
  const path = [cluster, node].flatMap((part) => part?.split('/') ?? []);
  if (cluster || !node || (await client.hasChild('node', node))) return path;
  return [...view.node.split('/').slice(0, -1), ...path];
}

async function migrateLive(client: ApiClient, shell: Shell, id: string, place: MigrationPlace) {
  await client.migrate(id, { ...place, live: true });
  const { followMigration } = await import('./follow-migration.ts');
  const { id: successor, migration, node } = await followMigration(client, shell, id);
  const pause =
    migration?.pauseMs === undefined ? '' : `; it was paused for ${migration.pauseMs} ms`;
  shell.stdout.write(`instance/${id} is now running as ${successor} on ${node}${pause}\n`);
}

/**
 * Whether the instance is already at the requested destination. `path` is the path of its node,
 * such as `garching/n2`.
 */
function isThere(child: string | null, path: string, { cluster, node }: MigrationPlace): boolean {
  return [child, path].includes([cluster, node].filter((name) => name !== undefined).join('/'));
}

function checkPlace(text: string): string {
  if (!/^[a-z0-9-]+(\/[a-z0-9-]+)*$/.test(text))
    throw new InvalidArgumentError(
      'Expected a node, a site or SITE/NODE, for example garching/n2.',
    );
  return text;
}

/**
 * Resolves the migration's destination. A name without a slash refers to a cluster if one has that
 * name, and to a node otherwise.
 */
async function resolvePlace(client: ApiClient, text: string): Promise<MigrationPlace> {
  const [first = '', ...rest] = text.split('/');
  if (rest.length > 0) {
    if (first === 'node') return { node: rest.join('/') };
    // A site may itself be called `site`.
    if (first === 'cluster' || (first === 'site' && !(await client.hasChild('cluster', first))))
      return { cluster: rest.join('/') };
    return { cluster: first, node: rest.join('/') };
  }
  return (await client.hasChild('cluster', first)) ? { cluster: first } : { node: first };
}
