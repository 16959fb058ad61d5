/**
 * The last copies of the objects that were read from upstream: from the parent at a cluster, and
 * from the orchestrator on a node (ADR 0034). Each copy is a small file that names a blob.
 *
 *  - artifacts/durable-copies: A copy survives a power cut, and is written only when the object has
 *    changed.
 *  - artifacts/keep-complete-copy: A copy whose contents are on this machine is kept until the
 *    contents of a later version have arrived.
 *  - artifacts/copies-expire: A copy is not served beyond the time that upstream gave it, nor while
 *    the clock cannot tell its age. No message from upstream is needed for that.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod/mini';
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { sleep } from '../../../async/sleep.ts';
import { ClockHistory } from '../../../core/base/clock-history.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { extensible } from '../../../core/model/compatibility.ts';
import { CodedError, type ErrorCode } from '../../../core/model/errors.ts';
import { type ObjectView, objectViewSchema } from '../../../core/model/object.ts';
import { type BlobReference, blobOf } from '../../../core/model/spec/artifact.ts';
import { sha256 } from '../../../drivers/sha256.ts';
import { replaceFile, syncFolder } from '../../../io/replace-file.ts';
import { systemCode } from '../../../io/system-code.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { artifactLimits } from '../core/limits.ts';

/** How long a read waits for upstream if there is a copy. */
const RESPONSE_MS = 3_000;
/** The same during an outage. This still suffices on a local network that has just recovered. */
const OUTAGE_RESPONSE_MS = 250;
/** A failed or overdue request counts as an outage for this long, or until a request succeeds. */
const OUTAGE_MS = 60_000;
/** A smaller difference between two times comes from delays, and not from setting the clock. */
const DRIFT_MS = 2_000;

/** The responses that say that the reader may not have the object. They remove its copy. */
const REFUSALS: readonly ErrorCode[] = ['not_found', 'object_not_allowed'];
const PARENT_OFFLINE = { field: 'parent', message: 'is offline' } as const;
const FILE_NAME = /^[0-9a-f]{64}$/;

const copySchema = z.object({
  /** As upstream has sent it. It has its own `readAtMs` if it comes from further up. */
  object: objectViewSchema,
  /** An earlier version, while the contents of `object` are not on this machine. */
  earlier: z.optional(objectViewSchema),
  /** The `expiresInMs` of both versions counts from this time of the own clock. */
  readAtMs: z.number(),
});
type ObjectCopy = z.output<typeof copySchema>;

export interface ObjectCopiesComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Whether the blob is complete on this machine. */
  readonly has: (blob: BlobReference) => Promise<boolean>;
  /** Called before a copy with a time to live is saved. `removeExpired` is due after `inMs`. */
  readonly onExpiring?: (hash: string, inMs: number) => Promise<void>;
}

type CopyLimits = Readonly<Record<'objectCopies' | 'objectCopyBytes', number>>;

/** The error of a cluster that has neither an object with this key, nor a copy, nor its parent. */
export function parentOfflineError(key: string): CodedError {
  return new CodedError('unavailable', `there is no copy of object ${key}`, [PARENT_OFFLINE]);
}

export class ObjectCopies {
  readonly #components: ObjectCopiesComponents;
  readonly #directory: string;
  readonly #limits: CopyLimits;
  /** Keyed by file name, least recently read first. Null until first use. */
  #loaded: Map<string, ObjectCopy> | null = null;
  readonly #changes = new KeyedQueue();
  /** The requests that a read has stopped waiting for. Later reads share them. */
  readonly #overdue = new Map<string, Promise<ObjectView>>();
  #outageEndsMs = Number.NEGATIVE_INFINITY;
  readonly #history = new ClockHistory();
  /** The copies that an earlier process has read. They are at least as old as this process. */
  readonly #inherited = new WeakSet<ObjectCopy>();
  readonly #startedMs: number;

  constructor(
    components: ObjectCopiesComponents,
    directory: string,
    copyLimits: CopyLimits = artifactLimits,
  ) {
    this.#components = components;
    this.#directory = directory;
    this.#limits = copyLimits;
    this.#startedMs = components.clock.elapsedMs();
    this.#readClock();
  }

