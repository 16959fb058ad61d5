import { randomUUID } from 'node:crypto';
import { constants, existsSync } from 'node:fs';
import { chmod, open, opendir, rename, rmdir, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { systemCode } from './system-code.ts';

/**
 * The encoding for file names. They are arbitrary bytes and not always valid UTF-8, and latin1
 * preserves every byte.
 */
const ENCODING = 'latin1';

/**
 * How long a starting node waits for leftover folders to be removed. A service decides how many
 * files its folder has, and another one can keep adding to them through an open descriptor.
 */
export const LEFTOVER_WAIT_MS = 5_000;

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
  if (!existsSync(folder) || (await removeIfEmpty(folder))) return;
  await emptyFolder(folder);
  await rmdir(folder);
}

/** Like `removeFolder`, but keeps the folder itself, which may be a mount point or a link. */
export async function emptyFolder(folder: string): Promise<void> {
  await forEachEntry(`${folder}/`, async (path) => {
    if (await removeFile(path)) return;
    for (let next: Buffer | string | null = path; next !== null;)
      next = await removeSubfolder(next, folder);
  });
}

/**
 * Removes a folder by deleting its files and moving its subfolders to `top`. Returns the new path
 * of one moved subfolder, or null if there were none.
 */
async function removeSubfolder(path: Buffer | string, top: string): Promise<string | null> {
  let moved: string | null = null;
  const handle = await open(path, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    // Keeps a process that has the folder open from refilling it. This fails without root.
    await handle
      .chown(0, 0)
      .then(() => handle.chmod(0o700))
      .catch(() => undefined);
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
 * Calls `take` for each entry of the folder, including entries that are added meanwhile. `take`
 * must remove the entry.
 */
async function forEachEntry(folder: string, take: (path: Buffer) => Promise<void>): Promise<void> {
  const start = Buffer.from(folder);
  for (let isEmpty = false; !isEmpty;) {
    isEmpty = true;
    for await (const { name } of await opendir(folder, { encoding: ENCODING })) {
      isEmpty = false;
      await take(Buffer.concat([start, Buffer.from(name, ENCODING)]));
    }
  }
}

/**
 * Deletes a file. If `path` is a folder, makes sure that its owner can modify it and returns false
 * instead.
 */
async function removeFile(path: Buffer): Promise<boolean> {
  try {
    await unlink(path);
    return true;
  } catch (error) {
    if (systemCode(error) !== 'EISDIR') throw error;
    // The service may have made its folder read-only. Skip this as root, which needs no permission
    // and must not let chmod follow a link.
    if (process.geteuid?.() === 0) return false;
    if (await removeIfEmpty(path)) return true;
    await chmod(path, 0o700);
    return false;
  }
}

/** Works even if the folder is unreadable, as when an engine has given it to a database's user. */
function removeIfEmpty(folder: Buffer | string): Promise<boolean> {
  return rmdir(folder).then(
    () => true,
    () => false,
  );
}
