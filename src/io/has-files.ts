/** Tells a folder with data from an empty one, such as a new file system. */
import { opendir } from 'node:fs/promises';
import { systemCode } from './system-code.ts';

/**
 * `lost+found` does not count, and a folder that does not exist has no files. A folder that is
 * closed to this user counts as having some. Other errors are Node's own.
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
