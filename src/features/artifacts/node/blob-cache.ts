/**
 * The blobs of a machine (ADR 0030): receives them from clients, fetches missing ones from other
 * machines, passes them on while they arrive, and removes unused ones.
 *
 *  - artifacts/keep-used-blobs: A blob that the log names or an assigned instance uses is never
 *    removed.
 *  - artifacts/draft-per-sender: Each sender and each claimed size has its own draft, so wrong
 *    bytes or a wrong size cannot corrupt another transfer, and a sender cannot tell whether the
 *    blob is stored (ADR 0051).
 */

import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { must } from '../../../core/base/assert.ts';
import { ClockHistory } from '../../../core/base/clock-history.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { roundBytes } from '../../../core/base/quantity.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  type BlobReference,
  type BlobSender,
  blobOf,
  diskBytesOf,
  type FolderFile,
  readFolder,
} from '../../../core/model/spec/artifact.ts';
import { sha256 as hashOf } from '../../../drivers/sha256.ts';
import type { Clock } from '../../../ports/clock.ts';
import { otherVersionsOf } from '../core/artifact-versions.ts';
import type { DeltaRequest } from '../core/delta-request.ts';
import { freeUpSpace, type SpaceLimits, type StoredBlob } from '../core/eviction.ts';
import { artifactLimits } from '../core/limits.ts';
import { remember } from '../core/remember.ts';
import type { BlobDraft, BlobStore } from '../ports/blob-store.ts';
import { BlobFetch } from './blob-fetch.ts';
import { DELTA_BYTES_MIN, DeltaBases } from './delta-bases.ts';
import type { deltaModules } from './deltas/delta-modules.ts';
import type { DeltaReceiver } from './deltas/delta-receiver.ts';
import type { DeltaSender } from './deltas/delta-sender.ts';

/** Another machine that may have a blob. */
export interface BlobSource {
  /**
   * Streams the blob from byte `from` on. Both the call and the iteration reject with a
   * `CodedError`.
   */
  read(blob: BlobReference, from: number, delta?: DeltaRequest): Promise<AsyncIterable<Uint8Array>>;
  /** Whether `read` accepts `delta`, and then streams a delta instead (ADR 0105). */
  readonly hasDeltas?: boolean;
}

export interface ObtainOptions {
  /** Earlier versions of the file or folder, the best first. They need not be stored here. */
  readonly earlier?: readonly BlobReference[];
  /** Counts bytes on the wire. The total is an estimate until the end. */
  onProgress?(receivedBytes: number, totalBytes: number): void;
}

export interface BlobCacheComponents {
  readonly clock: Clock;
  readonly store: BlobStore;
  /** Required for `readDelta`, and for sources that have deltas. */
  readonly deltas?: typeof deltaModules;
  /** Where a missing blob may be, the nearest first. */
  readonly sources: (blob: BlobReference) => readonly BlobSource[];
  /** Returns the blobs that must not be removed (artifacts/keep-used-blobs). */
  readonly used: () => Iterable<BlobReference>;
  /** Returns the hashes of upgrade packages. They are bases for each other, and evicted last. */
  readonly packages?: () => readonly string[];
  /** Called after a damaged blob was removed. */
  readonly onDamaged?: (hash: string) => void;
}

/**
 * The store is searched for unused blobs whenever this fraction of the cache size has been written.
 */
const CHECKED_SHARE = 1 / 8;

/**
 * The sender used for blobs that this machine fetches or stores itself. No user can have its empty
 * name.
 */
const MACHINE: BlobSender = { name: '', maySkip: true };

/** Lists blobs that may resemble a missing one. Without it, the plain bytes are fetched. */
type ListBases = () => readonly string[];

type CacheLimits = SpaceLimits & { readonly blockBytes: number };

