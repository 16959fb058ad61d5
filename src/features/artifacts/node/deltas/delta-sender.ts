/**
 * The parent's side of a delta (ADR 0034): encodes each segment once, and caches its patch.
 *
 *  - deltas/fair-encoding: One segment is encoded at a time, children take turns, and a child can
 *    have a blob encoded against only a few different lists of bases.
 */
import { Condition } from '../../../../async/condition.ts';
import { FairQueue } from '../../../../async/fair-queue.ts';
import { KeyedQueue } from '../../../../async/keyed-queue.ts';
import { SerialQueue } from '../../../../async/serial-queue.ts';
import { remember } from '../../../../core/base/collections/remember.ts';
import { limits } from '../../../../core/base/limits/limits.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import type { FileBlob } from '../../../../core/model/spec/artifact.ts';
import { sha256 as hashOf } from '../../../../drivers/sha256.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { DeltaRequest } from '../../core/delta-request.ts';
import { CACHED_PATCH } from '../../core/eviction.ts';
import { artifactLimits } from '../../core/limits.ts';
import type { BlobStore } from '../../ports/blob-store.ts';
import type { BlobFetch } from '../blob-fetch.ts';
import { createPatch, isCompressible } from './create-patch.ts';
import { type FileMatch, FileMatcher } from './file-matcher.ts';
import {
  CHECKSUM_BYTES,
  checksumOf,
  encodeLength,
  RECORDS,
  SEGMENT_BYTES,
  segmentAt,
} from './format.ts';
import { limitTo, readUpTo } from './ranges.ts';
import { isTarHeader, TAR_BLOCK } from './tar-times.ts';

export interface DeltaSenderComponents {
  readonly clock: Clock;
  readonly store: BlobStore;
  readonly freeUpSpace: (bytes: number) => Promise<void>;
  /** Removes the blob if it is damaged. */
  readonly verify: (hash: string) => Promise<unknown>;
}

export interface OutgoingDelta extends DeltaRequest {
  readonly child: string;
  readonly blob: FileBlob;
  /** Null if the blob is stored. */
  readonly fetch: BlobFetch | null;
  readonly read: (from: number) => AsyncIterable<Uint8Array>;
}

/** A patch without bytes means that the segment is sent as it is. */
interface ReadyPatch {
  readonly key: string;
  readonly checksum: string;
  readonly bytes: number;
  /** The patch itself, if it did not fit on the disk. */
  readonly unsaved?: Buffer;
}

const NO_PATCH: ReadyPatch = { key: '', checksum: '', bytes: 0 };

export class DeltaSender {
  readonly #components: DeltaSenderComponents;
  readonly #matcher: FileMatcher;
  readonly #turns = new KeyedQueue();
  readonly #encodings = new SerialQueue();
  /** Only lookups and encodings hold a segment in memory, however many children download. */
  readonly #lookups = new FairQueue({ limit: artifactLimits.blobFetches });
  /** The hashes of the lists of bases, by child and blob. */
  readonly #baseLists = new Map<string, Set<string>>();
  readonly #verified = new Map<string, { atMs: number; done: Promise<unknown> }>();
  /** The latest patches, so that concurrent downloads do not each read and hash every segment. */
  readonly #recent = new Map<string, ReadyPatch>();
  #transfers = 0;

  constructor(components: DeltaSenderComponents) {
    this.#components = components;
    this.#matcher = new FileMatcher(components.store);
  }

  async *send(wanted: OutgoingDelta, from: number): AsyncGenerator<Uint8Array> {
    this.#transfers += 1;
    try {
      const delta = { ...wanted, bases: yield* this.#keepAlive(this.#chooseBases(wanted)) };
      for (let position = from; position < delta.blob.bytes;) {
        const { at, bytes } = segmentAt(position, delta.blob.bytes);
        const patch = yield* this.#keepAlive(this.#prepare(delta, at, bytes));
        const rest = at + bytes - position;
        const skipped = position === from && patch.checksum === delta.patch ? delta.patchFrom : 0;
        if (patch.bytes > 0) yield* this.#sendPatch(patch, Math.min(skipped ?? 0, patch.bytes));
        else {
          yield Buffer.concat([Buffer.of(RECORDS.plain), encodeLength(rest)]);
          yield* limitTo(delta.read(position), rest);
        }
        position += rest;
      }
    } catch (error) {
      this.#recent.clear(); // a patch may have been evicted
      // The stored blob may have been truncated.
      if (error instanceof CodedError && error.code === 'artifact_damaged')
        await this.#verify(wanted.child, wanted.blob.sha256);
      throw error;
    } finally {
      this.#transfers -= 1;
      if (this.#transfers === 0) for (const cache of [this.#matcher, this.#recent]) cache.clear();
    }
  }

  async *#sendPatch(
    { bytes, checksum, key, unsaved }: ReadyPatch,
    from: number,
  ): AsyncGenerator<Uint8Array> {
    const fields = [Buffer.from(checksum, 'hex'), encodeLength(bytes), encodeLength(from)];
    yield Buffer.concat([Buffer.of(RECORDS.patch), ...fields]);
    if (!unsaved)
      return yield* this.#components.store.read(key, CHECKSUM_BYTES + from, CACHED_PATCH);
    yield unsaved.subarray(from);
  }

  async *#keepAlive<T>(work: Promise<T>): AsyncGenerator<Uint8Array, T> {
    const changed = new Condition();
    let isOver = false;
    const end = () => {
      isOver = true;
      changed.notifyAll();
    };
    work.then(end, end);
    for (;;) {
      await changed.waitUntil(this.#components.clock, limits.blobIdleMs / 6, () => isOver);
      if (isOver) return await work;
      yield Buffer.of(RECORDS.wait);
    }
  }

  async #chooseBases({ bases, blob, child, verify }: OutgoingDelta): Promise<readonly string[]> {
    if (verify) for (const hash of [blob.sha256, ...bases]) await this.#verify(child, hash);
    const stored: string[] = [];
    for (const hash of new Set(bases))
      if (await this.#components.store.has(hash)) stored.push(hash);
    if (stored.length === 0) return stored;
    const [key, list] = [`${child} ${blob.sha256}`, hashOf([blob.bytes, ...stored].join())];
    const lists = this.#baseLists.get(key) ?? new Set();
    if (lists.size < artifactLimits.deltaBaseLists) lists.add(list);
    remember(this.#baseLists, key, lists, artifactLimits.rememberedDeltas);
    return lists.has(list) ? stored : [];
  }

  #verify(child: string, hash: string): Promise<unknown> {
    return this.#turns.run(child, () => {
      const atMs = this.#components.clock.elapsedMs();
      const last = this.#verified.get(hash);
      if (last && atMs < last.atMs + artifactLimits.blobVerifyIntervalMs) return last.done;
      const done = this.#components.verify(hash).catch(() => undefined);
      remember(this.#verified, hash, { atMs, done }, artifactLimits.rememberedDeltas);
      return done;
    });
  }

