/** `tendril delete KIND NAME... | -f FILE` */

import type { Command } from 'commander';
import { KINDS as RESOURCE_KINDS } from '../../core/kinds/registry.ts';
import { CodedError } from '../../core/model/errors.ts';
import { projectOf } from '../../core/model/spec/project.ts';
import { HOST_FOLDERS } from '../../core/model/spec/volume.ts';
import type { ApiClient } from '../api/api-client.ts';
import { chooseNamespace, withClient } from '../connect.ts';
import { translateKind } from '../foreign-commands.ts';
import {
  findKind,
  KINDS,
  kindNames,
  parseReferences,
  pluralOf,
  type Reference,
  resourceKind,
} from '../kinds.ts';
import { fullNameIn } from '../namespaces.ts';
import { addExamples, FILES, fileOption, timeoutOption, type WaitFlags } from '../options.ts';
import { checkOwner } from '../own-service.ts';
import type { Shell } from '../shell.ts';

interface DeleteFlags extends WaitFlags {
  readonly filename?: readonly string[];
  readonly ignoreNotFound?: boolean;
  readonly cascade?: boolean;
  readonly orphan?: boolean;
  readonly stop?: boolean;
  readonly force?: boolean;
}

interface DeletedResource extends Reference {
  /** Set if the resource comes from a Compose file. */
  readonly project?: string | undefined;
}

const DELETABLE = [...RESOURCE_KINDS.map(({ singular }) => singular), 'volume'];

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('delete')
    .description(
      `Deletes resources, and waits until they are gone. Deleting a service stops its instances but keeps its volumes.\n\nKinds: ${kindNames(DELETABLE)}.\n\n` +
        'For nodes: tendril node remove. For clusters: tendril cluster remove. For tokens: tendril token revoke.',
    )
    .argument('[kind]', 'kind, or KIND/NAME')
    .argument('[names...]', 'names of the resources')
    .option('-f, --filename <file>', `delete the resources in these files: ${FILES}`, fileOption)
    .option('--ignore-not-found', 'do not fail if a resource does not exist')
    .option('--cascade', 'topologies: also dissolve their clusters (default)')
    .option('--orphan', 'topologies: leave their clusters running')
    .option('--stop', "topologies: stop their clusters' workloads instead of moving them")
    .option('--force', "topologies: delete even if a cluster runs its own users' services");
  command
    .option('--no-wait', 'do not wait for instances to stop and clusters to dissolve')
    .addOption(timeoutOption('stop waiting after this time'));
  addExamples(
    command,
    'tendril delete service web api',
    'tendril delete svc/web --no-wait',
    'tendril delete -f services/ --ignore-not-found',
    'tendril delete topology milan --orphan',
    'tendril delete volume db/data',
  ).action(
    async (kind: string | undefined, names: string[], flags: DeleteFlags, called: Command) => {
      const references = await referencesOf(shell, called, kind, names, flags.filename);
      checkDependents(references, flags);
      await withClient(shell, called, async (client) => {
        // A namespace is empty only when its services and topologies are gone.
        const namespaces = references.filter((one) => one.kind === 'namespace');
        const others = references.filter((one) => one.kind !== 'namespace');
        for (const reference of others) await deleteOne(shell, client, reference, flags);
        if (flags.wait) await waitUntilGone(shell, client, others, flags);
        for (const reference of namespaces) await deleteOne(shell, client, reference, flags);
      });
    },
  );
}

async function waitUntilGone(
  shell: Shell,
  client: ApiClient,
  references: readonly Reference[],
  { orphan, timeout }: DeleteFlags,
): Promise<void> {
  const namesOf = (wanted: string) =>
    references.flatMap(({ kind, name }) => (kind === wanted ? name : []));
  const { waitUntilDeleted } = await import('../wait-stopped.ts');
  await waitUntilDeleted(client, shell, namesOf('service'), timeout);
  const topologies = orphan ? [] : namesOf('topology');
  const { waitForTopologies } = await import('../../features/micro-clouds/cli/wait-topologies.ts');
  await waitForTopologies(client, shell, topologies, { timeoutMs: timeout, until: 'gone' });
}

