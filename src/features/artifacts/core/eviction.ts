/** Chooses the blobs that a machine removes to make room for another one (ADR 0030, Z3). */
export interface StoredBlob {
  readonly hash: string;
  /** Set for an incomplete blob: the name of its draft. */
  readonly draft?: string | undefined;
  readonly bytes: number;
  /** When it was used last. */
  readonly usedMs: number;
}

export interface DiskSpace {
  readonly stored: readonly StoredBlob[];
  readonly isUsed: (blob: StoredBlob) => boolean;
  readonly freeBytes: number;
  readonly nowMs: number;
}

export interface SpaceLimits {
  /** What unused blobs may take together. */
  readonly blobCacheBytes: number;
  /** What has to stay free on the disk. */
  readonly diskReserveBytes: number;
  /** A blob is kept for this time after its last use: its artifact may get its name later. */
  readonly blobKeptMs: number;
}

/** Null: there is no room, even if everything unused is removed. */
export function makeRoom(
  neededBytes: number,
  { freeBytes, isUsed, nowMs, stored }: DiskSpace,
  { blobCacheBytes, blobKeptMs, diskReserveBytes }: SpaceLimits,
): readonly StoredBlob[] | null {
  const unused = stored
    .filter((blob) => !isUsed(blob) && blob.usedMs + blobKeptMs <= nowMs)
    .sort((a, b) => a.usedMs - b.usedMs);
  let unusedBytes = unused.reduce((sum, { bytes }) => sum + bytes, 0);
  let lackingBytes = neededBytes + diskReserveBytes - freeBytes;
  const removed: StoredBlob[] = [];
  for (const blob of unused) {
    if (lackingBytes <= 0 && unusedBytes <= blobCacheBytes) break;
    removed.push(blob);
    lackingBytes -= blob.bytes;
    unusedBytes -= blob.bytes;
  }
  return lackingBytes > 0 ? null : removed;
}
