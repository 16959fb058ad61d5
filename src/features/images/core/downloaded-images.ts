/** The images that a node or a cluster has from its parent, so that it can use them offline. */
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { StatePart } from '../../../core/orchestrator/state/state.ts';
import type { ImageId } from './image-table.ts';
import type { ImageKey } from './schema.ts';

export interface DownloadedImage extends ImageKey {
  readonly name: string;
  readonly contents: BlobReference;
  /** Whether the download has ever finished. Files may have been evicted since. */
  readonly isComplete: boolean;
}

/** Unused entries are kept as the bases of deltas, for as long as their blobs are cached. */
const UNUSED_ENTRIES = 100;

export function isSameImage(a: ImageId, b: ImageId): boolean {
  return a.digest === b.digest && a.namespace === b.namespace;
}

export function findDownloaded(entries: readonly DownloadedImage[], key: ImageKey) {
  return entries.find((one) => isSameImage(one, key) && one.architecture === key.architecture);
}

/** Puts `entry` first, and drops the oldest entries that are not `used`. */
export function withDownloaded(
  entries: readonly DownloadedImage[],
  entry: DownloadedImage,
  used: readonly DownloadedImage[],
): DownloadedImage[] {
  const former = findDownloaded(entries, entry);
  return [
    entry,
    ...entries.filter((one, at) => one !== former && (at < UNUSED_ENTRIES || used.includes(one))),
  ];
}

/** A cluster replicates its list, so that a new leader needs no uplink to serve its nodes. */
export class DownloadedImages implements StatePart {
  /** The newest first. */
  entries: readonly DownloadedImage[] = [];

  toJSON(): readonly DownloadedImage[] {
    return this.entries;
  }

  restore(stored: readonly DownloadedImage[] = []): void {
    this.entries = stored;
  }
}
