/**
 * Checks a container that the OCI runtime has set up, before its program runs. This is the second
 * line of defence, behind `withMountHook` and `prepareUpper` (ADR 0038).
 *
 *  - oci/check-before-run: A program runs only with each mount where the bundle has it, the
 *    kernel's settings read-only, and no file as a standard stream.
 */
import { existsSync, statSync } from 'node:fs';
import { CodedError } from '../../core/model/errors.ts';
import { type MountEntry, parseMountTable } from '../../formats/mount-table.ts';
import { readMountLines } from '../shared/linux/mount-lines.ts';
import type { BundleMount } from './mount-points.ts';

interface BundleLayout {
  readonly mounts: readonly BundleMount[];
  readonly linux: {
    readonly maskedPaths?: readonly string[];
    readonly readonlyPaths?: readonly string[];
  };
}

/** Rejects with `runtime_failed` if the container of this process differs from its bundle. */
export async function checkCreatedContainer(
  pid: number,
  { linux, mounts }: BundleLayout,
): Promise<void> {
  const table: MountEntry[] = [];
  for await (const { isOverlong, text } of readMountLines(pid)) {
    if (isOverlong) throw replacedError('a mounted folder');
    table.push(...parseMountTable(text));
  }
  const changed =
    findMisplaced(mounts, table) ??
    findUnprotected([...(linux.readonlyPaths ?? []), ...(linux.maskedPaths ?? [])], table) ??
    (hasFileAsStream(pid) ? '/dev/null' : undefined);
  if (changed !== undefined) throw replacedError(changed);
}

function replacedError(what: string): CodedError {
  return new CodedError(
    'runtime_failed',
    `${what} was replaced while the container was starting; check the services that share its volumes`,
  );
}

function findMisplaced(mounts: readonly BundleMount[], table: readonly MountEntry[]) {
  // A bind matches any type, so it must not take the entry of a tmpfs at the same path.
  const rankOf = ({ type }: BundleMount) => (type === 'bind' ? 1 : 0);
  const unmatched = [...table];
  for (const { destination, type } of mounts.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    const index = unmatched.findIndex(
      (entry) =>
        entry.point.toLowerCase() === destination.toLowerCase() && // FAT ignores the case
        ['bind', 'cgroup', entry.type].includes(type),
    );
    if (index === -1) return destination;
    unmatched.splice(index, 1);
  }
  return undefined;
}

/** The runtime skips a path that is missing, as it is while /proc has been renamed. */
function findUnprotected(paths: readonly string[], table: readonly MountEntry[]) {
  const procIds = table.filter(({ type }) => type === 'proc').map(({ id }) => id);
  const covered = table
    .filter((entry) => procIds.includes(entry.parentId))
    .filter(({ isReadOnly, type }) => isReadOnly || type !== 'proc')
    .map(({ point }) => point);
  return paths.find(
    (path) => path.startsWith('/proc/') && !covered.includes(path) && existsSync(path),
  );
}

function hasFileAsStream(pid: number): boolean {
  return [0, 1, 2]
    .map((fd) => statSync(`/proc/${pid}/fd/${fd}`))
    .some((stream) => !stream.isFIFO() && !stream.isCharacterDevice());
}
