/** Which mounts of a container hold data, and which services share that data (ADR 0030). */
import { toAbsolutePath } from './paths.ts';

/** A path on the node that may hold data. */
export interface HostFolder {
  /** The absolute path, without empty segments or a trailing slash. */
  readonly path: string;
  readonly isWritable: boolean;
  /** Where the container sees the folder. */
  readonly target: string;
  readonly isCache: boolean;
}

interface Mount {
  readonly source: string;
  readonly target: string;
  readonly cache?: boolean | undefined;
  readonly readOnly?: boolean | undefined;
  readonly create?: boolean | undefined;
}

export interface SpecWithMounts {
  readonly runtime?: string | undefined;
  readonly mounts?: readonly Mount[];
  readonly variants?: readonly Readonly<Record<string, unknown>>[];
}

/** The kernel or the distribution provides everything below these paths on every node. */
const SYSTEM_TREES = [
  ...['/dev', '/proc', '/sys', '/run', '/var/run', '/var/lock', '/tmp/.X11-unix'],
  ...['/bin', '/sbin', '/boot', '/lib', '/lib64', '/usr/bin', '/usr/sbin', '/usr/lib', '/usr/src'],
  ...['/usr/share/zoneinfo', '/usr/share/ca-certificates', '/etc/ssl/certs', '/etc/pki'],
  ...['/var/log/journal', '/var/lib/docker/containers', '/var/lib/dbus'],
];

/** Desktop distributions mount removable disks here. */
const REMOVABLE_DISKS = '/run/media';

/** System paths, which are matched exactly: `/etc` is one, but `/etc/pihole` can hold data. */
const SYSTEM_PATHS = new Set([
  ...['/', '/etc', '/usr', '/var/log', '/var/lib/docker', '/var/lib/docker/volumes'],
  ...['/etc/localtime', '/etc/timezone', '/etc/TZ', '/etc/machine-id', '/etc/os-release'],
  ...['/etc/hostname', '/etc/hosts', '/etc/resolv.conf', '/etc/passwd', '/etc/group'],
]);

function isSystemPath(path: string): boolean {
  if (SYSTEM_PATHS.has(path) || path.endsWith('.sock') || path.endsWith('.socket')) return true;
  return !isWithin(path, REMOVABLE_DISKS) && SYSTEM_TREES.some((tree) => isWithin(path, tree));
}

/** Whether `path` is `folder`, or is inside it. */
export function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}

/** Whether `path` is on a file system that is mounted inside `outer`. */
export function isOnInnerMount(
  path: string,
  outer: string,
  mountPoints: readonly string[],
): boolean {
  return mountPoints.some(
    (point) => point !== outer && isWithin(point, outer) && isWithin(path, point),
  );
}

/** Whether the paths are equal, or one contains the other. */
export function overlaps(one: string, other: string): boolean {
  return isWithin(one, other) || isWithin(other, one);
}

const NONE: readonly HostFolder[] = [];
const known = new WeakMap<SpecWithMounts, readonly HostFolder[]>();

/** The mounts of a spec and of all its variants, without sockets, devices and system paths. */
export function hostFoldersOf(spec: SpecWithMounts): readonly HostFolder[] {
  if (!spec.mounts?.length && !spec.variants) return NONE;
  const cached = known.get(spec);
  if (cached) return cached;
  // The mounts of variants may lack their default values, because `checkVariants` only validates
  // them.
  const mounts =
    spec.mounts ?? spec.variants?.flatMap(({ mounts = [] }) => mounts as readonly Mount[]) ?? [];
  const folders = mounts
    .map(({ cache = false, readOnly, source, target }) => ({
      path: toAbsolutePath(source),
      isWritable: !readOnly,
      target: toAbsolutePath(target),
      isCache: cache,
    }))
    .filter(({ path }) => !isSystemPath(path));
  known.set(spec, folders);
  return folders;
}

/** The paths of the host folders that a spec can write to. */
export function writableFoldersOf(spec: SpecWithMounts): string[] {
  return hostFoldersOf(spec).flatMap(({ isWritable, path }) => (isWritable ? path : []));
}

/** The host folders that a node creates for a spec if they do not exist. */
export function creatableFoldersOf({ mounts = [] }: SpecWithMounts): string[] {
  return mounts
    .flatMap(({ create, source }) => (create ? toAbsolutePath(source) : []))
    .filter((path) => !isSystemPath(path));
}

/**
 * The writable folders of `spec` that none of the `others` can write to, without nested ones. Only
 * their size can be attributed to the spec.
 */
export function exclusiveFoldersOf(
  spec: SpecWithMounts,
  others: readonly SpecWithMounts[],
): string[] {
  const own = [...new Set(writableFoldersOf(spec))];
  const foreign = own.length > 0 ? others.flatMap(writableFoldersOf) : [];
  return own.filter(
    (path) =>
      !own.some((outer) => outer !== path && isWithin(path, outer)) &&
      !foreign.some((other) => overlaps(path, other)),
  );
}

/** Whether one of the specs can write to a folder that the other one mounts. */
export function sharesFolder(one: SpecWithMounts, other: SpecWithMounts): boolean {
  return hostFoldersOf(one).some((a) =>
    hostFoldersOf(other).some((b) => (a.isWritable || b.isWritable) && overlaps(a.path, b.path)),
  );
}
