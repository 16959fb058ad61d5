/**
 * Fills an empty folder with all of its first files or with none, even across a power cut. The
 * files are prepared in `FOLDER.filling`, and then replace the folder. A folder that a container
 * may have mounted must keep its inode, so the draft is committed as `FOLDER.filled` instead, and
 * its entries are moved. Node's errors are passed through unchanged.
 */
import { existsSync } from 'node:fs';
import { chmod, chown, lstat, mkdir, readdir, rename, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { KeyedQueue } from '../async/keyed-queue.ts';
import { hasFiles } from './has-files.ts';
import { removeFolder } from './remove-folder.ts';
import { syncFolder } from './replace-file.ts';
import { syncFileSystem } from './sync-files.ts';
import { systemCode } from './system-code.ts';

/** These errors mean that the folder is a mount point, a link, or belongs to another user. */
const UNFILLABLE = ['EBUSY', 'ENOTDIR', 'ENOTEMPTY', 'EXDEV', 'EACCES', 'EPERM'];

/** The services that share a volume start at the same time. */
const fills = new KeyedQueue();

export interface FillOptions {
  readonly mayBeMounted: boolean;
  /**
   * Writes the files into `draft`, whose owner and mode the folder gets, too. Resolves to false to
   * leave the folder as it is.
   */
  readonly write: (draft: string) => Promise<boolean>;
}

/** Does nothing if the folder has files. Resolves to false if it is not a plain folder. */
export function fillFolder(folder: string, { mayBeMounted, write }: FillOptions): Promise<boolean> {
  return fills.run(folder, async () => {
    await moveCommitted(folder);
    if (await hasFiles(folder)) return true;
    const scratch = `${folder}.filling`;
    await removeFolder(scratch);
    const draft = await createDraft(scratch);
    try {
      if (!(await write(draft))) return true;
      // A folder with empty files would never be filled again.
      await syncFileSystem(draft);
      if (await hasFiles(folder)) return true;
      if (!mayBeMounted) return await replace(folder, draft);
      await rename(draft, `${folder}.filled`);
      await syncFolder(dirname(folder));
      return await moveCommitted(folder);
    } finally {
      await removeFolder(scratch);
    }
  });
}

/**
 * A process can enter its volume's parent, and the draft gets any mode that an image chooses, so
 * root works inside a private folder. Another user could not move the draft out of that folder.
 */
async function createDraft(scratch: string): Promise<string> {
  const isRoot = process.geteuid?.() === 0;
  if (isRoot) await mkdir(scratch, 0o700);
  const draft = isRoot ? join(scratch, 'draft') : scratch;
  await mkdir(draft);
  return draft;
}

/** Completes a fill that was interrupted after its commit. Call this before the folder is used. */
export async function finishFill(folder: string): Promise<void> {
  await fills.run(folder, () => moveCommitted(folder));
}

/** Deletes what an interrupted fill has left beside the folder. */
export function discardFill(folder: string): Promise<void> {
  return fills.run(folder, async () => {
    for (const end of ['.filled', '.filling']) await removeFolder(folder + end);
  });
}

async function replace(folder: string, draft: string): Promise<boolean> {
  try {
    await rename(draft, folder);
  } catch (error) {
    if (!UNFILLABLE.includes(systemCode(error))) throw error;
    return false;
  }
  await syncFolder(dirname(folder));
  return true;
}

/** Returns false, and drops the commit, if the folder cannot take any of its files. */
async function moveCommitted(folder: string): Promise<boolean> {
  const [committed, draft] = [`${folder}.filled`, `${folder}.filling`];
  if (!existsSync(committed)) return true;
  let isMoved = true;
  try {
    await moveEntries(committed, folder);
  } catch (error) {
    // Once a file has moved, the commit stays, so that the next start continues with the rest.
    if (!UNFILLABLE.includes(systemCode(error)) || (await hasFiles(folder))) throw error;
    isMoved = false;
  }
  // End the commit in one durable step, so that no later start can apply a part of it again.
  await rename(committed, draft);
  await syncFolder(dirname(folder));
  await removeFolder(draft);
  return isMoved;
}

/** Uses only rename(2) inside `to`, which follows no link that a container has put there. */
async function moveEntries(from: string, to: string): Promise<void> {
  const within = (parent: string, name: Buffer) => Buffer.concat([Buffer.from(`${parent}/`), name]);
  for (const name of await readdir(from, { encoding: 'buffer' })) {
    const isTaken = await lstat(within(to, name)).catch(() => null);
    if (!isTaken) await rename(within(from, name), within(to, name));
  }
  const { gid, mode, uid } = await stat(from);
  await chown(to, uid, gid);
  await chmod(to, mode & 0o7777);
  await syncFolder(to);
}
