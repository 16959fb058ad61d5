/**
 * Stores blobs, which are named by the SHA-256 hash of their bytes (ADR 0034). The conformance
 * suite is test/conformance/blob-store.ts.
 *
 * Every adapter guarantees:
 *  - blob-store/verified-and-durable: A complete blob has the hash of its name, and survives a
 *    power cut.
 *  - blob-store/drafts-survive-restart: What was written of an incomplete blob survives a restart
 *    of this program, except perhaps for zeros at its end.
 *  - blob-store/isolated-drafts: Drafts with different names share no bytes, and only a reader that
 *    names a draft sees it.
 */
import type { StoredBlob } from '../core/eviction.ts';

/** An incomplete blob. Only one may be open for each hash and name. */
export interface BlobDraft {
  /** How much of the blob is stored. */
  readonly bytes: number;
  write(bytes: Uint8Array): Promise<void>;
  /**
   * Completes the blob. If its hash does not match, removes the draft and rejects with
   * `artifact_damaged`. If the blob is already complete, the draft is verified in the same way and
   * then removed.
   */
  complete(): Promise<void>;
  close(): Promise<void>;
}

/** All methods reject with a `CodedError`. */
export interface BlobStore {
  /** Lists all stored blobs, including incomplete ones. */
  list(): Promise<readonly StoredBlob[]>;
  freeBytes(): Promise<number>;
  /** Whether the complete blob exists. If it does, the call counts as a use. */
  has(hash: string): Promise<boolean>;
  /** The size of a complete blob. */
  sizeOf(hash: string): Promise<number>;
  /** Whether a complete blob still has the hash of its name. If not, it is removed. */
  verify(hash: string): Promise<boolean>;
  /** Opens the stored part of an incomplete blob. `name` may only contain letters and digits. */
  draft(hash: string, name: string): Promise<BlobDraft>;
  /** Reads from offset `from` in the complete blob, or else in the named draft. */
  read(hash: string, from: number, draft?: string): AsyncIterable<Uint8Array>;
  /** Removes the named draft, or the complete blob if no draft is named. */
  remove(hash: string, draft?: string): Promise<void>;
}
