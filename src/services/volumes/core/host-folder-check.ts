/**
 * Decides whether a host folder still has its data. The node may not put an id into the folder, so
 * it remembers where the folder was when it last had files (ADR 0057).
 *
 *  - volumes/no-empty-host-folder: No instance starts with an empty host folder whose files were
 *    last seen at another location, unless an operator has accepted the loss.
 */

/**
 * Identifies where a folder is stored. Device and inode numbers are not used, because a reboot can
 * change both.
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
}

export type HostFolderOnDisk =
  /**
   * `volatile` means that the folder has files, but on a file system that is expected to be empty
   * after a reboot.
   */
  | { readonly content: 'files' | 'volatile' | 'empty'; readonly location: FolderLocation }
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
 * same folder.
 */
export function checkHostFolder(
  disk: HostFolderOnDisk,
  filesAt: FolderLocation | undefined,
): HostFolderVerdict {
  // Accept a folder with files wherever it is stored, because an operator may have restored or
  // moved them.
  if (disk.content === 'files') return { filesAt: disk.location, problem: null };
  if (filesAt === undefined || disk.content === 'unknown') return { filesAt, problem: null };
  if (disk.content === 'absent') return { filesAt, problem: 'is gone' };
  if (disk.content === 'volatile') return { filesAt: undefined, problem: null };
  const change = describeChange(filesAt, disk.location);
  // A folder that was emptied in place is not treated as lost, because it may be a spool, a cache
  // or a database that was reset.
  if (change === null) return { filesAt: undefined, problem: null };
  return { filesAt, problem: `is empty, and ${change}` };
}

function describeChange(before: FolderLocation, now: FolderLocation): string | null {
  if (before.realPath !== now.realPath) return `its files were in ${before.realPath}`;
  if (before.mountPoint.length > now.mountPoint.length)
    return `nothing is mounted at ${before.mountPoint}`;
  const isOtherDisk = before.createdAtNs !== null && before.createdAtNs !== now.createdAtNs;
  if (isOtherDisk || before.mountPoint !== now.mountPoint || before.mountRoot !== now.mountRoot)
    return `another file system is mounted at ${now.mountPoint}`;
  return null;
}
