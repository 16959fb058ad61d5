/** `tendril delete KIND NAME... | -f FILE` */

import type { Command } from 'commander';
import { isCustomKind, kindsWith, KINDS as RESOURCE_KINDS } from '../../core/kinds/registry.ts';
import { CodedError } from '../../core/model/errors.ts';
import { HOST_FOLDERS } from '../../core/model/spec/volume.ts';
import { withKind } from '../../services/applications/cli/find-target.ts';
import type { ApiClient } from '../api/api-client.ts';
import { unlessForbidden } from '../api/unless-forbidden.ts';
import { chooseNamespace, withClient } from '../connect.ts';
import type { DeleteOptions, HookContext } from '../feature.ts';
import { translateKind } from '../foreign-commands.ts';
import {
  findKind,
  findListing,
  KINDS,
  kindNames,
  loadHooks,
  parseReferences,
  pluralOf,
  RESOURCE_ENTRIES,
  type Reference,
  resourceKind,
} from '../kinds.ts';
import { resolveVolume } from '../names/resolve-names.ts';
import { fullNameIn } from '../namespaces.ts';
import {
  addExamples,
  addProjectOptions,
  FILES,
  fileOption,
  timeoutOption,
  type WaitFlags,
} from '../options.ts';
import type { Shell } from '../shell.ts';

interface DeleteFlags extends WaitFlags {
  readonly filename?: readonly string[];
  readonly ignoreNotFound?: boolean;
  readonly on?: string;
  readonly yes?: boolean;
}

interface DeletedResource extends Reference {
  /** The name before a volume's level was added. */
  readonly shown?: string;
}

const DELETABLE = [...RESOURCE_KINDS.map(({ singular }) => singular), 'volume'];

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('delete')
    .description(
      `Deletes resources, and waits until they are gone. Deleting a service stops its instances but keeps its volumes. The command does not wait for offline sites and nodes, which stop their instances when they reconnect.\n\nKinds: ${kindNames(DELETABLE)}.\n\n` +
        'For nodes: tendril node remove. For sites: tendril site remove. For tokens: tendril token revoke.',
    )
    .argument('[kind]', 'kind, or KIND/NAME')
    .argument('[names...]', 'names of the resources')
    .option('-f, --filename <file>', `delete the resources in these files: ${FILES}`, fileOption)
    .option('--ignore-not-found', 'do not fail if a resource does not exist')
    .option('--on <name>', 'volumes: only at this node or site')
    .option('-y, --yes', 'do not ask before erasing data or stopping sites');
  addProjectOptions(command);
  for (const { kind, deleteOptions = {} } of RESOURCE_ENTRIES)
    for (const [name, help] of Object.entries(deleteOptions))
      command.option(`--${name}`, `${pluralOf(kind)}: ${help}`);
  command
    .option('--no-wait', 'do not wait for instances to stop and clusters to dissolve')
    .addOption(timeoutOption('stop waiting after this time'));
  addExamples(
    command,
    'tendril delete service web api',
    'tendril delete svc/web --no-wait',
    'tendril delete app shop',
    'tendril delete -f services/ --ignore-not-found',
    ...RESOURCE_ENTRIES.flatMap(({ deleteExamples = [] }) => deleteExamples),
    'tendril delete volume db/data --on ulm',
  ).action(
    async (kind: string | undefined, names: string[], flags: DeleteFlags, called: Command) => {
      const written = await referencesOf(shell, called, kind, names, flags.filename);
      const options = await checkOptions(called, written);
      if (flags.on !== undefined && written.some((one) => one.kind !== 'volume'))
        throw new CodedError('invalid_request', '--on is only for volumes');
      await withClient(shell, called, async (client) => {
        const references = await Promise.all(
          written.map(async (one) =>
            one.kind === 'volume'
              ? { ...one, shown: one.name, name: await resolveVolume(client, one.name) }
              : one,
          ),
        );
        const context = { client, shell, command: called };
        const { confirmDeletion } = await import('../confirm/confirm-deletion.ts');
        await confirmDeletion(context, references, flags);
        // Delete namespaces separately and last, because they are empty only once their other
        // resources are gone.
        const namespaces = references.filter((one) => one.kind === 'namespace');
        const others = references.filter((one) => one.kind !== 'namespace');
        for (const reference of others) await deleteOne(context, reference, flags, options);
        if (flags.wait) await waitUntilGone(context, others, flags, options);
        for (const reference of namespaces) await deleteOne(context, reference, flags, options);
      });
    },
  );
}

async function waitUntilGone(
  context: HookContext,
  references: readonly Reference[],
  { timeout }: DeleteFlags,
  options: DeleteOptions,
): Promise<void> {
  const namesOf = (wanted: string) =>
    references.flatMap(({ kind, name }) => (kind === wanted ? name : []));
  const { waitUntilDeleted } = await import('../wait-stopped.ts');
  await waitUntilDeleted(context.client, context.shell, namesOf('service'), timeout);
  for (const kind of new Set(references.map((reference) => reference.kind)))
    await (await loadHooks(kind)).waitUntilDeleted?.(context, namesOf(kind), timeout, options);
}

