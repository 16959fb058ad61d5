/**
 * Runs GNU tar in a chroot, with the machine's programs and libraries mounted read-only in a mount
 * namespace of its own.
 *
 *  - layers/confined-extraction: Whatever an archive contains, tar writes only inside its chroot.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { CodedError } from '../../../core/model/errors.ts';
import { requirePipes } from '../../../io/require-pipes.ts';
import { withoutFiles } from '../../shared/linux/close-files.ts';

const ERROR_CHARACTERS = 500;

/**
 * With `--absolute-names`, tar creates symbolic links in the order of the archive, as the filter
 * assumes, instead of at the end.
 */
const SCRIPT = `set -e
umask 022
mkdir layer
for name in bin lib lib64 usr; do
  [ -d "/$name" ] || continue
  mkdir "$name"
  mount -n -o bind,ro "/$name" "$name"
done
exec chroot . tar --extract --file=- --directory=/layer --absolute-names --numeric-owner \\
  --same-owner --same-permissions --xattrs '--xattrs-include=*' --warning=no-timestamp \\
  --ignore-zeros`;

/** Extracts an archive below the empty folder `root`, and returns the folder with its entries. */
export async function extractConfined(
  archive: AsyncIterable<Uint8Array>,
  root: string,
): Promise<string> {
  const [shell = '', ...closing] = withoutFiles();
  const words = ['unshare', '--mount', '--propagation', 'private', 'sh', '-c', SCRIPT];
  const tar = spawn(shell, [...closing, ...words], {
    cwd: root,
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' },
  });
  requirePipes(tar);
  let errors = '';
  tar.stderr.on('data', (chunk: Buffer) => {
    errors = `${errors}${chunk}`.slice(0, ERROR_CHARACTERS);
    // tar would continue after an error, and only warns if it cannot make a folder opaque.
    if (/^tar: .*\n/m.test(errors) || errors.length === ERROR_CHARACTERS) tar.kill('SIGKILL');
  });
  const [input, exit] = await Promise.allSettled([
    pipeline(archive, tar.stdin),
    once(tar, 'close'),
  ]);
  if (exit.status === 'rejected') throw exit.reason;
  if (input.status === 'rejected' && input.reason instanceof CodedError) throw input.reason;
  if (tar.exitCode !== 0 || /^tar: /m.test(errors)) {
    const isFull = /No space left|quota exceeded|Wrote only/.test(errors);
    const reason = errors.trim().replaceAll('\n', '; ') || 'tar was killed';
    throw new CodedError(
      isFull ? 'disk_full' : 'runtime_failed',
      `cannot unpack the image: ${reason}`,
    );
  }
  if (input.status === 'rejected') throw input.reason;
  return join(root, 'layer');
}
