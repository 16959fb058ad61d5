/**
 * Decides whether a host folder still has its data. The node may not put an id into the folder, so
 * it remembers where the folder was when it last had files (ADR 0030).
 *
 *  - volumes/no-substitute-host-folder: No instance starts with a host folder whose files were last
 *    seen at another location, unless an operator has accepted the loss.
 */

/**
 * Identifies where a folder is stored. Device numbers are not used, because a reboot can change
 * them.
 */
export interface FolderLocation {
  /** The folder's path with all symbolic links resolved. */
  readonly realPath: string;
  /** The mount point of the file system that contains the folder. */
  readonly mountPoint: string;
  /** The folder of that file system that appears at the mount point. Usually `/`. */
  readonly mountRoot: string;
  /**
   * The creation time of `mountRoot`, which distinguishes one disk from another. Null if
   * unavailable.
   */
  readonly createdAtNs: string | null;
  /**
   * The folder's inode number and creation time, or null if unavailable. A match proves that this
   * is the same folder. A mismatch proves nothing, because FAT renumbers inodes with each mount.
   */
  readonly folderId: string | null;
}

export type HostFolderOnDisk =
  | {
      readonly content: 'files' | 'empty';
      readonly location: FolderLocation;
      /** Whether the file system is expected to be empty after a reboot. */
      readonly isVolatile: boolean;
    }
  | { readonly content: 'absent' }
  /** The node cannot inspect the folder. The container engine may still be able to mount it. */
  | { readonly content: 'unknown' };

export interface HostFolderVerdict {
  /**
   * The location to remember for the next check, or undefined if the folder has no data to protect.
   */
  readonly filesAt: FolderLocation | undefined;
  /**
   * The problem, worded to follow the path in a message, such as `is gone`. Null if an instance may
   * start.
   */
  readonly problem: string | null;
}

/**
 * Checks whether a host folder has lost its data. `filesAt` comes from the previous verdict for the
 * same folder. With `mustExist`, even a folder that was empty may not disappear.
 */
export function checkHostFolder(
  disk: HostFolderOnDisk,
  filesAt: FolderLocation | undefined,
  mustExist = false,
): HostFolderVerdict {
  if (disk.content === 'unknown') return { filesAt, problem: null };
  if (disk.content === 'absent')
    return { filesAt, problem: filesAt || mustExist ? 'is gone' : null };
  // Files at another location are no evidence of the data: they may be stray files or an old copy
  // below a mount point. Only an operator can tell them from a restored backup.
  const change = filesAt ? describeChange(filesAt, disk.location) : null;
  if (change !== null) {
    const found = disk.content === 'empty' ? 'is empty, and' : 'is a different folder now:';
    return { filesAt, problem: `${found} ${change}` };
  }
  if (disk.content === 'empty' && filesAt?.folderId && filesAt.folderId !== disk.location.folderId)
    return { filesAt, problem: 'was replaced by an empty folder' };
  // A folder that was emptied in place is not treated as lost, because it may be a spool.
  const hasData = disk.content === 'files' && !disk.isVolatile;
  return { filesAt: hasData ? disk.location : undefined, problem: null };
}

/** Whether the folder exists, and is expected to exist after a reboot. */
export function isPersistent(disk: HostFolderOnDisk): boolean {
  return 'location' in disk && !disk.isVolatile;
}

/**
 * Whether a volume's folder is not the one that was used at `before`, although it has files.
 * `idAt` is the location of its id file. An id on the same file system vouches for a restored or
 * moved copy, unless a mount has disappeared and may have uncovered an old copy.
 */
export function isOtherVolumeFolder(
  before: FolderLocation,
  now: FolderLocation,
  idAt: FolderLocation,
): boolean {
  if (describeChange(before, now) === null) return false;
  return isUnmounted(before, now) || idAt.mountPoint !== now.mountPoint;
}

function isUnmounted(before: FolderLocation, now: FolderLocation): boolean {
  return before.mountPoint.length > now.mountPoint.length;
}

function describeChange(before: FolderLocation, now: FolderLocation): string | null {
  if (before.folderId !== null && before.folderId === now.folderId) return null;
  if (before.realPath !== now.realPath) return `its files were in ${before.realPath}`;
  if (isUnmounted(before, now)) return `nothing is mounted at ${before.mountPoint}`;
  const isOtherDisk = before.createdAtNs !== null && before.createdAtNs !== now.createdAtNs;
  if (isOtherDisk || before.mountPoint !== now.mountPoint || before.mountRoot !== now.mountRoot)
    return `another file system is mounted at ${now.mountPoint}`;
  return null;
}
