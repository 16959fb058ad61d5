/**
 * Volumes: folders that a node keeps for a service. They outlive its instances
 * (docs/how-to/volumes.md).
 */

import * as z from 'zod/mini';
import { levelOf, NAME_HINT, NAME_PATTERN, splitLevel } from '../../base/ids.ts';
import { maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { FULL_NAME_SOURCE } from '../../base/namespaces.ts';
import { filePathSchema } from './fields.ts';
import { hostFoldersOf, type SpecWithMounts } from './host-folders.ts';

const volumeSchema = z.strictObject({
  name: z.string().check(z.regex(NAME_PATTERN, `expected ${NAME_HINT}`)),
  /**
   * Where the instance sees the volume: relative to the working folder of a process, or absolute in
   * a container.
   */
  path: filePathSchema,
  /** Mounts the volume read-only. Only containers support this. */
  readOnly: z.optional(z.boolean()),
});
export const volumesSchema = z.array(volumeSchema).check(maxItems(limits.volumes));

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

/**
 * Whether a node preserves the `VOLUME`s of the image, if it has any. It does not for a
 * self-organising service, whose instances must be free to move.
 */
export function keepsImageVolumes(spec: SpecWithMounts & { selfOrganising?: unknown }): boolean {
  const runtimes = [spec, ...(spec.variants ?? [])].map(({ runtime }) => runtime);
  return runtimes.includes('container') && spec.selfOrganising === undefined;
}

/** The volumes that a node may create for a spec. Host folders are not among them. */
export function possibleVolumesOf(spec: SpecWithState): string[] {
  const names = spec.volumes.map(({ name }) => name);
  return keepsImageVolumes(spec) ? [...names, IMAGE_VOLUMES] : names;
}

interface SpecWithState extends SpecWithMounts {
  readonly volumes: z.output<typeof volumesSchema>;
}

/**
 * Whether instances keep data on their node, in a volume or a writable host folder. Such an
 * instance stays on its node, and stops before its successor starts (ADR 0056).
 */
export function hasState(spec: SpecWithState): boolean {
  return spec.volumes.length > 0 || writesHostFolder(spec);
}

function writesHostFolder(spec: SpecWithMounts): boolean {
  return hostFoldersOf(spec).some(({ isWritable }) => isWritable);
}

/** The names under which `tendril get volumes` lists the state of a spec. */
export function volumeNamesOf(spec: SpecWithState): string[] {
  const names = spec.volumes.map(({ name }) => name);
  return writesHostFolder(spec) ? [...names, HOST_FOLDERS] : names;
}

/** What keeps an instance on its node, for messages such as `n1 has its volumes`. */
export function describeStateKind(spec: SpecWithState): string {
  return spec.volumes.length === 0 && hostFoldersOf(spec).length > 0 ? 'host folders' : 'volumes';
}

interface SpecWithVolumes extends SpecWithState {
  readonly selfOrganising?: unknown;
  readonly update: { readonly order?: string | undefined; readonly strategy: string };
}

/**
 * Validates the volumes of a spec, and the settings that conflict with them. Two instances never
 * share the same data, so an update must stop the old one before it starts the new one.
 */
export function checkVolumes(spec: SpecWithVolumes): z.core.$ZodRawIssue[] {
  const { runtime, selfOrganising, update, volumes } = spec;
  const issues: z.core.$ZodRawIssue[] = [];
  const refuse = (path: (string | number)[], message: string) =>
    issues.push({ code: 'custom', input: spec, path, message });
  if (!hasState(spec)) return issues;
  const kind = describeStateKind(spec);
  for (const [at, { name, path, readOnly }] of volumes.entries()) {
    const isAbsolute = path.startsWith('/');
    if (runtime === 'container' && !isAbsolute)
      refuse(['volumes', at, 'path'], 'expected an absolute path in the container');
    if (runtime !== 'container' && isAbsolute)
      refuse(
        ['volumes', at, 'path'],
        'expected a path in the working directory, without a leading "/"',
      );
    if (runtime !== 'container' && readOnly)
      refuse(['volumes', at, 'readOnly'], 'only containers have read-only volumes');
    if (name === HOST_FOLDERS || name === IMAGE_VOLUMES)
      refuse(['volumes', at, 'name'], 'is reserved; choose another name');
    if (volumes.findIndex((other) => other.name === name || other.path === path) < at)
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
 * The owner of an instance's volumes, which is its service, such as `db`. The parent's service `db`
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