  /**
   * Returns the object that `ask` gets from upstream, and saves it under `name`. Returns the last
   * copy instead if upstream fails or is slow. Rejects with upstream's refusal, or with
   * `unavailable` if there is no copy.
   */
  async read(name: string, ask: () => Promise<ObjectView>): Promise<ObjectView> {
    const { clock } = this.#components;
    const response = this.#overdue.get(name) ?? this.#refresh(name, ask);
    const done = new AbortController();
    const waitMs = clock.elapsedMs() < this.#outageEndsMs ? OUTAGE_RESPONSE_MS : RESPONSE_MS;
    try {
      const fresh = await Promise.race([response, sleep(clock, waitMs, done.signal)]);
      if (fresh) return fresh;
      const copy = await this.find(name);
      if (!copy) return await response;
      this.#outageEndsMs = clock.elapsedMs() + OUTAGE_MS;
      if (!this.#overdue.has(name)) {
        const end = () => this.#overdue.delete(name);
        this.#overdue.set(name, response);
        response.then(end, end);
      }
      return copy;
    } catch (error) {
      if (!(error instanceof CodedError) || REFUSALS.includes(error.code)) throw error;
      const copy = await this.find(name);
      if (copy) return copy;
      if (error.code === 'unavailable') throw error;
      throw new CodedError('unavailable', `there is no copy of the object: ${error.message}`);
    } finally {
      done.abort();
    }
  }

