/**
 * The blobs that have been the contents of an object with a time to live. Other blobs stay in the
 * cache until their space is needed, but these are removed as soon as nothing uses them. Each is
 * marked by an empty file, so that a restart does not lose track of it.
 *
 *  - artifacts/expired-bytes-go: The contents of an expired object are removed from each machine
 *    that has stored the object, a copy, or a task's input or output, unless something else uses
 *    the same bytes.
 */
import { readdirSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { SerialQueue } from '../../../../async/serial-queue.ts';
import { remember } from '../../../../core/base/collections/remember.ts';
import { type BlobReference, HASH_PATTERN } from '../../../../core/model/spec/artifact.ts';
import { replaceFile, syncFolder } from '../../../../io/replace-file.ts';
import { systemCode } from '../../../../io/system-code.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { artifactLimits } from '../../core/limits.ts';

/** How long bytes that were uploaded again wait for the request that names them. */
const HOLD_MS = 600_000;

export class ExpiringBlobs {
  readonly #clock: Clock;
  readonly #directory: string;
  #loaded: Set<string> | null = null;
  /** The marks whose files have yet to be written. */
  readonly #unsaved = new Set<string>();
  /** The blobs that were marked since the last sweep began, which must keep their marks. */
  readonly #recent = new Set<string>();
  readonly #held = new Map<string, { readonly blob: BlobReference; readonly untilMs: number }>();
  readonly #changes = new SerialQueue();

  constructor(clock: Clock, directory: string) {
    this.#clock = clock;
    this.#directory = directory;
  }

  get isEmpty(): boolean {
    return this.#marked.size === 0;
  }

  /** Called when an object with a time to live names the blob, which ends a `hold`. */
  mark(hash: string): void {
    this.#held.delete(hash);
    if (!this.#marked.has(hash)) this.#unsaved.add(hash);
    this.#marked.add(hash);
    this.#recent.add(hash);
  }

  save(): Promise<void> {
    return this.#changes.run(async () => {
      for (const hash of this.#unsaved) {
        if (await mkdir(this.#directory, { recursive: true, mode: 0o700 }))
          await syncFolder(dirname(this.#directory));
        await replaceFile(join(this.#directory, hash), '');
        this.#unsaved.delete(hash);
      }
    });
  }

  /** Protects a blob that a request is about to name. Waits for a removal that has begun. */
  async hold(blob: BlobReference): Promise<void> {
    if (blob.folder ? this.isEmpty : !this.#marked.has(blob.sha256)) return;
    const untilMs = this.#clock.elapsedMs() + HOLD_MS;
    remember(this.#held, blob.sha256, { blob, untilMs }, artifactLimits.knownBlobs);
    await this.#changes.run(async () => undefined);
  }

  /** `remove` deletes the unused ones among the hashes, and returns them. */
  sweep(
    remove: (hashes: string[], held: BlobReference[]) => Promise<readonly string[]>,
  ): Promise<void> {
    return this.#changes.run(async () => {
      for (const [hash, { untilMs }] of this.#held)
        if (untilMs <= this.#clock.elapsedMs()) this.#held.delete(hash);
      this.#recent.clear();
      const hashes = [...this.#marked];
      const held = [...this.#held.values()].map(({ blob }) => blob);
      for (const hash of await remove(hashes, held)) {
        if (this.#recent.has(hash)) continue;
        this.#marked.delete(hash);
        this.#unsaved.delete(hash);
        await rm(join(this.#directory, hash), { force: true });
      }
    });
  }

  get #marked(): Set<string> {
    try {
      this.#loaded ??= new Set(
        readdirSync(this.#directory).filter((one) => HASH_PATTERN.test(one)),
      );
    } catch (error) {
      if (systemCode(error) !== 'ENOENT') throw error;
      this.#loaded = new Set();
    }
    return this.#loaded;
  }
}
