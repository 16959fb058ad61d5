/** Downloads images from the parent. Nodes, sites and regions all do this in the same way. */

import { limits } from '../../../core/base/limits/limits.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { formatProgress } from '../../../core/model/download-progress.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { LocalImage } from '../../../ports/local-image.ts';
import type { RequestParent } from '../../../server/membership.ts';
import type { ArtifactFiles } from '../../artifacts/node/artifact-files.ts';
import { readImageFiles } from '../core/contents.ts';
import { repositoryOf } from '../core/names.ts';
import { type DownloadStatus, downloadStatusSchema, type ImageKey } from '../core/schema.ts';
import { untilStored } from '../core/until-stored.ts';
import type { ImageIndex } from './image-index.ts';
import { type ReportProgress, SharedDownloads } from './shared-downloads.ts';

export interface ParentImagesComponents {
  readonly clock: Clock;
  readonly index: Pick<ImageIndex, 'add' | 'entries' | 'find' | 'used'>;
  readonly files: Pick<ArtifactFiles, 'cache' | 'pathOf'>;
  readonly request: RequestParent;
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

  /** Resolves once the image is on this machine. Rejects with a `CodedError`. */
  async provide(key: ImageKey, name: string, onProgress?: ReportProgress): Promise<LocalImage> {
    const { files } = this.#components;
    const contents = await untilStored(() => this.poll(key, name), onProgress);
    const { config, layers } = readImageFiles(await files.cache.filesOf(contents));
    const locate = ({ bytes, sha256 }: typeof config) => ({
      sha256,
      bytes,
      path: files.pathOf(sha256),
    });
    return { config: locate(config), layers: layers.map(locate) };
  }

  async #download(key: ImageKey, name: string, report: ReportProgress): Promise<BlobReference> {
    const { files, index } = this.#components;
    const known = index.find(key).find((one) => one.architecture === key.architecture);
    if (known && (await files.cache.has(known.contents))) return known.contents;
    const contents = await untilStored(() => this.#ask(key), report);
    // Record the image first, so that its first layers are not evicted to fit its last ones.
    await index.add({ ...key, name, contents });
    await files.cache.obtain(contents, {
      earlier: this.#findBases(key, name),
      onProgress: (...bytes) => report(formatProgress('downloading', ...bytes)),
    });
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
