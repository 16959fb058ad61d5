/** Places a stored file at a second path, for the blob store and for the folders of instances. */
import { constants } from 'node:fs';
import { copyFile, link } from 'node:fs/promises';

/**
 * A file can have only so many hard links, 65,000 on ext4, and all teams share the files of blobs.
 * So a file that has run out of links is copied.
 */
export async function linkOrCopy(source: string, target: string): Promise<void> {
  try {
    await link(source, target);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'EMLINK')) throw error;
    await copyFile(source, target, constants.COPYFILE_FICLONE);
  }
}
