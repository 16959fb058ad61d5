/** Downloads images from the parent. Nodes, sites and regions all do this in the same way. */

import { limits } from '../../../core/base/limits/limits.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { formatProgress } from '../../../core/model/download-progress.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { BlobReference, FileBlob } from '../../../core/model/spec/artifact.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ImageFile, LocalImage } from '../../../ports/local-image.ts';
import type { RequestParent } from '../../../server/membership.ts';
import type { ArtifactFiles } from '../../artifacts/node/artifact-files.ts';
import { readImageFiles } from '../core/contents.ts';
import { type DownloadedImage, findDownloaded, isSameImage } from '../core/downloaded-images.ts';
import type { ImageId } from '../core/image-table.ts';
import { repositoryOf } from '../core/names.ts';
import { type DownloadStatus, downloadStatusSchema, type ImageKey } from '../core/schema.ts';
import { type ReportProgress, SharedDownloads } from './shared-downloads.ts';
import { untilStored } from './until-stored.ts';

export interface ImageIndex {
  /** The newest first. */
  readonly entries: readonly DownloadedImage[];
  /** The entries whose blobs must not be evicted. */
  readonly used: readonly DownloadedImage[];
  /** Resolves once the entry is durable. */
  add(entry: DownloadedImage): Promise<void>;
}

export interface ParentImagesComponents {
  readonly clock: Clock;
  readonly index: ImageIndex;
  readonly files: Pick<ArtifactFiles, 'cache' | 'pathOf'>;
  readonly request: RequestParent;
  readonly removeSuperseded?: () => Promise<void>;
}

/** How many earlier images are offered as the bases of a delta. */
const BASES = 3;

export class ParentImages {
  readonly #components: ParentImagesComponents;
  readonly #downloads: SharedDownloads;

  constructor(components: ParentImagesComponents) {
    this.#components = components;
    this.#downloads = new SharedDownloads(components.clock);
  }

  /** See `SharedDownloads.poll`. An image that is complete here needs no parent. */
  poll(key: ImageKey, name: string): Promise<DownloadStatus> {
    return this.#downloads.poll(key, (report) => this.#download(key, name, report));
  }

  /**
   * Resolves once a runtime can use the image. After the first download, a lost layer delays only a
   * runtime that has yet to unpack it, so that a box still starts offline. Rejects with a
   * `CodedError`.
   */
  async provide(key: ImageKey, name: string, onProgress?: ReportProgress): Promise<LocalImage> {
    const { files, index } = this.#components;
    const download = (report?: ReportProgress) => untilStored(() => this.poll(key, name), report);
    const { config, layers } =
      (await this.#readIntact(findDownloaded(index.entries, key))) ??
      readImageFiles(await files.cache.filesOf(await download(onProgress)));
    const locate = ({ bytes, sha256 }: FileBlob) => ({ sha256, bytes, path: files.pathOf(sha256) });
    return {
      config: locate(config),
      layers: layers.map(locate),
      removeSuperseded: async () => this.#components.removeSuperseded?.(),
      prepareLayers: async (missing) => {
        const needed = missing ?? (await this.#withoutShared(key, layers));
        for (const { sha256 } of missing ?? layers) await files.cache.verify(sha256);
        await download();
        await files.cache.freeUpSpace(needed.reduce((sum, { bytes }) => sum + bytes, 0));
      },
    };
  }

  /** The files of these images, as far as this machine knows them. */
  async filesOf(ids: readonly ImageId[]): Promise<ImageFile[]> {
    const { files, index } = this.#components;
    const entries = index.entries.filter((one) => ids.some((id) => isSameImage(id, one)));
    const lists = entries.map(({ contents }) => files.cache.filesOf(contents).catch(() => []));
    return (await Promise.all(lists))
      .flat()
      .map(({ bytes, sha256 }) => ({ sha256, bytes, path: files.pathOf(sha256) }));
  }

  async #readIntact(entry: DownloadedImage | undefined) {
    const { cache } = this.#components.files;
    if (!entry?.isComplete || !(await cache.verify(entry.contents.sha256))) return null;
    const image = readImageFiles(await cache.filesOf(entry.contents));
    return (await cache.verify(image.config.sha256)) ? image : null;
  }

  /** An engine does not say which layers it has, but it has the layers of the images in use. */
  async #withoutShared(key: ImageKey, layers: readonly FileBlob[]): Promise<FileBlob[]> {
    const others = this.#components.index.used.filter((one) => !isSameImage(one, key));
    const images = await Promise.all(others.map((one) => this.#readIntact(one)));
    const shared = new Set(images.flatMap((one) => one?.layers ?? []).map(({ sha256 }) => sha256));
    return layers.filter(({ sha256 }) => !shared.has(sha256));
  }

  async #download(key: ImageKey, name: string, report: ReportProgress): Promise<BlobReference> {
    const { files, index } = this.#components;
    const obtain = (contents: BlobReference) =>
      files.cache.obtain(contents, {
        earlier: this.#findBases(key, name),
        onProgress: (...bytes) => report(formatProgress('downloading', ...bytes)),
      });
    const known = findDownloaded(index.entries, key);
    // Other replicas may have the files. If not, the parent may first have to get them again.
    if (
      known?.isComplete &&
      (await obtain(known.contents).then(
        () => true,
        () => false,
      ))
    )
      return known.contents;
    const contents = await untilStored(() => this.#ask(key), report);
    // Record the image first, so that an interrupted download is not evicted.
    if (!known) await index.add({ ...key, name, contents, isComplete: false });
    await obtain(contents);
    await index.add({ ...key, name, contents, isComplete: true });
    return contents;
  }

  async #ask(key: ImageKey): Promise<DownloadStatus> {
    const response = await this.#components
      .request('POST', '/v1/children/images', key, limits.blobIdleMs)
      .catch((error: Error) => {
        throw new CodedError('image_unavailable', error.message, [], error);
      });
    return tolerant(downloadStatusSchema).parse(response);
  }

  /** Prefers the same repository, and then images that are in use, which are certainly stored. */
  #findBases({ architecture, digest, namespace }: ImageKey, name: string): BlobReference[] {
    const { entries, used } = this.#components.index;
    const others = [...new Set([...used, ...entries])].filter(
      (one) =>
        one.namespace === namespace && one.architecture === architecture && one.digest !== digest,
    );
    const related = others.filter((one) => repositoryOf(one.name) === repositoryOf(name));
    return (related.length > 0 ? related : others).slice(0, BASES).map(({ contents }) => contents);
  }
}
