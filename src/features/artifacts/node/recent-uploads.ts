/**
 * The blobs that were recently sent to this machine or created on it. Unlike a download, such a
 * blob may have no other copy, and nothing names it until the whole upload has arrived.
 */

import { remember } from '../../../core/base/collections/remember.ts';
import type { Clock } from '../../../ports/clock.ts';
import { artifactLimits } from '../core/limits.ts';

/** Stores the hashes, because an upload resumes after a restart. Its methods never throw. */
export interface UploadJournal {
  read(): readonly string[];
  /** `current` has all uploads that have not expired, including `hash`. */
  add(hash: string, current: ReadonlyMap<string, unknown>): void;
}

export class RecentUploads {
  readonly #clock: Clock;
  readonly #journal: UploadJournal | undefined;
  /** The time of each upload, the oldest first. */
  #uploads: Map<string, number> | null = null;

  constructor(clock: Clock, journal?: UploadJournal) {
    this.#clock = clock;
    this.#journal = journal;
  }

  has(hash: string): boolean {
    return this.#current().has(hash);
  }

  add(hash: string): void {
    const uploads = this.#current();
    const isNew = !uploads.has(hash);
    remember(uploads, hash, this.#clock.elapsedMs(), artifactLimits.knownBlobs);
    if (isNew) this.#journal?.add(hash, uploads);
  }

  #current(): Map<string, number> {
    const nowMs = this.#clock.elapsedMs();
    this.#uploads ??= new Map(this.#journal?.read().map((hash) => [hash, nowMs]));
    for (const [hash, atMs] of this.#uploads) {
      if (nowMs - atMs < artifactLimits.blobKeptMs) break;
      this.#uploads.delete(hash);
    }
    return this.#uploads;
  }
}
