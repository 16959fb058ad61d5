/** Tar archives: writes POSIX pax, and also reads the extensions of GNU tar. */
import { limits } from '../core/base/limits/limits.ts';
import { CodedError } from '../core/model/errors.ts';
import { ChunkReader } from './chunk-reader.ts';

export interface TarHeader {
  readonly path: string;
  /** `other` covers devices, pipes and entry types that this reader does not recognise. */
  readonly kind: 'file' | 'folder' | 'symlink' | 'hardlink' | 'other';
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly bytes: number;
  readonly modifiedMs: number;
  /** The target of a link. */
  readonly target: string;
  /**
   * The type and numbers of a device file, such as `c 1:3` or `b 8:0`. Only set when reading an
   * archive.
   */
  readonly device?: string;
}

export interface TarEntry extends TarHeader {
  /** Can be read until the next entry is requested. */
  readonly content: AsyncIterable<Uint8Array> | readonly Uint8Array[];
}

/** A header with everything that an image layer needs. Its strings have one character per byte. */
export interface RawTarHeader extends TarHeader {
  /** The type flag, such as `6` for a named pipe. */
  readonly type: string;
  /** The pax records, which include extended attributes and exact times. */
  readonly records: Readonly<Record<string, string>>;
}

export type RawTarEntry = RawTarHeader & TarEntry;

const BLOCK = 512;
const NAME_BYTES = 100;
const TYPES = { file: '0', hardlink: '1', symlink: '2', folder: '5', other: '6' } as const;
const KINDS: Readonly<Record<string, TarHeader['kind']>> = {
  '': 'file',
  '0': 'file',
  '7': 'file',
  '1': 'hardlink',
  '2': 'symlink',
  '5': 'folder',
};

const DEVICE_TYPES: Readonly<Record<string, string>> = { '3': 'c', '4': 'b' };

export const TAR_END: Uint8Array = Buffer.alloc(2 * BLOCK);

/** Splits a path into segments, omitting empty segments and `.`. */
export function segmentsOf(path: string): readonly string[] {
  return path.split('/').filter((segment) => segment !== '' && segment !== '.');
}

/**
 * Writes the entries as a tar archive. Content is only written for files: other tar readers ignore
 * the size of a folder or link, and would parse its content as extra entries that were never
 * validated.
 */
export async function* writeTar(entries: AsyncIterable<TarEntry>): AsyncGenerator<Uint8Array> {
  for await (const given of entries) {
    const entry = given.kind === 'file' ? given : { ...given, bytes: 0, content: [] };
    yield formatHeader(entry);
    yield* entry.content;
    yield paddingOf(entry.bytes);
  }
  yield TAR_END;
}

/**
 * Encodes an entry's header, preceded by a pax extended header if the path or link target is too
 * long.
 */
export function formatHeader(header: TarHeader): Buffer {
  const records = Object.entries({ path: header.path, linkpath: header.target })
    .filter(([, value]) => Buffer.byteLength(value) > NAME_BYTES)
    .map(([key, value]) => paxRecord(key, value));
  const own = formatBlock(header, TYPES[header.kind]);
  if (records.length === 0) return own;
  const pax = Buffer.from(records.join(''));
  const first = formatBlock({ ...header, path: 'pax', target: '', bytes: pax.length }, 'x');
  return Buffer.concat([first, pax, paddingOf(pax.length), own]);
}

/** Encodes a header whose path and link target are in pax records. Device numbers are always 0. */
export function formatRawHeader(header: RawTarHeader): Buffer {
  const { path, target, type } = header;
  const records = Object.entries({ ...header.records, path, ...(target && { linkpath: target }) });
  const lines = records.map(([key, value]) => paxRecord(key, value, 'latin1'));
  const pax = Buffer.from(lines.join(''), 'latin1');
  const unnamed = { ...header, path: 'pax', target: '' };
  const first = formatBlock({ ...unnamed, bytes: pax.length }, 'x');
  return Buffer.concat([first, pax, paddingOf(pax.length), formatBlock(unnamed, type)]);
}

export function paddingOf(bytes: number): Buffer {
  return Buffer.alloc((BLOCK - (bytes % BLOCK)) % BLOCK);
}

/**
 * Yields the entries of a tar archive, and consumes the source to its end. Rejects if the archive
 * is corrupt or truncated.
 */
export async function* readTar(archive: AsyncIterable<Uint8Array>): AsyncGenerator<TarEntry> {
  const decode = (raw: string) => Buffer.from(raw, 'latin1').toString();
  for await (const { type: _type, records: _records, ...entry } of readRawTar(archive))
    yield { ...entry, path: decode(entry.path), target: decode(entry.target) };
}

/** Like `readTar`, but preserves pax records, and names that are not valid UTF-8. */
export function readRawTar(archive: AsyncIterable<Uint8Array>): AsyncGenerator<RawTarEntry> {
  const incomplete = () => new CodedError('runtime_failed', 'the archive is incomplete');
  return readTarEntries(new ChunkReader(archive, incomplete));
}