async function referencesOf(
  shell: Shell,
  called: Command,
  kind: string | undefined,
  names: readonly string[],
  files: readonly string[] | undefined,
): Promise<readonly DeletedResource[]> {
  if (files === undefined) {
    checkDeletable(kind?.split('/')[0]);
    const references = kind === undefined ? [] : parseReferences([kind, ...names], DELETABLE);
    if (references.length === 0)
      throw new CodedError(
        'invalid_request',
        'nothing to delete: use `tendril delete service NAME`, or -f FILE',
      );
    const transport = { namespace: await chooseNamespace(shell, called) };
    return references.map(({ kind: of, name }) => ({
      kind: of,
      name: fullNameIn({ transport }, of, name),
    }));
  }
  if (kind !== undefined)
    throw new CodedError('invalid_request', 'use either names or -f, not both');
  const { manifestsOf } = await import('../manifest/command-manifests.ts');
  const manifests = await manifestsOf(shell, called, files);
  // Kinds that other kinds use come last.
  const kinds = RESOURCE_KINDS.toReversed();
  return kinds.flatMap(({ kind: written, singular }) =>
    manifests.flatMap(({ resource: { kind, metadata } }) =>
      kind === written
        ? { kind: singular, name: metadata.name, project: projectOf(metadata.labels) }
        : [],
    ),
  );
}

const INSTEAD: Readonly<Record<string, string>> = {
  node: 'tendril node remove NAME',
  cluster: 'tendril cluster remove NAME',
  token: 'tendril token revoke ID',
  run: 'tendril task cancel RUN',
  instance: 'tendril restart SERVICE replaces them, and tendril scale SERVICE 0 stops them',
};

function checkDeletable(written = ''): void {
  const kind = findKind(translateKind(written) ?? written, KINDS) ?? '';
  const instead = INSTEAD[kind];
  if (instead !== undefined)
    throw new CodedError('invalid_request', `cannot delete ${pluralOf(kind)}: ${instead}`);
}

/** Checks the flags about dependents. Only topologies have dependents that can outlive them. */
function checkDependents(
  references: readonly Reference[],
  { cascade = false, force = false, orphan = false, stop = false }: DeleteFlags,
): void {
  if (cascade && orphan)
    throw new CodedError('invalid_request', 'use either --cascade or --orphan, not both');
  const other = references.find(({ kind }) => kind !== 'topology');
  if (other && (cascade || orphan || stop || force))
    throw new CodedError(
      'invalid_request',
      `--cascade, --orphan, --stop and --force are for topologies: delete ${other.kind}/${other.name} without them`,
    );
  if (orphan && (stop || force))
    throw new CodedError('invalid_request', '--orphan stops nothing: omit --stop and --force');
}

async function deleteOne(
  shell: Shell,
  client: ApiClient,
  { kind, name, project }: DeletedResource,
  { force = false, ignoreNotFound = false, orphan = false, stop = false }: DeleteFlags,
): Promise<void> {
  try {
    if (kind === 'service') await checkOwner(client, name);
    if (orphan) await client.decideOnTopology(name, 'orphan');
    else if (force || stop) await client.dissolveTopology(name, { force, stop });
    else if (kind === 'volume') await client.deleteVolume(name);
    else await client.deleteResource(resourceKind(kind), name, project);
    shell.stdout.write(`${kind}/${name} deleted${orphan ? ', its clusters keep running' : ''}\n`);
    if (kind === 'service') await nameVolumes(shell, client, name);
  } catch (error) {
    if (!(ignoreNotFound && error instanceof CodedError && error.code === 'not_found')) throw error;
  }
}

/** A deleted service's volumes remain, so tell the user how to delete them. */
async function nameVolumes(shell: Shell, client: ApiClient, service: string): Promise<void> {
  const all = await client.volumes();
  const volumes = all.filter(
    ({ name }) => name.startsWith(`${service}/`) && name !== `${service}/${HOST_FOLDERS}`,
  );
  const names = [...new Set(volumes.map(({ name }) => name))].join(' ');
  const command = `${client.transport.program} delete volume ${names}`;
  if (names !== '') shell.stdout.write(`its data was kept; to delete that too: ${command}\n`);
}
