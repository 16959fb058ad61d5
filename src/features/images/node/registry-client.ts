/**
 * Reads from one repository of a registry, following "Pull" in the OCI Distribution Specification
 * 1.1, with basic authentication and Docker's token authentication.
 */
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import * as z from 'zod/mini';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ImageLogin } from '../../../core/model/spec/secrets.ts';
import { BodyTooLarge, readBody, sendRequest } from '../../../io/http-client.ts';
import type { Clock } from '../../../ports/clock.ts';
import { isLoopbackUrl } from '../../../server/up/listen.ts';
import { imageLimits } from '../core/limits.ts';
import { DOCKER_HUB, locateImage } from '../core/names.ts';
import { measureBlob } from '../formats/layer.ts';

const ACCEPT = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
].join();
const REDIRECTS_MAX = 5;
/** The bounds of the back-off after a response with status 429. */
const BACK_OFF_MS = { default: 10_000, max: 600_000 };

const tokenSchema = z.object({
  token: z.optional(z.string()),
  access_token: z.optional(z.string()),
});

/** No connection to the registry could be opened, so nothing is known about the image. */
export class NoRouteToRegistry extends CodedError {}

export type RegistryLogin = Pick<ImageLogin, 'password' | 'username'>;

/** The settings and the back-offs that all requests of an orchestrator to registries share. */
export class Registries {
  readonly #clock: Clock;
  readonly #env: NodeJS.ProcessEnv;
  /** When each rate-limited account may be used again, in `elapsedMs`. */
  readonly #backOffs = new Map<string, number>();

  constructor(clock: Clock, env: NodeJS.ProcessEnv) {
    this.#clock = clock;
    this.#env = env;
  }

  /** Whether the operator lets this orchestrator contact the image's registry. */
  allows(image: string): boolean {
    const list = this.#env.TENDRIL_REGISTRIES;
    return list === undefined || isListed(list, locateImage(image).host);
  }

