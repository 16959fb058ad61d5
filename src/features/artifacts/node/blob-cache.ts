/**
 * The blobs of a machine (ADR 0034): receives them from clients, fetches missing ones from other
 * machines, and passes them on while they arrive.
 *
 *  - artifacts/draft-per-sender: Each sender and each claimed size has its own draft, so wrong
 *    bytes or a wrong size cannot corrupt another transfer, and a sender cannot tell whether the
 *    blob is stored (ADR 0034).
 */

import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { must } from '../../../core/base/assert.ts';
import { remember } from '../../../core/base/collections/remember.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  type BlobReference,
  type BlobSender,
  blobOf,
  type FolderFile,
  readFolder,
} from '../../../core/model/spec/artifact.ts';
import { otherVersionsOf } from '../core/artifact-versions.ts';
import type { DeltaRequest } from '../core/delta-request.ts';
import { artifactLimits } from '../core/limits.ts';
import type { BlobDraft } from '../ports/blob-store.ts';
import { BlobFetch } from './blob-fetch.ts';
import { BlobSpace, type BlobSpaceComponents, type CacheLimits } from './blob-space.ts';
import { DELTA_BYTES_MIN, DeltaBases } from './delta-bases.ts';
import type { deltaModules } from './deltas/delta-modules.ts';
import type { DeltaReceiver } from './deltas/delta-receiver.ts';
import type { DeltaSender } from './deltas/delta-sender.ts';
import { draftName, MACHINE, patchDraftName } from './draft-names.ts';
import type { ExpiringBlobs } from './expiry/expiring-blobs.ts';
import { RecentUploads, type UploadJournal } from './recent-uploads.ts';

/** Another machine that may have a blob. */
export interface BlobSource {
  /**
   * Streams the blob from byte `from` on. Both the call and the iteration reject with a
   * `CodedError`.
   */
  read(blob: BlobReference, from: number, delta?: DeltaRequest): Promise<AsyncIterable<Uint8Array>>;
  /** Whether `read` accepts `delta`, and then streams a delta instead (ADR 0034). */
  readonly hasDeltas?: boolean;
}

export interface ObtainOptions {
  /** Earlier versions of the file or folder, the best first. They need not be stored here. */
  readonly earlier?: readonly BlobReference[];
  /** Keeps the blob like an upload, because nothing on this machine names it yet. */
  readonly isUpload?: boolean;
  /** Counts bytes on the wire. The total is an estimate until the end. */
  onProgress?(receivedBytes: number, totalBytes: number): void;
}

export interface BlobCacheComponents extends BlobSpaceComponents {
  /** Required for `readDelta`, and for sources that have deltas. */
  readonly deltas?: typeof deltaModules;
  /** Where a missing blob may be, the nearest first. */
  readonly sources: (blob: BlobReference) => readonly BlobSource[];
  /** Without it, a restart ends the protection of uploads. */
  readonly journal?: UploadJournal;
  readonly expiring?: ExpiringBlobs;
  /** Called after a damaged blob was removed. */
  readonly onDamaged?: (hash: string) => void;
}

/** Lists blobs that may resemble a missing one. Without it, the plain bytes are fetched. */
type ListBases = () => readonly string[];

export class BlobCache {
  readonly #components: BlobCacheComponents;
  /** The running fetches, by the name of their draft. */
  readonly #fetches = new Map<string, BlobFetch>();
  /** Ensures that each draft is open only once at a time. */
  readonly #drafts = new KeyedQueue();
  readonly #space: BlobSpace;
  readonly #uploads: RecentUploads;
  readonly #bases: DeltaBases;
  /** The blobs whose last download had the wrong hash. */
  readonly #suspects = new Map<string, true>();
  /** Each stored size is verified once, because a child can claim any other size. */
  readonly #sizeChecks = new Map<string, Promise<boolean>>();
  #sender: Promise<DeltaSender> | null = null;

