/**
 * Volumes: folders that a node keeps for a service. They outlive its instances
 * (docs/how-to/volumes.md).
 */

import * as z from 'zod/mini';
import { levelOf, NAME_HINT, NAME_PATTERN, splitLevel } from '../../base/ids.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { FULL_NAME_SOURCE, fullName, namespaceOf } from '../../base/namespaces.ts';
import { fullNameSchema } from '../names.ts';
import { durationSchema, filePathSchema, words } from './fields.ts';
import { hostFoldersOf, type SpecWithMounts } from './host-folders.ts';
import { pathSchema } from './paths.ts';

const shortName = z.string().check(z.regex(NAME_PATTERN, `expected ${NAME_HINT}`));

/** `store` is the nearest backup store up the tree, and `peer` is another node of the site. */
export const COPY_DESTINATIONS = ['store', 'peer'] as const;
export type CopyDestination = (typeof COPY_DESTINATIONS)[number];

const cron = boundedString(128).check(z.minLength(1));

/** The backup settings that apply to a whole application (docs/how-to/backups.md). */
const sharedSettingsSchema = z.strictObject({
  /** When the node takes a snapshot, as in crontab(5). Defaults to every night. */
  schedule: z.optional(cron),
  /** When the node restores the latest snapshot into a scratch folder, to check it. */
  verify: z.optional(cron),
  /** The time zone of both schedules. Defaults to that of the Site, or else UTC. */
  timeZone: z.optional(boundedString(64).check(z.minLength(1))),
  /** How many snapshots of each trigger are kept. Defaults to 7. */
  keep: z.optional(z.int().check(z.minimum(1), z.maximum(limits.keptSnapshots))),
  /** Where copies of the snapshots go. Defaults to `store`. */
  copyTo: z.optional(z.array(z.enum(COPY_DESTINATIONS)).check(maxItems(COPY_DESTINATIONS.length))),
  /** Whether a local snapshot precedes each new version. By default, one precedes a migration. */
  beforeUpdate: z.optional(z.boolean()),
  /** With false, host folders are left out. With true, those on a file server are included. */
  hostFolders: z.optional(z.boolean()),
  /** Restores the latest backup if all data is missing, unless it is older than `maxAge`. */
  restoreIfMissing: z.optional(z.strictObject({ maxAge: durationSchema })),
});

const settingsSchema = z.strictObject({
  ...sharedSettingsSchema.shape,
  /** Runs in the instance before a snapshot, for example to write a dump into a volume. */
  command: z.optional(words.check(z.minLength(1, 'specify the program to run'))),
  /** With false, the service keeps running during the last pass of a snapshot. */
  freeze: z.optional(z.boolean()),
});
export type BackupSettings = z.output<typeof settingsSchema>;

/** Ends the backups of an application, a service or a volume. */
export const NO_BACKUP = 'none';

/** For a mapping, the errors are those of its fields. */
function orNone<Settings extends z.ZodMiniType>(settings: Settings) {
  return z.union([settings, z.literal(NO_BACKUP)], {
    error: ({ input }) =>
      typeof input === 'object' ? undefined : `expected backup settings, or ${NO_BACKUP}`,
  });
}

export const sharedBackupSchema = orNone(sharedSettingsSchema);
export const backupSchema = orNone(settingsSchema);

const volumeSchema = z.strictObject({
  name: shortName,
  /**
   * The volume belongs to this name instead of the service. Containers of one namespace that give
   * the same owner and name share the volume.
   */
  owner: z.optional(shortName),
  /**
   * Where the instance sees the volume: relative to the working folder of a process, or absolute in
   * a container.
   */
  path: filePathSchema,
  /** Mounts the volume read-only. Only containers support this. */
  readOnly: z.optional(z.boolean()),
  /** Mounts only this folder or file of the volume. Only containers support this. */
  subpath: z.optional(pathSchema('entry', 1024)),
  /** An empty volume does not get the files that the image has at `path`. */
  noCopy: z.optional(z.boolean()),
  /**
   * A new volume gets the image's mode even if root owns the folder, as under Docker, instead of
   * being writable for all users.
   */
  accessFromImage: z.optional(z.boolean()),
  /** The program can do without this data, so no instance waits for it, and it has no backup. */
  cache: z.optional(z.boolean()),
  /** A folder artifact whose files a new volume starts with. */
  seed: z.optional(fullNameSchema),
  /** Settings count as those of the service. `none` applies only to this volume. */
  backup: z.optional(backupSchema),
});
export type DeclaredVolume = z.output<typeof volumeSchema>;
export const volumesSchema = z.array(volumeSchema).check(maxItems(limits.volumes));

