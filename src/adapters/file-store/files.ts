/** Reads and writes the files of the data directory, and turns system errors into coded errors. */
import { mkdir, open, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import { replaceFile, syncFolder } from '../../io/replace-file.ts';
import { systemCode } from '../../io/system-code.ts';

const CODES: Readonly<Record<string, ErrorCode>> = {
  ENOSPC: 'disk_full',
  EDQUOT: 'disk_full',
  EFBIG: 'disk_full',
  EROFS: 'data_dir_read_only',
  EACCES: 'data_dir_read_only',
  EPERM: 'data_dir_read_only',
  ENOTDIR: 'data_dir_foreign',
  EEXIST: 'data_dir_foreign',
  EISDIR: 'data_dir_foreign',
  ENOENT: 'data_dir_foreign',
  EIO: 'data_dir_corrupt',
  EMFILE: 'unavailable',
  ENFILE: 'unavailable',
};

export function codedFileError(error: unknown): CodedError {
  if (error instanceof CodedError) return error;
  return new CodedError(
    CODES[systemCode(error)] ?? 'internal',
    error instanceof Error ? error.message : String(error),
    [],
    error,
  );
}

/**
 * Returns the content, or null if there is no such file. A file over `maxBytes` counts as damaged,
 * because tendril never writes one that large.
 */
export async function readWhole(path: string, maxBytes: number): Promise<Uint8Array | null> {
  try {
    const file = await open(path, 'r');
    try {
      const { size } = await file.stat();
      if (size > maxBytes)
        throw new CodedError(
          'data_dir_corrupt',
          `${path} has ${size} bytes, over the limit of ${maxBytes}`,
        );
      return await file.readFile();
    } finally {
      await file.close();
    }
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return null;
    throw codedFileError(error);
  }
}

/**
 * Replaces the file atomically and durably. Only the owner can read it, because documents contain
 * keys.
 */
export async function writeWhole(
  directory: string,
  name: string,
  content: Uint8Array,
): Promise<void> {
  try {
    await replaceFile(join(directory, name), content);
  } catch (error) {
    throw codedFileError(error);
  }
}

export async function removeFile(directory: string, name: string): Promise<void> {
  try {
    await rm(join(directory, name));
    await syncFolder(directory);
  } catch (error) {
    if (systemCode(error) !== 'ENOENT') throw codedFileError(error);
  }
}

/**
 * Creates the directory and its missing parents durably, with access for the owner only.
 * `directory` is absolute. Works one level at a time, because Node's `recursive` option reports
 * ENOENT for a read-only parent.
 */
export async function makePrivateDirectory(directory: string): Promise<void> {
  try {
    if (!(await makeOne(directory))) {
      await makePrivateDirectory(dirname(directory));
      // The parent exists now, so ENOENT has another cause: /proc, for example, accepts no
      // directories.
      await mkdir(directory, { mode: 0o700 }).catch((error: unknown) => {
        if (systemCode(error) !== 'ENOENT') throw error;
        throw new CodedError('data_dir_read_only', `cannot create ${directory}`, [], error);
      });
      await syncFolder(dirname(directory));
    }
  } catch (error) {
    throw codedFileError(error);
  }
}

/** Returns false if the parent directory is missing. */
async function makeOne(directory: string): Promise<boolean> {
  try {
    await mkdir(directory, { mode: 0o700 });
  } catch (error) {
    if (systemCode(error) === 'ENOENT' && dirname(directory) !== directory) return false;
    if (systemCode(error) === 'EEXIST' && (await isDirectory(directory))) return true;
    throw error;
  }
  await syncFolder(dirname(directory));
  return true;
}

function isDirectory(path: string): Promise<boolean> {
  return stat(path).then(
    (found) => found.isDirectory(),
    () => false,
  );
}
