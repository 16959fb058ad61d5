/**
 * The free space of a file system, which is zero once either its blocks or its inodes have run out.
 */
import { limits } from './limits/limits.ts';

/** The fields of statfs(2). */
export interface FileSystemStats {
  readonly bsize: number;
  readonly blocks: number;
  readonly bavail: number;
  readonly files: number;
  readonly ffree: number;
}

/**
 * Returns the free space in bytes, or infinity if the file system reports no size, as in some
 * sandboxes.
 */
export function freeBytesOf({ bavail, blocks, bsize, ffree, files }: FileSystemStats): number {
  if (blocks === 0) return Number.POSITIVE_INFINITY;
  // File systems that allocate inodes on demand, such as Btrfs, report a total of 0.
  return files > 0 && ffree < limits.freeInodesMin ? 0 : bavail * bsize;
}