/** A task has no volumes of its own, so it names the owner, and nothing that would fill one. */
export const borrowedVolumesSchema = z
  .array(
    z.extend(z.pick(volumeSchema, { name: true, path: true, readOnly: true }), {
      /** The service or the application that has the volume. */
      owner: shortName,
    }),
  )
  .check(maxItems(limits.volumes));

/** Matches a volume's full name, `OWNER/NAME`, such as `db/data` (see `volumeOwner`). */
export const VOLUME_PATTERN = new RegExp(`^${FULL_NAME_SOURCE}(?:\\.[1-9]\\d?)?/[a-z0-9-]{1,63}$`);

/** Stands for the writable host folders of a service in the list of its volumes. */
export const HOST_FOLDERS = 'host-folders';

/** Whether a volume name, in the form `db/data`, stands for a service's host folders. */
export function isHostFolders(volume: string): boolean {
  return volume.endsWith(`/${HOST_FOLDERS}`);
}

/** The volume in which a node keeps the data in the `VOLUME`s of a service's image. */
export const IMAGE_VOLUMES = 'image-volumes';

export function isImageVolumes(volume: string): boolean {
  return volume.endsWith(`/${IMAGE_VOLUMES}`);
}

/**
 * Whether a node preserves the `VOLUME`s of the image, if it has any. It does not for a
 * self-organising service, whose instances must be free to move.
 */
export function keepsImageVolumes(spec: SpecWithMounts & { selfOrganising?: unknown }): boolean {
  const runtimes = [spec, ...(spec.variants ?? [])].map(({ runtime }) => runtime);
  return runtimes.includes('container') && spec.selfOrganising === undefined;
}

/** A volume as a spec names it. Without `owner`, it belongs to the spec's service. */
export type VolumeReference = Pick<DeclaredVolume, 'name' | 'owner'>;

/** The volumes that a node may create for a spec. Host folders are not among them. */
export function possibleVolumesOf(spec: SpecWithState): readonly VolumeReference[] {
  return keepsImageVolumes(spec) ? [...spec.volumes, { name: IMAGE_VOLUMES }] : spec.volumes;
}

/** The extension of an empty file beside the folder of a volume that has ever been shared. */
export const SHARED_MARK = '.shared';

/** Whether other services may mount the volume at the same time. */
export function isShared({ owner }: VolumeReference): boolean {
  return owner !== undefined;
}

/**
 * The owner of a volume of `service`, which is given as `volumeOwner` returns it. A declared owner
 * gets the namespace and the level of the service, so no spec can name a volume outside them.
 */
export function ownerOfVolume(service: string, { owner }: VolumeReference): string {
  if (owner === undefined) return service;
  const { level, name } = splitLevel(service);
  const full = fullName(owner, namespaceOf(name));
  return level === 0 ? full : `${full}.${level}`;
}

/** The full name of a volume of `service`, such as `db/data`. See `ownerOfVolume`. */
export function fullVolumeName(service: string, volume: VolumeReference): string {
  return `${ownerOfVolume(service, volume)}/${volume.name}`;
}

/** A service, named as `volumeOwner` returns it, and the volumes that it declares. */
export interface ServiceVolumes {
  readonly service: string;
  readonly volumes: readonly DeclaredVolume[];
}

/** Pairs the declarations with which two services name the same volume. */
export function findCommonVolumes(
  one: ServiceVolumes,
  other: ServiceVolumes,
): (readonly [DeclaredVolume, DeclaredVolume])[] {
  // A node compares each waiting instance with all others, most of which share nothing.
  const hasShared = one.volumes.some(isShared) || other.volumes.some(isShared);
  if (!hasShared && one.service !== other.service) return [];
  return one.volumes.flatMap((own) =>
    other.volumes
      .filter(({ name }) => name === own.name)
      .filter((its) => ownerOfVolume(one.service, own) === ownerOfVolume(other.service, its))
      .map((its) => [own, its] as const),
  );
}

interface SpecWithState extends SpecWithMounts {
  readonly volumes: z.output<typeof volumesSchema>;
}

/**
 * Whether instances keep data on their node, in a volume or a writable host folder. Such an
 * instance stays on its node, and stops before its successor starts (ADR 0030).
 */
