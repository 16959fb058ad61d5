/** Zstandard (RFC 8878) with a raw dictionary, off the event loop. */
import { promisify } from 'node:util';
import { constants, zstdCompress, zstdDecompress } from 'node:zlib';

const MAGIC = 0xfd2fb528;
const CHUNK_BYTES = 256 * 1024;

export function compress(
  input: Uint8Array,
  dictionary: Uint8Array,
  level: number,
): Promise<Uint8Array> {
  return promisify(zstdCompress)(input, {
    dictionary,
    chunkSize: CHUNK_BYTES,
    pledgedSrcSize: input.length,
    params: { [constants.ZSTD_c_compressionLevel]: level },
  });
}

/** Rejects unless the frame declares and contains exactly `bytes`, so a bomb allocates nothing. */
export async function decompress(
  input: Buffer,
  dictionary: Uint8Array,
  bytes: number,
): Promise<Uint8Array> {
  if (readContentSize(input) !== bytes) throw new Error('the zstd frame declares the wrong size');
  const options = { dictionary, chunkSize: CHUNK_BYTES, maxOutputLength: bytes };
  const output = await promisify(zstdDecompress)(input, options);
  if (output.length !== bytes) throw new Error('the zstd frame is incomplete');
  return output;
}

/** Section 3.1.1.1. Returns null for a frame with a dictionary id, or without a 32-bit size. */
function readContentSize(frame: Buffer): number | null {
  const descriptor = frame.readUInt8(4);
  if (frame.readUInt32LE(0) !== MAGIC || descriptor & 3) return null;
  const isSingleSegment = (descriptor & 0x20) !== 0;
  const width = [Number(isSingleSegment), 2, 4][descriptor >> 6];
  if (!width) return null;
  return frame.readUIntLE(isSingleSegment ? 5 : 6, width) + (width === 2 ? 256 : 0);
}
