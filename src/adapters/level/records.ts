/**
 * The keys of a replica's log in LevelDB. A key is a letter for its kind, followed by fixed-width
 * big-endian numbers, so that LevelDB keeps entries in log order.
 *
 *   f                   the format, as a string
 *   h                   the hard state: term, vote and commit index
 *   s                   the current snapshot: description, slot of its pieces, first log entry
 *   p <slot> <piece>    a piece of a snapshot, of limits.snapshotPieceBytes
 *   e <index>           an entry
 *
 * Every value starts with a CRC-32 of its key and content. LevelDB has checksums as well, but does
 * not verify them when it reads tables (`verify_checksums` is off and cannot be set). Including the
 * key also detects a record that is in the wrong place.
 */
import { crc32 } from 'node:zlib';

export const FORMAT_VERSION = 2;

const CHECKSUM_BYTES = 4;
/** Enough for 2^48 entries or snapshots, which a JavaScript number represents exactly. */
const INDEX_BYTES = 6;
const PIECE_BYTES = 4;

const ENTRY = 'e'.charCodeAt(0);
const PIECE = 'p'.charCodeAt(0);

export const FORMAT_KEY = Buffer.from('f');
export const HARD_KEY = Buffer.from('h');
export const SNAPSHOT_KEY = Buffer.from('s');
/** The ranges of all keys of a kind. */
export const ENTRY_RANGE = { gte: Buffer.of(ENTRY), lt: Buffer.of(ENTRY + 1) } as const;
export const PIECE_RANGE = { gte: Buffer.of(PIECE), lt: Buffer.of(PIECE + 1) } as const;

export function entryKey(index: number): Buffer {
  const key = Buffer.allocUnsafe(1 + INDEX_BYTES);
  key[0] = ENTRY;
  key.writeUIntBE(index, 1, INDEX_BYTES);
  return key;
}

export function pieceKey(slot: number, piece: number): Buffer {
  const key = Buffer.allocUnsafe(1 + INDEX_BYTES + PIECE_BYTES);
  key[0] = PIECE;
  key.writeUIntBE(slot, 1, INDEX_BYTES);
  key.writeUInt32BE(piece, 1 + INDEX_BYTES);
  return key;
}

/** The index in the key of an entry. Null for other keys. */
export function indexInEntryKey(key: Buffer): number | null {
  return key.length === 1 + INDEX_BYTES && key[0] === ENTRY ? key.readUIntBE(1, INDEX_BYTES) : null;
}

/** Joins the parts and puts their checksum in front. */
export function encodeValue(key: Buffer, ...parts: readonly Uint8Array[]): Buffer {
  const value = Buffer.allocUnsafe(
    parts.reduce((bytes, { length }) => bytes + length, CHECKSUM_BYTES),
  );
  let checksum = crc32(key);
  let at = CHECKSUM_BYTES;
  for (const part of parts) {
    checksum = crc32(part, checksum);
    value.set(part, at);
    at += part.length;
  }
  value.writeUInt32BE(checksum);
  return value;
}

/** Returns the content, or null if it does not match its checksum. */
export function decodeValue(key: Buffer, value: Buffer): Buffer | null {
  if (value.length < CHECKSUM_BYTES) return null;
  const content = value.subarray(CHECKSUM_BYTES);
  return value.readUInt32BE() === crc32(content, crc32(key)) ? content : null;
}
