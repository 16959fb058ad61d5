/** Reads the output of `docker save` and `podman save`, and OCI archives. */

import { createWriteStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import * as z from 'zod/mini';
import { hashOf } from '../../../cli/file-hash.ts';
import type { UploadGuard } from '../../../cli/upload-guard.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import type { FileBlob } from '../../../core/model/spec/artifact.ts';
import { readTar, segmentsOf } from '../../../formats/tar.ts';
import type { ImageContents } from '../core/contents.ts';
import { imageLimits } from '../core/limits.ts';
import { hashOfDigest, normaliseImage } from '../core/names.ts';
import {
  indexOrManifestSchema,
  listPlatforms,
  ociIndexSchema,
  parseDocument,
} from '../core/oci.ts';
import { decompress } from '../formats/layer.ts';

type UnpackedFile = FileBlob & { readonly path: string };

const dockerManifestSchema = z.array(
  z.object({
    Config: z.string(),
    RepoTags: z.nullish(z.array(z.string())),
    Layers: z.array(z.string()),
  }),
);

const archiveIndexSchema = z.object({ manifests: z.nullish(ociIndexSchema.shape.manifests) });

/** Indexes may refer to each other, and nothing here verifies their digests. */
const INDEX_DEPTH = 3;

/** All methods throw `image_invalid`. */
export class ImageArchive {
  readonly #files = new Map<string, UnpackedFile>();
  /** Docker stores a layer that occurs twice as a link. */
  readonly #links = new Map<string, string>();

  /** Writes the decompressed files to `folder` under numbers, so that no entry chooses a path. */
  static async unpack(source: AsyncIterable<Uint8Array>, folder: string, guard: UploadGuard) {
    const archive = new ImageArchive();
    let count = 0;
    try {
      for await (const entry of readTar(decompress(source, 'the archive'))) {
        const name = segmentsOf(entry.path).join('/');
        if (entry.kind === 'symlink')
          archive.#links.set(name, posix.join(name, '..', entry.target));
        if (entry.kind !== 'file') continue;
        const path = join(folder, String(count++));
        await pipeline(
          guard.withoutTokens('the image', decompress(entry.content, name)),
          createWriteStream(path),
        );
        archive.#files.set(name, { ...(await hashOf(path)), path });
      }
    } catch (error) {
      if (!(error instanceof CodedError) || error.code !== 'runtime_failed') throw error;
      throw new CodedError('image_invalid', withoutTitle(error.code, error.message));
    }
    return archive;
  }

  /** Returns each platform of the archive's only image, or else of the image with this name. */
  async readPlatforms(name: string): Promise<ImageContents<UnpackedFile>[]> {
    const index = this.#files.has('index.json')
      ? await this.#read(archiveIndexSchema, 'index.json')
      : null;
    const manifests = index?.manifests ?? [];
    if (manifests.length === 0) {
      const images = await this.#read(dockerManifestSchema, 'manifest.json');
      const { Config, Layers } = choose(images, name, ({ RepoTags }) => RepoTags ?? []);
      return [{ config: this.#find(Config), layers: Layers.map((path) => this.#find(path)) }];
    }
    // Some builders list the platforms of one image directly.
    const names = new Set(manifests.map((one) => JSON.stringify(one.annotations)));
    if (names.size === 1 && listPlatforms(manifests).length > 1)
      return this.#readManifest('index.json', INDEX_DEPTH);
    const { digest } = choose(manifests, name, ({ annotations = {} }) =>
      Object.values(annotations),
    );
    return this.#readManifest(pathOfBlob(digest), INDEX_DEPTH);
  }

  async #readManifest(path: string, depth: number): Promise<ImageContents<UnpackedFile>[]> {
    const document = await this.#read(indexOrManifestSchema, path);
    if ('config' in document) {
      const layers = document.layers.map((layer) => this.#find(pathOfBlob(layer.digest)));
      return [{ config: this.#find(pathOfBlob(document.config.digest)), layers }];
    }
    // An engine saves the whole index, but only the platforms that it has pulled.
    const saved = listPlatforms(
      document.manifests.filter((one) => this.#files.has(pathOfBlob(one.digest))),
    );
    if (saved.length === 0 || depth === 0)
      throw new CodedError('image_invalid', 'the archive has no image for Linux');
    return (
      await Promise.all(
        saved.map(({ manifest }) => this.#readManifest(pathOfBlob(manifest), depth - 1)),
      )
    ).flat();
  }

  async #read<Schema extends z.core.$ZodType>(schema: Schema, name: string) {
    const { bytes, path } = this.#find(name);
    if (bytes > imageLimits.imageDocumentBytes)
      throw new CodedError('image_invalid', `${name} is too large`);
    return parseDocument(schema, await readFile(path, 'utf8'), name);
  }

  #find(name: string): UnpackedFile {
    const file = this.#files.get(this.#links.get(name) ?? name);
    if (!file) throw new CodedError('image_invalid', `the archive has no ${name}`);
    return file;
  }
}

function pathOfBlob(digest: string): string {
  return `blobs/sha256/${hashOfDigest(digest)}`;
}

function choose<Image>(
  images: readonly Image[],
  name: string,
  namesOf: (image: Image) => readonly string[],
): Image {
  // Podman puts `localhost/` before the names of local images.
  const wanted = [name, `localhost/${name}`].map(normaliseImage);
  const isNamed = (image: Image) =>
    namesOf(image).some((one) => wanted.includes(normaliseImage(one)));
  const found = images.length === 1 ? images[0] : images.find(isNamed);
  if (found) return found;
  throw new CodedError(
    'image_invalid',
    `the archive has ${images.length} images, and none is named ${name}`,
  );
}