export class BlobCache {
  readonly #components: BlobCacheComponents;
  readonly #history = new ClockHistory();
  readonly #limits: CacheLimits;
  /** The running fetches, by the name of their draft. */
  readonly #fetches = new Map<string, BlobFetch>();
  /** Ensures that each draft is open only once at a time. */
  readonly #drafts = new KeyedQueue();
  /** How many bytes each open draft still needs, by its name. */
  readonly #openDrafts = new Map<string, () => number>();
  /** Serialises the checks, so that two drafts cannot claim the same free space. */
  readonly #spaceChecks = new SerialQueue();
  readonly #bases: DeltaBases;
  /** The blobs that running transfers need. */
  readonly #pinned = new Set<readonly BlobReference[]>();
  /** The blobs whose last download had the wrong hash. */
  readonly #suspects = new Map<string, true>();
  /** Each stored size is verified once, because a child can claim any other size. */
  readonly #sizeChecks = new Map<string, Promise<boolean>>();
  #sender: Promise<DeltaSender> | null = null;
  #uncheckedBytes = Number.POSITIVE_INFINITY;

  constructor(
    components: BlobCacheComponents,
    spaceLimits: CacheLimits = { ...artifactLimits, blockBytes: limits.blockBytes },
  ) {
    this.#components = components;
    this.#limits = spaceLimits;
    this.#bases = new DeltaBases({
      has: (hash) => components.store.has(hash),
      filesOf: (folder) => this.filesOf(folder),
    });
    this.#history.read(components.clock.nowMs(), components.clock.elapsedMs());
  }

  /** Whether the blob is complete here. For a folder, all of its files have to be. */
  async has(blob: BlobReference): Promise<boolean> {
    const { store } = this.#components;
    if (!(await store.has(blob.sha256))) return false;
    if (!blob.folder) return true;
    for (const { sha256 } of await this.filesOf(blob)) if (!(await store.has(sha256))) return false;
    return true;
  }

  /** Whether a stored blob, or one of its files, differs in size from what its reference says. */
  async hasWrongSize(blob: BlobReference): Promise<boolean> {
    for (const { bytes, sha256 } of [blob, ...(blob.folder ? await this.filesOf(blob) : [])])
      if ((await this.#components.store.sizeOf(sha256)) !== bytes) return true;
    return false;
  }

  /**
   * Accepts the next piece from a client. A piece that does not begin where the last one ended is
   * ignored. Returns how much of the blob this sender has sent.
   */
  async receive(
    blob: BlobReference,
    from: number,
    piece: Uint8Array,
    sender: BlobSender,
  ): Promise<number> {
    const received = await this.#withDraft(blob, sender, async (draft) => {
      if (from === draft.bytes && piece.length > 0) await write(draft, piece, blob);
      if (draft.bytes === blob.bytes) await draft.complete();
      return draft.bytes;
    });
    return received ?? blob.bytes;
  }

  /** Stores a file of this machine. */
  async keep(blob: BlobReference, read: () => AsyncIterable<Uint8Array>): Promise<void> {
    await this.#withDraft(blob, MACHINE, async (draft) => {
      let position = 0;
      for await (const chunk of read()) {
        // Skip the bytes that the draft already has from an earlier copy that was interrupted by a
        // restart.
        const rest = chunk.subarray(Math.max(0, draft.bytes - position));
        position += chunk.length;
        if (rest.length > 0) await write(draft, rest, blob);
      }
      await draft.complete();
    });
  }

  /** Resolves once the blob is stored here, including all files of a folder. */
  async obtain(blob: BlobReference, { earlier, onProgress }: ObtainOptions = {}): Promise<void> {
    const pinned = [blob];
    this.#pinned.add(pinned);
    try {
      const listBases = () => this.#listBases(blob, earlier);
      if (!blob.folder) return await this.#obtainAll([blob], listBases, onProgress);
      const missing = new Map<string, BlobReference>();
      for (const file of await this.#obtainList(blob, listBases))
        if (!(await this.#hasWhole(file))) missing.set(file.sha256, blobOf(file));
      if (missing.size === 0) return;
      const find = await this.#bases.compare(blob, earlier ?? this.#otherVersionsOf(blob));
      await this.#obtainAll([...missing.values()], (hash) => find(hash) ?? [], onProgress);
    } finally {
      this.#pinned.delete(pinned);
    }
  }

  /** Fetches only the list of a folder, and finds bases for the files that children will read. */
  async obtainList(folder: BlobReference): Promise<readonly FolderFile[]> {
    const files = await this.#obtainList(folder, () => this.#listBases(folder));
    await this.#bases.compare(folder, this.#otherVersionsOf(folder));
    return files;
  }

  /** Removes a stored blob if it is damaged, so that it is fetched again. True if it is intact. */
  async verify(hash: string): Promise<boolean> {
    const { onDamaged, store } = this.#components;
    if (!(await store.has(hash))) return false;
    const isIntact = await store.verify(hash);
    if (!isIntact) onDamaged?.(hash);
    return isIntact;
  }

  /** Like `read`, but streams a delta. The caller checks that `child` may read the bases. */
  async readDelta(
    blob: BlobReference,
    from: number,
    delta: DeltaRequest,
    child: string,
  ): Promise<AsyncIterable<Uint8Array>> {
    const { clock, store } = this.#components;
    const fetch = await this.#fetch(blob, () => [...delta.bases, ...this.#listBases(blob)]);
    await fetch?.untilStarted(from);
    this.#sender ??= this.#deltas.loadSender().then(
      (DeltaSender) =>
        new DeltaSender({
          clock,
          store,
          freeUpSpace: (bytes) => this.freeUpSpace(bytes),
          verify: (hash) => this.verify(hash),
        }),
    );
    const read = (at: number) => this.#follow(blob, at, fetch);
    const chunks = (await this.#sender).send({ ...delta, blob, child, fetch, read }, from);
    return this.#whilePinned([blob.sha256, ...delta.bases], chunks);
  }

  /** Streams the blob from byte `from` on, even while it is still being fetched. */
  async read(blob: BlobReference, from: number): Promise<AsyncIterable<Uint8Array>> {
    // A delta arrives a segment at a time, for which a client on a slow link would not wait.
    const fetch = await this.#fetch(blob);
    // The reader keeps a draft for each size that its child claims, so a wrong one gets no data.
    if (!fetch && (await this.#components.store.sizeOf(blob.sha256)) !== blob.bytes)
      throw new CodedError('artifact_damaged', `blob ${blob.sha256} has another size`);
    if (from < blob.bytes) await fetch?.untilBeyond(from);
    return this.#follow(blob, from, fetch);
  }

  /** Lists the files of a folder. The folder's file list must be stored here. */
  async filesOf({ bytes, sha256 }: BlobReference): Promise<readonly FolderFile[]> {
    if (bytes > artifactLimits.artifactListBytes)
      throw new CodedError('too_large', `the artifact's list of files has ${bytes} bytes`);
    const chunks: Uint8Array[] = [];
    let readBytes = 0;
    for await (const chunk of this.#components.store.read(sha256, 0)) {
      readBytes += chunk.length;
      if (readBytes > bytes)
        throw new CodedError('artifact_damaged', `its list of files has more than ${bytes} bytes`);
      chunks.push(chunk);
    }
    return readFolder(Buffer.concat(chunks).toString());
  }

  /** Frees space for data that is written beside the blobs. Rejects with `disk_full`. */
  freeUpSpace(bytes: number): Promise<void> {
    return this.#spaceChecks.run(() => this.#freeUpSpace(bytes, 0));
  }

  get #deltas(): typeof deltaModules {
    return must(this.#components.deltas, 'the modules for deltas');
  }

  #otherVersionsOf(blob: BlobReference): readonly BlobReference[] {
    return otherVersionsOf(blob.sha256, this.#components.used());
  }

  #listBases(blob: BlobReference, earlier?: readonly BlobReference[]): readonly string[] {
    const hashesOf = (blobs: readonly BlobReference[]) => blobs.map(({ sha256 }) => sha256);
    if (earlier) return hashesOf(earlier);
    const packages = this.#components.packages?.() ?? [];
    if (packages.includes(blob.sha256)) return packages;
    return this.#bases.findInFolders(blob.sha256) ?? hashesOf(this.#otherVersionsOf(blob));
  }

  async *#whilePinned(
    hashes: readonly string[],
    chunks: AsyncIterable<Uint8Array>,
  ): AsyncGenerator<Uint8Array> {
    const pinned = hashes.map((sha256) => blobOf({ sha256, bytes: 0 }));
    this.#pinned.add(pinned);
    try {
      yield* chunks;
    } finally {
      this.#pinned.delete(pinned);
    }
  }

  async #obtainList(folder: BlobReference, listBases: ListBases): Promise<readonly FolderFile[]> {
    await this.#obtain(folder, listBases);
    return this.filesOf(folder).catch(async (error: unknown) => {
      if (!isDamage(error) || (await this.verify(folder.sha256))) throw error;
      await this.#obtain(folder, listBases);
      return this.filesOf(folder);
    });
  }

  async #obtainAll(
    files: BlobReference[],
    listBases: (hash: string) => readonly string[],
    onProgress: ObtainOptions['onProgress'],
  ): Promise<void> {
    let receivedBytes = 0;
    let totalBytes = files.reduce((sum, { bytes }) => sum + bytes, 0);
    const obtainFile = async (file: BlobReference) => {
      let counted = { received: 0, total: file.bytes };
      const count = (received: number, total: number) => {
        receivedBytes += received - counted.received;
        totalBytes += total - counted.total;
        counted = { received, total };
        if (totalBytes > 0) onProgress?.(receivedBytes, totalBytes);
      };
      await this.#obtain(file, () => listBases(file.sha256), count);
      count(counted.received, counted.received);
    };
    const obtainNext = async (): Promise<void> => {
      for (let file = files.pop(); file; file = files.pop()) await obtainFile(file);
    };
    await Promise.all(Array.from({ length: artifactLimits.blobFetches }, obtainNext));
  }

  /** Starts over once after a wrong hash, which a power cut or the parent's disk can cause. */
  async #obtain(
    blob: BlobReference,
    listBases: ListBases,
    onProgress?: ObtainOptions['onProgress'],
  ): Promise<void> {
    const attempt = async () => {
      const fetch = await this.#fetch(blob, listBases);
      fetch?.observers.add(() => onProgress?.(fetch.wireBytes, fetch.expectedWireBytes));
      await fetch?.ended;
    };
    const wasSuspect = this.#suspects.has(blob.sha256);
    await attempt().catch((error: unknown) =>
      !wasSuspect && this.#suspects.has(blob.sha256) ? attempt() : Promise.reject(error),
    );
  }

  /**
   * Returns the fetch for the blob, starting one if necessary, or null if the blob is already
   * stored.
   */
  async #fetch(blob: BlobReference, listBases?: ListBases): Promise<BlobFetch | null> {
    const { clock } = this.#components;
    if (await this.#hasWhole(blob)) return null;
    const name = draftName(blob, MACHINE);
    const present = this.#fetches.get(name);
    if (present) return present;
    const fetch = new BlobFetch(clock, blob.bytes, async (own) => {
      try {
        await this.#withDraft(blob, MACHINE, (draft) => this.#fill(blob, draft, own, listBases));
      } finally {
        this.#fetches.delete(name);
      }
    });
    this.#fetches.set(name, fetch);
    return fetch;
  }

  /** Removes a stored blob that has been truncated or extended, so that it is fetched again. */
  async #hasWhole({ bytes, sha256 }: Omit<BlobReference, 'folder'>): Promise<boolean> {
    const { store } = this.#components;
    const size = (await store.has(sha256)) ? await store.sizeOf(sha256) : null;
    if (size === null || size === bytes) return size !== null;
    const key = `${sha256} ${size}`;
    const check = this.#sizeChecks.get(key) ?? this.verify(sha256).catch(() => false);
    remember(this.#sizeChecks, key, check, artifactLimits.rememberedDeltas);
    if (!(await check)) this.#sizeChecks.delete(key);
    return await check;
  }

  async #fill(
    blob: BlobReference,
    draft: BlobDraft,
    fetch: BlobFetch,
    listBases?: ListBases,
  ): Promise<void> {
    const { sources, store } = this.#components;
    fetch.stored(draft.bytes);
    const hasDeltas = sources(blob).some((source) => source.hasDeltas);
    const verify = this.#suspects.has(blob.sha256);
    const patchDraft = patchDraftName(blob);
    let receiver: DeltaReceiver | null = null;
    if (hasDeltas && (verify || (listBases && blob.bytes >= DELTA_BYTES_MIN))) {
      const bases = await this.#bases.selectStored(blob, listBases?.() ?? []);
      const DeltaReceiver = await this.#deltas.loadReceiver();
      receiver = new DeltaReceiver(
        {
          store,
          verify: (hash) => this.verify(hash),
          onReceived: (bytes) => fetch.received(bytes),
        },
        { bases, blob, patchDraft, verify },
      );
    }
    await this.#download(blob, draft, fetch, receiver);
    if (receiver) await store.remove(blob.sha256, patchDraft);
    await draft.complete().catch((error: unknown) => {
      if (hasDeltas && isDamage(error))
        remember(this.#suspects, blob.sha256, true, artifactLimits.rememberedDeltas);
      throw error;
    });
    this.#suspects.delete(blob.sha256);
  }

  /** Tries each source in turn, and starts over with the first as long as there is progress. */
  async #download(
    blob: BlobReference,
    draft: BlobDraft,
    fetch: BlobFetch,
    receiver: DeltaReceiver | null,
  ): Promise<void> {
    const missing = new CodedError('artifact_missing', `blob ${blob.sha256}`);
    let failure = missing;
    for (let before = -1; draft.bytes < blob.bytes; ) {
      const position = draft.bytes + (receiver?.pendingBytes ?? 0);
      if (position <= before) throw failure;
      before = position;
      failure = missing;
      for (const source of this.#components.sources(blob)) {
        const open = (from: number, delta?: DeltaRequest) => source.read(blob, from, delta);
        const rebuilt =
          source.hasDeltas &&
          receiver &&
          this.#whilePinned(receiver.bases, receiver.read(open, draft.bytes));
        try {
          for await (const chunk of rebuilt || (await open(draft.bytes))) {
            await write(draft, chunk, blob);
            if (!rebuilt) fetch.received(chunk.length);
            fetch.stored(draft.bytes);
          }
        } catch (error) {
          if (!(error instanceof CodedError) || error.code === 'disk_full') throw error;
          // Let other errors take precedence over `artifact_missing`, because a machine that did
          // not respond may still have the blob.
          if (failure.code === 'artifact_missing') failure = error;
        }
        if (draft.bytes === blob.bytes) break;
      }
    }
  }

  async *#follow(
    blob: BlobReference,
    from: number,
    fetch: BlobFetch | null,
  ): AsyncGenerator<Uint8Array> {
    const { bytes, sha256 } = blob;
    const draft = draftName(blob, MACHINE);
    for (let at = from; at < bytes; ) {
      await fetch?.untilBeyond(at);
      const before = at;
      for await (const chunk of this.#components.store.read(sha256, at, draft)) {
        at += chunk.length;
        yield chunk;
      }
      if (at === before) throw new CodedError('artifact_damaged', `blob ${sha256} is too short`);
    }
  }

  /**
   * Runs `action` on the sender's draft of the blob. Returns null instead if the blob is already
   * complete and the sender is allowed to know that.
   */
  #withDraft<T>(
    blob: BlobReference,
    sender: BlobSender,
    action: (draft: BlobDraft) => Promise<T>,
  ): Promise<T | null> {
    const { store } = this.#components;
    const { bytes, sha256 } = blob;
    const name = draftName(blob, sender);
    return this.#drafts.run(name, async () => {
      if (sender.maySkip && (await store.has(sha256))) return null;
      const draft = await store.draft(sha256, name);
      this.#openDrafts.set(name, () => 0);
      try {
        await this.#spaceChecks.run(async () => {
          await this.#freeUpSpace(diskBytesOf(bytes, this.#limits.blockBytes), draft.bytes);
          this.#openDrafts.set(name, () => bytes - draft.bytes);
        });
        return await action(draft);
      } finally {
        this.#openDrafts.delete(name);
        await draft.close();
        if (draft.bytes === 0) await store.remove(sha256, name); // anyone can name any hash
      }
    });
  }

  /** Frees disk space for a blob of `blobBytes`, of which `storedBytes` are already stored. */
  async #freeUpSpace(blobBytes: number, storedBytes: number): Promise<void> {
    const { clock, store } = this.#components;
    const { blobCacheBytes, diskReserveBytes } = this.#limits;
    const freeBytes = await store.freeBytes();
    const restBytes = blobBytes - storedBytes;
    let neededBytes = restBytes;
    for (const restOf of this.#openDrafts.values()) neededBytes += restOf();
    if (storedBytes === 0) this.#uncheckedBytes += blobBytes;
    const isRoomy = freeBytes >= neededBytes + diskReserveBytes;
    if (isRoomy && this.#uncheckedBytes < blobCacheBytes * CHECKED_SHARE) return;
    this.#uncheckedBytes = restBytes;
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
    const listed = await store.list();
    this.#history.read(clock.nowMs(), clock.elapsedMs());
    const stored = listed.map((blob) => ({
      ...blob,
      usedMs: this.#history.correct(blob.usedMs),
      bytes: diskBytesOf(blob.bytes, this.#limits.blockBytes),
    }));
    const space = {
      freeBytes,
      isUsed,
      nowMs: clock.nowMs(),
      stored,
      lastToEvict: this.#components.packages?.() ?? [],
    };
    const removed = freeUpSpace(neededBytes, space, this.#limits);
    if (removed === null)
      throw new CodedError(
        'disk_full',
        `an artifact needs ${roundBytes(restBytes)} and must leave ${roundBytes(diskReserveBytes)} free, but the disk has ${roundBytes(freeBytes)}`,
      );
    for (const { draft, hash } of removed) await store.remove(hash, draft);
  }

  async #usedSizes(): Promise<ReadonlyMap<string, number>> {
    const sizes = new Map<string, number>();
    // Track folders separately from hashes, because one team may use a blob as a file while another
    // uses it as a folder.
    const folders = new Map<string, BlobReference>();
    for (const blob of [...this.#components.used(), ...[...this.#pinned].flat()]) {
      sizes.set(blob.sha256, sizes.get(blob.sha256) || blob.bytes);
      if (blob.folder) folders.set(`${blob.sha256} ${blob.bytes}`, blob);
    }
    for (const folder of folders.values()) {
      if (!(await this.#components.store.has(folder.sha256))) continue;
      for (const { bytes, sha256 } of await this.filesOf(folder).catch(noFilesIfInvalid))
        sizes.set(sha256, bytes);
    }
    return sizes;
  }
}

/** A separate name for each sender and each claimed size (artifacts/draft-per-sender). */
function draftName({ bytes, sha256 }: BlobReference, sender: BlobSender): string {
  return hashOf(`${sha256} ${bytes} ${sender.name}`).slice(0, 32);
}

function patchDraftName(blob: BlobReference): string {
  return `${draftName(blob, MACHINE)}patch`;
}

function isDamage(error: unknown): boolean {
  return error instanceof CodedError && error.code === 'artifact_damaged';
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

async function write(draft: BlobDraft, piece: Uint8Array, blob: BlobReference): Promise<void> {
  if (draft.bytes + piece.length > blob.bytes)
    throw new CodedError(
      'artifact_damaged',
      `blob ${blob.sha256} is longer than the expected ${blob.bytes} bytes`,
    );
  await draft.write(piece);
}