  /** The last copy, with the time at which it was read. Null if there is none. */
  async find(name: string): Promise<ObjectView | null> {
    const file = sha256(name);
    const copy = this.#copies.get(file);
    if (!copy) return null;
    this.#markUsed(file, copy);
    const { earlier, object, readAtMs } = copy;
    const fallback = earlier && !(await this.#components.has(blobOf(object))) ? earlier : null;
    return (
      (fallback && this.#ifLive(fallback, copy)) ??
      this.#ifLive({ ...object, readAtMs: object.readAtMs ?? readAtMs }, copy)
    );
  }

  /** Saves the current version of an object. A failure to write is only logged. */
  save(name: string, object: ObjectView): Promise<void> {
    const file = sha256(name);
    return this.#changes.run(file, async () => {
      const before = this.#copies.get(file);
      const earlier = before && (await this.#findComplete(before, object));
      const copy = { object, earlier, readAtMs: this.#readClock() };
      this.#markUsed(file, copy);
      const { expiresInMs, sha256: hash } = object;
      if (expiresInMs !== undefined)
        await this.#changeFiles(async () => this.#components.onExpiring?.(hash, expiresInMs));
      if (before && isSame(before, copy)) return;
      await this.#changeFiles(async () => {
        if (await mkdir(this.#directory, { recursive: true, mode: 0o700 }))
          await syncFolder(dirname(this.#directory));
        await replaceFile(join(this.#directory, file), JSON.stringify(copy));
      });
      const [oldest = ''] = this.#copies.keys();
      if (this.#copies.size > this.#limits.objectCopies) await this.#remove(oldest);
    });
  }

  forget(name: string): Promise<void> {
    const file = sha256(name);
    return this.#changes.run(file, () => this.#remove(file));
  }

  /** Removes the copies whose time is up, and returns the time until the next one is. */
  async removeExpired(): Promise<number> {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [file, copy] of [...this.#copies]) {
      // The bytes of a replaced version need not wait for its expiry.
      if (copy.earlier?.expiresInMs && (await this.#components.has(blobOf(copy.object))))
        copy.earlier = undefined;
      const leftMs = this.#leftMsOf(copy.object, copy);
      if (leftMs > 0) nextMs = Math.min(nextMs, leftMs);
      else
        await this.#changes.run(file, async () => {
          if (this.#copies.get(file) === copy) await this.#remove(file);
        });
    }
    return nextMs;
  }

  /** All versions that `find` may return, most recently read first. */
  values(): ObjectView[] {
    return [...this.#copies.values()]
      .reverse()
      .flatMap((copy) =>
        [copy.earlier ?? [], copy.object].flat().filter((one) => this.#leftMsOf(one, copy) > 0),
      );
  }

  /** The blobs that must not be evicted: the most recently read ones, up to a total size. */
  blobs(): BlobReference[] {
    const kept = new Map<string, BlobReference>();
    let leftBytes = this.#limits.objectCopyBytes;
    for (const object of this.values()) {
      if (kept.has(object.sha256) || object.bytes > leftBytes) continue;
      leftBytes -= object.bytes;
      kept.set(object.sha256, blobOf(object));
    }
    return [...kept.values()];
  }

  async #refresh(name: string, ask: () => Promise<ObjectView>): Promise<ObjectView> {
    try {
      const object = await ask();
      this.#outageEndsMs = Number.NEGATIVE_INFINITY;
      await this.save(name, object);
      return object;
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      // A cluster turns to its parent only for an object that it does not have itself. If the copy
      // is of the cluster's own object, that object has therefore been deleted.
      const isDeleted =
        error.details.some((detail) => isEqual(detail, PARENT_OFFLINE)) &&
        this.#copies.get(sha256(name))?.object.readAtMs === undefined;
      if (isDeleted || REFUSALS.includes(error.code)) await this.forget(name);
      else this.#outageEndsMs = this.#components.clock.elapsedMs() + OUTAGE_MS;
      throw error;
    }
  }

  /**
   * The version to fall back to while `next` has no contents here (artifacts/keep-complete-copy).
   */
  async #findComplete(before: ObjectCopy, next: ObjectView): Promise<ObjectView | undefined> {
    const { has } = this.#components;
    const { earlier, object, readAtMs } = before;
    if ((!earlier && object.sha256 === next.sha256) || (await has(blobOf(next)))) return undefined;
    const found = (await has(blobOf(object))) ? { readAtMs, ...object } : earlier;
    const complete = found && this.#ifLive(found, before);
    if (!complete) return undefined;
    // The current version decides who may read the earlier one, and for how long at most.
    const leftMs = Math.min(complete.expiresInMs ?? Infinity, next.expiresInMs ?? Infinity);
    const expiry = leftMs < Infinity && { expiresInMs: leftMs };
    return { ...complete, ...expiry, sharedWith: next.sharedWith };
  }

  /** The version with the time that it has left now, or null (artifacts/copies-expire). */
  #ifLive(version: ObjectView, copy: ObjectCopy): ObjectView | null {
    if (version.expiresInMs === undefined) return version;
    const expiresInMs = this.#leftMsOf(version, copy);
    const { readAtMs } = copy;
    const isAgeUnknown =
      this.#inherited.has(copy) &&
      (this.#readClock() < readAtMs - DRIFT_MS || this.#history.correct(readAtMs) !== readAtMs);
    return expiresInMs > 0 && !isAgeUnknown ? { ...version, expiresInMs } : null;
  }

  #leftMsOf({ expiresInMs }: ObjectView, copy: ObjectCopy): number {
    if (expiresInMs === undefined) return Number.POSITIVE_INFINITY;
    this.#readClock();
    const runningMs = this.#components.clock.elapsedMs() - this.#startedMs;
    const leastAgeMs = this.#inherited.has(copy) ? runningMs : 0;
    return Math.floor(expiresInMs - Math.max(this.#history.ageOf(copy.readAtMs), leastAgeMs));
  }

  #readClock(): number {
    const { clock } = this.#components;
    const nowMs = clock.nowMs();
    this.#history.read(nowMs, clock.elapsedMs());
    return nowMs;
  }

  #markUsed(file: string, copy: ObjectCopy): void {
    this.#copies.delete(file);
    this.#copies.set(file, copy);
  }

  async #remove(file: string): Promise<void> {
    if (!this.#copies.delete(file)) return;
    await this.#changeFiles(async () => {
      await rm(join(this.#directory, file), { force: true });
      await syncFolder(this.#directory);
    });
  }

  /** A full or failing disk must not fail the read that has caused the change. */
  async #changeFiles(change: () => Promise<void>): Promise<void> {
    await change().catch((error: unknown) =>
      this.#components.logger.warn({ problem: String(error) }, 'cannot save the copy of an object'),
    );
  }

  /** Loads synchronously, because the blob cache asks synchronously which blobs are in use. */
  get #copies(): Map<string, ObjectCopy> {
    this.#loaded ??= new Map(this.#load().sort(([, a], [, b]) => a.readAtMs - b.readAtMs));
    return this.#loaded;
  }

  #load(): [string, ObjectCopy][] {
    const attempt = <T>(read: () => T[]): T[] => {
      try {
        return read();
      } catch (error) {
        if (systemCode(error) !== 'ENOENT')
          this.#components.logger.warn({ problem: String(error) }, 'cannot read a saved object');
        return [];
      }
    };
    const files = attempt(() => readdirSync(this.#directory)).filter((one) => FILE_NAME.test(one));
    return files.flatMap((file) =>
      attempt<[string, ObjectCopy]>(() => {
        const text = readFileSync(join(this.#directory, file), 'utf8');
        const copy = extensible(copySchema).parse(JSON.parse(text));
        this.#inherited.add(copy);
        return [[file, copy]];
      }),
    );
  }
}

/** Whether both have the same version, and the same deadline by the own clock. */
function isSame(one: ObjectCopy, other: ObjectCopy): boolean {
  const deadlineOf = ({ object: { expiresInMs }, readAtMs }: ObjectCopy) =>
    expiresInMs === undefined ? 0 : readAtMs + expiresInMs;
  return (
    isEqual(withoutTime(one.object), withoutTime(other.object)) &&
    Math.abs(deadlineOf(one) - deadlineOf(other)) <= DRIFT_MS
  );
}

/** Keeps only whether the object has a `readAtMs`, because the times change with every read. */
function withoutTime({ expiresInMs: _, ...object }: ObjectView): ObjectView {
  return object.readAtMs === undefined ? object : { ...object, readAtMs: 0 };
}
