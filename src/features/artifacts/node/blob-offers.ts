/**
 * Takes blobs from children: the output files of tasks, and the contents of objects (ADR 0016).
 *
 *  - child-access/name-known-blobs-only: A child can name only a blob that it may read, or whose
 *    bytes it has sent. Otherwise it could read or expose any stored blob by naming its hash.
 */
import { createHash } from 'node:crypto';
import { CodedError, type ErrorCode } from '../../../core/model/errors.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import { callNode, type NodeDialer } from '../../../io/node-client.ts';
import { READ_BLOB } from '../core/node-calls.ts';
import type { BlobSource } from './blob-cache.ts';

export interface BlobOffersComponents extends NodeDialer {
  /** Fetches and stores the blob. It must include the sources that `sourcesOf` returns. */
  readonly obtain: (blob: BlobReference) => Promise<void>;
  readonly mayRead: (child: string, sha256: string) => Promise<boolean>;
}

/** The error codes with which a child reports that it does not have a blob. */
const MISSING: readonly ErrorCode[] = ['artifact_missing', 'not_found'];

/** A child's claim to have a blob. Keep it across retries, so that its transfer resumes. */
export class BlobOffer {
  readonly child: string;
  readonly blob: BlobReference;
  /** Whether the child has reported that it does not have the blob. */
  isWithdrawn = false;
  #hash = createHash('sha256');
  #hashedBytes = 0;

  constructor(child: string, blob: BlobReference) {
    this.child = child;
    this.blob = blob;
  }

  /** How much of the blob the child has sent, without a gap. */
  get hashedBytes(): number {
    return this.#hashedBytes;
  }

  get isProven(): boolean {
    const { bytes, sha256 } = this.blob;
    return this.#hashedBytes === bytes && this.#hash.copy().digest('hex') === sha256;
  }

  /**
   * Passes through the chunks that the child sends from offset `from`, and hashes them on the way.
   */
  async *record(chunks: AsyncIterable<Uint8Array>, from: number): AsyncGenerator<Uint8Array> {
    let position = from;
    for await (const chunk of chunks) {
      if (position === 0) this.restart();
      if (position === this.#hashedBytes) {
        this.#hash.update(chunk);
        this.#hashedBytes += chunk.length;
      }
      position += chunk.length;
      yield chunk;
    }
  }

  restart(): void {
    this.#hash = createHash('sha256');
    this.#hashedBytes = 0;
  }
}

export class BlobOffers {
  readonly #components: BlobOffersComponents;
  readonly #open = new Set<BlobOffer>();

  constructor(components: BlobOffersComponents) {
    this.#components = components;
  }

  /**
   * Resolves to true when the blob is stored and the child may name it
   * (child-access/name-known-blobs-only), or to false if the child does not have it. Rejects with a
   * `CodedError` if the transfer fails.
   */
  async accept(offer: BlobOffer): Promise<boolean> {
    const { mayRead, obtain } = this.#components;
    offer.isWithdrawn = false;
    this.#open.add(offer);
    try {
      await obtain(offer.blob).finally(() => this.#open.delete(offer));
      if (!offer.isProven && !(await mayRead(offer.child, offer.blob.sha256)))
        await this.#demandRest(offer);
      return true;
    } catch (error) {
      if (offer.isWithdrawn) return false;
      throw error;
    }
  }

  /**
   * Returns the children that offer this blob. There can be several, because different tasks can
   * produce the same file.
   */
  sourcesOf({ sha256 }: BlobReference): readonly BlobSource[] {
    return [...this.#open]
      .filter(({ blob }) => blob.sha256 === sha256)
      .map((offer) => ({ read: (_, from) => this.#read(offer, from) }));
  }

  /**
   * Makes the child send the rest of the blob to prove that it has it. This is needed if the blob
   * was already stored or came from another source.
   */
  async #demandRest(offer: BlobOffer): Promise<void> {
    const { bytes, sha256 } = offer.blob;
    for await (const _ of await this.#read(offer, offer.hashedBytes))
      if (offer.hashedBytes > bytes) break;
    if (offer.isProven) return;
    offer.restart();
    throw new CodedError('artifact_damaged', `blob ${sha256}`);
  }

  async #read(offer: BlobOffer, from: number): Promise<AsyncIterable<Uint8Array>> {
    const { blob, child } = offer;
    try {
      const input = { sha256: blob.sha256, bytes: blob.bytes, from };
      return offer.record(await callNode(this.#components, child, READ_BLOB, input), from);
    } catch (error) {
      if (!(error instanceof CodedError) || !MISSING.includes(error.code)) throw error;
      offer.isWithdrawn = true;
      throw new CodedError('artifact_missing', `${child} has no blob ${blob.sha256}`);
    }
  }
}