  async #prepare(delta: OutgoingDelta, at: number, bytes: number): Promise<ReadyPatch> {
    const { bases, blob, child, fetch, read } = delta;
    await fetch?.untilBeyond(at + bytes - 1);
    const isArchive = bases.length > 0 && isTarHeader(await readUpTo(read(0), TAR_BLOCK));
    if (isArchive || at + bytes === blob.bytes) await fetch?.ended;
    // Otherwise, each size that a child claims would give another last segment to encode, and
    // another draft at the receiver.
    if (
      (!fetch || at + bytes === blob.bytes) &&
      (await this.#components.store.sizeOf(blob.sha256)) !== blob.bytes
    )
      throw new CodedError('artifact_damaged', `blob ${blob.sha256} has another size`);
    const lookUp = async () => {
      const segment = await readUpTo(read(at), bytes);
      if (bases.length === 0 && !isCompressible(segment))
        return { segment, key: '', found: NO_PATCH };
      // The key covers the contents, because a blob that is still arriving is not verified yet. It
      // is shorter than a hash, so that no uploaded blob can take the place of the patch.
      const key = hashOf([blob.sha256, at, await checksumOf(segment), ...bases].join()).slice(
        0,
        48,
      );
      return { segment, key, found: await this.#load(key) };
    };
    const encode = async () => {
      const { found, key, segment } = await lookUp();
      if (found) return found;
      const matches = await (isArchive
        ? this.#matcher.match(blob, bases)
        : this.#matchWhole(delta));
      // A failure of zstd must not block downloads, which include the upgrade that would fix it.
      const patch = await createPatch(this.#components.store, matches, segment, at).catch(
        () => null,
      );
      return patch ? this.#save(key, patch) : NO_PATCH;
    };
    const id = hashOf([blob.sha256, at, bytes, ...bases].join());
    return this.#turns.run(child, async () => {
      const patch =
        (delta.verify ? undefined : this.#recent.get(id)) ??
        (await this.#lookups.run(async () => (await lookUp()).found)) ??
        (await this.#encodings.run(encode));
      if (!patch.unsaved) remember(this.#recent, id, patch, artifactLimits.rememberedDeltas);
      return patch;
    });
  }

  async #matchWhole({ bases: [hash], blob }: OutgoingDelta): Promise<FileMatch[]> {
    if (hash === undefined) return [];
    const bytes = await this.#components.store.sizeOf(hash);
    return [{ at: 0, bytes: blob.bytes, old: { hash, at: 0, bytes } }];
  }

  /** A cached patch follows its checksum, so it need not be synced. */
  async #load(key: string): Promise<ReadyPatch | null> {
    const chunks = this.#components.store.read(key, 0, CACHED_PATCH);
    const file = await readUpTo(chunks, CHECKSUM_BYTES + SEGMENT_BYTES).catch(() => null);
    if (!file) return null;
    const checksum = await checksumOf(file.subarray(CHECKSUM_BYTES));
    if (checksum !== file.toString('hex', 0, CHECKSUM_BYTES)) return null;
    return { key, checksum, bytes: file.length - CHECKSUM_BYTES };
  }

  async #save(key: string, patch: Buffer): Promise<ReadyPatch> {
    const { freeUpSpace, store } = this.#components;
    const checksum = await checksumOf(patch);
    try {
      await store.remove(key, CACHED_PATCH);
      await freeUpSpace(patch.length + limits.blockBytes);
      const file = await store.draft(key, CACHED_PATCH);
      await file
        .write(Buffer.concat([Buffer.from(checksum, 'hex'), patch]))
        .finally(() => file.close());
    } catch {
      if (this.#transfers > artifactLimits.unsavedPatches) return NO_PATCH;
      return { key, checksum, bytes: patch.length, unsaved: patch };
    }
    return { key, checksum, bytes: patch.length };
  }
}
