import { randomUUID } from 'node:crypto';
import { constants, existsSync } from 'node:fs';
import { chmod, open, opendir, rename, rmdir, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { ioErrorCode } from './io-errors.ts';

/** File names are bytes and not always valid text. This encoding preserves them. */
const ENCODING = 'latin1';

/**
 * Removes one of tendril's folders with everything that a service has put there. Subfolders are
 * moved to the top before their files are removed, so that no path is too long for the kernel, and
 * no path leads through a folder that the service's user could replace with a link to other users'
 * files.
 *
 * However many files there are, only the few most recently read names are held in memory, and each
 * removal happens in Node's thread pool.
 */
export async function removeFolder(folder: string): Promise<void> {
  if (!existsSync(folder)) return;
  await emptyFolder(folder);
  await rmdir(folder);
}

/** Like `removeFolder`, but keeps the folder itself, which may be a mount point or a link. */
export async function emptyFolder(folder: string): Promise<void> {
  await forEachEntry(`${folder}/`, async (path) => {
    if (await removeFile(path)) return;
    for (let next: Buffer | string | null = path; next !== null; )
      next = await removeSubfolder(next, folder);
  });
}

/**
 * Moves the folder's own subfolders to `top`, and returns the new path of one of them, if there are
 * any.
 */
async function removeSubfolder(path: Buffer | string, top: string): Promise<string | null> {
  let moved: string | null = null;
  const handle = await open(path, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    await forEachEntry(`/proc/self/fd/${handle.fd}/`, async (entry) => {
      if (await removeFile(entry)) return;
      moved = join(top, randomUUID());
      await rename(entry, moved);
    });
  } finally {
    await handle.close();
  }
  await rmdir(path);
  return moved;
}

/**
 * `take` must remove the entry from the folder. Entries that are added meanwhile are visited too.
 */
async function forEachEntry(folder: string, take: (path: Buffer) => Promise<void>): Promise<void> {
  const start = Buffer.from(folder);
  for (let isEmpty = false; !isEmpty; ) {
    isEmpty = true;
    for await (const { name } of await opendir(folder, { encoding: ENCODING })) {
      isEmpty = false;
      await take(Buffer.concat([start, Buffer.from(name, ENCODING)]));
    }
  }
}

/** Returns false for a folder, after making sure that its owner can modify it. */
async function removeFile(path: Buffer): Promise<boolean> {
  try {
    await unlink(path);
    return true;
  } catch (error) {
    if (ioErrorCode(error) !== 'EISDIR') throw error;
    // The service may have made its folder read-only. Root needs no permission, and chmod would
    // follow a link.
    if (process.geteuid?.() !== 0) await chmod(path, 0o700);
    return false;
  }
}
