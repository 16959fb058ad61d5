/** Reads a layer or an archive, whether it is compressed with gzip, with zstd or not at all. */
import { createHash } from 'node:crypto';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { CodedError } from '../../../core/model/errors.ts';
import type { FileBlob } from '../../../core/model/spec/artifact.ts';
import { imageLimits } from '../core/limits.ts';
import { decodeZstd, isZstd } from './zstd.ts';

const MAGIC_BYTES = 4;

/** Throws `image_invalid` if the data is damaged, or is a decompression bomb. */
export async function* decompress(
  source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  what: string,
): AsyncGenerator<Buffer> {
  let readBytes = 0;
  const chunks = (async function* () {
    for await (const chunk of source) {
      readBytes += chunk.length;
      yield Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    }
  })();
  let head = Buffer.alloc(0);
  while (head.length < MAGIC_BYTES) {
    const { value } = await chunks.next();
    if (!value) break;
    head = Buffer.concat([head, value]);
  }
  const all = (async function* () {
    yield head;
    yield* chunks;
  })();
  let bytes = 0;
  try {
    for await (const chunk of decode(head, all)) {
      bytes += chunk.length;
      if (bytes > Math.max(imageLimits.layerExpansionBytes, readBytes * imageLimits.layerExpansion))
        throw new Error(`expands to more than ${imageLimits.layerExpansion} times its size`);
      yield chunk;
    }
  } catch (error) {
    if (error instanceof CodedError || !(error instanceof Error)) throw error;
    throw new CodedError('image_invalid', `${what}: ${error.message}`, [], error);
  } finally {
    await chunks.return();
  }
}

function decode(head: Buffer, all: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  if (head.toString('hex', 0, 3) === '1f8b08')
    return pipeline(all, createGunzip({ chunkSize: 256 * 1024 }), () => undefined);
  return isZstd(head) ? decodeZstd(all) : all;
}

export async function measureBlob(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<FileBlob> {
  const hash = createHash('sha256');
  let bytes = 0;
  for await (const chunk of chunks) {
    hash.update(chunk);
    bytes += chunk.length;
  }
  return { sha256: hash.digest('hex'), bytes };
}
