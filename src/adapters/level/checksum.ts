/** The checksums in LevelDB's files. */

/** Tables for processing four bytes at a time: table k is for a byte that is followed by k more. */
const TABLES = [0, 1, 2, 3].map(() => new Uint32Array(256)) as [
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
];
for (let byte = 0; byte < 256; byte += 1) {
  let crc = byte;
  for (const table of TABLES) {
    for (let bit = 0; bit < 8; bit += 1) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
    table[byte] = crc;
  }
}

/**
 * CRC-32C (RFC 3720, appendix B.4). Node's zlib only offers CRC-32, which has a different
 * polynomial.
 */
export function crc32c(bytes: Buffer, start: number, end: number): number {
  const [one, two, three, four] = TABLES;
  let crc = 0xffffffff;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    crc ^= bytes.readInt32LE(at);
    crc =
      (four[crc & 255] as number) ^
      (three[(crc >>> 8) & 255] as number) ^
      (two[(crc >>> 16) & 255] as number) ^
      (one[crc >>> 24] as number);
  }
  for (; at < end; at += 1)
    crc = (crc >>> 8) ^ (one[(crc ^ (bytes[at] as number)) & 255] as number);
  return ~crc >>> 0;
}

/**
 * Masks a checksum as LevelDB stores it: rotated, so that no checksum is computed over another
 * plain checksum.
 */
export function masked(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}
