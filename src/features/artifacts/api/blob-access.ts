/**
 * Which blobs a user may read and refer to. All namespaces share one store, in which a hash
 * identifies a blob. Without these rules, a user could test whether another team has a certain
 * file, and a hash would be enough to read it.
 *
 *  - access/readable-blobs-only: A user reads or refers to a blob only if it belongs to an object
 *    or an artifact that the user may read, or if the user has uploaded all of its bytes.
 */

import type { UserBackend } from '../../../api/access/user-backend.ts';
import { ownerKeyOf } from '../../../core/access/access-index.ts';
import { isAllowed, type Principal } from '../../../core/access/principal.ts';
import { namespaceKind } from '../../../core/kinds/namespace/kind.ts';
import type { NamespaceSpec } from '../../../core/kinds/namespace/schema.ts';
import { ALL_OBJECTS } from '../../../core/model/object.ts';
import type { ClientRequest, RequestRefusal } from '../../../core/model/requests.ts';
import { type BlobReference, blobOf, type FileBlob } from '../../../core/model/spec/artifact.ts';
import type { Clock } from '../../../ports/clock.ts';
import { artifactKind } from '../core/kind/kind.ts';
import { artifactLimits } from '../core/limits.ts';
import type { ArtifactRouteComponents, BlobService } from './components.ts';
import { UnnamedUploads } from './unnamed-uploads.ts';

interface BlobAccessComponents extends Pick<ArtifactRouteComponents, 'objectsOf'> {
  readonly blobs: Pick<BlobService, 'filesOf' | 'receive'>;
  readonly clock: Clock;
}

export class BlobAccess {
  readonly #blobs: Pick<BlobService, 'filesOf' | 'receive'>;
  readonly #clock: Clock;
  readonly #objectsOf: BlobAccessComponents['objectsOf'];
  /** For each user, the hashes that the user has uploaded or was shown, oldest first. */
  readonly #known = new Map<string, Set<string>>();
  #knownCount = 0;
  readonly #unnamed = new UnnamedUploads();

  constructor({ blobs, clock, objectsOf }: BlobAccessComponents) {
    this.#blobs = blobs;
    this.#clock = clock;
    this.#objectsOf = objectsOf;
  }

  /** Records that the user has uploaded the blob, or may read an object that contains it. */
  allow(principal: Principal, sha256: string): void {
    if (this.#isKnown(principal, sha256)) return;
    if (this.#knownCount >= artifactLimits.knownBlobs) this.#forgetOne();
    this.#known.set(
      ownerKeyOf(principal),
      (this.#known.get(ownerKeyOf(principal)) ?? new Set()).add(sha256),
    );
    this.#knownCount += 1;
  }

  /** Like `BlobService.receive`, but only a user who knows the blob may skip its upload. */
  async receive(
    reader: UserBackend,
    blob: BlobReference,
    from: number,
    piece: Uint8Array,
  ): Promise<number> {
    const { principal } = reader;
    this.#unnamed.add(ownerKeyOf(principal), blob, this.#clock.elapsedMs(), () =>
      diskQuotaOf(reader),
    );
    const maySkip = this.#isKnown(principal, blob.sha256);
    const sender = { name: `user ${ownerKeyOf(principal)}`, maySkip };
    const received = await this.#blobs.receive(blob, from, piece, sender);
    if (received === blob.bytes) this.allow(principal, blob.sha256);
    return received;
  }

  /**
   * Stops counting the request's blobs as unnamed uploads. Called once the orchestrator has
   * accepted the request.
   */
  async noteNamed(principal: Principal, request: ClientRequest): Promise<void> {
    if (request.type === 'setObjects') this.#unnamed.remove(ownerKeyOf(principal), request.objects);
    if (request.type !== 'applyResource' || request.kind !== artifactKind.kind) return;
    const blob = request.spec as BlobReference; // parsed with the schema of its kind
    const files = blob.folder ? await this.#blobs.filesOf(blob).catch(() => []) : [];
    this.#unnamed.remove(ownerKeyOf(principal), [blob, ...files]);
  }

  /** Like `noteNamed`, for files that another feature now counts towards a quota. */
  releaseUploads(principal: Principal, files: readonly FileBlob[]): void {
    this.#unnamed.remove(ownerKeyOf(principal), files);
  }

  /**
   * Returns a refusal if the request names a blob that the user may not refer to, and null
   * otherwise.
   */
  async refuseNamed(reader: UserBackend, request: ClientRequest): Promise<RequestRefusal | null> {
    if (request.type === 'setObjects') return this.refuse(reader, request.objects.map(blobOf));
    if (request.type !== 'applyResource' || request.kind !== artifactKind.kind) return null;
    const blob = request.spec as BlobReference; // parsed with the schema of its kind
    const refusal = await this.refuse(reader, [blob]);
    if (refusal || !blob.folder || seesAll(reader.principal)) return refusal;
    return this.refuse(reader, (await this.#blobs.filesOf(blob)).map(blobOf));
  }

  /**
   * Returns a refusal if the user may not read one of the blobs. The refusal is the same whether or
   * not the store has the blob (access/readable-blobs-only).
   */
  async refuse(
    reader: UserBackend,
    blobs: readonly BlobReference[],
  ): Promise<RequestRefusal | null> {
    const unknown = blobs.filter(({ sha256 }) => !this.#isKnown(reader.principal, sha256));
    if (unknown.length === 0) return null;
    const readable = await this.#readableHashes(reader);
    const missing = unknown.find(({ sha256 }) => !readable.has(sha256));
    return missing ? { code: 'artifact_missing', what: missing.sha256, details: [] } : null;
  }

  async #readableHashes(reader: UserBackend): Promise<ReadonlySet<string>> {
    const objects = this.#objectsOf(reader).matching(ALL_OBJECTS);
    const hashes = new Set(objects.map(({ sha256 }) => sha256));
    for (const { spec } of reader.resources(artifactKind)) {
      const blob = spec as BlobReference; // the spec of an artifact
      // Ignore errors, because this replica may not have the folder's file list yet.
      const files = blob.folder ? await this.#blobs.filesOf(blob).catch(() => []) : [];
      for (const { sha256 } of [blob, ...files]) hashes.add(sha256);
    }
    return hashes;
  }

  #isKnown(principal: Principal, sha256: string): boolean {
    return seesAll(principal) || this.#known.get(ownerKeyOf(principal))?.has(sha256) === true;
  }

  /** Evicts a hash of the user who has the most, so that one user cannot displace the others. */
  #forgetOne(): void {
    const [name, hashes] = [...this.#known].reduce((a, b) => (b[1].size > a[1].size ? b : a));
    const [oldest = ''] = hashes;
    hashes.delete(oldest);
    if (hashes.size === 0) this.#known.delete(name);
    this.#knownCount -= 1;
  }
}

function seesAll(principal: Principal): boolean {
  return isAllowed(principal, 'objects.read');
}

/**
 * Returns the total disk quota of the namespaces to which the user may write, or Infinity if any of
 * them has none.
 */
function diskQuotaOf(reader: UserBackend): number {
  if (isAllowed(reader.principal, 'objects.write')) return Number.POSITIVE_INFINITY;
  let bytes = 0;
  for (const { name, spec } of reader.resources(namespaceKind))
    if (isAllowed(reader.principal, 'objects.write', { namespace: name, level: 0 }))
      bytes += (spec as NamespaceSpec).quota?.disk ?? Number.POSITIVE_INFINITY;
  return bytes;
}
