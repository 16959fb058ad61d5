/** Finds the folders that a snapshot cannot contain whole (backups/copy-is-elsewhere). */
import { isOnInnerMount, isWithin, overlaps } from '../../../core/model/spec/host-folders.ts';

const NETWORK_TYPE =
  /^(?:nfs4?|cifs|smb3|smbfs|9p|afs|ceph|davfs|lustre|autofs|fuse\.(?:sshfs|glusterfs|rclone|s3fs|gcsfuse|ceph-fuse|curlftpfs))$/;

interface MountedFileSystem {
  readonly point: string;
  readonly type: string;
}

/** `mounts` is in the order of the mount table, where a later entry hides an earlier one. */
export function isOnNetwork(path: string, mounts: readonly MountedFileSystem[]): boolean {
  const around = mounts.filter(({ point }) => point === '/' || isWithin(path, point));
  const innermost = around.toSorted((a, b) => a.point.length - b.point.length).at(-1);
  return NETWORK_TYPE.test(innermost?.type ?? '');
}

/**
 * Why a snapshot of `saved` lacks some files of `path`, or null if it has all. A snapshot ends at
 * each mount point. `unwanted` are the folders that need no backup.
 */
export function explainPartial(
  path: string,
  { saved, unwanted }: { readonly saved: readonly string[]; readonly unwanted: readonly string[] },
  mountPoints: readonly string[],
): string | null {
  const outer = saved.find((one) => one !== path && isOnInnerMount(path, one, mountPoints));
  if (outer) return `${path} is on another file system than ${outer}, which is also mounted`;
  const inner = mountPoints.find(
    (point) =>
      point.startsWith(`${path}/`) &&
      !unwanted.some((one) => isWithin(point, one) && isWithin(one, path)),
  );
  return inner ? `another file system is mounted inside it, at ${inner}` : null;
}

/** Why a host folder cannot be read at all, or null if it can. */
export function explainUnreadable(path: string, realPath: string, ownDirectory: string) {
  if (realPath !== path) return `${path} is behind a symbolic link; mount ${realPath} instead`;
  return overlaps(path, ownDirectory) ? `${path} overlaps the data directory of the node` : null;
}