  constructor(
    components: BlobCacheComponents,
    spaceLimits: CacheLimits = { ...artifactLimits, blockBytes: limits.blockBytes },
  ) {
    this.#components = components;
    this.#uploads = new RecentUploads(components.clock, components.journal);
    this.#space = new BlobSpace(
      { ...components, uploads: this.#uploads, filesOf: (folder) => this.filesOf(folder) },
      spaceLimits,
    );
    this.#bases = new DeltaBases({
      has: (hash) => components.store.has(hash),
      filesOf: (folder) => this.filesOf(folder),
    });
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
    await this.#noteUpload(blob);
    const received = await this.#withDraft(blob, sender, async (draft) => {
      if (from === draft.bytes && piece.length > 0) await write(draft, piece, blob);
      if (draft.bytes === blob.bytes) await draft.complete();
      return draft.bytes;
    });
    return received ?? blob.bytes;
  }

  /** Stores a file of this machine. */
  async keep(blob: BlobReference, read: () => AsyncIterable<Uint8Array>): Promise<void> {
    await this.#noteUpload(blob);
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
  async obtain(
    blob: BlobReference,
    { earlier, isUpload, onProgress }: ObtainOptions = {},
  ): Promise<void> {
    const unpin = this.#space.pin([blob]);
    try {
      if (isUpload) await this.#noteUpload(blob);
      const listBases = () => this.#listBases(blob, earlier);
      if (!blob.folder) return await this.#obtainAll([blob], listBases, onProgress);
      const missing = new Map<string, BlobReference>();
      for (const file of await this.#obtainList(blob, listBases)) {
        if (isUpload) this.#uploads.add(file.sha256);
        if (!(await this.#hasWhole(file))) missing.set(file.sha256, blobOf(file));
      }
      if (missing.size === 0) return;
      const find = await this.#bases.compare(blob, earlier ?? this.#otherVersionsOf(blob));
      await this.#obtainAll([...missing.values()], (hash) => find(hash) ?? [], onProgress);
    } finally {
      unpin();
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
    return this.#whilePinned([blob.sha256], this.#follow(blob, from, fetch));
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
    return this.#space.freeUp(bytes);
  }

  /** Keeps the blobs during `action`, and afterwards until a request has had time to name them. */
  async whileNaming<T>(blobs: readonly BlobReference[], action: () => Promise<T>): Promise<T> {
    const hold = () => Promise.all(blobs.map((blob) => this.#components.expiring?.hold(blob)));
    const unpin = this.#space.pin(blobs);
    try {
      await hold();
      return await action();
    } finally {
      await hold().finally(unpin);
    }
  }

  /** See artifacts/expired-bytes-go. */
  async removeExpired(): Promise<void> {
    const { expiring } = this.#components;
    if (!expiring || expiring.isEmpty) return;
    // Removing comes first, because on a full disk it makes space for the marks.
    await expiring.sweep((hashes, held) => this.#space.removeUnused(hashes, held));
    await expiring.save();
  }

  async #noteUpload(blob: BlobReference): Promise<void> {
    this.#uploads.add(blob.sha256);
    await this.#components.expiring?.hold(blob);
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
    const unpin = this.#space.pin(hashes.map(referTo));
    try {
      yield* chunks;
    } finally {
      unpin();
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
    const isDelta = hasDeltas && (verify || (listBases && blob.bytes >= DELTA_BYTES_MIN));
    const bases = isDelta ? await this.#bases.selectStored(blob, listBases?.() ?? []) : [];
    const unpin = this.#space.pin(bases.map(referTo));
    try {
      const DeltaReceiver = isDelta ? await this.#deltas.loadReceiver() : null;
      const receiver =
        DeltaReceiver &&
        new DeltaReceiver(
          {
            store,
            verify: (hash) => this.verify(hash),
            onReceived: (bytes) => fetch.received(bytes),
          },
          { bases, blob, patchDraft, verify },
        );
      await this.#download(blob, draft, fetch, receiver);
    } finally {
      unpin();
    }
    if (isDelta) await store.remove(blob.sha256, patchDraft);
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
    for (let before = -1; draft.bytes < blob.bytes;) {
      const position = draft.bytes + (receiver?.pendingBytes ?? 0);
      if (position <= before) throw failure;
      before = position;
      failure = missing;
      for (const source of this.#components.sources(blob)) {
        const open = (from: number, delta?: DeltaRequest) => source.read(blob, from, delta);
        const rebuilt = source.hasDeltas && receiver?.read(open, draft.bytes);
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
    for (let at = from; at < bytes;) {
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
      try {
        await this.#space.claim(name, bytes, draft);
        return await action(draft);
      } finally {
        this.#space.release(name);
        await draft.close();
        if (draft.bytes === 0) await store.remove(sha256, name); // anyone can name any hash
      }
    });
  }
}

function referTo(sha256: string): BlobReference {
  return blobOf({ sha256, bytes: 0 });
}

function isDamage(error: unknown): boolean {
  return error instanceof CodedError && error.code === 'artifact_damaged';
}

async function write(draft: BlobDraft, piece: Uint8Array, blob: BlobReference): Promise<void> {
  if (draft.bytes + piece.length > blob.bytes)
    throw new CodedError(
      'artifact_damaged',
      `blob ${blob.sha256} is longer than the expected ${blob.bytes} bytes`,
    );
  await draft.write(piece);
}
