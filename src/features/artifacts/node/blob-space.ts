/**
 * Frees disk space for the blobs of a machine (ADR 0034). Unpacked images of superseded releases go
 * first, because restoring them needs no download, and then unused blobs.
 *
 *  - artifacts/keep-used-blobs: A blob that the log names, an assigned instance uses, a running
 *    transfer needs, or that was recently uploaded, is never removed.
 */
import { SerialQueue } from '../../../async/serial-queue.ts';
import { ClockHistory } from '../../../core/base/clock-history.ts';
import { roundBytes } from '../../../core/base/quantity.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  type BlobReference,
  blobOf,
  diskBytesOf,
  type FolderFile,
} from '../../../core/model/spec/artifact.ts';
import type { Clock } from '../../../ports/clock.ts';
import { freeUpSpace, type SpaceLimits, type StoredBlob } from '../core/eviction.ts';
import type { BlobDraft, BlobStore } from '../ports/blob-store.ts';
import { draftName, MACHINE, patchDraftName } from './draft-names.ts';
import type { RecentUploads } from './recent-uploads.ts';

/** What the users of a machine's blobs know about them. */
export interface BlobUsers {
  /** Returns the blobs that must not be removed (artifacts/keep-used-blobs). */
  readonly used: () => Iterable<BlobReference>;
  /**
   * Further blobs that may be evicted, but that no expiry removes. Null while the users have not
   * loaded their state.
   */
  readonly cached?: () => readonly BlobReference[] | null;
  /** Removes what was unpacked from the blobs of superseded releases. Never rejects. */
  readonly removeUnpacked?: () => Promise<void>;
}

export interface BlobSpaceComponents extends BlobUsers {
  readonly clock: Clock;
  readonly store: BlobStore;
  /** Returns the hashes of upgrade packages. They are bases for each other, and evicted last. */
  readonly packages?: () => readonly string[];
}

interface CacheParts {
  readonly uploads: Pick<RecentUploads, 'has'>;
  readonly filesOf: (folder: BlobReference) => Promise<readonly FolderFile[]>;
}

export type CacheLimits = SpaceLimits & { readonly blockBytes: number };

/**
 * The store is searched for unused blobs whenever this fraction of the cache size has been written.
 */
const CHECKED_SHARE = 1 / 8;

export class BlobSpace {
  readonly #components: BlobSpaceComponents & CacheParts;
  readonly #limits: CacheLimits;
  readonly #history = new ClockHistory();
  /** How many bytes each open draft still needs, by its name. */
  readonly #openDrafts = new Map<string, () => number>();
  /** Serialises the checks, so that two drafts cannot claim the same free space. */
  readonly #checks = new SerialQueue();
  /** The blobs that running transfers need. */
  readonly #pinned = new Set<readonly BlobReference[]>();
  #uncheckedBytes = Number.POSITIVE_INFINITY;

  constructor(components: BlobSpaceComponents & CacheParts, limits: CacheLimits) {
    this.#components = components;
    this.#limits = limits;
    this.#history.read(components.clock.nowMs(), components.clock.elapsedMs());
  }

  /** Keeps the blobs until the returned function is called. */
  pin(blobs: readonly BlobReference[]): () => void {
    this.#pinned.add(blobs);
    return () => this.#pinned.delete(blobs);
  }

