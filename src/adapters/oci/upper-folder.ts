/**
 * Gives each run of a container a new top folder for its changes. A run can pass a descriptor of
 * its root to another container, which keeps the old overlay alive, and could replace /dev or /proc
 * through it during the next start (ADR 0038).
 *
 *  - oci/private-top-folder: No earlier mount can change the entries of a starting container's `/`.
 */
import { existsSync, mkdirSync } from 'node:fs';
import { chmod, chown, readdir, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { KERNEL_FOLDERS } from '../../core/model/spec/paths.ts';
import { removeFolder } from '../../io/remove-folder.ts';

/** Call this before unmounting, so that a crash in between cannot skip the replacement. */
export async function retireUpper(writable: string): Promise<void> {
  const upper = join(writable, 'upper');
  if (existsSync(upper)) await rename(upper, join(writable, 'retired'));
}

/** Provides the folders `upper` and `work`. Continues where a crash has interrupted it. */
export async function prepareUpper(writable: string): Promise<void> {
  const retired = join(writable, 'retired');
  const upper = join(writable, 'upper');
  const work = join(writable, 'work');
  const isRetired = existsSync(retired);
  if (isRetired) await removeFolder(work); // first, because that makes room on a full disk
  if (!existsSync(upper)) {
    // The folder's mode is that of the container's `/`, so it must be right from the beginning.
    const draft = join(writable, 'new');
    mkdirSync(draft, { recursive: true, mode: 0o700 }); // the async form turns ENOSPC into ENOENT
    await chmod(draft, 0o755);
    await rename(draft, upper);
  }
  if (isRetired) {
    const { gid, mode, uid } = await stat(retired);
    await chown(upper, uid, gid);
    await chmod(upper, mode);
    const within = (folder: string, name: Buffer) =>
      Buffer.concat([Buffer.from(`${folder}/`), name]);
    for (const name of await readdir(retired, { encoding: 'buffer' }))
      if (!KERNEL_FOLDERS.includes(`/${name}`))
        await rename(within(retired, name), within(upper, name));
    await removeFolder(retired);
  }
  mkdirSync(work, { recursive: true, mode: 0o700 });
}
