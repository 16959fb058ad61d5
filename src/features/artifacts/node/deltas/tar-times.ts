/**
 * Separates the modification times from tar headers, so that a rebuilt archive equals its earlier
 * version wherever the files do. This is reversible for any bytes, whether they are a tar or not.
 */

export const TAR_BLOCK = 512;
const TIME_AT = 136;
const CHECKSUM_AT = 148;
const CHECKSUM_END = 156;
const MAGIC_AT = 257;

export function isTarHeader(data: Buffer, at = 0): boolean {
  return (
    at + TAR_BLOCK <= data.length &&
    data[at + MAGIC_AT] === 0x75 &&
    data.toString('latin1', at + MAGIC_AT, at + MAGIC_AT + 5) === 'ustar'
  );
}

/** Clears the times and the checksums in place, and returns the times. */
export function extractTimes(data: Buffer): string {
  let times = '';
  for (const header of headersIn(data)) {
    toggleChecksum(header);
    times += header.toString('latin1', TIME_AT, CHECKSUM_AT);
    header.fill(0, TIME_AT, CHECKSUM_AT);
  }
  return times;
}

export function restoreTimes(data: Buffer, times: string): void {
  let at = 0;
  for (const header of headersIn(data)) {
    at += header.write(times.slice(at, at + CHECKSUM_AT - TIME_AT), TIME_AT, 'latin1');
    toggleChecksum(header);
  }
}

function* headersIn(data: Buffer): Generator<Buffer> {
  for (let at = 0; at < data.length; at += TAR_BLOCK)
    if (isTarHeader(data, at)) yield data.subarray(at, at + TAR_BLOCK);
}

/** An exclusive or with the correct digits clears a usual checksum, and preserves any other. */
function toggleChecksum(header: Buffer): void {
  let sum = 0;
  for (let at = 0; at < TAR_BLOCK; at += 1)
    sum += at >= CHECKSUM_AT && at < CHECKSUM_END ? 0x20 : (header[at] ?? 0);
  for (let at = CHECKSUM_AT + 5; at >= CHECKSUM_AT; at -= 1, sum >>= 3)
    header[at] = (header[at] ?? 0) ^ (0x30 + (sum & 7));
}
