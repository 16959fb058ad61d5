/**
 * Which blobs a user may read and name. All namespaces share one store, in which a hash names a
 * blob. Without these rules, a user could test whether another team has a certain file, and a hash
 * would be enough to read it.
 *
 *  AC12. A user reads or names a blob only if an object or an artifact that the user may read has
 *        it, or if the user has sent all of its bytes.
 */

import { createHash, type Hash } from 'node:crypto';
import { isAllowed, type Principal } from '../../core/access/principal.ts';
import { limits } from '../../core/base/limits.ts';
import { artifactKind } from '../../core/kinds/artifact/kind.ts';
import { type BlobReference, blobOf } from '../../core/model/artifact.ts';
import { CodedError } from '../../core/model/errors.ts';
import { ALL_OBJECTS } from '../../core/model/object.ts';
import type { ClientRequest, RequestRefusal } from '../../core/model/requests.ts';
import type { BlobService } from '../context.ts';
import type { UserBackend } from './user-backend.ts';

type Reader = Pick<UserBackend, 'objects' | 'principal' | 'resources'>;

export class BlobAccess {
  readonly #blobs: Pick<BlobService, 'filesOf' | 'receive'>;
  /** The blobs that users have sent or were shown, by `keyOf`, oldest first. */
  readonly #known = new Set<string>();
  readonly #uploads = new Map<string, { readonly hash: Hash; bytes: number }>();

  constructor(blobs: Pick<BlobService, 'filesOf' | 'receive'>) {
    this.#blobs = blobs;
  }

  /** The user has sent the blob, or may read an object that has it. */
  allow(principal: Principal, sha256: string): void {
    if (this.#isKnown(principal, sha256)) return;
    makeRoom(this.#known, limits.knownBlobs);
    this.#known.add(keyOf(principal, sha256));
  }

  /** As `BlobService.receive`, but it counts only the bytes that this user has sent. */
  async receive(
    principal: Principal,
    blob: BlobReference,
    from: number,
    piece: Uint8Array,
  ): Promise<number> {
    if (this.#isKnown(principal, blob.sha256)) return this.#blobs.receive(blob, from, piece);
    const key = keyOf(principal, blob.sha256);
    const upload = this.#uploads.get(key) ?? { hash: createHash('sha256'), bytes: 0 };
    if (from !== upload.bytes) return upload.bytes;
    this.#uploads.delete(key);
    const bytes = from + piece.length;
    upload.hash.update(piece);
    if (bytes >= blob.bytes && upload.hash.copy().digest('hex') !== blob.sha256)
      throw new CodedError('artifact_damaged', `the bytes do not have the hash ${blob.sha256}`);
    let stored = await this.#blobs.receive(blob, from, piece);
    // An earlier upload has ended in the middle of this piece.
    if (stored > from && stored < bytes)
      stored = await this.#blobs.receive(blob, stored, piece.subarray(stored - from));
    if (stored < bytes) return 0; // the store has dropped the beginning
    if (bytes >= blob.bytes) this.allow(principal, blob.sha256);
    else {
      makeRoom(this.#uploads, limits.blobUploads);
      this.#uploads.set(key, { hash: upload.hash, bytes });
    }
    return bytes;
  }

  /** Null: the user may name all blobs in this request. */
  async refuseNamed(reader: Reader, request: ClientRequest): Promise<RequestRefusal | null> {
    if (request.type === 'setObjects') return this.refuse(reader, request.objects.map(blobOf));
    if (request.type !== 'applyResource' || request.kind !== artifactKind.kind) return null;
    const blob = request.spec as BlobReference; // parsed with the schema of its kind
    const refusal = await this.refuse(reader, [blob]);
    if (refusal || !blob.folder || seesAll(reader.principal)) return refusal;
    return this.refuse(reader, (await this.#blobs.filesOf(blob)).map(blobOf));
  }

  /** The refusal is the same whether the store has the blob or not (AC12). */
  async refuse(reader: Reader, blobs: readonly BlobReference[]): Promise<RequestRefusal | null> {
    const unknown = blobs.filter(({ sha256 }) => !this.#isKnown(reader.principal, sha256));
    if (unknown.length === 0) return null;
    const readable = await this.#readableHashes(reader);
    const missing = unknown.find(({ sha256 }) => !readable.has(sha256));
    return missing ? { code: 'artifact_missing', what: missing.sha256, details: [] } : null;
  }

  async #readableHashes(reader: Reader): Promise<ReadonlySet<string>> {
    const hashes = new Set(reader.objects.matching(ALL_OBJECTS).map(({ sha256 }) => sha256));
    for (const { spec } of reader.resources(artifactKind)) {
      const blob = spec as BlobReference; // the spec of an artifact
      // This replica may not have the list of files yet.
      const files = blob.folder ? await this.#blobs.filesOf(blob).catch(() => []) : [];
      for (const { sha256 } of [blob, ...files]) hashes.add(sha256);
    }
    return hashes;
  }

  #isKnown(principal: Principal, sha256: string): boolean {
    return seesAll(principal) || this.#known.has(keyOf(principal, sha256));
  }
}

function seesAll(principal: Principal): boolean {
  return isAllowed(principal, 'objects.read');
}

function keyOf({ name }: Principal, sha256: string): string {
  return `${sha256} ${name}`;
}

function makeRoom(entries: Set<string> | Map<string, unknown>, limit: number): void {
  const [oldest = ''] = entries.keys();
  if (entries.size >= limit) entries.delete(oldest);
}
