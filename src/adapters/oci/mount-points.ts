/**
 * Finds where a container's mounts end up, given the links in its image and its volumes.
 *
 *  - oci/kernel-mounts-stay: Neither an image nor a volume replaces /proc, /sys, /dev or a standard
 *    device. The OCI runtime trusts these paths while it still has all of root's rights.
 */

import { closeSync } from 'node:fs';
import { CodedError } from '../../core/model/errors.ts';
import { isReserved, KERNEL_FOLDERS } from '../../core/model/spec/paths.ts';
import { describeReplacement, mayCoverReserved } from '../shared/containers/kernel-mounts.ts';
import { ContainerRoot } from './container-root.ts';

export interface BundleMount {
  readonly type: string;
  readonly source: string;
  readonly destination: string;
  readonly options: readonly string[];
}

/**
 * Returns the mounts with destinations that contain no links, which crun also needs for a dangling
 * /etc/resolv.conf. `hostTargets` are the mount points that the spec has chosen with host access.
 */
export function resolveMounts(
  root: string,
  mounts: readonly BundleMount[],
  hostTargets: readonly string[],
): BundleMount[] {
  const view = new ContainerRoot(root);
  // A new file system has no links, and hides the image's links.
  const hide = (Target: string) => view.add({ Source: '/dev/null', Target, ReadOnly: true });
  for (const folder of KERNEL_FOLDERS) {
    const { fd, path } = view.openFolder(folder); // once it exists, no upload can put a link there
    closeSync(fd);
    if (path !== folder)
      throw new CodedError('runtime_failed', `${folder} is a symbolic link in the image`);
    hide(folder);
  }
  // The mounts that hide these folders come first, or the runtime would follow the links in them.
  const rankOf = ({ destination }: BundleMount) => (KERNEL_FOLDERS.includes(destination) ? 0 : 1);
  return mounts
    .toSorted((a, b) => rankOf(a) - rankOf(b))
    .map((mount) => {
      const { destination: given, source, type } = mount;
      const destination = view.resolve(given);
      const isChosen = () =>
        destination === given &&
        (type === 'bind'
          ? hostTargets.includes(given) && mayCoverReserved(source, given)
          : type === 'proc' || !given.startsWith('/proc'));
      // After a missing folder, `..` can lead to a link that has not been followed.
      if ((isReserved(destination) || view.resolve(destination) !== destination) && !isChosen())
        throw new CodedError('runtime_failed', describeReplacement(given, destination));
      if (type === 'bind') view.add({ Source: source, Target: destination, ReadOnly: true });
      else hide(destination);
      return { ...mount, destination };
    });
}