  /** Sets space aside for the rest of a draft, until `release`. Rejects with `disk_full`. */
  claim(name: string, blobBytes: number, draft: BlobDraft): Promise<void> {
    this.#openDrafts.set(name, () => 0);
    return this.#checks.run(async () => {
      await this.#freeUp(diskBytesOf(blobBytes, this.#limits.blockBytes), draft.bytes);
      this.#openDrafts.set(name, () => blobBytes - draft.bytes);
    });
  }

  release(name: string): void {
    this.#openDrafts.delete(name);
  }

  /** Frees space for data that is written beside the blobs. Rejects with `disk_full`. */
  freeUp(bytes: number): Promise<void> {
    return this.#checks.run(() => this.#freeUp(bytes, 0));
  }

  /** Removes and returns the blobs that are neither in use nor `held`, with their drafts. */
  async removeUnused(hashes: readonly string[], held: readonly BlobReference[]): Promise<string[]> {
    const { cached, store } = this.#components;
    const spared = cached ? cached() : [];
    if (spared === null) return [];
    const used = await this.#usedSizes([...spared, ...held]);
    const unused = new Set(hashes.filter((hash) => !used.has(hash)));
    if (unused.size === 0) return [];
    for (const { draft, hash } of await store.list()) {
      // The mark of a running download stays, so that its result is removed later.
      if (draft !== undefined && this.#openDrafts.has(draft)) unused.delete(hash);
      if (unused.has(hash)) await store.remove(hash, draft);
    }
    return [...unused];
  }

  /** Frees disk space for a blob of `blobBytes`, of which `storedBytes` are already stored. */
  async #freeUp(blobBytes: number, storedBytes: number): Promise<void> {
    const { removeUnpacked, store } = this.#components;
    const { blobCacheBytes, diskReserveBytes } = this.#limits;
    let freeBytes = await store.freeBytes();
    const restBytes = blobBytes - storedBytes;
    let neededBytes = restBytes;
    for (const restOf of this.#openDrafts.values()) neededBytes += restOf();
    if (storedBytes === 0) this.#uncheckedBytes += blobBytes;
    const isRoomy = freeBytes >= neededBytes + diskReserveBytes;
    if (isRoomy && this.#uncheckedBytes < blobCacheBytes * CHECKED_SHARE) return;
    this.#uncheckedBytes = restBytes;
    if (!isRoomy && removeUnpacked) {
      await removeUnpacked();
      freeBytes = await store.freeBytes();
    }
    const removed = freeUpSpace(
      neededBytes,
      { ...(await this.#survey()), freeBytes },
      this.#limits,
    );
    if (removed === null)
      throw new CodedError(
        'disk_full',
        `an artifact needs ${roundBytes(restBytes)} and must leave ${roundBytes(diskReserveBytes)} free, but the disk has ${roundBytes(freeBytes)}`,
      );
    for (const { draft, hash } of removed) await store.remove(hash, draft);
  }

  async #survey() {
    const { clock, packages, store, uploads } = this.#components;
    // Listed first, so that a transfer that begins meanwhile counts as a user of its blobs.
    const listed = await store.list();
    const used = await this.#usedSizes();
    const isUsed = ({ draft, hash }: StoredBlob) => {
      if (draft === undefined) return used.has(hash);
      // An interrupted download resumes, however long the link was down.
      const blob = blobOf({ sha256: hash, bytes: used.get(hash) ?? -1 });
      return (
        this.#openDrafts.has(draft) ||
        [draftName(blob, MACHINE), patchDraftName(blob)].includes(draft)
      );
    };
    this.#history.read(clock.nowMs(), clock.elapsedMs());
    const stored = listed.map((blob) => ({
      ...blob,
      usedMs: this.#history.correct(blob.usedMs),
      bytes: diskBytesOf(blob.bytes, this.#limits.blockBytes),
    }));
    const isUploaded = ({ hash }: StoredBlob) => uploads.has(hash);
    return { isUploaded, isUsed, stored, nowMs: clock.nowMs(), lastToEvict: packages?.() ?? [] };
  }

  async #usedSizes(more: readonly BlobReference[] = []): Promise<ReadonlyMap<string, number>> {
    const { filesOf, store, used } = this.#components;
    const sizes = new Map<string, number>();
    // Track folders separately from hashes, because one team may use a blob as a file while another
    // uses it as a folder.
    const folders = new Map<string, BlobReference>();
    for (const blob of [...used(), ...more, ...[...this.#pinned].flat()]) {
      sizes.set(blob.sha256, sizes.get(blob.sha256) || blob.bytes);
      if (blob.folder) folders.set(`${blob.sha256} ${blob.bytes}`, blob);
    }
    for (const folder of folders.values()) {
      if (!(await store.has(folder.sha256))) continue;
      for (const { bytes, sha256 } of await filesOf(folder).catch(noFilesIfInvalid))
        sizes.set(sha256, bytes);
    }
    return sizes;
  }
}

/**
 * Treats an invalid file list as empty, so that it fails only the instances that use it and not
 * other transfers.
 */
function noFilesIfInvalid(error: unknown): readonly FolderFile[] {
  if (error instanceof CodedError && ['artifact_damaged', 'too_large'].includes(error.code))
    return [];
  throw error;
}
