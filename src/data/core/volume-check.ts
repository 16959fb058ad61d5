/**
 * Decides whether an instance may start, given what the node finds at a volume's location.
 *
 *  - volumes/no-substitute-folder: No instance starts with a different folder in place of a volume
 *    that has been used, unless an operator has accepted the loss of that volume.
 */
import { splitLevel } from '../../core/base/ids.ts';
import type { KnownVolume, VolumeReport } from '../../core/model/messages/volume-ids.ts';

export interface VolumeOnDisk {
  /** The id stored beside the folder, or null if there is none. */
  readonly id: string | null;
  /**
   * `replaced` means that the folder is empty and is not the one that was used, such as a bare
   * mount point. `other` means that it has files, but is not on the disk that had the volume.
   */
  readonly folder: 'present' | 'absent' | 'replaced' | 'other';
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
  known: readonly Omit<KnownVolume, 'name'>[],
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
  if (folder === 'other') return 'has files, but is not on the disk that had the volume';
  return id === null ? 'has no id file next to it' : 'belongs to another volume';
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
