import { randomBytes } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { mkdir, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { freeBytesOf } from '../../../../core/base/free-space.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { artifactLimits } from '../../core/limits.ts';
import { codedBlobError } from './blob-errors.ts';

const CHECKED_BYTES = 8 * 1024 * 1024;

/** Buffers an upload in a file while `action` reads it. Rejects with a `CodedError`. */
export async function withUpload<T>(
  directory: string,
  arriving: AsyncIterable<Uint8Array>,
  action: (read: () => AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  const path = join(directory, randomBytes(9).toString('base64url'));
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await pipeline(withinFreeSpace(directory, arriving), createWriteStream(path, { mode: 0o600 }));
    return await action(() => createReadStream(path));
  } catch (error) {
    throw error instanceof CodedError ? error : codedBlobError(error);
  } finally {
    await rm(path, { force: true });
  }
}

async function* withinFreeSpace(
  directory: string,
  arriving: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  let uncheckedBytes = CHECKED_BYTES;
  for await (const chunk of arriving) {
    uncheckedBytes += chunk.length;
    if (uncheckedBytes >= CHECKED_BYTES) {
      uncheckedBytes = 0;
      if (freeBytesOf(await statfs(directory)) < artifactLimits.diskReserveBytes)
        throw new CodedError('disk_full', 'not enough space for an object that a program uploaded');
    }
    yield chunk;
  }
}
