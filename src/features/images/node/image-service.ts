/** The images of an orchestrator's replica: its own from registries and users, and its parent's. */

import { refusalError } from '../../../api/errors.ts';
import { must } from '../../../core/base/assert.ts';
import { fullName } from '../../../core/base/namespaces.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import { sha256 } from '../../../drivers/sha256.ts';
import type { ReplicaFeatureComponents } from '../../../server/orchestrator/replica-feature.ts';
import type { ArtifactService } from '../../artifacts/node/artifact-service.ts';
import type { ImageBackend } from '../api/routes.ts';
import { DownloadedImages } from '../core/downloaded-images.ts';
import {
  formatImageId,
  type ImagePlatform,
  type ImageRecord,
  ImageTable,
  type ResolvedImage,
} from '../core/image-table.ts';
import { findAssignedImages, findUsedDownloads } from '../core/image-uses.ts';
import { choosePlatform, normaliseImage } from '../core/names.ts';
import type { DownloadStatus, ImageKey, ImagePull, ImagePush, ImageView } from '../core/schema.ts';
import { listContainerNodes, listImages, type StoredParentImage } from '../core/views.ts';
import { CredentialPrograms } from './credential-programs.ts';
import { ImagePinner } from './image-pinner.ts';
import { ImageResolver } from './image-resolver.ts';
import { type FileSizes, ImageStore, measureInRegistry } from './image-store.ts';
import { ImageUpkeep } from './image-upkeep.ts';
import { type ImageIndex, ParentImages } from './parent-images.ts';
import { Registries } from './registry-client.ts';
import { type ReportProgress, SharedDownloads } from './shared-downloads.ts';

export interface ImageServiceComponents
  extends Pick<
    ReplicaFeatureComponents,
    'clock' | 'core' | 'driver' | 'identity' | 'logger' | 'parent'
  > {
  readonly blobs: ArtifactService;
  /** Aborts the downloads from registries. */
  readonly stopped: AbortSignal;
}

export class ImageService implements ImageBackend {
  readonly upkeep: ImageUpkeep;
  readonly pinner: ImagePinner;
  readonly #components: ImageServiceComponents;
  readonly #resolver: ImageResolver;
  readonly #store: ImageStore;
  readonly #pulls: SharedDownloads;
  readonly #fromParent: ParentImages;

