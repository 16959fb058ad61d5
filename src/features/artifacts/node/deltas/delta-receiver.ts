/**
 * The child's side of a delta (ADR 0034). A patch is saved while it arrives, so that a transfer
 * resumes at the byte.
 */
import { CodedError } from '../../../../core/model/errors.ts';
import type { FileBlob } from '../../../../core/model/spec/artifact.ts';
import { ChunkReader } from '../../../../formats/chunk-reader.ts';
import type { DeltaRequest } from '../../core/delta-request.ts';
import type { BlobStore } from '../../ports/blob-store.ts';
import { applyPatch } from './apply-patch.ts';
import { CHECKSUM_BYTES, checksumOf, RECORDS, SEGMENT_BYTES, segmentAt } from './format.ts';
import { readUpTo } from './ranges.ts';

export interface DeltaReceiverComponents {
  readonly store: BlobStore;
  /** Removes the blob if it is damaged. Returns whether it is intact. */
  readonly verify: (hash: string) => Promise<boolean>;
  /** Reports bytes on the wire. */
  readonly onReceived: (bytes: number) => void;
}

export interface IncomingDelta extends Pick<DeltaRequest, 'bases' | 'verify'> {
  readonly blob: FileBlob;
  /** The name of the draft that holds the checksum and the start of the current patch. */
  readonly patchDraft: string;
}

type OpenDownload = (from: number, delta?: DeltaRequest) => Promise<AsyncIterable<Uint8Array>>;

class BadPatch extends Error {}

/** Each bad patch moves the transfer on to the next mode. */
const MODES = ['usual', 'verifiedBases', 'noBases', 'plain'] as const;

export class DeltaReceiver {
  readonly #components: DeltaReceiverComponents;
  readonly #init: IncomingDelta;
  bases: readonly string[];
  #failures = 0;
  /** How much of the current patch has arrived. */
  pendingBytes = 0;

  constructor(components: DeltaReceiverComponents, init: IncomingDelta) {
    this.#components = components;
    this.#init = init;
    this.bases = init.bases;
  }

  /** Yields the bytes of the blob. Rejects with a `CodedError`. */
  async *read(open: OpenDownload, from: number): AsyncGenerator<Uint8Array> {
    let position = from;
    while (MODES[this.#failures] !== 'plain')
      try {
        for await (const chunk of this.#download(open, position)) {
          position += chunk.length;
          yield chunk;
        }
        return;
      } catch (error) {
        if (!(error instanceof BadPatch)) throw error;
        await this.#fallBack();
      }
    yield* this.#count(await open(position));
  }

  async #fallBack(): Promise<void> {
    this.#failures += 1;
    await this.#discardPatch();
    const intact: string[] = [];
    if (MODES[this.#failures] === 'verifiedBases')
      for (const hash of this.bases) if (await this.#components.verify(hash)) intact.push(hash);
    this.bases = intact;
  }

  async *#download(open: OpenDownload, from: number): AsyncGenerator<Uint8Array> {
    const { blob, verify } = this.#init;
    const saved = await this.#readSaved();
    this.pendingBytes = Math.max(0, saved.length - CHECKSUM_BYTES);
    const chunks = this.#count(
      await open(from, {
        bases: this.bases,
        verify: verify || MODES[this.#failures] === 'verifiedBases',
        ...(this.pendingBytes > 0 && {
          patch: saved.toString('hex', 0, CHECKSUM_BYTES),
          patchFrom: this.pendingBytes,
        }),
      }),
    );
    const reader = new ChunkReader(
      chunks,
      () => new CodedError('unreachable', 'the download ended early'),
    );
    try {
      for (let position = from; position < blob.bytes;) {
        const { at, bytes } = segmentAt(position, blob.bytes);
        const [type] = await reader.take(1);
        if (type === RECORDS.wait) continue;
        const rest = at + bytes - position;
        if (type === RECORDS.patch) yield (await this.#receivePatch(reader, bytes)).subarray(-rest);
        else if (type === RECORDS.plain && (await reader.take(4)).readUInt32BE() === rest)
          yield* reader.pieces(rest);
        else throw new BadPatch();
        if (this.pendingBytes > 0) await this.#discardPatch();
        position += rest;
      }
      await chunks.next(); // the connection is reused only if the response has ended
    } finally {
      await chunks.return(undefined);
    }
  }

  async #receivePatch(reader: ChunkReader, segmentBytes: number): Promise<Buffer> {
    const { store } = this.#components;
    const checksum = await reader.take(CHECKSUM_BYTES);
    const bytes = (await reader.take(4)).readUInt32BE();
    const from = (await reader.take(4)).readUInt32BE();
    if (from === 0) await this.#discardPatch();
    if (bytes > segmentBytes || from > bytes || from !== this.pendingBytes) throw new BadPatch();
    const draft = await store.draft(this.#init.blob.sha256, this.#init.patchDraft);
    try {
      if (from === 0) await draft.write(checksum);
      for await (const piece of reader.pieces(bytes - from)) {
        await draft.write(piece);
        this.pendingBytes += piece.length;
      }
    } finally {
      await draft.close();
    }
    const patch = (await this.#readSaved()).subarray(CHECKSUM_BYTES);
    if ((await checksumOf(patch)) !== checksum.toString('hex')) throw new BadPatch();
    return applyPatch(store, this.bases, patch, segmentBytes).catch(() =>
      Promise.reject(new BadPatch()),
    );
  }

  #readSaved(): Promise<Buffer> {
    const chunks = this.#components.store.read(this.#init.blob.sha256, 0, this.#init.patchDraft);
    return readUpTo(chunks, CHECKSUM_BYTES + SEGMENT_BYTES).catch(() => Buffer.alloc(0));
  }

  #discardPatch(): Promise<void> {
    this.pendingBytes = 0;
    return this.#components.store.remove(this.#init.blob.sha256, this.#init.patchDraft);
  }

  async *#count(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      this.#components.onReceived(chunk.length);
      yield chunk;
    }
  }
}
