/**
 * Decides whether an instance may start, given what the node finds at a volume's location.
 *
 *  - volumes/no-substitute-folder: No instance starts with a different folder in place of a volume
 *    that has been used, unless an operator has accepted the loss of that volume.
 *  - volumes/no-silent-empty-start: No instance gets new storage at a path where unmounted data of
 *    its namespace and site was last mounted, unless a person has chosen that.
 */
import { splitLevel } from '../../core/base/ids.ts';
import type { KnownVolume, VolumeReport } from '../../core/model/messages/volume-ids.ts';
import { fullVolumeName, isImageVolumes } from '../../core/model/spec/volume.ts';
import type { DataMount } from './application-data.ts';
import { ownerInName } from './data-table.ts';

export interface VolumeOnDisk {
  /** The id stored beside the folder, or null if there is none. */
  readonly id: string | null;
  /**
   * `replaced` means that the folder is empty and is not the one that was used, such as a bare
   * mount point. `other` means that it has files, but is not on the disk that had the volume.
   * `emptied` means that its files are gone, and that no program has been seen to do that.
   */
  readonly folder: 'present' | 'absent' | 'replaced' | 'other' | 'emptied';
}

export type VolumeVerdict =
  | { readonly action: 'use'; readonly id: string }
  /** The volume gets a new id. Files that are in its folder stay. */
  | { readonly action: 'create' }
  | { readonly action: 'wait'; readonly problem: string };

/**
 * Decides whether a volume can be used, must be created, or is missing. `usedId` is the id that the
 * node remembers, or null. It takes precedence over `known`, the ids from the parent, because the
 * parent may have been restored from a backup.
 */
export function checkVolume(
  disk: VolumeOnDisk,
  usedId: string | null,
  known: readonly Pick<KnownVolume, 'id' | 'isLost'>[],
): VolumeVerdict {
  const isLost = (id: string) => known.some((one) => one.id === id && one.isLost);
  const expected = (usedId === null ? known.map(({ id }) => id) : [usedId]).filter(
    (id) => !isLost(id),
  );
  const intactId = disk.folder === 'present' ? disk.id : null;
  if (intactId !== null && (expected.length === 0 || expected.includes(intactId)))
    return { action: 'use', id: intactId };
  if (expected.length === 0) return { action: 'create' };
  return { action: 'wait', problem: describeProblem(disk) };
}

function describeProblem({ folder, id }: VolumeOnDisk): string {
  if (folder === 'absent') return 'is gone';
  if (folder === 'replaced') return 'was replaced by an empty folder';
  if (folder === 'emptied') return 'has lost all its files';
  if (folder === 'other') return 'has files, but is not on the disk that had the volume';
  return id === null ? 'has no id file next to it' : 'belongs to another volume';
}

/** The unmounted data that new storage could be meant to be (volumes/no-silent-empty-start). */
export function listMeantData(
  { isDisposable, path }: DataMount,
  known: readonly KnownVolume[] = [],
): KnownVolume[] {
  return isDisposable ? [] : known.filter(({ isLost, paths }) => !isLost && paths?.includes(path));
}

/** Why an instance of `service` waits instead of getting new storage, and what a person can do. */
export function describeEmptyStart(service: string, mount: DataMount, meant: KnownVolume): string {
  const owner = ownerInName(mount.name);
  const fresh = splitLevel(owner).name + mount.name.slice(owner.length);
  const old = fullVolumeName(service, meant);
  const isSameKind =
    !mount.folders && !meant.folder && isImageVolumes(fresh) === isImageVolumes(old);
  const use = isSameKind ? `tendril volume adopt ${old} ${fresh}` : 'apply the earlier mount again';
  return [
    `${mount.folders?.[0] ?? fresh} would start empty at ${mount.path}, where ${meant.folder ?? old} was last mounted;`,
    `use that data (${use}), restore a snapshot (tendril volume restore ${service}),`,
    `or start empty (tendril volume accept-loss ${old})`,
  ].join(' ');
}

/**
 * Finds a volume under the name that it had before its site moved in the tree. Volume names include
 * the service's level, so `db.1/data` can become `db.2/data`. Returns the former name if the node
 * has only that volume and no instance uses it, and otherwise null. `assignedOwners` lists the
 * owners in use, such as `db.1`.
 */
export function findVolumeOfOtherLevel(
  owner: string,
  name: string,
  reports: readonly VolumeReport[],
  assignedOwners: readonly string[],
): string | null {
  const own = splitLevel(owner);
  if (own.level === 0 || reports.some((one) => one.name === `${owner}/${name}`)) return null;
  const former = reports.find((report) => {
    const [otherOwner = '', otherName] = report.name.split('/');
    const other = splitLevel(otherOwner);
    const isSameService = other.name === own.name && other.level > 0;
    const isUnused = report.state !== 'missing' && !assignedOwners.includes(otherOwner);
    return isSameService && otherName === name && isUnused;
  });
  return former?.name ?? null;
}
