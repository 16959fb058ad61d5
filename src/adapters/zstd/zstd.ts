/**
 * Zstandard (RFC 8878) with a raw dictionary, off the event loop. It uses `node:zlib` where that
 * supports dictionaries, and WebAssembly elsewhere.
 */
import { randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { runInThread } from './wasm-thread.ts';

type Codec = (
  input: Uint8Array,
  options: object,
  done: (error: Error | null, output: Buffer) => void,
) => void;

const MAGIC = 0xfd2fb528;
/** Parameter numbers from zstd.h. */
const COMPRESSION_LEVEL = 100;
const CHUNK_BYTES = 256 * 1024;

const native = findNativeCodecs();

export async function compress(
  input: Uint8Array,
  dictionary: Uint8Array,
  level: number,
): Promise<Uint8Array> {
  if (!native) return runInThread({ input, dictionary, level });
  return native.compress(input, {
    dictionary,
    chunkSize: CHUNK_BYTES,
    pledgedSrcSize: input.length,
    params: { [COMPRESSION_LEVEL]: level },
  });
}

/** Rejects unless the frame declares and contains exactly `bytes`, so a bomb allocates nothing. */
export async function decompress(
  input: Buffer,
  dictionary: Uint8Array,
  bytes: number,
): Promise<Uint8Array> {
  if (readContentSize(input) !== bytes) throw new Error('the zstd frame declares the wrong size');
  const output = await (native
    ? native.decompress(input, { dictionary, chunkSize: CHUNK_BYTES, maxOutputLength: bytes })
    : runInThread({ input, dictionary }));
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

/** Some releases of Node have zstd, but silently ignore the dictionary. */
function findNativeCodecs() {
  const { zstdCompress, zstdCompressSync, zstdDecompress } = zlib as {
    zstdCompress?: Codec;
    zstdDecompress?: Codec;
    zstdCompressSync?: (input: Buffer, options: object) => Buffer;
  };
  if (!zstdCompress || !zstdCompressSync || !zstdDecompress) return null;
  const dictionary = randomBytes(256).fill(0, 0, 1);
  if (zstdCompressSync(dictionary, { dictionary }).length >= dictionary.length) return null;
  return { compress: promisify(zstdCompress), decompress: promisify(zstdDecompress) };
}
