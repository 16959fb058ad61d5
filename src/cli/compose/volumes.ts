/** The files, mounts and volumes of a service, from `volumes`. */

import { toName } from '../../core/base/ids.ts';
import { writableFoldersOf } from '../../core/model/spec/host-folders.ts';
import { escapeTemplates } from '../../core/model/spec/templates.ts';
import { partsOfPath } from './contents.ts';
import { type MemoryFolder, memoryFolderOf } from './host-access.ts';
import type { Place } from './place.ts';
import type { ComposeService, LongVolume } from './schema.ts';
import type { FileTexts } from './variables.ts';

export interface DeclaredStorage {
  readonly files: { readonly path: string; readonly text: string }[];
  /** The host folders that the service mounts. */
  readonly mounts: {
    readonly source: string;
    readonly target: string;
    readonly readOnly: boolean;
  }[];
  readonly tmpfs: MemoryFolder[];
  /** Volumes that belong to the service. */
  readonly volumes: { readonly name: string; readonly path: string; readonly readOnly?: true }[];
}

export interface VolumeContext {
  /** Resolves a path in the Compose file. Returns null if the file's folder is unknown. */
  readonly absolutePathOf: (path: string) => string | null;
  /** The volumes declared at the top level of the file. */
  readonly declared: ReadonlySet<string>;
  readonly files: FileTexts;
}

/**
 * Mount options that can be dropped silently, because they have no effect in Docker on Linux
 * either.
 */
const OPTIONS_WITHOUT_EFFECT = ['rw', 'cached', 'delegated', 'consistent'];
const SELINUX_OPTIONS = ['z', 'Z'];

const DROPPED_OPTIONS: Readonly<Record<string, string>> = {
  create_host_path: 'the folder must exist on the node',
  nocopy: 'an empty volume gets the files of the image',
  propagation: 'the container does not see later mounts',
  selinux: 'Tendril sets no SELinux labels',
  subpath: 'the whole volume is mounted',
};

export function storageOf(
  volumes: ComposeService['volumes'],
  place: Place,
  context: VolumeContext,
): DeclaredStorage {
  const storage: DeclaredStorage = { files: [], mounts: [], tmpfs: [], volumes: [] };
  for (const [index, volume] of volumes.entries()) {
    const at = place.at(index);
    const long = longForm(volume);
    if ('problem' in long) {
      at.refuse(long.problem);
      continue;
    }
    const { read_only: readOnly, source, type } = long;
    const target = withoutParents(long.target);
    noteDroppedOptions(long, at);
    const text = isSentAlong(long) ? context.files.get(long.source) : undefined;
    if (type === 'tmpfs') storage.tmpfs.push(memoryFolderOf(target, long.tmpfs?.size, at));
    else if (type !== 'bind' && type !== 'volume') at.refuse(`the type ${type} is not supported`);
    else if (source === undefined) at.refuse(`has no source: use a volume, such as data:${target}`);
    else if (text !== undefined) storage.files.push({ path: target, text: escapeTemplates(text) });
    else if (type === 'bind')
      storage.mounts.push({ source: onNode(source, at, context), target, readOnly });
    else if (!context.declared.has(source))
      at.refuse(`volume ${source} is not declared: add it to volumes at the top of the file`);
    else
      storage.volumes.push({ name: toName(source), path: target, ...(readOnly && { readOnly }) });
  }
  return storage;
}

/** Explains each option that Tendril drops although it would change something in Docker. */
function noteDroppedOptions({ bind, read_only, type, volume }: LongVolume, place: Place): void {
  for (const [section, options] of Object.entries({ bind, volume }))
    for (const [name, value] of Object.entries(options ?? {})) {
      if (value === false || value === null) continue;
      const reason = Object.hasOwn(DROPPED_OPTIONS, name) ? `: ${DROPPED_OPTIONS[name]}` : '';
      place.at(section, name).note(`has no effect${reason}`);
    }
  if (type === 'tmpfs' && read_only) place.at('read_only').note('has no effect on a tmpfs');
}

/**
 * Files next to the Compose file that a service mounts read-only, such as its configuration. They
 * are sent with the service, because no node has them.
 */
export function filesToMount(volumes: ComposeService['volumes']): string[] {
  return volumes.flatMap((volume) => {
    const long = longForm(volume);
    return !('problem' in long) && isSentAlong(long) ? long.source : [];
  });
}

function isSentAlong(volume: LongVolume): volume is LongVolume & { readonly source: string } {
  const { read_only: readOnly, source = '', type } = volume;
  return type === 'bind' && readOnly && source.startsWith('.');
}

interface VolumeUser {
  readonly name: string;
  readonly place: Place;
  readonly spec: { readonly replicas?: unknown };
  readonly mounts: DeclaredStorage['mounts'];
  readonly volumes: DeclaredStorage['volumes'];
}

/**
 * Checks for volumes that would be shared. Containers in Docker Compose can share a volume, but in
 * Tendril each instance has its own.
 */
export function checkVolumes(services: readonly VolumeUser[]): void {
  const users = new Map<string, string>();
  for (const { name: service, mounts, place, spec, volumes } of services) {
    const at = place.at('volumes');
    const hasReplicas = typeof spec.replicas === 'number' && spec.replicas > 1;
    const [folder] = writableFoldersOf({ mounts });
    if (hasReplicas && volumes.length > 0)
      at.refuse('several instances cannot share a volume: use one instance');
    else if (hasReplicas && folder !== undefined)
      at.refuse(`several instances cannot write to ${folder}: use one instance, or add :ro`);
    for (const { name } of volumes) {
      const user = users.get(name);
      if (user !== undefined && user !== service)
        at.refuse(`services cannot share a volume, and ${user} also uses ${name}`);
      users.set(name, service);
    }
  }
}

/** Converts a volume from the short syntax, `[SOURCE:]TARGET[:OPTIONS]`, to the long one. */
function longForm(volume: string | LongVolume): LongVolume | { readonly problem: string } {
  if (typeof volume !== 'string') return volume;
  const parts = volume.split(':');
  const [source, target, options = ''] = parts.length === 1 ? [undefined, volume] : parts;
  if (target === undefined || parts.length > 3)
    return { problem: 'expected SOURCE:TARGET or SOURCE:TARGET:ro' };
  const words = options.split(',').filter((word) => word !== '');
  const known = ['ro', ...OPTIONS_WITHOUT_EFFECT, ...SELINUX_OPTIONS];
  const unknown = words.find((word) => !known.includes(word));
  if (unknown !== undefined) return { problem: `the option ${unknown} is not supported` };
  const isPath = source !== undefined && /^[./~]/.test(source);
  const bind = { selinux: words.some((word) => SELINUX_OPTIONS.includes(word)) };
  return {
    type: isPath ? 'bind' : 'volume',
    source,
    target,
    read_only: words.includes('ro'),
    bind,
  };
}

/**
 * Resolves `..` in an absolute path lexically, as Docker does, because a spec must not contain it.
 */
function withoutParents(path: string): string {
  return path.startsWith('/') && path.includes('..')
    ? `/${partsOfPath('/', path).join('/')}`
    : path;
}

function onNode(source: string, place: Place, { absolutePathOf }: VolumeContext): string {
  if (source.startsWith('/')) return withoutParents(source);
  const path = absolutePathOf(source);
  if (path === null) {
    place.refuse(`${source} is a local path: write an absolute path, or use tendril apply -f`);
    return `/${source}`;
  }
  place.note(`is ${path} on the node, where it must exist; only a text file with :ro is uploaded`);
  return path;
}
