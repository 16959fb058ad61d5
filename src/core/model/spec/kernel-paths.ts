/**
 * The paths in a container that an OCI runtime trusts while it still has all of root's rights. With
 * a link in the place of /dev/null, for example, runc opens a kernel setting as stdout (ADR 0147).
 */

export const KERNEL_FOLDERS = ['/dev', '/proc', '/sys'];
const DEVICES = 'console core fd full null ptmx pts random stderr stdin stdout tty urandom zero';
const RESERVED_TREES = ['/proc', '/sys', ...DEVICES.split(' ').map((name) => `/dev/${name}`)];
/** A `VOLUME` of most images with systemd. */
export const CGROUP_FOLDER = '/sys/fs/cgroup';

export function isInReservedTree(path: string): boolean {
  return RESERVED_TREES.some((tree) => `${path}/`.startsWith(`${tree}/`));
}

/** Whether a mount at this path, which has no links, would replace what the runtime trusts. */
export function isReserved(path: string): boolean {
  return path !== CGROUP_FOLDER && (['/', '/dev'].includes(path) || isInReservedTree(path));
}
