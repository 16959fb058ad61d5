/**
 * One upload or download. Several files travel at a time to hide the round trips, in chunks whose
 * size follows the speed of the link, so that an interruption loses only seconds.
 */

import { mapInLanes } from '../../../../async/map-in-lanes.ts';
import { CodedError, type ErrorCode } from '../../../../core/model/errors.ts';
import type { CopyDestination } from '../../../../core/model/spec/volume.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { inPhases } from '../../core/copies/layout.ts';
import { copyLimits } from '../../core/copies/limits.ts';
import {
  type CopyCall,
  type CopyFile,
  type CopyHeader,
  type CopyReply,
  expectReply,
  listFileOf,
} from '../../core/copies/messages.ts';
import type { StorageRange } from '../../ports/copies/backup-storage.ts';
import type { CopyTransfer } from '../../ports/snapshot-copies.ts';
import { collect, hashLocal, hashOf, readLocal } from './files.ts';
import { decodeFileList, encodeFileList, type SendCopyCall } from './frames.ts';

export const TRANSFER_LANES = 4;
const MIN_CHUNK_BYTES = 16 * 1024;
/** Chunks grow while they take less than this, and shrink if they take three times as long. */
const CHUNK_MS = 1_000;
/** An upload ends after this many rounds without progress. Its caller decides when to try again. */
const FUTILE_ROUNDS = 3;
const LINK_ERRORS: readonly ErrorCode[] = ['unreachable', 'too_slow'];

export interface TransferComponents {
  readonly clock: Pick<Clock, 'elapsedMs'>;
  readonly send: SendCopyCall;
}

interface FileUpload {
  readonly to: CopyDestination;
  readonly header: Pick<CopyHeader, 'repository'>;
  readonly files: readonly CopyFile[];
  readonly localPathOf: (path: string) => string;
  readonly allowance?: CopyTransfer['allowance'];
}

interface CopyUpload extends FileUpload {
  readonly header: Omit<CopyHeader, 'list'>;
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined;
}

export type FoundCopy = CopyReply<'open'> & { readonly files: readonly CopyFile[] };

export class ChunkTransfer {
  readonly #components: TransferComponents;
  readonly #sender: { readonly site: string; readonly application: string };
  readonly #signal: AbortSignal;
  #chunkBytes = MIN_CHUNK_BYTES;
  /** The bytes of this round that have not been handed to the link yet. */
  #unsentBytes = 0;
  /** The `depth` of the store that has replied last. */
  depth = 0;

  constructor(components: TransferComponents, application: string, signal: AbortSignal, site = '') {
    this.#components = components;
    this.#sender = { site, application };
    this.#signal = signal;
  }

  async upload(upload: CopyUpload): Promise<void> {
    const { files, header, onProgress, to } = upload;
    const list = encodeFileList(files);
    const copy = { ...header, list: { sha256: hashOf(list), bytes: list.length } };
    const listFile = listFileOf(copy);
    let totalBytes = 0;
    let leastBytes = Infinity;
    let failure = new CodedError('unavailable', 'the backup store keeps asking for the same files');
    for (let futile = 0; ; futile += 1) {
      const { depth, missing } = await this.#ask({ type: 'commit', ...this.#sender, to, copy });
      this.depth = depth ?? 0;
      if (missing.length === 0) return;
      const received = new Map(missing.map((one) => [one.path, one.received]));
      const wanted = [listFile, ...files].filter(({ path }) => received.has(path));
      const offsetOf = ({ bytes, path }: CopyFile) => {
        const offset = received.get(path) ?? 0;
        return offset > bytes ? 0 : offset;
      };
      const isListMissing = wanted[0] === listFile;
      let leftBytes = (isListMissing ? [listFile, ...files] : wanted).reduce(
        (sum, file) => sum + file.bytes - offsetOf(file),
        0,
      );
      if (leftBytes < leastBytes) [leastBytes, futile] = [leftBytes, 0];
      if (futile >= FUTILE_ROUNDS) throw failure;
      if (!isListMissing) totalBytes = Math.max(totalBytes, leftBytes);
      // Until the store has the list, it cannot say which of the files it lacks.
      this.#unsentBytes = isListMissing ? listFile.bytes : leftBytes;
      const sendFile = async (file: CopyFile) => {
        const read = file === listFile ? readerOf(list) : await openVerified(upload, file);
        for await (const bytes of this.#write(upload, file, offsetOf(file), read)) {
          leftBytes -= bytes;
          if (!isListMissing) onProgress?.(totalBytes - leftBytes, totalBytes);
        }
      };
      try {
        for (const phase of inPhases(wanted)) await mapInLanes(phase, TRANSFER_LANES, sendFile);
      } catch (error) {
        if (!isLinkError(error)) throw error;
        failure = error;
      }
    }
  }

