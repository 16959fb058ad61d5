/** Decodes a stream of Zstandard frames (RFC 8878, section 3.1). */
import { pipeline } from 'node:stream';
import { createZstdDecompress } from 'node:zlib';
import { ChunkReader } from '../../../formats/chunk-reader.ts';

const FRAME_MAGIC = 0xfd2fb528;
/** Its last four bits may have any value. */
const SKIPPABLE_MAGIC = 0x184d2a50;
const RLE_BLOCK = 1;

export function isZstd(head: Buffer): boolean {
  return head.length >= 4 && (head.readUInt32LE() === FRAME_MAGIC || isSkippable(head));
}

export function decodeZstd(source: AsyncIterable<Uint8Array>): AsyncIterable<Buffer> {
  const blocks = splitIntoBlocks(source);
  return pipeline(blocks, createZstdDecompress({ chunkSize: 256 * 1024 }), () => undefined);
}

function isSkippable(head: Buffer): boolean {
  return (head.readUInt32LE() & ~0xf) === SKIPPABLE_MAGIC;
}

/**
 * Yields the blocks of all frames with their headers, and leaves out skippable frames. Many
 * versions of Node stop when a frame ends inside a chunk (nodejs/node#64741), or accept a
 * truncated frame.
 */
async function* splitIntoBlocks(source: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  const reader = new ChunkReader(source, () => new Error('the zstd data is incomplete'));
  while (await reader.hasMore()) {
    const magic = await reader.take(4);
    if (!isZstd(magic)) throw new Error('the zstd data is damaged');
    if (isSkippable(magic)) {
      await reader.discard((await reader.take(4)).readUInt32LE());
      continue;
    }
    const descriptor = await reader.take(1);
    const flags = descriptor.readUInt8();
    const parts = [magic, descriptor, await reader.take(measureFrameHeader(flags))];
    for (let isLast = false; !isLast;) {
      const header = await reader.take(3);
      const fields = header.readUIntLE(0, 3);
      isLast = (fields & 1) === 1;
      const contentBytes = ((fields >> 1) & 3) === RLE_BLOCK ? 1 : fields >> 3;
      const checksumBytes = isLast && flags & 4 ? 4 : 0;
      parts.push(header, await reader.take(contentBytes + checksumBytes));
      yield Buffer.concat(parts.splice(0));
    }
  }
}

/** The bytes of the window descriptor, the dictionary id and the content size. */
function measureFrameHeader(flags: number): number {
  const isSingleSegment = (flags & 0x20) !== 0;
  const dictionaryBytes = (1 << (flags & 3)) >> 1;
  const sizeBytes = flags >> 6 === 0 ? Number(isSingleSegment) : 1 << (flags >> 6);
  return Number(!isSingleSegment) + dictionaryBytes + sizeBytes;
}