export function hasState(spec: SpecWithState): boolean {
  return spec.volumes.length > 0 || writesHostFolder(spec);
}

function writesHostFolder(spec: SpecWithMounts): boolean {
  return hostFoldersOf(spec).some(({ isWritable }) => isWritable);
}

/** The volumes under which `tendril get volumes` lists the state of a spec. */
export function listedVolumesOf(spec: SpecWithState): readonly VolumeReference[] {
  return writesHostFolder(spec) ? [...spec.volumes, { name: HOST_FOLDERS }] : spec.volumes;
}

/** What keeps an instance on its node, for messages such as `n1 has its volumes`. */
export function describeStateKind(spec: SpecWithState): string {
  return spec.volumes.length === 0 && hostFoldersOf(spec).length > 0 ? 'host folders' : 'volumes';
}

const CONTAINER_OPTIONS = [
  ['readOnly', 'have read-only volumes'],
  // A process gets its volumes by becoming the owner of their files, which excludes everyone else.
  ['owner', 'can share a volume'],
  ['subpath', 'can mount a part of a volume'],
  ['noCopy', 'have an image to copy from'],
  ['accessFromImage', 'have an image to copy from'],
] as const;

interface SpecWithVolumes extends SpecWithState {
  readonly selfOrganising?: unknown;
  readonly update: { readonly order?: string | undefined; readonly strategy: string };
}

/**
 * Validates the volumes of a spec, and the settings that conflict with them. Two instances of a
 * service never share data, so an update must stop the old one before it starts the new one.
 */
export function checkVolumes(spec: SpecWithVolumes): z.core.$ZodRawIssue[] {
  const { runtime, selfOrganising, update, volumes } = spec;
  const issues: z.core.$ZodRawIssue[] = [];
  const refuse = (path: (string | number)[], message: string) =>
    issues.push({ code: 'custom', input: spec, path, message });
  if (!hasState(spec)) return issues;
  const kind = describeStateKind(spec);
  for (const [at, volume] of volumes.entries()) {
    const { name, owner, path } = volume;
    const isAbsolute = path.startsWith('/');
    if (runtime === 'container' && !isAbsolute)
      refuse(['volumes', at, 'path'], 'expected an absolute path in the container');
    if (runtime !== 'container' && isAbsolute)
      refuse(
        ['volumes', at, 'path'],
        'expected a path in the working directory, without a leading "/"',
      );
    for (const [field, ability] of runtime === 'container' ? [] : CONTAINER_OPTIONS)
      if (volume[field]) refuse(['volumes', at, field], `only containers ${ability}`);
    if (name === HOST_FOLDERS || name === IMAGE_VOLUMES)
      refuse(['volumes', at, 'name'], 'is reserved; choose another name');
    // Only a container can mount one volume at several paths.
    const isRival = (other: DeclaredVolume) =>
      other.path === path ||
      (runtime !== 'container' && other.name === name && other.owner === owner);
    if (volumes.slice(0, at).some(isRival))
      refuse(['volumes', at], 'another volume has the same name or path');
  }
  if (selfOrganising !== undefined)
    refuse(
      ['selfOrganising'],
      `instances of a self-organising service follow their users, but ${kind} stay on their node`,
    );
  if (update.order === 'start-first')
    refuse(['update', 'order'], `with ${kind}, the old instance always stops first`);
  if (update.strategy === 'canary')
    refuse(
      ['update', 'strategy'],
      `a canary runs alongside the old instance, which has the ${kind}`,
    );
  return issues;
}

/**
 * The default owner of an instance's volumes: its service, such as `db`. The parent's service `db`
 * is a different service, so it is called `db.1` here, and the grandparent's is `db.2`.
 */
export function volumeOwner(instance: string, service: string): string {
  const level = levelOf(instance);
  return level === 0 ? service : `${service}.${level}`;
}

/** Returns the name by which a child cluster knows this volume owner, such as `db.1` for `db`. */
export function ownerInCluster(owner: string): string {
  const { level, name } = splitLevel(owner);
  return `${name}.${level + 1}`;
}

/** Whether the container can pass descriptors to another one, through a Unix socket. */
export function sharesSockets(spec: {
  readonly volumes: readonly VolumeReference[];
  readonly networkOf?: string | undefined;
}): boolean {
  return spec.volumes.some(isShared) || spec.networkOf !== undefined;
}
