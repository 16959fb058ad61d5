/** Places a stored file at a second path, for the blob store and for the folders of instances. */
import { constants } from 'node:fs';
import { copyFile, link, open } from 'node:fs/promises';
import { systemCode } from './system-code.ts';

/**
 * Hard-links `source` to `target`, or copies it if the file has reached the link limit (65,000 on
 * ext4). That can happen because all teams share the same blob files. A copy is synced, so that its
 * content survives a power cut like that of a link.
 */
export async function linkOrCopy(source: string, target: string): Promise<void> {
  try {
    await link(source, target);
  } catch (error) {
    if (systemCode(error) !== 'EMLINK') throw error;
    await copyFile(source, target, constants.COPYFILE_FICLONE);
    const copy = await open(target, 'r');
    await copy.sync().finally(() => copy.close());
  }
}
