/** Reads and copies parts of a file that another process appends to. */
import { closeSync, constants, openSync, readSync, writeSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';

export const CHUNK_BYTES = 64 * 1024;
const PAGE_BYTES = 4 * 1024;
const TO_READ = constants.O_RDONLY | constants.O_NONBLOCK;
/** The maximum number of chunks that are copied synchronously. */
const LAST_ROUNDS = 8;

/** Positions in the source. */
export interface CopyProgress {
  from: number;
  end: number;
}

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

/**
 * Copies what was appended since the last copy, and returns the new end position. It is
 * synchronous, so that the instance writes as little as possible before the file is truncated.
 */
export function copyRest(source: number, target: number, { from, end }: CopyProgress): number {
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  let copiedTo = end;
  for (let round = 0; round < LAST_ROUNDS; round += 1) {
    const count = readSync(source, buffer, 0, buffer.length, copiedTo);
    if (count === 0) break;
    copiedTo += writeSync(target, buffer, 0, count, copiedTo - from);
  }
  return copiedTo;
}

/**
 * Copies about `maxBytes` at most to the start of `target`, because the writer can give `source`
 * any size at any time. Returns the position in `source` up to which it has copied.
 */
export async function copyRange(
  source: FileHandle,
  target: FileHandle,
  from: number,
  maxBytes: number,
): Promise<number> {
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  const { size } = await source.stat();
  let end = from;
  while (end < Math.min(size, from + maxBytes)) {
    const { bytesRead } = await source.read(buffer, 0, buffer.length, end);
    if (bytesRead === 0) break;
    await target.write(buffer, 0, bytesRead, end - from);
    end += bytesRead;
  }
  return end;
}
