/**
 * Opens the directory that holds all data of a node: creates it, locks it for this process, and
 * checks its format. Other modules define its content.
 */

import { constants } from 'node:fs';
import { access, readdir, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import * as z from 'zod/mini';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError } from '../../core/model/errors.ts';
import { draftName } from '../../io/replace-file.ts';
import { restoreFromSpare, updateSpare } from '../../ports/spare-copies.ts';
import { releaseLastPiece } from '../shared/disk-reserve.ts';
import { isLockedByOther, isLockFile, lockDirectory } from './directory-lock.ts';
import { codedFileError, makePrivateDirectory, readWhole, writeWhole } from './files.ts';
import { FileStore } from './store.ts';

/** Increase this for each change to stored files that an older version would misread. */
export const FORMAT_VERSION = 5;
/** The earliest format that `src/migrations/` converts. */
const OLDEST_FORMAT = 4;
/** `src/migrations/` imports this format too. It had no backups. */
export const IMPORTED_FORMAT = 2;
const FORMAT_FILE = 'format.json';
const FORMAT_FILE_BYTES = 4096;
/** Later versions may add fields. */
const formatSchema = z.looseObject({
  format: z.int().check(z.minimum(1)),
  isMigrating: z.optional(z.boolean()),
});
/**
 * The files that an unused directory may contain, left by an interrupted first start or created by
 * the file system.
 */
const NAMES_IN_UNUSED = [draftName(FORMAT_FILE), 'lost+found'];

export interface DataDirectory {
  /** An absolute path. */
  readonly path: string;
  /** The files that were damaged and have been restored. */
  readonly restored: readonly string[];
  /** The format in which the directory was found. */
  readonly format: number;
  /** `due`: the directory has an earlier format. `unfinished`: its migration was interrupted. */
  readonly migration: 'due' | 'unfinished' | null;
  /** Releases the lock, which also happens when the process exits. */
  release(): Promise<void>;
}

/**
 * Creates the directory if it is missing. Rejects, without changing anything, with data_dir_locked,
 * _format, _corrupt, _read_only, _shared (other users can write to it), _foreign (it has other
 * content) or disk_full.
 */
export async function openDataDirectory(directory: string): Promise<DataDirectory> {
  const path = resolve(directory);
  await makePrivateDirectory(path);
  await access(path, constants.R_OK | constants.W_OK | constants.X_OK).catch((error: unknown) => {
    throw codedFileError(error);
  });
  await checkOwner(path);
  const release = await lockDirectory(path).catch(async (error: unknown) => {
    if (!(error instanceof CodedError && error.code === 'disk_full')) throw error;
    // The lock needs an inode, which the lock of a crashed process or the reserve can provide.
    if (await isLockedByOther(path)) throw new CodedError('data_dir_locked', path);
    await releaseLastPiece(path);
    return lockDirectory(path);
  });
  try {
    const store = new FileStore(path);
    const check = (text: string) => formatSchema.parse(JSON.parse(text));
    const isRestored = await restoreFromSpare(store, FORMAT_FILE, check);
    const found = await checkFormat(path);
    await updateSpare(store, FORMAT_FILE);
    return { ...found, path, release, restored: isRestored ? [FORMAT_FILE] : [] };
  } catch (error) {
    await release();
    throw error;
  }
}

/**
 * Throws `data_dir_shared` if another user owns the directory or can write to it, because that user
 * could replace keys and settings, or plant them in advance.
 */
async function checkOwner(path: string): Promise<void> {
  const { uid, gid, mode } = await stat(path);
  const own = process.geteuid?.();
  if (own === undefined) return;
  if (uid !== own)
    throw new CodedError(
      'data_dir_shared',
      `${path} belongs to user ${uid}, but tendril runs as user ${own}`,
      [{ field: '', message: `change its owner: chown -R ${own} ${path}` }],
    );
  // Allow a group whose id equals the user's: such a group usually has no other members, and often
  // has write access to directories.
  const isForGroup = (mode & 0o020) !== 0 && gid !== uid;
  if ((mode & 0o002) !== 0 || isForGroup)
    throw new CodedError(
      'data_dir_shared',
      `${path} can be written by ${isForGroup ? `group ${gid}` : 'everybody'}`,
      [
        {
          field: '',
          message: `check that no other user has changed files there, then run: chmod 700 ${path}`,
        },
      ],
    );
}

async function checkFormat(path: string): Promise<Pick<DataDirectory, 'format' | 'migration'>> {
  const content = await readWhole(join(path, FORMAT_FILE), FORMAT_FILE_BYTES);
  if (content === null) {
    const others = (await readdir(path)).filter(
      (name) => !NAMES_IN_UNUSED.includes(name) && !isLockFile(name),
    );
    if (others.length > 0)
      throw new CodedError(
        'data_dir_foreign',
        `${path} contains ${others[0]} but no ${FORMAT_FILE}`,
      );
    await writeFormat(path);
    return { format: FORMAT_VERSION, migration: null };
  }
  const parsed = formatSchema.safeParse(parseJson(Buffer.from(content).toString()));
  if (!parsed.success)
    throw new CodedError('data_dir_corrupt', `${join(path, FORMAT_FILE)} cannot be read`);
  const { format, isMigrating } = parsed.data;
  if (!isReadableFormat(format) && format !== IMPORTED_FORMAT)
    throw new CodedError(
      'data_dir_format',
      `${path} has format ${format}, but this version of tendril reads only formats ${IMPORTED_FORMAT}, ${OLDEST_FORMAT} and ${FORMAT_VERSION}`,
    );
  return { format, migration: format < FORMAT_VERSION ? 'due' : isMigrating ? 'unfinished' : null };
}

export function isReadableFormat(format: number): boolean {
  return format >= OLDEST_FORMAT && format <= FORMAT_VERSION;
}

export async function writeFormat(path: string, more: { isMigrating?: true } = {}): Promise<void> {
  const text = `${JSON.stringify({ format: FORMAT_VERSION, ...more })}\n`;
  await writeWhole(path, FORMAT_FILE, Buffer.from(text));
  await updateSpare(new FileStore(path), FORMAT_FILE);
}