  /** As in Docker, a registry on loopback needs no TLS. */
  allowsPlainHttp(url: URL): boolean {
    return (
      isLoopbackUrl(url.href) || isListed(this.#env.TENDRIL_INSECURE_REGISTRIES ?? '', url.host)
    );
  }

  backOff(account: string, retryAfter: string | undefined): void {
    const delayMs = Math.min(Number(retryAfter) * 1000 || BACK_OFF_MS.default, BACK_OFF_MS.max);
    this.#backOffs.set(account, this.#clock.elapsedMs() + delayMs);
  }

  remainingBackOffMs(account: string): number {
    const nowMs = this.#clock.elapsedMs();
    for (const [key, untilMs] of this.#backOffs) if (untilMs <= nowMs) this.#backOffs.delete(key);
    return (this.#backOffs.get(account) ?? nowMs) - nowMs;
  }
}

function isListed(list: string, host: string): boolean {
  return list.split(/[\s,]+/).some((one) => one === host || one === host.replace(/:\d+$/, ''));
}

export interface RegistryClientInit {
  readonly image: string;
  readonly login: RegistryLogin | null;
  readonly signal: AbortSignal;
}

/**
 * All methods reject with `image_not_found`, `image_refused` or `image_invalid` if a retry cannot
 * help, and otherwise with `image_unavailable`.
 */
export class RegistryClient {
  readonly image: string;
  readonly #registries: Registries;
  readonly #init: RegistryClientInit;
  readonly #base: URL;
  #authorization: string | undefined;
  #hasConnected = false;

  constructor(registries: Registries, init: RegistryClientInit) {
    const { host, path } = locateImage(init.image);
    const base = `https://${host === DOCKER_HUB ? 'registry-1.docker.io' : host}/v2/${path}/`;
    if (!URL.canParse(base)) throw new CodedError('image_not_found', `${host} is not a valid host`);
    if (!registries.allows(init.image))
      throw new NoRouteToRegistry('image_unavailable', `${host} is not in TENDRIL_REGISTRIES`);
    this.image = init.image;
    this.#registries = registries;
    this.#init = init;
    this.#base = new URL(base);
  }

  /** Reads a small document. A manifest or a blob that is named by its digest is verified. */
  async read(kind: 'blobs' | 'manifests' | 'referrers', version: string) {
    const bytes = await this.#readBody(await this.#get(`${kind}/${version}`, { accept: ACCEPT }));
    const digest = `sha256:${(await measureBlob([bytes])).sha256}`;
    if (kind !== 'referrers' && version.includes(':') && digest !== version)
      throw new CodedError(
        'image_invalid',
        `${this.image}: the registry sent ${digest} for ${version}`,
      );
    return { bytes, digest, text: bytes.toString() };
  }

  /** Streams a blob from byte `from` on. The caller verifies it. */
  async *download(digest: string, from: number): AsyncGenerator<Buffer> {
    const response = await this.#get(
      `blobs/${digest}`,
      from > 0 ? { range: `bytes=${from}-` } : {},
    );
    let skipped = response.statusCode === 206 ? from : 0; // a registry may ignore the range
    try {
      for await (const chunk of response) {
        yield chunk.subarray(Math.max(0, from - skipped));
        skipped += chunk.length;
      }
    } catch (error) {
      throw this.#failure(error);
    }
  }

  /** Reads a few bytes of a blob. Returns null if the registry sends anything else. */
  async readRange(digest: string, from: number, length: number): Promise<Buffer | null> {
    const range = `bytes=${from}-${from + length - 1}`;
    const response = await this.#get(`blobs/${digest}`, { range });
    const bytes = await readBody(response, length).catch(() => null);
    response.destroy();
    return response.statusCode === 206 && bytes?.length === length ? bytes : null;
  }

  async #get(path: string, headers: OutgoingHttpHeaders): Promise<IncomingMessage> {
    this.#checkBackOff();
    const send = () => this.#follow(new URL(path, this.#base), headers, this.#authorization);
    let response = await send();
    if (response.statusCode === 401) {
      this.#authorization = await this.#authenticate(response.destroy());
      response = await send();
    }
    return this.#requireSuccess(response);
  }

  async #authenticate({ headers }: IncomingMessage): Promise<string | undefined> {
    const { login } = this.#init;
    const pair = login && Buffer.from(`${login.username}:${login.password}`).toString('base64');
    const basic = pair ? `Basic ${pair}` : undefined;
    const challenge = headers['www-authenticate'] ?? '';
    const realm = /\brealm="([^"]*)"/i.exec(challenge)?.[1] ?? '';
    if (!/^bearer /i.test(challenge) || !URL.canParse(realm)) return basic;
    const url = new URL(realm);
    url.searchParams.set('service', /\bservice="([^"]*)"/i.exec(challenge)?.[1] ?? '');
    url.searchParams.set('scope', `repository:${locateImage(this.image).path}:pull`);
    const body = await this.#readBody(this.#requireSuccess(await this.#follow(url, {}, basic)));
    const { data } = tokenSchema.safeParse(parseJson(body.toString()));
    return `Bearer ${data?.token ?? data?.access_token}`;
  }

  /** Follows redirects. Only the first server gets the credentials, or may ask for them. */
  async #follow(first: URL, headers: OutgoingHttpHeaders, authorization: string | undefined) {
    for (let url = first, count = 0; ; count += 1) {
      const isFirstHost = url.host === first.host;
      const credentials = authorization && isFirstHost ? { authorization } : {};
      const response = await this.#send(url, { ...headers, ...credentials });
      const { location } = response.headers;
      if (!isFirstHost) delete response.headers['www-authenticate'];
      if (Math.floor((response.statusCode ?? 0) / 100) !== 3 || !location) return response;
      response.destroy();
      if (count === REDIRECTS_MAX || !URL.canParse(location, url.href))
        throw this.#failure(new Error('invalid or too many redirects'));
      url = new URL(location, url);
    }
  }

  async #send(to: URL, headers: OutgoingHttpHeaders): Promise<IncomingMessage> {
    // Otherwise any registry could direct requests to plain services next to the orchestrator.
    const mayBePlain = [this.#base, to].every((url) => this.#registries.allowsPlainHttp(url));
    if (to.protocol !== 'https:' && !mayBePlain)
      throw new CodedError('image_refused', `${this.image}: ${to.origin} does not use TLS`);
    try {
      const response = await sendRequest({
        to,
        headers: { ...headers, 'user-agent': 'tendril' },
        isExternal: true,
        idleTimeoutMs: limits.blobIdleMs,
        signal: this.#init.signal,
        onSocket: (socket) =>
          socket.once('connect', () => {
            this.#hasConnected = true;
          }),
      });
      this.#hasConnected = true;
      return response;
    } catch (error) {
      const lacksTls = /wrong version number|packet length too long/i.test(String(error));
      if (!lacksTls || to.origin !== this.#base.origin) throw this.#failure(error);
      if (!mayBePlain)
        throw this.#failure(new Error('no TLS; to allow that, set TENDRIL_INSECURE_REGISTRIES'));
      this.#base.protocol = to.protocol = 'http:';
      return this.#send(to, headers);
    }
  }

  #requireSuccess(response: IncomingMessage): IncomingMessage {
    const { headers, statusCode: status } = response;
    if (status === 200 || status === 206) return response;
    response.destroy();
    if (status === 404) throw new CodedError('image_not_found', this.image);
    if (status === 401 || status === 403) {
      const advice = this.#init.login
        ? 'check its imageLogin'
        : 'check its name, or set imageLogin';
      throw new CodedError('image_refused', `${this.image}: ${advice}`);
    }
    if (status === 429) this.#registries.backOff(this.#account, headers['retry-after']);
    this.#checkBackOff();
    throw this.#failure(new Error(`status ${status}`));
  }

  get #account(): string {
    const { login } = this.#init;
    return JSON.stringify([this.#base.host, login?.username, login?.password]);
  }

  #checkBackOff(): void {
    const seconds = Math.ceil(this.#registries.remainingBackOffMs(this.#account) / 1000);
    if (seconds > 0)
      throw new CodedError(
        'image_unavailable',
        `${this.image}: the registry's rate limit was reached; retry in ${seconds} s`,
      );
  }

  #readBody(response: IncomingMessage): Promise<Buffer> {
    return readBody(response, imageLimits.imageDocumentBytes).catch((error: unknown) => {
      throw this.#failure(error);
    });
  }

  #failure(error: unknown): CodedError {
    const { code, message } = error as NodeJS.ErrnoException;
    const problem = this.#init.signal.aborted ? 'no response in time' : message || code;
    const what = `${this.image} (${problem})`;
    if (error instanceof BodyTooLarge) return new CodedError('image_invalid', what);
    return new (this.#hasConnected ? CodedError : NoRouteToRegistry)(
      'image_unavailable',
      what,
      [],
      error,
    );
  }
}
