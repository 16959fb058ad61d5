/** The calls of the Docker Engine API for images. See engine-api.ts. */
import { randomUUID } from 'node:crypto';
import type { Readable } from 'node:stream';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { parseImageReference } from '../../../core/model/spec/image-name.ts';
import type { ImageLogin } from '../../../core/model/spec/secrets.ts';
import {
  type EngineCall,
  type EngineCalls,
  found,
  jsonLines,
  parseReply,
  readRefusal,
  refusalMessage,
  succeeded,
} from './engine-http.ts';
import {
  type InspectedImage,
  imageListSchema,
  imageSchema,
  progressLineSchema,
} from './engine-schemas.ts';

export interface ImageTransfer {
  /** Called whenever the engine reports progress. */
  readonly onProgress: () => void;
  /** Aborts the transfer, which makes the call reject. */
  readonly signal: AbortSignal;
}

export const UNREADABLE = 'unreadable';

export class EngineImages {
  readonly #requests: EngineCalls;

  constructor(requests: EngineCalls) {
    this.#requests = requests;
  }

  /** null when the engine has no such image. */
  async inspect(image: string): Promise<InspectedImage | null> {
    const reply = await this.#requests.call({ method: 'GET', path: `${pathOf(image)}/json` });
    return reply.status === 404 ? null : parseReply(imageSchema, succeeded(reply).text);
  }

  /**
   * The image's id, or null if the engine has no such image. `UNREADABLE` means that the engine
   * cannot read the image's layers.
   */
  async identify(image: string): Promise<string | null> {
    const reply = await this.#requests.call({ method: 'GET', path: `${pathOf(image)}/json` });
    if (reply.status === 404) return null;
    return reply.status === 500 ? UNREADABLE : parseReply(imageSchema, succeeded(reply).text).Id;
  }

  async listNames(): Promise<readonly string[]> {
    const reply = await this.#requests.call({ method: 'GET', path: '/images/json' });
    const listed = parseReply(imageListSchema, succeeded(reply).text);
    return listed.flatMap(({ RepoTags }) => RepoTags ?? []);
  }

  /** Adds `name` as another tag of the image. */
  async tag(image: string, name: string): Promise<void> {
    const { repository: repo, version: tag } = parseImageReference(name);
    const path = `${pathOf(image)}/tag`;
    succeeded(await this.#requests.call({ method: 'POST', path, query: { repo, tag } }));
  }

  /**
   * Removes the name, and the image too if it has no other name. Returns false if a container uses
   * the image.
   */
  async remove(image: string): Promise<boolean> {
    const reply = await this.#requests.call({ method: 'DELETE', path: pathOf(image) });
    if (reply.status === 409) return false;
    found(reply);
    return true;
  }

  /**
   * With containerd's store, a lease keeps the layers of an interrupted pull for hours. A prune
   * ends these leases whatever its filter (moby, daemon/containerd/image_prune.go), and this filter
   * matches no image. A refusal, as during another prune, is ignored.
   */
  async releaseInterruptedPulls(): Promise<void> {
    const filters = JSON.stringify({ label: [randomUUID()] });
    await this.#requests.call({ method: 'POST', path: '/images/prune', query: { filters } });
  }

  /** Pulls an image from its registry. A refusal carries the engine's message. */
  async pull(
    image: string,
    login: ImageLogin | null,
    transfer: ImageTransfer,
  ): Promise<Result<unknown, string>> {
    const { repository, version } = parseImageReference(image);
    const query = { fromImage: repository, tag: version };
    const headers = login === null ? {} : { 'x-registry-auth': registryAuth(login) };
    return await this.#transfer({ path: '/images/create', query, headers }, transfer);
  }

  /** Only for Podman, which unlike Docker requires TLS even on loopback. */
  pullWithoutTls(reference: string, transfer: ImageTransfer): Promise<Result<unknown, string>> {
    const query = { reference, tlsVerify: 'false' };
    return this.#transfer({ path: '/libpod/images/pull', query }, transfer);
  }

  /** Loads an archive in the format of `docker save`. */
  load(body: Readable, transfer: ImageTransfer): Promise<Result<unknown, string>> {
    return this.#transfer({ path: '/images/load', query: { quiet: 'false' }, body }, transfer);
  }

  async #transfer(
    call: Omit<EngineCall, 'method'>,
    { onProgress, signal }: ImageTransfer,
  ): Promise<Result<unknown, string>> {
    const response = await this.#requests.stream({ ...call, method: 'POST', signal });
    if (response.statusCode !== 200) return refused(refusalMessage(await readRefusal(response)));
    for await (const { error, errorDetail } of jsonLines(progressLineSchema, response)) {
      if (errorDetail || error !== undefined)
        return refused(errorDetail?.message ?? error ?? 'the engine gave no reason');
      onProgress();
    }
    return ok(null);
  }
}

function pathOf(image: string): string {
  return `/images/${encodeURI(image)}`;
}

/**
 * AuthConfig of the engine's API, in base64url with padding. Without padding, Docker ignores it.
 */
function registryAuth({ username, password, registry }: ImageLogin): string {
  const config = { username, password, serveraddress: registry };
  const text = Buffer.from(JSON.stringify(config)).toString('base64');
  return text.replaceAll('+', '-').replaceAll('/', '_');
}
