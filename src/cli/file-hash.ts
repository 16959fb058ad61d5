/** The size and SHA-256 hash of a local file. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import type { BlobReference } from '../core/model/spec/artifact.ts';
import type { UploadGuard } from './upload-guard.ts';

/**
 * Computes a file's size and hash. With `guard`, rejects if the file contains one of the user's
 * tokens.
 */
export async function hashOf(
  path: string,
  guard?: UploadGuard,
): Promise<Pick<BlobReference, 'bytes' | 'sha256'>> {
  const hash = createHash('sha256');
  const file = createReadStream(path);
  await pipeline(guard?.withoutTokens(path, file) ?? file, hash);
  return { sha256: hash.digest('hex'), bytes: file.bytesRead };
}
