/** File operations that both ends of a transfer use. */
import { createHash } from 'node:crypto';
import { mkdir, open, rename, stat, statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { freeBytesOf } from '../../../../core/base/free-space.ts';
import { ByteCollector } from '../../../../formats/byte-collector.ts';
import { syncFolder } from '../../../../io/replace-file.ts';
import { systemCode } from '../../../../io/system-code.ts';
import { copyLimits } from '../../core/copies/limits.ts';
import type { StorageRange } from '../../ports/copies/backup-storage.ts';

export function hashOf(contents: Uint8Array | string): string {
  return createHash('sha256').update(contents).digest('hex');
}

export async function hashChunks(chunks: AsyncIterable<Uint8Array> | null): Promise<string | null> {
  if (chunks === null) return null;
  const hash = createHash('sha256');
  for await (const chunk of chunks) hash.update(chunk);
  return hash.digest('hex');
}

/** Returns at most `maxBytes`, and nothing for a missing file. */
export async function collect(
  chunks: AsyncIterable<Uint8Array> | null,
  maxBytes: number,
): Promise<Buffer> {
  const collector = new ByteCollector();
  for await (const chunk of chunks ?? []) {
    collector.add(chunk);
    if (collector.length > maxBytes) break;
  }
  return collector.take().subarray(0, maxBytes);
}

export function nullIfMissing(error: unknown): null {
  if (systemCode(error) === 'ENOENT') return null;
  throw error;
}

export function isDiskFull(error: unknown): boolean {
  return systemCode(error) === 'ENOSPC' || systemCode(error) === 'EDQUOT';
}

export async function readLocal(
  path: string,
  range?: StorageRange,
): Promise<AsyncIterable<Uint8Array> | null> {
  const handle = await open(path).catch(nullIfMissing);
  const bounds = range && { start: range.offset, end: range.offset + range.bytes - 1 };
  return handle?.createReadStream({ highWaterMark: copyLimits.copyChunkBytes, ...bounds }) ?? null;
}

/** Reuses one buffer, because a new one for each chunk keeps the garbage collector busy. */
export async function hashLocal(path: string): Promise<string | null> {
  const handle = await open(path).catch(nullIfMissing);
  if (handle === null) return null;
  const hash = createHash('sha256');
  const buffer = Buffer.allocUnsafe(copyLimits.copyChunkBytes);
  try {
    for (;;) {
      const { bytesRead } = await handle.read(buffer, 0, buffer.length, null);
      if (bytesRead === 0) return hash.digest('hex');
      hash.update(buffer.subarray(0, bytesRead));
    }
  } finally {
    await handle.close();
  }
}

export async function sizeOfLocal(path: string): Promise<number> {
  return (await stat(path).catch(nullIfMissing))?.size ?? 0;
}

/** Creates a folder and its parents durably. */
export async function createFolder(path: string): Promise<void> {
  const first = await mkdir(path, { recursive: true, mode: 0o700 });
  if (first === undefined) return;
  for (let at = path; at.length >= first.length && at !== dirname(at); at = dirname(at))
    await syncFolder(dirname(at));
}

export async function moveDurably(from: string, to: string): Promise<void> {
  const handle = await open(from);
  await handle.sync().finally(() => handle.close());
  await createFolder(dirname(to));
  await rename(from, to);
  await syncFolder(dirname(to));
}

/** The free space beyond a margin, which is `share` of the disk, but at most `maxBytes`. */
export async function spareBytesAt(path: string, share: number, maxBytes: number): Promise<number> {
  const stats = await statfs(path);
  return freeBytesOf(stats) - Math.min(stats.blocks * stats.bsize * share, maxBytes);
}
