/** Turns downloads from a registry, and uploads of users, into the platforms of images. */

import { createReadStream } from 'node:fs';
import { mkdir, open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { refusalError } from '../../../api/errors.ts';
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { formatProgress } from '../../../core/model/download-progress.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { blobOf, type FileBlob, writeFolder } from '../../../core/model/spec/artifact.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import { trimZeroTail } from '../../../io/trim-zero-tail.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ArtifactService } from '../../artifacts/node/artifact-service.ts';
import { type ImageContents, listImageFiles } from '../core/contents.ts';
import { type ImagePlatform, ImageTable } from '../core/image-table.ts';
import { imageLimits } from '../core/limits.ts';
import { hashOfDigest, shortenDigest } from '../core/names.ts';
import {
  type OciDescriptor,
  ociConfigSchema,
  ociManifestSchema,
  parseDocument,
} from '../core/oci.ts';
import { refuseImageGrowth } from '../core/requests.ts';
import { decompress, measureBlob } from '../formats/layer.ts';
import type { RegistryClient } from './registry-client.ts';
import type { ReportProgress } from './shared-downloads.ts';

export interface ImageStoreComponents {
  readonly clock: Clock;
  readonly core: Pick<Orchestrator, 'state'>;
  readonly blobs: Pick<ArtifactService, 'copyToMajority' | 'files'>;
}

interface LayerDownload {
  readonly client: RegistryClient;
  readonly namespace: string;
  readonly layer: OciDescriptor;
  /** The hash of the uncompressed layer, from the image's configuration. */
  readonly sha256: string;
  readonly onReceived: (bytes: number) => void;
  /** Throws if the namespace's quota has no space for this file. */
  readonly checkQuota: (file: FileBlob) => void;
}

/** All methods reject with a `CodedError`, or with the error of a file operation. */
export class ImageStore {
  readonly #components: ImageStoreComponents;
  /** Holds compressed layers while they arrive, so that a download resumes after a restart. */
  readonly #directory: string;
  readonly #layers = new KeyedQueue();
  /** Verified layers by namespace and hash, whose image may not be in the table yet. */
  readonly #verified = new Map<string, FileBlob>();

  /** `directory` is the machine's data directory. */
  constructor(components: ImageStoreComponents, directory: string) {
    this.#components = components;
    this.#directory = join(directory, 'image-downloads');
  }

  /** The files of the namespace's images, by hash (images/own-namespace-only). */
  async listFiles(namespace: string): Promise<ReadonlyMap<string, FileBlob>> {
    const { blobs, core } = this.#components;
    const files = new Map<string, FileBlob>();
    for (const { contents } of core.state.part(ImageTable).platformsIn(namespace))
      if (contents && (await blobs.files.has(contents).catch(() => false)))
        for (const file of await blobs.files.cache.filesOf(contents)) files.set(file.sha256, file);
    return files;
  }

  /** Checks stored files against their configuration, and copies them to a majority of voters. */
  async assemble(name: string, image: ImageContents): Promise<ImagePlatform> {
    const { blobs } = this.#components;
    if (image.config.bytes > imageLimits.imageDocumentBytes)
      throw new CodedError('image_invalid', `the configuration of ${name} is too large`);
    const files = listImageFiles(image);
    const contents = { ...(await this.#keep(Buffer.from(writeFolder(files)))), folder: true };
    const refusal = await blobs.copyToMajority(name, [contents]);
    if (refusal) throw refusalError(refusal);
    const json = await text(await blobs.files.read(blobOf(image.config), 0));
    const { architecture, rootfs } = parseDocument(
      ociConfigSchema,
      json,
      `the configuration of ${name}`,
    );
    if (
      !isEqual(
        rootfs.diff_ids.map(hashOfDigest),
        image.layers.map(({ sha256 }) => sha256),
      )
    )
      throw new CodedError('image_invalid', `the layers of ${name} differ from its diff_ids`);
    return { architecture, contents, sizes: sizesOf(files) };
  }

  /** Downloads the layers of a manifest that the namespace does not have yet. */
  async download(
    client: RegistryClient,
    namespace: string,
    digest: string,
    report: ReportProgress,
  ): Promise<ImagePlatform> {
    const { image: name } = client;
    const { config, manifest, rootfs } = await readDocuments(client, digest);
    const known = await this.listFiles(namespace);
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    const totalBytes = manifest.layers.reduce((sum, { size }) => sum + size, 0);
    const layers: FileBlob[] = [];
    let doneBytes = 0;
    const onReceived = (bytes: number) =>
      report(formatProgress('pulling', doneBytes + bytes, totalBytes));
    const checkQuota = (file: FileBlob) => {
      const sizes = sizesOf([...layers, file]);
      const refusal = refuseImageGrowth(this.#components.core.state, namespace, [{ sizes }]);
      if (refusal) throw refusalError(refusal);
    };
    for (const [at, layer] of manifest.layers.entries()) {
      const sha256 = hashOfDigest(rootfs.diff_ids[at] ?? '');
      const download = { client, namespace, layer, sha256, onReceived, checkQuota };
      layers.push(
        known.get(sha256) ??
          (await this.#layers.run(this.#pathOf(download), () => this.#provideLayer(download))),
      );
      doneBytes += layer.size;
    }
    return this.assemble(name, { config: await this.#keep(config.bytes), layers });
  }

  async #provideLayer(download: LayerDownload): Promise<FileBlob> {
    const { checkQuota, client, layer, namespace, sha256 } = download;
    const { files } = this.#components.blobs;
    const verified = this.#verified.get(`${namespace} ${sha256}`);
    if (verified && (await files.has(blobOf(verified)))) return verified;
    const path = this.#pathOf(download);
    const what = `layer ${shortenDigest(layer.digest)} of ${client.image}`;
    checkQuota({ sha256, bytes: layer.size });
    const wasResumed = await this.#receive(download, path);
    try {
      if ((await measureBlob(createReadStream(path))).sha256 !== hashOfDigest(layer.digest))
        // A power cut may have damaged the first part, in which case a retry helps.
        throw new CodedError(
          wasResumed ? 'image_unavailable' : 'image_invalid',
          `${what} has the wrong digest`,
        );
      // Measure the layer before writing it, so that a bomb takes no disk space.
      const read = () => decompress(createReadStream(path), what);
      const file = await measureBlob(read());
      if (file.sha256 !== sha256)
        throw new CodedError('image_invalid', `${what} differs from its diff_id`);
      checkQuota(file);
      await files.cache.keep(blobOf(file), read);
      if (this.#verified.size >= imageLimits.images) this.#verified.clear();
      this.#verified.set(`${namespace} ${sha256}`, file);
      await rm(path, { force: true });
      return file;
    } catch (error) {
      // An intact file is kept, so that a full disk or quota does not repeat the download.
      if (error instanceof CodedError && error.code.startsWith('image_'))
        await rm(path, { force: true });
      throw error;
    }
  }

  /** Completes the compressed file. Resolves to whether an earlier attempt had begun it. */
  async #receive({ client, layer, onReceived }: LayerDownload, path: string): Promise<boolean> {
    await trimZeroTail(path);
    const file = await open(path, 'a', 0o600);
    try {
      const { size: from } = await file.stat();
      await this.#components.blobs.files.cache.freeUpSpace(layer.size - from);
      let bytes = from;
      onReceived(bytes);
      for await (const chunk of from < layer.size ? client.download(layer.digest, from) : []) {
        await file.appendFile(chunk);
        bytes += chunk.length;
        if (bytes > layer.size) break;
        onReceived(bytes);
      }
      return from > 0;
    } finally {
      await file.close();
    }
  }

  /** Deletes the partial downloads that have not advanced for a long time. */
  async removeAbandoned(): Promise<void> {
    for (const name of await readdir(this.#directory).catch(() => [])) {
      const path = join(this.#directory, name);
      const found = await stat(path).catch(() => null);
      if (found && this.#components.clock.nowMs() - found.mtimeMs > imageLimits.imageKeptMs)
        await rm(path, { force: true });
    }
  }

  #pathOf({ layer, namespace }: LayerDownload): string {
    return join(this.#directory, `${namespace}.${hashOfDigest(layer.digest)}`);
  }

  #keep(bytes: Buffer): Promise<FileBlob> {
    return this.#components.blobs.files.keep(() => Readable.from([bytes]));
  }
}

async function readDocuments(client: RegistryClient, digest: string) {
  const { image: name } = client;
  const listed = await client.read('manifests', digest);
  const manifest = parseDocument(ociManifestSchema, listed.text, `the manifest of ${name}`);
  const config = await client.read('blobs', manifest.config.digest);
  const { rootfs } = parseDocument(ociConfigSchema, config.text, `the configuration of ${name}`);
  return { config, manifest, rootfs };
}

export type FileSizes = Readonly<Record<string, number | null>>;

/** The `sizes` that a download of the manifest would record. */
export async function measureInRegistry(
  client: RegistryClient,
  digest: string,
): Promise<FileSizes> {
  const { manifest, rootfs } = await readDocuments(client, digest);
  // One layer at a time, so that an image costs the registry a single connection.
  const layers = [];
  for (const [at, id] of rootfs.diff_ids.entries()) {
    const layer = manifest.layers[at];
    const bytes = layer?.digest === id ? layer.size : layer && (await measureGzip(client, layer));
    layers.push({ sha256: hashOfDigest(id), bytes: bytes ?? null });
  }
  const config = { sha256: hashOfDigest(manifest.config.digest), bytes: manifest.config.size };
  return sizesOf([config, ...layers]);
}

/** A larger layer could plausibly expand to more than the 4 GiB that gzip can count. */
const MEASURABLE_BYTES = 512 * 2 ** 20;

/**
 * A manifest has only compressed sizes, but a gzip member ends with the size of its contents (RFC
 * 1952, ISIZE). If that is implausibly small, the layer has several members, as in eStargz.
 */
async function measureGzip(client: RegistryClient, { digest, mediaType, size }: OciDescriptor) {
  if (!mediaType?.endsWith('gzip') || size > MEASURABLE_BYTES) return null;
  const bytes = (await client.readRange(digest, size - 4, 4))?.readUInt32LE() ?? 0;
  return bytes >= 0.99 * size ? bytes : null;
}

function sizesOf<Size>(files: readonly { sha256: string; bytes: Size }[]): Record<string, Size> {
  return Object.fromEntries(files.map(({ bytes, sha256 }) => [sha256.slice(0, 24), bytes]));
}
