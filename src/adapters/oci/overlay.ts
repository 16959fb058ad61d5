/** Mounts an overlay file system with mount(2), because spawning mount(8) slows every start. */
import { closeSync, openSync } from 'node:fs';
import { promisify } from 'node:util';
import koffi from 'koffi';
import { CodedError } from '../../core/model/errors.ts';
import { systemCode } from '../../io/system-code.ts';
import { kernelError } from './networks/namespaces.ts';

const mount = koffi.load(null).func('int mount(str, str, str, unsigned long, str)');
const MS_NODEV = 4;

/**
 * `layers` has the lowest first. `writable` contains the folders `upper` and `work`. Without it,
 * the overlay is read-only, and the empty `target` is a layer too, because the kernel requires two.
 */
export async function mountOverlay(
  target: string,
  layers: readonly string[],
  writable?: string,
): Promise<void> {
  const opened: number[] = [];
  try {
    // The real paths may contain commas and colons, and all options must fit into one page.
    for (const folder of [writable ?? target, ...layers.toReversed()])
      opened.push(openSync(folder, 'r'));
    const [top, ...lower] = opened.map((fd) => `/proc/self/fd/${fd}`);
    const rest = writable ? `,upperdir=${top}/upper,workdir=${top}/work` : `:${top}`;
    const options = `index=off,lowerdir=${lower.join(':')}${rest}`;
    const words = ['overlay', target, 'overlay', MS_NODEV, options];
    // A failed call is repeated on this thread, because each thread has its own errno.
    if ((await promisify(mount.async.bind(mount, ...words))()) === 0 || mount(...words) === 0)
      return;
    const error = kernelError('cannot mount overlayfs on the data directory');
    throw new CodedError(
      systemCode(error) === 'ENOSPC' ? 'disk_full' : 'runtime_failed',
      error.message,
    );
  } finally {
    for (const fd of opened) closeSync(fd);
  }
}
