/**
 * Chooses the blobs that a machine evicts to free space for another one (ADR 0034,
 * artifacts/keep-used-blobs).
 */
export interface StoredBlob {
  readonly hash: string;
  /** Set for an incomplete blob: the name of its draft. */
  readonly draft?: string | undefined;
  readonly bytes: number;
  /** When the blob was last used. */
  readonly usedMs: number;
}

/** The draft name of a cached patch, which is evicted first because it can be computed again. */
export const CACHED_PATCH = 'patch';

export interface DiskSpace {
  readonly stored: readonly StoredBlob[];
  readonly isUsed: (blob: StoredBlob) => boolean;
  /** Whether the blob was sent here, so that a request may be about to name it. */
  readonly isUploaded: (blob: StoredBlob) => boolean;
  /** The hashes of unused blobs that are worth more than the others. */
  readonly lastToEvict?: readonly string[];
  readonly freeBytes: number;
  readonly nowMs: number;
}

export interface SpaceLimits {
  /** The total size that unused blobs may take. */
  readonly blobCacheBytes: number;
  /** The disk space that has to stay free. */
  readonly diskReserveBytes: number;
  /** How long a blob is kept after its last use. Only an upload is kept on a full disk too. */
  readonly blobKeptMs: number;
}

/**
 * Chooses the blobs to evict. Returns null if there would not be enough space even after removing
 * all unused blobs.
 */
export function freeUpSpace(
  neededBytes: number,
  { freeBytes, isUploaded, isUsed, lastToEvict = [], nowMs, stored }: DiskSpace,
  { blobCacheBytes, blobKeptMs, diskReserveBytes }: SpaceLimits,
): readonly StoredBlob[] | null {
  const rankOf = ({ draft, hash }: StoredBlob) =>
    draft === CACHED_PATCH ? -1 : Number(lastToEvict.includes(hash));
  const isOld = ({ draft, usedMs }: StoredBlob) =>
    draft === CACHED_PATCH || usedMs + blobKeptMs <= nowMs;
  const unused = stored
    .filter(
      (blob) =>
        blob.draft === CACHED_PATCH || (!isUsed(blob) && (isOld(blob) || !isUploaded(blob))),
    )
    .sort((a, b) => rankOf(a) - rankOf(b) || a.usedMs - b.usedMs);
  let oldBytes = unused.filter(isOld).reduce((sum, { bytes }) => sum + bytes, 0);
  let lackingBytes = neededBytes + diskReserveBytes - freeBytes;
  const removed: StoredBlob[] = [];
  for (const blob of unused) {
    if (lackingBytes <= 0 && !(isOld(blob) && oldBytes > blobCacheBytes)) continue;
    removed.push(blob);
    lackingBytes -= blob.bytes;
    if (isOld(blob)) oldBytes -= blob.bytes;
  }
  return lackingBytes > 0 ? null : removed;
}