  /** `directory` is the machine's data directory. */
  constructor(components: ImageServiceComponents, directory: string) {
    const { blobs, clock, core, driver, identity, logger, parent } = components;
    const registries = new Registries(clock, process.env);
    const helpers = new CredentialPrograms(process.env);
    for (const entry of helpers.invalid)
      logger.warn({ entry }, 'TENDRIL_REGISTRY_HELPERS expects REGISTRY=HELPER[:NAMESPACE]');
    const resolver = new ImageResolver({
      core,
      registries,
      helpers,
      nodes: () => listContainerNodes(core.viewContext(clock.nowMs())),
      cipher: () => identity.cipher,
    });
    const index = createReplicatedIndex(driver);
    this.upkeep = new ImageUpkeep({
      ...components,
      removeAbandoned: () => this.#store.removeAbandoned(),
      download: (key) => this.download(key),
      listArchitectures: (image) => this.#listArchitectures(image),
    });
    this.pinner = new ImagePinner({ driver, resolver });
    this.#components = components;
    this.#resolver = resolver;
    this.#store = new ImageStore(components, directory);
    this.#pulls = new SharedDownloads(clock);
    this.#fromParent = new ParentImages({
      clock,
      index,
      files: blobs.files,
      request: (...call) => parent.request(...call),
    });
  }

  pinManifest(resource: Resource, pending: readonly ClientRequest[]): Promise<Resource> {
    return this.pinner.pinManifest(resource, pending);
  }

  /**
   * The uncompressed size of each of the image's files, by a prefix of its hash, without
   * downloading a layer. Null stands for a size, or a whole image, that is unknown.
   */
  async measure(key: ImageKey, name: string, signal: AbortSignal): Promise<FileSizes | null> {
    const stored = this.#components.core.state.part(ImageTable).get(key);
    const { sizes } = choosePlatform(stored?.platforms ?? [], key.architecture) ?? {};
    if (sizes) return sizes;
    const image = this.pinner.find(key, name);
    const { manifest } = choosePlatform(image?.platforms ?? [], key.architecture) ?? {};
    if (!image || !manifest || signal.aborted) return null;
    const query = { namespace: key.namespace, image: image.name, imageLogin: image.login };
    return measureInRegistry(this.#resolver.connect(query, signal), manifest);
  }

  async list(): Promise<readonly ImageView[]> {
    const { blobs, clock, core } = this.#components;
    const downloaded = new Map<string, StoredParentImage>();
    for (const { architecture, contents, isComplete, ...image } of findUsedDownloads(core.state)) {
      const stored = downloaded.get(formatImageId(image))?.stored ?? [];
      if (isComplete)
        stored.push({ architecture, bytes: await blobs.sizeOf(contents).catch(() => 0) });
      downloaded.set(formatImageId(image), { ...image, stored });
    }
    return listImages(core.viewContext(clock.nowMs()), [...downloaded.values()]);
  }

  listFiles(namespace: string) {
    return this.#store.listFiles(namespace);
  }

  async assemble({ name, namespace, platforms: pushed }: ImagePush): Promise<ResolvedImage> {
    const platforms: ImagePlatform[] = [];
    for (const one of pushed) platforms.push(await this.#store.assemble(name, one));
    if (new Set(platforms.map(({ architecture }) => architecture)).size < platforms.length)
      throw new CodedError('image_invalid', `${name} has several images for one architecture`);
    // This text is not JSON, so no manifest in a registry can have the same digest.
    const hashes = platforms.map(({ contents }) => contents?.sha256).sort();
    const digest = `sha256:${sha256(`pushed ${hashes.join()}`)}`;
    const image = {
      namespace,
      digest,
      name: normaliseImage(name),
      platforms,
      signedBy: [],
      pushedWith: [],
    };
    this.#resolver.requireSignature(image);
    return image;
  }

  async resolve({ ifMissing, login, name, namespace }: ImagePull) {
    const table = this.#components.core.state.part(ImageTable);
    const known = table.findTagged(namespace, normaliseImage(name));
    const imageLogin =
      login === undefined ? this.#resolver.recallLogin(known, name) : fullName(login, namespace);
    const image =
      ifMissing && known
        ? known
        : await this.#resolver.pull({ namespace, image: name, imageLogin });
    return { image, isNew: image !== known, architectures: this.#listArchitectures(image) };
  }

  async download(key: ImageKey): Promise<DownloadStatus> {
    const image = this.#components.core.state.part(ImageTable).get(key);
    if (!image)
      return {
        state: 'failed',
        code: 'image_not_found',
        what: `${key.digest}; apply the service again`,
      };
    const platform = choosePlatform(image.platforms, key.architecture);
    if (!platform) {
      const offered = image.platforms.map(({ architecture }) => architecture).join(', ');
      return {
        state: 'failed',
        code: 'node_unsuitable',
        what: `${image.name} is for ${offered}, not ${key.architecture}`,
      };
    }
    const { architecture, contents } = platform;
    return this.#pulls.poll({ ...key, architecture }, async (report) => {
      if (!contents) return this.#pull(image, platform, report);
      try {
        await this.#components.blobs.obtain(contents);
        return contents;
      } catch (error) {
        // The files are gone after a restore from a backup that had no space for them.
        if (platform.manifest) return this.#pull(image, platform, report);
        if (!(error instanceof CodedError) || error.code !== 'artifact_missing') throw error;
        throw new CodedError(
          'image_unavailable',
          `the files of ${image.name} are lost; push it again`,
        );
      }
    });
  }

  async downloadFor(child: string, key: ImageKey): Promise<DownloadStatus> {
    const uses = findAssignedImages(this.#components.core.state, child).filter(
      (one) => formatImageId(one) === formatImageId(key),
    );
    const inherited = uses.find(({ isOwn }) => !isOwn);
    if (inherited) return this.#fromParent.poll(key, inherited.name);
    if (uses.length > 0) return this.download(key);
    // The child may be about to learn of a newer version, so this must not count as a bad release.
    return { state: 'failed', code: 'image_unavailable', what: `it is not assigned to ${child}` };
  }

  async #pull(
    { digest, login, name, namespace }: ImageRecord,
    listed: ImagePlatform,
    report: ReportProgress,
  ): Promise<BlobReference> {
    const { driver, stopped } = this.#components;
    const client = this.#resolver.connect({ namespace, image: name, imageLogin: login }, stopped);
    const manifest = must(listed.manifest, 'the manifest of an image from a registry');
    const { contents, sizes } = await this.#store.download(client, namespace, manifest, report);
    const platform = { ...listed, contents, sizes };
    const outcome = await driver.submit({
      type: 'storeImagePlatform',
      namespace,
      digest,
      platform,
    });
    if (!outcome.ok) throw refusalError(outcome.error);
    return must(contents, 'the contents of a downloaded image');
  }

  #listArchitectures({ platforms }: ResolvedImage): string[] {
    const { clock, core } = this.#components;
    if (platforms.length === 1 || platforms.every(({ contents }) => contents))
      return platforms.map(({ architecture }) => architecture);
    const chosen = listContainerNodes(core.viewContext(clock.nowMs())).flatMap(
      ({ architecture }) => choosePlatform(platforms, architecture)?.architecture ?? [],
    );
    return [...new Set(chosen)];
  }
}

function createReplicatedIndex(driver: ImageServiceComponents['driver']): ImageIndex {
  return {
    get entries() {
      return driver.core.state.part(DownloadedImages).entries;
    },
    get used() {
      return findUsedDownloads(driver.core.state);
    },
    async add(entry) {
      const outcome = await driver.submit({ type: 'noteDownloadedImage', entry });
      if (!outcome.ok) throw refusalError(outcome.error);
    },
  };
}
