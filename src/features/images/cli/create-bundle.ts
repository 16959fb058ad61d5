/** Writes manifests to one file, with the images and artifacts that they contain or name. */

import { createReadStream, createWriteStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import type { HookContext } from '../../../cli/feature.ts';
import type { Manifest } from '../../../cli/manifest/parse-manifests.ts';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import { encodeResource } from '../../../core/kinds/registry.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  type BlobReference,
  blobOf,
  type FileBlob,
  readFolder,
} from '../../../core/model/spec/artifact.ts';
import { type TarEntry, writeTar } from '../../../formats/tar.ts';
import { replaceWith, syncFolder } from '../../../io/replace-file.ts';
import { withAdditions } from '../../../services/applications/core/project-additions.ts';
import type { ApplicationSpec } from '../../../services/applications/core/schema.ts';
import { BlobClient } from '../../artifacts/cli/blob-client.ts';
import { originsOfContents } from '../../artifacts/cli/sources.ts';
import { readImageFiles } from '../core/contents.ts';
import { normaliseImage } from '../core/names.ts';
import { listNamedImages, pinResource } from '../core/pin-specs.ts';
import type { ImagePull, ImagePush } from '../core/schema.ts';
import { BUNDLE_BLOBS, BUNDLE_INDEX } from '../formats/bundle.ts';
import { ImageClient } from './image-client.ts';
import { withoutPaths } from './push.ts';

interface BundledFile {
  readonly bytes: number;
  readonly read: () => TarEntry['content'];
}

export class BundleWriter {
  readonly images: ImagePush[] = [];
  readonly #context: HookContext;
  readonly #blobs: BlobClient;
  readonly #resources: Resource[] = [];
  /** By hash. */
  readonly #files = new Map<string, BundledFile>();

  constructor(context: HookContext) {
    this.#context = context;
    this.#blobs = new BlobClient(context.client.transport);
  }

  /** Without `architectures`, the bundle is for the nodes that the orchestrator knows. */
  async add(manifest: Manifest, architectures: readonly string[] | undefined): Promise<void> {
    const { resource } = manifest;
    const namespace = namespaceOf(resource.metadata.name);
    // The services of a per-site project are known only with the variables of this machine.
    const [unknown] = manifest.findSiteImages?.() ?? [];
    if (unknown !== undefined)
      throw new CodedError(
        'invalid_request',
        `the image of ${unknown} reads a variable that is not set here; set it in .env to the value that the site has`,
      );
    const additions = (resource.spec as ApplicationSpec).source?.additions;
    const programs = manifest.survey?.map((one) =>
      additions ? withAdditions(one, additions) : one,
    ) ?? [resource];
    for (const { image, imageLogin } of listNamedImages((find) =>
      programs.map((one) => pinResource(one, find)),
    )) {
      const login = imageLogin && shortName(imageLogin);
      await this.#addImage(
        { namespace, name: normaliseImage(image), login, ifMissing: true },
        architectures,
      );
    }
    for (const one of [manifest, ...(manifest.members ?? [])])
      if (one.resource.kind === 'Artifact') await this.#addArtifact(one);
    this.#resources.push({ ...resource, spec: withoutRegistry(resource.spec) });
  }

  /** The file is private, because manifests can contain secrets. Resolves to its size. */
  async write(path: string): Promise<number> {
    const create = (draft: string) =>
      pipeline(
        writeTar(this.#entries()),
        createGzip(),
        createWriteStream(draft, { flags: 'wx', mode: 0o600, flush: true }),
      );
    try {
      await replaceWith(path, create, { isSharedFolder: true });
      // A USB stick is often pulled as soon as the command exits.
      await syncFolder(dirname(path));
      return (await stat(path)).size;
    } catch (error) {
      if (error instanceof CodedError || !(error instanceof Error) || !('syscall' in error))
        throw error;
      throw new CodedError('invalid_request', `${path} cannot be written (${error.message})`);
    }
  }

  async *#entries(): AsyncGenerator<TarEntry> {
    const header = {
      kind: 'file',
      mode: 0o600,
      uid: 0,
      gid: 0,
      modifiedMs: 0,
      target: '',
    } as const;
    const resources = this.#resources.map(encodeResource);
    const index = Buffer.from(JSON.stringify({ format: 1, images: this.images, resources }));
    yield { ...header, path: BUNDLE_INDEX, bytes: index.length, content: [index] };
    for (const [hash, { bytes, read }] of this.#files)
      yield { ...header, path: BUNDLE_BLOBS + hash, bytes, content: read() };
  }

  async #addImage(pull: ImagePull, wanted: readonly string[] | undefined): Promise<void> {
    const { client, shell } = this.#context;
    const { name, namespace } = pull;
    if (this.images.some((one) => one.name === name && one.namespace === namespace)) return;
    const images = new ImageClient(client.transport);
    const { architectures, digest } = await images.pull(pull);
    const platforms = new Map<string, ImagePush['platforms'][number]>();
    for (const architecture of wanted ?? architectures) {
      const contents = await images.download({ namespace, digest, architecture }, shell);
      platforms.set(
        contents.sha256,
        withoutPaths(readImageFiles(await this.#addStoredFiles(contents))),
      );
    }
    if (platforms.size === 0)
      throw new CodedError('invalid_request', `no known node can run ${name}; add --architecture`);
    this.images.push({ namespace, name, platforms: [...platforms.values()] });
  }

  async #addArtifact({ contentsPath, resource }: Manifest): Promise<void> {
    const { command, shell } = this.#context;
    const spec = resource.spec as BlobReference; // the spec of an artifact
    if (contentsPath === undefined) {
      this.#addStored(spec);
      if (spec.folder) await this.#addStoredFiles(spec);
      return;
    }
    const guard = await UploadGuard.open(shell, command.optsWithGlobals());
    for (const { blob, bytes } of await originsOfContents(guard, contentsPath, spec.folder)) {
      const read = () => (typeof bytes === 'string' ? createReadStream(bytes) : [bytes]);
      this.#files.set(blob.sha256, { bytes: blob.bytes, read });
    }
  }

  async #addStoredFiles(folder: BlobReference) {
    const files = readFolder(await text(this.#blobs.read(folder, 0)));
    for (const file of files) this.#addStored(file);
    return files;
  }

  #addStored(file: FileBlob): void {
    this.#files.set(file.sha256, {
      bytes: file.bytes,
      read: () => this.#blobs.read(blobOf(file), 0),
    });
  }
}

/** Removes what would make the site ask a registry, or need its login. */
function withoutRegistry(spec: unknown): unknown {
  const { imageLogin: _, imagePullPolicy: __, ...fields } = Object(spec);
  const { directPull, image, resources, variants } = fields;
  if (Array.isArray(resources))
    return {
      ...fields,
      resources: resources.map((one) => ({ ...one, spec: withoutRegistry(one.spec) })),
    };
  if (variants) return { ...fields, variants: variants.map(withoutRegistry) };
  if (directPull)
    throw new CodedError(
      'invalid_request',
      `${image} has directPull, so an offline site cannot start it`,
    );
  return fields;
}
