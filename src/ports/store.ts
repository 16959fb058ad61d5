/**
 * Stores small durable documents of a node, such as its identity and its desired state. Each write
 * is synced to disk, so an idle node must not write.
 */
import { assert } from '../core/base/assert.ts';
import { limits } from '../core/base/limits/limits.ts';
import { CodedError } from '../core/model/errors.ts';

export interface Store {
  /** Returns null if there is no such document. Rejects with a `CodedError` if reading fails. */
  read(name: string): Promise<Uint8Array | null>;
  /**
   * Replaces the whole document. Once it has resolved, the new content is durable. After a power
   * cut before that, the document has either the old or the new content. Writes to one name take
   * effect in the order of the calls. Rejects with a `CodedError` and keeps the old content if the
   * disk is full or read-only, or the content too large.
   */
  write(name: string, content: Uint8Array): Promise<void>;
  /** Deletes the document. Succeeds even if it does not exist. */
  remove(name: string): Promise<void>;
}

/** Like `store.read`, but a document in an unreadable block of the disk counts as empty. */
export function readEvenIfDamaged(store: Store, name: string): Promise<Uint8Array | null> {
  return store.read(name).catch((error: unknown) => {
    if (error instanceof CodedError && error.code === 'data_dir_corrupt') return new Uint8Array();
    throw error;
  });
}

/**
 * Document names must be valid file names on every file system: no separators, no leading dot, and
 * no upper case, because some file systems are case-insensitive.
 */
const DOCUMENT_NAME = /^[a-z0-9](?:[a-z0-9._-]{0,126}[a-z0-9])?$/;

export function assertDocumentName(name: string): void {
  assert(DOCUMENT_NAME.test(name), `not a valid document name: ${JSON.stringify(name)}`);
}

export function checkDocumentSize(name: string, bytes: number): void {
  if (bytes > limits.documentBytes)
    throw new CodedError(
      'too_large',
      `${name} has ${bytes} bytes; the maximum for a document is ${limits.documentBytes}`,
    );
}
