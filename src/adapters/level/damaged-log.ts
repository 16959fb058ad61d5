/**
 * Finds damage in LevelDB's log files before LevelDB reads them. LevelDB drops a record with a
 * wrong checksum, and what follows it, without an error.
 *
 * Only the last write may be incomplete after a power cut, because each write is synced before the
 * next one begins. So if a record follows a damaged one, acknowledged data is lost.
 *
 * The format is described in LevelDB's doc/log_format.md.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32c, masked } from './checksum.ts';

const BLOCK_BYTES = 32 * 1024;
/** A checksum, the length of the data, and the type of the record. */
const HEADER_BYTES = 7;
const FULL = 1;
const FIRST = 2;
const LAST = 4;

/** Names of the log files in `directory` that have lost acknowledged data. */
export async function damagedLogs(directory: string): Promise<readonly string[]> {
  const damaged: string[] = [];
  for (const name of await readdir(directory))
    if (/^\d+\.log$/.test(name) && isDamaged(await readFile(join(directory, name))))
      damaged.push(name);
  return damaged;
}

function isDamaged(log: Buffer): boolean {
  let at = 0;
  while (at < log.length) {
    const blockLeft = BLOCK_BYTES - (at % BLOCK_BYTES);
    const length = blockLeft < HEADER_BYTES ? blockLeft : recordLength(log, at);
    if (length === null) return hasWriteAfter(log, at + 1);
    at += length;
  }
  return false;
}

/** Whether a write begins at `start` or later. */
function hasWriteAfter(log: Buffer, start: number): boolean {
  for (let at = start; at + HEADER_BYTES <= log.length; at += 1) {
    const type = log[at + 6];
    if ((type === FULL || type === FIRST) && recordLength(log, at) !== null) return true;
  }
  return false;
}

/**
 * The length of the record at this position, including its header. Null if there is no valid
 * record.
 */
function recordLength(log: Buffer, at: number): number | null {
  const blockEnd = at - (at % BLOCK_BYTES) + BLOCK_BYTES;
  if (at + HEADER_BYTES > Math.min(blockEnd, log.length)) return null;
  const end = at + HEADER_BYTES + log.readUInt16LE(at + 4);
  const type = log.readUInt8(at + 6);
  if (end > Math.min(blockEnd, log.length) || type < FULL || type > LAST) return null;
  return masked(crc32c(log, at + 6, end)) === log.readUInt32LE(at) ? end - at : null;
}