  /** Their own list makes the store keep the files, as it does those of an interrupted upload. */
  async sendAhead(upload: FileUpload): Promise<void> {
    const list = encodeFileList(upload.files);
    const listFile = listFileOf({ list: { sha256: hashOf(list), bytes: list.length } });
    for await (const _ of this.#write(upload, listFile, 0, readerOf(list)));
    await mapInLanes(upload.files, TRANSFER_LANES, async (file) => {
      for await (const _ of this.#write(upload, file, 0, await openVerified(upload, file)));
    });
  }

  /** Yields the size of each accepted chunk. Ends early if the store has lost its place. */
  async *#write(
    { allowance: terms, header: { repository }, to }: FileUpload,
    file: CopyFile,
    from: number,
    read: (range: StorageRange) => Promise<Uint8Array>,
  ): AsyncGenerator<number> {
    let offset = from;
    do {
      const bytes = this.#chunkBytes;
      const data = await read({ offset, bytes });
      if (data.length !== Math.min(bytes, file.bytes - offset))
        throw new CodedError('snapshot_damaged', `${file.path} on this node has the wrong size`);
      const allowance = terms && { ...terms, leftBytes: Math.max(0, this.#unsentBytes) };
      this.#unsentBytes -= data.length;
      const call = { type: 'write', ...this.#sender, to, repository, file, offset, data } as const;
      const reply = await this.#timed(data.length, this.#ask({ ...call, allowance }));
      if (!reply.isAccepted) return;
      offset += data.length;
      yield data.length;
    } while (offset < file.bytes);
  }

  list(): Promise<CopyReply<'list'>> {
    return this.#ask({ type: 'list', ...this.#sender });
  }

  async check(to: CopyDestination, id: string, skippedFiles = 0): Promise<boolean> {
    let isIntact = true;
    // Continues after a damaged file, so that one upload repairs all of them.
    for (let from = skippedFiles; ;) {
      const reply: CopyReply<'check'> = await this.#ask({
        type: 'check',
        ...this.#sender,
        to,
        id,
        from,
      });
      isIntact &&= reply.isIntact;
      this.depth = reply.depth ?? 0;
      if (reply.next === null) return isIntact;
      if (reply.next <= from) return false;
      from = reply.next;
    }
  }

  /** Finds the nearest copy with an intact list outside `skip`, to which it adds those it tries. */
  async open(id: string, skip: string[]): Promise<FoundCopy> {
    const opened = await this.#ask({ type: 'open', ...this.#sender, id, skip });
    skip.push(opened.source);
    const list = listFileOf(opened.copy);
    try {
      const files = decodeFileList(
        await collect(this.read(opened, list, 0), list.bytes),
        list.sha256,
      );
      if (files === null) throw new CodedError('snapshot_damaged', 'its list of files');
      return { ...opened, files };
    } catch (failure) {
      return this.open(id, skip).catch((error) =>
        Promise.reject(isNotFound(error) ? failure : error),
      );
    }
  }

  /** Ends early if the stored file is missing or truncated. The caller verifies the hash. */
  async *read(
    { copy: { id }, origin, source }: CopyReply<'open'>,
    file: CopyFile,
    from: number,
  ): AsyncGenerator<Uint8Array> {
    for (let offset = from; offset < file.bytes;) {
      const readChunk = () => {
        const bytes = Math.min(this.#chunkBytes, file.bytes - offset);
        return this.#timed(
          bytes,
          this.#ask({
            type: 'read',
            ...this.#sender,
            id,
            source,
            origin,
            path: file.path,
            offset,
            bytes,
          }),
        );
      };
      const { data } = await readChunk().catch((error) =>
        isLinkError(error) ? readChunk() : Promise.reject(error),
      );
      if (!data?.length) return;
      offset += data.length;
      yield data;
    }
  }

  async #ask<Call extends CopyCall>(call: Call): Promise<CopyReply<Call['type']>> {
    if (this.#signal.aborted) throw new CodedError('unavailable', 'the transfer was cancelled');
    return expectReply<Call['type']>(call.type, await this.#components.send(call, this.#signal));
  }

  async #timed<T>(bytes: number, request: Promise<T>): Promise<T> {
    const { clock } = this.#components;
    const startMs = clock.elapsedMs();
    try {
      const reply = await request;
      const tookMs = clock.elapsedMs() - startMs;
      if (tookMs > 3 * CHUNK_MS) this.#chunkBytes = Math.max(this.#chunkBytes / 2, MIN_CHUNK_BYTES);
      else if (tookMs < CHUNK_MS && bytes === this.#chunkBytes)
        this.#chunkBytes = Math.min(2 * bytes, copyLimits.copyChunkBytes);
      return reply;
    } catch (error) {
      this.#chunkBytes = MIN_CHUNK_BYTES;
      throw error;
    }
  }
}

function readerOf(list: Uint8Array) {
  return async ({ bytes, offset }: StorageRange) => list.subarray(offset, offset + bytes);
}

async function openVerified({ localPathOf }: FileUpload, { path, sha256 }: CopyFile) {
  const localPath = localPathOf(path);
  if ((await hashLocal(localPath)) !== sha256)
    throw new CodedError('snapshot_damaged', `${path} on this node`);
  return async (range: StorageRange) => collect(await readLocal(localPath, range), range.bytes);
}

function isLinkError(error: unknown): error is CodedError {
  return error instanceof CodedError && LINK_ERRORS.includes(error.code);
}

export function isNotFound(error: unknown): boolean {
  return error instanceof CodedError && error.code === 'not_found';
}
