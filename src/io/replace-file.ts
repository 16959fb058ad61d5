/**
 * Replaces files atomically by writing a temporary file (the draft) in the same folder and renaming
 * it. Readers see either the old file or the new one, and a failed write leaves no draft behind.
 * Symbolic links at the path or the draft are never followed. Node's errors are passed through
 * unchanged.
 */
import {
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  ftruncateSync,
  openSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { open, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { systemCode } from './system-code.ts';

const OWNER_ONLY = 0o600;

export interface DraftOptions {
  /**
   * Set this if others write to the folder too. The draft then gets an unpredictable name. By
   * default its name is fixed, so that the next write cleans up after a crash.
   */
  readonly isSharedFolder?: boolean;
}

export interface ReplaceOptions extends DraftOptions {
  /** Default: 0o600. The umask applies. */
  readonly mode?: number;
  /**
   * Whether to sync the file and its folder. Defaults to true. If false, a power cut may leave the
   * file empty or stale.
   */
  readonly isDurable?: boolean;
}

/** Syncs the draft, renames it, and syncs the folder. The result then survives a power cut. */
export async function replaceFile(
  path: string,
  content: string | Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  options: ReplaceOptions = {},
): Promise<void> {
  const { mode = OWNER_ONLY, isDurable = true } = options;
  const write = async (draft: string): Promise<void> => {
    const file = await open(draft, 'wx', mode);
    try {
      await writeFile(file, content);
      if (isDurable) await file.sync();
    } finally {
      await file.close();
    }
  };
  await replaceWith(path, write, options);
  if (isDurable) await syncFolder(dirname(path));
}

/**
 * Replaces `path` with the file or link that `create` makes at `draft`, without syncing. If
 * `create` fails with `EEXIST` because an interrupted write left a draft behind, the draft is
 * removed and `create` is retried once.
 */
export async function replaceWith(
  path: string,
  create: (draft: string) => Promise<unknown>,
  options: DraftOptions = {},
): Promise<void> {
  const draft = draftPath(path, options);
  try {
    await create(draft).catch(async (error: unknown) => {
      if (systemCode(error) !== 'EEXIST') throw error;
      await rm(draft);
      await create(draft);
    });
    await rename(draft, path);
  } catch (error) {
    await rm(draft, { force: true }).catch(() => undefined); // the first error is the cause
    throw error;
  }
}

export interface ReplaceSyncOptions extends DraftOptions {
  /** The exact mode, whatever the umask is. Default: 0o600, less the umask. */
  readonly mode?: number;
  readonly owner?: { readonly uid: number; readonly gid: number } | null;
}

/** The blocking form of `replaceFile`. It never syncs, which would stall the event loop. */
export function replaceFileSync(
  path: string,
  content: string | Uint8Array,
  options: ReplaceSyncOptions = {},
): void {
  const { mode, owner } = options;
  const write = (draft: string): void => {
    const file = openSync(draft, 'wx', OWNER_ONLY);
    try {
      writeFileSync(file, content);
      if (mode !== undefined) fchmodSync(file, mode);
      if (owner) fchownSync(file, owner.uid, owner.gid);
    } finally {
      closeSync(file);
    }
  };
  replaceWithSync(path, write, options);
}

/**
 * Like `replaceFileSync`, but on a full disk it overwrites the old file, whose blocks are already
 * allocated. That is not atomic, so readers must tolerate a torn file.
 */
export function replaceOrOverwriteSync(
  path: string,
  content: string,
  options: ReplaceSyncOptions = {},
): void {
  try {
    replaceFileSync(path, content, options);
  } catch (error) {
    if (!['ENOSPC', 'EDQUOT'].includes(systemCode(error)) || !existsSync(path)) throw error;
    const file = openSync(path, constants.O_WRONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    try {
      writeFileSync(file, content);
      ftruncateSync(file, Buffer.byteLength(content));
    } finally {
      closeSync(file);
    }
  }
}

/** The blocking form of `replaceWith`. */
export function replaceWithSync(
  path: string,
  create: (draft: string) => void,
  options: DraftOptions = {},
): void {
  const draft = draftPath(path, options);
  try {
    try {
      create(draft);
    } catch (error) {
      if (systemCode(error) !== 'EEXIST') throw error;
      rmSync(draft);
      create(draft);
    }
    renameSync(draft, path);
  } catch (error) {
    try {
      rmSync(draft, { force: true });
    } catch {
      // Ignore clean-up failures, so that the original error is reported.
    }
    throw error;
  }
}

/** Makes the creation, renaming or removal of the folder's entries durable. */
export async function syncFolder(folder: string): Promise<void> {
  if (process.platform === 'win32') return; // syncing a folder fails there with EPERM
  const handle = await open(folder, 'r');
  await handle.sync().finally(() => handle.close());
}

/** The name of the draft that an interrupted write of the file `name` leaves behind. */
export function draftName(name: string): string {
  return `.${name}.new`;
}

function draftPath(path: string, { isSharedFolder }: DraftOptions): string {
  // The global `crypto` loads on first use, which keeps it out of the launcher.
  const name = isSharedFolder ? `.tendril-${crypto.randomUUID()}` : draftName(basename(path));
  return join(dirname(path), name);
}
