/**
 * Stores blobs, which are named by the SHA-256 hash of their bytes (ADR 0030). The conformance
 * suite is test/conformance/blob-store.ts.
 *
 * Every adapter guarantees:
 *  Z1. A complete blob has the hash of its name, and survives a power cut.
 *  Z2. What was written of an incomplete blob survives a restart of this program.
 *  Z7. Drafts with different names share no bytes, and only a reader that names a draft sees it.
 */
import type { StoredBlob } from '../features/artifacts/core/eviction.ts';

/** An incomplete blob. Only one may be open for each hash and name. */
export interface BlobDraft {
  /** How much of it is stored. */
  readonly bytes: number;
  write(bytes: Uint8Array): Promise<void>;
  /**
   * Makes the blob complete. Rejects with `artifact_damaged` if it has another hash, and removes it
   * then. If the blob is complete already, the draft is checked in the same way, and then removed.
   */
  complete(): Promise<void>;
  close(): Promise<void>;
}

/** All methods reject with a `CodedError`. */
export interface BlobStore {
  /** Also incomplete ones. */
  list(): Promise<readonly StoredBlob[]>;
  freeBytes(): Promise<number>;
  /** Whether the complete blob is there. If it is, this counts as a use. */
  has(hash: string): Promise<boolean>;
  /** Opens what there is of an incomplete blob. `name` has only letters and digits. */
  draft(hash: string, name: string): Promise<BlobDraft>;
  /** The bytes from this position on: of the complete blob, or else of the draft of this name. */
  read(hash: string, from: number, draft?: string): AsyncIterable<Uint8Array>;
  /** Removes the draft of this name, or without one the complete blob. */
  remove(hash: string, draft?: string): Promise<void>;
}
