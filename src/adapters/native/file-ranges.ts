/** Reads and copies parts of a file that another process appends to. */
import { constants, readSync, writeSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';

export const CHUNK_BYTES = 64 * 1024;
/** How many chunks are copied synchronously at most. */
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
  let file: FileHandle;
  try {
    file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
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
 * Synchronous, so that the instance writes as little as possible before the file is emptied.
 * Returns the new end.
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

/** Copies to the start of `target`. Returns the position in `source` up to which it has copied. */
export async function copyRange(
  source: FileHandle,
  target: FileHandle,
  from: number,
): Promise<number> {
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  const { size } = await source.stat();
  let end = from;
  while (end < size) {
    const { bytesRead } = await source.read(buffer, 0, buffer.length, end);
    if (bytesRead === 0) break;
    await target.write(buffer, 0, bytesRead, end - from);
    end += bytesRead;
  }
  return end;
}
