/**
 * The blobs that were recently sent to this machine or created on it. Unlike a download, such a
 * blob may have no other copy, and nothing names it until the whole upload has arrived. The hashes
 * are appended to a file, because an upload resumes after a restart.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { HASH_PATTERN } from '../../../core/model/spec/artifact.ts';
import { replaceFileSync } from '../../../io/replace-file.ts';
import type { Clock } from '../../../ports/clock.ts';
import { artifactLimits } from '../core/limits.ts';
import { remember } from '../core/remember.ts';

/** The file is rewritten once this many of its lines have expired. */
const EXPIRED_LINES = 1_000;

export class RecentUploads {
  readonly #clock: Clock;
  readonly #path: string | undefined;
  /** The time of each upload, the oldest first. */
  #uploads: Map<string, number> | null = null;
  #lines = 0;

  /** Without a `path`, the list is only in memory. */
  constructor(clock: Clock, path?: string) {
    this.#clock = clock;
    this.#path = path;
  }

  has(hash: string): boolean {
    return this.#current().has(hash);
  }

  add(hash: string): void {
    const uploads = this.#current();
    const isNew = !uploads.has(hash);
    remember(uploads, hash, this.#clock.elapsedMs(), artifactLimits.knownBlobs);
    if (!isNew || this.#path === undefined) return;
    try {
      if (this.#lines < uploads.size + EXPIRED_LINES) {
        appendFileSync(this.#path, `\n${hash}`, { mode: 0o600 });
        this.#lines += 1;
      } else {
        replaceFileSync(this.#path, [...uploads.keys()].join('\n'));
        this.#lines = uploads.size;
      }
    } catch {
      // The list in memory protects the upload until the next restart.
    }
  }

  #current(): Map<string, number> {
    const nowMs = this.#clock.elapsedMs();
    this.#uploads ??= new Map(this.#read().map((hash) => [hash, nowMs]));
    for (const [hash, atMs] of this.#uploads) {
      if (nowMs - atMs < artifactLimits.blobKeptMs) break;
      this.#uploads.delete(hash);
    }
    return this.#uploads;
  }

  #read(): readonly string[] {
    try {
      const lines = this.#path === undefined ? [] : readFileSync(this.#path, 'utf8').split('\n');
      this.#lines = lines.length;
      return lines.filter((line) => HASH_PATTERN.test(line));
    } catch {
      return [];
    }
  }
}
