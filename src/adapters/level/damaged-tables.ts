/**
 * Finds damaged tables before LevelDB reads them. LevelDB checks its manifest, but checks table
 * blocks only with `verify_checksums`, which classic-level does not offer. A damaged block then
 * fails a C++ assertion, which aborts the process without any hint about the disk.
 *
 * The format is described in LevelDB's doc/table_format.md: blocks, then two index blocks that list
 * the others, then a footer.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32c, masked } from './checksum.ts';

const TABLE = /^\d+\.(ldb|sst)$/;
const FOOTER_BYTES = 48;
const MAGIC = Buffer.from('57fb808b247547db', 'hex');
/** Each block is followed by its compression type and a checksum of both. */
const TRAILER_BYTES = 5;
const NOT_COMPRESSED = 0;
const SNAPPY = 1;

/** Names of the tables in `directory` that have a damaged block or no footer. */
export async function damagedTables(directory: string): Promise<readonly string[]> {
  const damaged: string[] = [];
  for (const name of await readdir(directory))
    if (TABLE.test(name) && !isIntact(await readFile(join(directory, name)))) damaged.push(name);
  return damaged;
}

function isIntact(table: Buffer): boolean {
  const footer = table.subarray(Math.max(0, table.length - FOOTER_BYTES));
  if (footer.length < FOOTER_BYTES || !footer.subarray(-MAGIC.length).equals(MAGIC)) return false;
  try {
    const handles = new BlockReader(footer);
    // First the block that lists the filters, then the one that lists the data.
    for (let count = 0; count < 2; count += 1)
      for (const listed of listedBlocks(contentOf(table, handles)))
        contentOf(table, new BlockReader(listed), false);
    return true;
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

/**
 * The content of the block that `handle` points to. Throws a RangeError if the block is damaged.
 */
function contentOf(table: Buffer, handle: BlockReader, isUsed = true): Buffer {
  const [offset, size] = [handle.varint(), handle.varint()];
  const end = offset + size;
  if (end + TRAILER_BYTES > table.length)
    throw new RangeError('a block extends past the end of the table');
  const [compression, checksum] = [table.readUInt8(end), table.readUInt32LE(end + 1)];
  if (masked(crc32c(table, offset, end + 1)) !== checksum)
    throw new RangeError('a block does not match its checksum');
  const content = table.subarray(offset, end);
  if (!isUsed || compression === NOT_COMPRESSED) return content;
  if (compression !== SNAPPY) throw new RangeError(`compression ${compression} is unknown`);
  return uncompress(content);
}

/** The values of an index block, each of which points to a block. */
function listedBlocks(index: Buffer): readonly Buffer[] {
  const restarts = index.readUInt32LE(index.length - 4);
  const reader = new BlockReader(index.subarray(0, index.length - 4 * (restarts + 1)));
  const values: Buffer[] = [];
  while (!reader.isAtEnd) {
    reader.varint(); // how much of the key before is shared
    const keyBytes = reader.varint();
    const valueBytes = reader.varint();
    reader.bytes(keyBytes);
    values.push(reader.bytes(valueBytes));
  }
  return values;
}

class BlockReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  byte(): number {
    this.#at += 1;
    return this.#bytes.readUInt8(this.#at - 1);
  }

  bytes(count: number): Buffer {
    if (this.#at + count > this.#bytes.length) throw new RangeError('a block is truncated');
    this.#at += count;
    return this.#bytes.subarray(this.#at - count, this.#at);
  }

  /** Seven bits per byte, least significant first. Offsets and sizes here stay far below 2^53. */
  varint(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.byte();
      value += (byte % 128) * scale;
      if (byte < 128) return value;
    }
  }
}

/**
 * Decompresses Snappy (format_description.txt), which consists of literals and copies of earlier
 * output.
 */
function uncompress(content: Buffer): Buffer {
  const reader = new BlockReader(content);
  const output = Buffer.alloc(reader.varint());
  let at = 0;
  while (!reader.isAtEnd) {
    const tag = reader.byte();
    const kind = tag & 3;
    if (kind === 0) {
      const short = tag >> 2;
      const length = (short < 60 ? short : reader.bytes(short - 59).readUIntLE(0, short - 59)) + 1;
      at += reader.bytes(length).copy(output, at);
      continue;
    }
    const length = kind === 1 ? ((tag >> 2) & 7) + 4 : (tag >> 2) + 1;
    const offset =
      kind === 1
        ? (tag >> 5) * 256 + reader.byte()
        : reader.bytes(kind === 2 ? 2 : 4).readUIntLE(0, kind === 2 ? 2 : 4);
    // Byte by byte, because a copy may overlap what it writes.
    for (const end = at + length; at < end; at += 1)
      output.writeUInt8(output.readUInt8(at - offset), at);
  }
  return output;
}