/** Like `readRawTar`. When an entry is yielded, the reader is at the start of its content. */
export async function* readTarEntries(reader: ChunkReader): AsyncGenerator<RawTarEntry> {
  let extended: Partial<RawTarHeader> = {};
  for (let block = await reader.take(BLOCK); !isEnd(block); block = await reader.take(BLOCK)) {
    const type = textIn(block, 156, 1);
    const isExtension = /^[xgLK]$/.test(type);
    const header = { ...parseBlock(block, type), ...(!isExtension && extended) };
    if (!Number.isSafeInteger(header.bytes) || header.bytes < 0) throw damaged();
    const end = reader.position + header.bytes + paddingOf(header.bytes).length;
    if (!isExtension) {
      extended = {};
      yield { ...header, content: reader.pieces(header.bytes) };
    } else if (header.bytes > limits.tarHeaderBytes) throw damaged();
    else extended = { ...extended, ...parseExtension(type, await reader.take(header.bytes)) };
    await reader.discard(end - reader.position);
  }
  await reader.discardRest();
}

/**
 * Whether the block marks the end of the archive. An empty name is not enough to tell, because Go's
 * tar writer strips non-ASCII characters from the name field.
 */
function isEnd(block: Buffer): boolean {
  return block.every((byte) => byte === 0);
}

function damaged(): CodedError {
  return new CodedError('runtime_failed', 'the archive is damaged');
}

function formatBlock(header: TarHeader, type: string): Buffer {
  const block = Buffer.alloc(BLOCK);
  block.write(header.path, 0, NAME_BYTES);
  writeNumber(block, 100, 8, header.mode);
  writeNumber(block, 108, 8, header.uid);
  writeNumber(block, 116, 8, header.gid);
  writeNumber(block, 124, 12, header.bytes);
  writeNumber(block, 136, 12, Math.max(0, Math.floor(header.modifiedMs / 1000)));
  block.write(' '.repeat(8), 148); // the checksum is computed with blanks in its place
  block.write(type, 156);
  block.write(header.target, 157, NAME_BYTES);
  block.write('ustar\x0000', 257);
  const checksum = block.reduce((sum, byte) => sum + byte, 0);
  block.write(`${checksum.toString(8).padStart(6, '0')}\0 `, 148);
  return block;
}

function parseBlock(block: Buffer, type: string): RawTarHeader {
  // GNU tar stores other fields in place of the prefix, and has a space after `ustar`.
  const prefix = textIn(block, 257, 6) === 'ustar' ? textIn(block, 345, 155) : '';
  const device = DEVICE_TYPES[type];
  return {
    path: `${prefix && `${prefix}/`}${textIn(block, 0, NAME_BYTES)}`,
    type,
    records: {},
    kind: KINDS[type] ?? 'other',
    mode: numberIn(block, 100, 8),
    uid: numberIn(block, 108, 8),
    gid: numberIn(block, 116, 8),
    bytes: numberIn(block, 124, 12),
    modifiedMs: 1000 * numberIn(block, 136, 12),
    target: textIn(block, 157, NAME_BYTES),
    ...(device && { device: `${device} ${numberIn(block, 329, 8)}:${numberIn(block, 337, 8)}` }),
  };
}

function parseExtension(type: string, content: Buffer): Partial<RawTarHeader> {
  if (type === 'L') return { path: textIn(content, 0, content.length) };
  if (type === 'K') return { target: textIn(content, 0, content.length) };
  const found = new Map<string, string>();
  for (let at = 0; type === 'x' && at < content.length;) {
    const length = Number.parseInt(content.toString('latin1', at, at + 20), 10);
    const record = length > 0 ? content.toString('latin1', at, at + length) : '';
    const [, key, value = ''] = /^\d+ ([^=]+)=(.*)\n$/s.exec(record) ?? [];
    if (key === undefined) throw damaged();
    found.set(key, value);
    at += length;
  }
  const records = Object.fromEntries(found);
  const { path, linkpath, size, uid, gid } = records;
  return {
    records,
    ...(path && { path }),
    ...(linkpath && { target: linkpath }),
    ...(size && { bytes: Number(size) }),
    ...(uid && { uid: Number(uid) }),
    ...(gid && { gid: Number(gid) }),
  };
}

function textIn(block: Buffer, at: number, length: number): string {
  return block.toString('latin1', at, at + length).split('\0', 1)[0] ?? '';
}

/**
 * Parses a numeric header field. Fields are octal, except that values too large for octal are
 * binary with the top bit set.
 */
function numberIn(block: Buffer, at: number, length: number): number {
  if ((block[at] ?? 0) & 0x80) return block.readUIntBE(at + length - 6, 6);
  return Number.parseInt(textIn(block, at, length), 8) || 0;
}

function writeNumber(block: Buffer, at: number, length: number, value: number): void {
  const octal = value.toString(8).padStart(length - 1, '0');
  if (octal.length < length) block.write(octal, at);
  else block.fill(0x80, at, at + 1).writeUIntBE(value, at + length - 6, 6);
}

/** Formats a pax record as `LENGTH KEY=VALUE\n`, where the length includes its own digits. */
function paxRecord(key: string, value: string, encoding: BufferEncoding = 'utf8'): string {
  const rest = ` ${key}=${value}\n`;
  let length = Buffer.byteLength(rest, encoding);
  while (Buffer.byteLength(`${length}${rest}`, encoding) !== length)
    length = Buffer.byteLength(`${length}${rest}`, encoding);
  return `${length}${rest}`;
}
