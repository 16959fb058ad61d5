/** Reads parts of a file that another process appends to. */
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';

export const CHUNK_BYTES = 64 * 1024;
const PAGE_BYTES = 4 * 1024;
const TO_READ = constants.O_RDONLY | constants.O_NONBLOCK;

export async function readRange(
  path: string,
  position: number,
  length: number,
): Promise<Uint8Array> {
  if (length <= PAGE_BYTES) return readPage(path, position, length);
  let file: FileHandle;
  try {
    file = await open(path, TO_READ);
  } catch {
    return new Uint8Array(0);
  }
  try {
    const buffer = Buffer.allocUnsafe(length);
    const { bytesRead } = await file.read(buffer, 0, length, position);
    return buffer.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
}

/**
 * Reads up to `length` bytes at `position`. The read is synchronous, because for the output of a
 * short task the thread pool costs ten times as much as the read itself.
 */
function readPage(path: string, position: number, length: number): Uint8Array {
  let file: number;
  try {
    file = openSync(path, TO_READ);
  } catch {
    return new Uint8Array(0);
  }
  try {
    const buffer = Buffer.allocUnsafe(length);
    return buffer.subarray(0, readSync(file, buffer, 0, length, position));
  } finally {
    closeSync(file);
  }
}
