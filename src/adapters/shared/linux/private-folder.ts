import { chmod, chown, lstat } from 'node:fs/promises';
import { ioErrorCode } from './io-errors.ts';

/**
 * Closes a folder to all other users, whatever owner and mode an archive has given it. This also
 * masks its ACL, and stops writes through descriptors that are already open. Follows a link.
 */
export async function makePrivate(folder: string): Promise<void> {
  if (process.geteuid?.() === 0 && (await lstat(`${folder}/`)).uid !== 0)
    await chown(folder, 0, 0).catch((error: unknown) => {
      // On NFS that squashes root, the chmod succeeds only for a folder that root has created.
      if (ioErrorCode(error) !== 'EPERM') throw error;
    });
  await chmod(folder, 0o700);
}
