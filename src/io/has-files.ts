/** Distinguishes a folder that contains data from an empty one, such as a new file system. */
import type { Dirent } from 'node:fs';
import { opendir } from 'node:fs/promises';
import { systemCode } from './system-code.ts';

/**
 * Whether the folder contains anything other than `lost+found`. A missing folder counts as empty,
 * and one that this user may not read as non-empty. Other errors are rethrown unchanged.
 */
export async function hasFiles(
  folder: string,
  counts = (_entry: Dirent) => true,
): Promise<boolean> {
  try {
    for await (const entry of await opendir(folder))
      if (entry.name !== 'lost+found' && counts(entry)) return true;
    return false;
  } catch (error) {
    const code = systemCode(error);
    if (code !== 'EACCES' && code !== 'ENOENT') throw error;
    return code === 'EACCES';
  }
}
