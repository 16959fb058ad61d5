/**
 * Finds the changes after which a service would start without its data. The command line asks
 * about them, and the dashboard shows them in its preview.
 */
import { listNames } from '../../../core/base/list-names.ts';
import { fullName, namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import { toAbsolutePath } from '../../../core/model/spec/paths.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { IMAGE_VOLUMES } from '../../../core/model/spec/volume.ts';
import type { VolumeView } from '../../../core/model/views/views.ts';
import { type ListedMember, type NamedSpec, servicesOf } from './listed-members.ts';

const RENAME_REMEDY =
  'To keep the data, restore the old name, or add --yes and run tendril volume adopt.';
const MOUNT_REMEDY = 'To keep storing data there, restore the mount.';
const HIDDEN_REMEDY = 'If the image has a VOLUME there, remove the new mount.';
/** Sockets, devices and scratch files are mounted here, and no image keeps its data here. */
const TRANSIENT_PATH = /^\/(dev|run|tmp|var\/run|var\/tmp)(\/|$)/;

interface VolumeUse {
  /** As in `tendril get volumes`. */
  readonly volume: string;
  /** The path in the container or, for the `VOLUME`s of an image, its repository. */
  readonly purpose: string;
  /** The name of the service without that of its application. */
  readonly member: string;
}

/** The members of an application, or a single service outside any application. */
export interface NamedMembers {
  readonly name: string;
  readonly resources: readonly ListedMember[];
  /** The host paths of a per-site project may contain values that only the orchestrator has. */
  readonly isPerSiteProject?: boolean;
}

export interface DataRisk {
  /** What would happen, in complete sentences. */
  readonly facts: readonly string[];
  /** How to avoid that. */
  readonly remedy: string;
}

/** The names of the volumes that exist on some node. */
export function namesOfUsed(volumes: readonly VolumeView[]): ReadonlySet<string> {
  return new Set(volumes.flatMap((one) => (one.id === undefined ? [] : one.name)));
}

export function membersOfService(name: string, spec: unknown): NamedMembers {
  return { name, resources: [{ kind: 'Service', metadata: { name, labels: {} }, spec }] };
}

/**
 * Compares the deployed members with their next version. `used` has the names of the volumes that
 * exist. A host path is often a socket or a config file, so its loss counts only on request.
 */
export function findDataRisks(
  previous: NamedMembers,
  { name, resources }: NamedMembers,
  used: ReadonlySet<string>,
  { includesHostPaths }: { readonly includesHostPaths: boolean },
): DataRisk[] {
  const current = previous.name === name ? previous : null;
  const after = usesOf(name, resources);
  const before = usesOf(previous.name, previous.resources);
  const lacks = (uses: readonly VolumeUse[], { volume }: VolumeUse) =>
    uses.every((one) => one.volume !== volume);
  const renamed = before
    .filter((old) => used.has(old.volume) && lacks(after, old))
    .flatMap((old) => {
      const candidates = after.filter(
        (one) => one.purpose === old.purpose && !used.has(one.volume) && lacks(before, one),
      );
      // A database and its migration often have the same image.
      const fresh = candidates.find((one) => one.member === old.member) ?? candidates[0];
      return fresh ? { from: old.volume, to: fresh.volume } : [];
    });
  const renames = renamed.map(
    ({ from, to }) => `The volume ${to} would start empty; the data stays in ${from}.`,
  );
  const replaced = new Set(renamed.map(({ from }) => from));
  const uncovered = current ? describeUncoveredPaths(current, resources, used, replaced) : [];
  if (current && includesHostPaths) uncovered.push(...describeLostHostPaths(current, resources));
  const risks: DataRisk[] = [{ facts: uncovered, remedy: MOUNT_REMEDY }];
  if (renames.length > 0) {
    const cause = current
      ? []
      : [`The application ${previous.name} has the same services as ${name}.`];
    risks.push({ facts: [...cause, ...new Set(renames)], remedy: RENAME_REMEDY });
  }
  if (current) {
    const hidden = [
      ...describeCoveredImageVolumes(name, resources, before, used),
      ...describeHiddenImageVolumes(current, resources, used),
    ];
    risks.push({ facts: hidden, remedy: HIDDEN_REMEDY });
  }
  return risks.filter(({ facts }) => facts.length > 0);
}

function volumeNamer(application: string) {
  return (owner: string, volume: string) =>
    `${fullName(owner, namespaceOf(application))}/${volume}`;
}

/**
 * A node does not move the data of an image's `VOLUME` into a volume with an owner, which is what a
 * Compose file declares. Only the node knows the paths of the image, so any new volume may hide it.
 */
function describeCoveredImageVolumes(
  application: string,
  members: readonly ListedMember[],
  before: readonly VolumeUse[],
  used: ReadonlySet<string>,
): string[] {
  const nameOf = volumeNamer(application);
  const isDeployed = (volume: string) => before.some((one) => one.volume === volume);
  return servicesOf(members).flatMap(({ name, spec }) => {
    const old = nameOf(name, IMAGE_VOLUMES);
    return (used.has(old) ? spec.volumes : []).flatMap(({ name: own, owner, path }) => {
      const volume = owner && nameOf(owner, own);
      if (!volume || used.has(volume) || isDeployed(volume)) return [];
      return `The volume ${volume} would start empty; any data at ${path} stays in ${old}.`;
    });
  });
}

/** Like `describeCoveredImageVolumes`, for a new writable host path or tmpfs. */
function describeHiddenImageVolumes(
  current: NamedMembers,
  members: readonly ListedMember[],
  used: ReadonlySet<string>,
): string[] {
  const deployed = new Map(servicesOf(current.resources).map(({ name, spec }) => [name, spec]));
  return servicesOf(members).flatMap(({ name, spec }) => {
    const volume = volumeNamer(current.name)(name, IMAGE_VOLUMES);
    const old = deployed.get(name);
    if (!old || !used.has(volume)) return [];
    const before = listMounts(current.name, name, old);
    return listMounts(current.name, name, spec)
      .filter((one) => !one.volume && !one.readOnly && !resolvePath(before, one.path))
      .filter(({ path }) => !TRANSIENT_PATH.test(path))
      .map(({ path }) => `${name} would no longer see any data that ${volume} has at ${path}.`);
  });
}

/** After `delete app`, only the names of the kept volumes tell what the application was. */
export function findKeptVolumeRisks(
  { name, resources }: NamedMembers,
  used: ReadonlySet<string>,
): DataRisk[] {
  const mounted = usesOf(name, resources).map(({ volume }) => volume);
  const isOwn = (volume: string) =>
    volume.startsWith(`${name}/`) && !volume.endsWith(`/${IMAGE_VOLUMES}`);
  const kept = [...used].filter((volume) => isOwn(volume) && !mounted.includes(volume));
  const fresh = [...new Set(mounted)].filter((volume) => isOwn(volume) && !used.has(volume));
  if (kept.length === 0 || fresh.length === 0) return [];
  const facts = fresh.map(
    (volume) => `The volume ${volume} would start empty; the data stays in ${listNames(kept)}.`,
  );
  return [{ facts, remedy: RENAME_REMEDY }];
}

/**
 * Finds the data that a service would no longer see at its path, because its volume has moved or is
 * hidden by a new mount. The caller asks separately about the volumes in `renamed`.
 */
function describeUncoveredPaths(
  current: NamedMembers,
  members: readonly ListedMember[],
  used: ReadonlySet<string>,
  renamed: ReadonlySet<string>,
): string[] {
  const [deployed, next] = [servicesOf(current.resources), servicesOf(members)];
  const added = next.filter((one) => deployed.every(({ name }) => name !== one.name));
  return deployed.flatMap(({ name, spec }) => {
    const before = listMounts(current.name, name, spec);
    const sharesVolume = (one: NamedSpec) =>
      listMounts(current.name, one.name, one.spec).some(
        ({ volume }) => volume && before.some((old) => old.volume === volume),
      );
    const hasSameImage = (one: NamedSpec) =>
      spec.runtime === 'container' &&
      one.spec.runtime === 'container' &&
      repositoryOf(one.spec.image) === repositoryOf(spec.image);
    // The service may have been renamed in the same edit.
    const successor =
      next.find((one) => one.name === name) ?? added.find(sharesVolume) ?? added.find(hasSameImage);
    if (!successor || successor.spec.runtime !== spec.runtime) return [];
    const after = listMounts(current.name, successor.name, successor.spec);
    // A new read-only mount is usually a config file.
    const paths = [...before, ...after.filter(({ readOnly }) => !readOnly)].map(({ path }) => path);
    return [...new Set(paths)].flatMap((path) => {
      const [old, now] = [resolvePath(before, path), resolvePath(after, path)];
      if (!old?.volume || old.readOnly || !used.has(old.volume) || renamed.has(old.volume))
        return [];
      if (now?.volume === old.volume && now.subpath === old.subpath) return [];
      return `${successor.name} would no longer have the volume ${old.volume} at ${path}.`;
    });
  });
}

interface Mount {
  /** Absolute, and without a trailing slash. */
  readonly path: string;
  /** Undefined for a host path or a tmpfs. */
  readonly volume?: string;
  readonly subpath?: string | undefined;
  readonly readOnly?: boolean | undefined;
}

function listMounts(application: string, service: string, spec: ServiceSpec): Mount[] {
  const nameOf = volumeNamer(application);
  const { mounts = [], tmpfs = [] } = spec.runtime === 'container' ? spec : {};
  return [
    ...spec.volumes.map((one) => ({ ...one, volume: nameOf(one.owner ?? service, one.name) })),
    ...mounts.map(({ readOnly, target }) => ({ path: target, readOnly })),
    ...tmpfs,
  ].map((one) => ({ ...one, path: toAbsolutePath(one.path) }));
}

/** The innermost mount that contains `path`, with the subpath at which it keeps that path. */
function resolvePath(mounts: readonly Mount[], path: string): Mount | undefined {
  const [mount] = mounts
    .filter((one) => `${path}/`.startsWith(`${one.path}/`))
    .sort((a, b) => b.path.length - a.path.length);
  if (!mount) return undefined;
  const subpath = toAbsolutePath(`${mount.subpath ?? ''}/${path.slice(mount.path.length)}`);
  return { ...mount, subpath };
}

function describeLostHostPaths(current: NamedMembers, members: readonly ListedMember[]): string[] {
  const mountsOf = (spec: ServiceSpec) => (spec.runtime === 'container' && spec.mounts) || [];
  const next = new Map(servicesOf(members).map(({ name, spec }) => [name, mountsOf(spec)]));
  return servicesOf(current.resources).flatMap(({ name, spec }) =>
    mountsOf(spec).flatMap(({ readOnly, source, target }) => {
      const isKept = next
        .get(name)
        ?.some(
          (one) => one.target === target && (current.isPerSiteProject || one.source === source),
        );
      return readOnly || isKept !== false
        ? []
        : `${name} would no longer have ${source} at ${target}.`;
    }),
  );
}

function usesOf(application: string, members: readonly ListedMember[]): VolumeUse[] {
  const memberOf = (service: string) => service.slice(shortName(application).length);
  const nameOf = volumeNamer(application);
  return servicesOf(members).flatMap(({ name, spec }) => [
    ...spec.volumes.map((one) => ({
      volume: nameOf(one.owner ?? name, one.name),
      purpose: one.path,
      member: memberOf(name),
    })),
    ...(spec.runtime === 'container'
      ? [
          {
            volume: nameOf(name, IMAGE_VOLUMES),
            purpose: repositoryOf(spec.image),
            member: memberOf(name),
          },
        ]
      : []),
  ]);
}

/** The name of an image without its tag and digest. */
function repositoryOf(image: string): string {
  const [name = ''] = image.split('@', 1);
  return name.replace(/:[^/:]*$/, '');
}
