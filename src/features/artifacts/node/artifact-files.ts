/**
 * The blobs in the data directory of a machine, and the artifacts that its instances get.
 *
 *  - artifacts/links-stay-inside: Only a container, which resolves links in its own root, gets a
 *    folder with a link that leaves it.
 */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { findLeavingLinks } from '../../../core/model/file-tree.ts';
import {
  type BlobReference,
  blobOf,
  diskBytesOfFolder,
  type FileBlob,
  type InstanceBlob,
} from '../../../core/model/spec/artifact.ts';
import { fileAccessOf, hasFileAccess } from '../../../core/model/spec/fields.ts';
import type { PlacedArtifact } from '../../../ports/runtime.ts';
import type { DeltaRequest } from '../core/delta-request.ts';
import type { ArtifactPlacer } from './artifact-loader.ts';
import {
  BlobCache,
  type BlobCacheComponents,
  type BlobSource,
  type ObtainOptions,
} from './blob-cache.ts';
import { FileBlobStore } from './blob-store/blob-store.ts';
import { FileUploadJournal } from './blob-store/upload-journal.ts';
import { deltaModules } from './deltas/delta-modules.ts';
import { ExpiringBlobs } from './expiry/expiring-blobs.ts';
import { EXPIRING_FOLDER } from './expiry/expiry-probe.ts';
import { KnownPackages } from './known-packages.ts';

/** The parent as a source of blobs. */
export function createParentSource(parent: {
  download(path: string): Promise<AsyncIterable<Uint8Array>>;
}): BlobSource {
  return {
    hasDeltas: true,
    read: ({ bytes, sha256 }, from, delta) =>
      parent.download(
        `/v1/children/blobs/${sha256}?bytes=${bytes}&from=${from}${delta ? queryOf(delta) : ''}`,
      ),
  };
}

function queryOf({ bases, patch, patchFrom, verify }: DeltaRequest): string {
  const resumed = patch ? `&patch=${patch}&patchFrom=${patchFrom}` : '';
  return `&bases=${bases.join()}${resumed}${verify ? '&verify=true' : ''}`;
}

type PlacedFiles = Omit<PlacedArtifact, 'path'>;

export class ArtifactFiles implements ArtifactPlacer {
  readonly cache: BlobCache;
  readonly expiring: ExpiringBlobs;
  readonly packages: KnownPackages;
  readonly #store: FileBlobStore;
  readonly #placing = new Map<string, Promise<PlacedFiles>>();

  /** `directory` is the machine's data directory. */
  constructor(components: Omit<BlobCacheComponents, 'store'>, directory: string) {
    this.#store = new FileBlobStore(join(directory, 'blobs'));
    this.packages = new KnownPackages(join(directory, 'known-packages'));
    this.expiring = new ExpiringBlobs(components.clock, join(directory, EXPIRING_FOLDER));
    const packages = () => this.packages.hashes;
    this.cache = new BlobCache({
      ...components,
      packages,
      expiring: this.expiring,
      journal: new FileUploadJournal(join(directory, 'recent-uploads')),
      deltas: deltaModules,
      store: this.#store,
    });
  }

  async place(
    blobs: readonly InstanceBlob[],
    isMounted = false,
  ): Promise<readonly PlacedArtifact[]> {
    const placed: PlacedArtifact[] = [];
    for (const blob of blobs)
      placed.push({ path: blob.path, ...(await this.#placeOnce(blob, isMounted)) });
    return placed;
  }

  async keep(read: () => AsyncIterable<Uint8Array>): Promise<FileBlob> {
    const hash = createHash('sha256');
    let bytes = 0;
    for await (const chunk of read()) {
      hash.update(chunk);
      bytes += chunk.length;
      if (bytes > limits.blobBytes)
        throw new CodedError('too_large', `the file is larger than ${limits.blobBytes} bytes`);
    }
    const file = { sha256: hash.digest('hex'), bytes };
    await this.cache.keep(blobOf(file), read);
    return file;
  }

  /**
   * Reads a stored blob for the parent. A missing blob is not fetched, because the parent would
   * only ask this machine for it again.
   */
  async read(blob: BlobReference, from: number): Promise<AsyncIterable<Uint8Array>> {
    if (await this.cache.has(blob)) return this.cache.read(blob, from);
    throw new CodedError('artifact_missing', `blob ${blob.sha256}`);
  }

  /** Notes that the blob is the contents of an object with a time to live. */
  markExpiring(hash: string): Promise<void> {
    this.expiring.mark(hash);
    return this.expiring.save();
  }

  /** The path of a complete blob. */
  pathOf(sha256: string): string {
    return this.#store.pathOf(sha256);
  }

  has(blob: BlobReference): Promise<boolean> {
    return this.cache.has(blob);
  }

  fetch(blob: BlobReference): Promise<AsyncIterable<Uint8Array>> {
    return this.cache.read(blob, 0);
  }

  async fetchPackage(
    blob: BlobReference,
    options: ObtainOptions,
  ): Promise<AsyncIterable<Uint8Array>> {
    this.packages.add(blob.sha256);
    await this.cache.verify(blob.sha256);
    await this.cache.obtain(blob, { ...options, isUpload: true });
    return this.fetch(blob);
  }

  /**
   * Places a blob, sharing the work between concurrent calls for the same blob, because tasks
   * arrive in batches with the same artifacts.
   */
  #placeOnce(blob: InstanceBlob, isMounted: boolean): Promise<PlacedFiles> {
    const key = JSON.stringify([{ ...blob, path: '' }, isMounted]);
    const placing =
      this.#placing.get(key) ??
      this.#place(blob, isMounted).finally(() => this.#placing.delete(key));
    this.#placing.set(key, placing);
    return placing;
  }

  async #place(blob: InstanceBlob, isMounted: boolean): Promise<PlacedFiles> {
    const { bytes, folder: isFolder, isSeed, name, sha256 } = blob;
    try {
      await this.cache.obtain(blob);
      const files = isFolder ? await this.cache.filesOf(blob) : [{ path: 'file', sha256, bytes }];
      const [leaving] = isMounted ? [] : findLeavingLinks(files);
      if (leaving)
        throw new CodedError(
          'invalid_request',
          `the link ${leaving.path} leads outside the artifact, which only a container may use; replace it with a copy`,
        );
      if (isMounted && !isSeed && [blob, ...files].some(hasFileAccess)) {
        const makeRoom = () => this.cache.freeUpSpace(diskBytesOfFolder(files));
        const access = { ...fileAccessOf(blob), isFolder, namespace: namespaceOf(name) };
        const copy = await this.#store.copyFolder(sha256, files, access, makeRoom);
        return { source: isFolder ? copy : join(copy, 'file') };
      }
      if (!isFolder) return { source: this.#store.pathOf(sha256) };
      const freeUpSpace = (folders: number) => this.cache.freeUpSpace(folders * limits.blockBytes);
      const source = await this.#store.linkFolder(sha256, files, freeUpSpace);
      return isSeed ? { source, seedFiles: files } : { source };
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      throw new CodedError('artifact_unavailable', `${name}: ${error.message}`, [], error);
    }
  }
}
