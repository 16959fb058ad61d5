import { open } from 'node:fs/promises';

/** The largest block of a Linux file system. */
const BLOCK_BYTES_MAX = 64 * 1024;

/**
 * Removes the zeros from the end of a partial download. After a power cut, ext4 can have recorded
 * a size up to the end of the file's last block, but not the bytes. Continuing behind those zeros
 * would spoil the whole download, whereas real zeros are merely fetched again. Never rejects.
 */
export async function trimZeroTail(path: string): Promise<void> {
  try {
    const file = await open(path, 'r+');
    try {
      const { size } = await file.stat();
      const from = Math.max(0, size - BLOCK_BYTES_MAX);
      const { buffer } = await file.read({ buffer: Buffer.alloc(size - from), position: from });
      const kept = from + buffer.findLastIndex((byte) => byte !== 0) + 1;
      if (kept < size) await file.truncate(kept);
    } finally {
      await file.close();
    }
  } catch {
    // The hash of the complete file still reveals any damage.
  }
}