async function referencesOf(
  shell: Shell,
  called: Command,
  kind: string | undefined,
  names: readonly string[],
  files: readonly string[] | undefined,
): Promise<readonly DeletedResource[]> {
  if (files === undefined) {
    const words = kind && (await withKind(shell, called, [kind, ...names]));
    // A custom kind may have a name that other tools use for nodes or instances.
    if (!isCustomKind(words?.[0]?.split('/')[0] ?? '')) checkDeletable(kind?.split('/')[0]);
    // An application may have the same name, so a bare name never deletes a service.
    if (names.length === 0 && words && words[0] === 'service' && words[1] !== undefined)
      throw new CodedError('invalid_request', `write the kind too: delete service ${kind}`);
    const references = words ? parseReferences(words, DELETABLE) : [];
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
  // Delete in reverse order, so that a resource is deleted after those that use it.
  const kinds = kindsWith(manifests.map(({ resource }) => resource.kind)).toReversed();
  return kinds.flatMap(({ kind: written, singular }) =>
    manifests.flatMap(({ resource: { kind, metadata } }) =>
      kind === written ? { kind: singular, name: metadata.name } : [],
    ),
  );
}

const INSTEAD: Readonly<Record<string, string>> = {
  node: 'tendril node remove NAME',
  cluster: 'tendril cluster remove NAME',
  token: 'tendril token revoke ID',
  instance: 'tendril restart SERVICE replaces them, and tendril scale SERVICE 0 stops them',
};

function checkDeletable(written = ''): void {
  const kind = findKind(translateKind(written) ?? written, KINDS) ?? '';
  const instead = INSTEAD[kind] ?? findListing(kind)?.insteadOfDelete;
  if (instead !== undefined)
    throw new CodedError('invalid_request', `cannot delete ${pluralOf(kind)}: ${instead}`);
}

/**
 * Returns the kind-specific options that the user gave. Throws if the command also names resources
 * of another kind.
 */
async function checkOptions(
  called: Command,
  references: readonly Reference[],
): Promise<DeleteOptions> {
  const given = new Set<string>();
  for (const { kind, deleteOptions = {} } of RESOURCE_ENTRIES) {
    const names = Object.keys(deleteOptions);
    const own = names.filter((name) => called.getOptionValue(name) === true);
    if (own.length === 0) continue;
    (await loadHooks(kind)).checkDeleteOptions?.(new Set(own));
    const other = references.find((reference) => reference.kind !== kind);
    if (other) {
      const all = names
        .map((name) => `--${name}`)
        .join(', ')
        .replace(/, (?=\S+$)/, ' and ');
      throw new CodedError(
        'invalid_request',
        `${all} are for ${pluralOf(kind)}: delete ${other.kind}/${other.name} without them`,
      );
    }
    for (const name of own) given.add(name);
  }
  return given;
}

async function deleteOne(
  { client, shell }: HookContext,
  { kind, name, shown = name }: DeletedResource,
  { ignoreNotFound = false, on, yes = false }: DeleteFlags,
  options: DeleteOptions,
): Promise<void> {
  try {
    if (kind === 'user') {
      const { revoke } = await import('../confirm/revoke.ts');
      return await revoke({ client, shell }, kind, [name], { yes });
    }
    const remove = () =>
      kind === 'volume'
        ? client.deleteVolume(name, on)
        : client.deleteResource(resourceKind(kind), name);
    // The volumes of an image belong to its service, which may be gone right after the request.
    const services = kind === 'application' ? await unlessForbidden(client.services(), []) : [];
    const owners = [name, ...services.flatMap((one) => (one.application === name ? one.name : []))];
    const { aroundDelete } = await loadHooks(kind);
    let remark = on === undefined ? null : `only on ${on}`;
    if (aroundDelete) remark = await aroundDelete(client, name, options, remove);
    else await remove();
    shell.stdout.write(`${kind}/${shown} deleted${remark === null ? '' : `, ${remark}`}\n`);
    if (kind === 'service' || kind === 'application') await nameVolumes(shell, client, owners);
  } catch (error) {
    const isGone =
      error instanceof CodedError && ['not_found', 'unknown_kind'].includes(error.code);
    if (!(ignoreNotFound && isGone)) throw error;
  }
}

/** The volumes of a deleted service or application remain, so tell the user how to delete them. */
async function nameVolumes(
  shell: Shell,
  client: ApiClient,
  owners: readonly string[],
): Promise<void> {
  const all = await client.volumes();
  const volumes = all.filter(({ name }) =>
    owners.some((owner) => name.startsWith(`${owner}/`) && name !== `${owner}/${HOST_FOLDERS}`),
  );
  const names = [...new Set(volumes.map(({ name }) => name))].join(' ');
  const command = `${client.transport.program} delete volume ${names}`;
  if (names !== '') shell.stdout.write(`its data was kept; to delete that too: ${command}\n`);
}
