/** Distinguishes a folder that contains data from an empty one, such as a new file system. */
import { opendir } from 'node:fs/promises';
import { systemCode } from './system-code.ts';

/**
 * Whether the folder contains anything other than `lost+found`. A missing folder counts as empty,
 * and one that this user may not read as non-empty. Other errors are rethrown unchanged.
 */
export async function hasFiles(folder: string): Promise<boolean> {
  try {
    for await (const { name } of await opendir(folder)) if (name !== 'lost+found') return true;
    return false;
  } catch (error) {
    const code = systemCode(error);
    if (code !== 'EACCES' && code !== 'ENOENT') throw error;
    return code === 'EACCES';
  }
}
