/**
 * Reads from one repository of a registry, following "Pull" in the OCI Distribution Specification
 * 1.1, with basic authentication and Docker's token authentication.
 *
 *  - images/login-stays-home: A login goes only to the image's registry, and to the token server
 *    that this registry names. A host that it redirects to gets at most an anonymous token.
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
const DOCKER_HUB_API = 'registry-1.docker.io';
/** The user name which says that the password is an OAuth refresh token. */
const IDENTITY_TOKEN = '<token>';
/** The bounds of the back-off after a response with status 429. */
const BACK_OFF_MS = { default: 10_000, max: 600_000 };

const tokenSchema = z.object({
  token: z.optional(z.string()),
  access_token: z.optional(z.string()),
});

/** No connection to the registry could be opened, so nothing is known about the image. */
export class NoRouteToRegistry extends CodedError {}

export type RegistryLogin = Pick<ImageLogin, 'password' | 'username'>;

/** Where a client gets its login. */
export interface LoginSource {
  /** Logins with the same account share a registry's rate limit. */
  readonly account: string;
  /** What to do if the registry denies access. */
  readonly advice: string;
  /** Called whenever the registry asks for a login, because the previous one may have expired. */
  read(): Promise<RegistryLogin | null>;
}

export function fixedLogin(login: RegistryLogin): LoginSource {
  return {
    account: JSON.stringify([login.username, login.password]),
    advice: 'check its imageLogin',
    read: async () => login,
  };
}

export const NO_LOGIN: LoginSource = {
  account: '',
  advice: 'check its name, or set imageLogin',
  read: async () => null,
};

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

  /** Whether the operator lets this orchestrator contact the registry. */
  allows(host: string): boolean {
    const list = this.#env.TENDRIL_REGISTRIES;
    return list === undefined || isListed(list, host === DOCKER_HUB_API ? DOCKER_HUB : host);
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
  readonly login: LoginSource;
  readonly signal: AbortSignal;
}

interface RegistryRequest {
  readonly method?: 'HEAD' | 'POST';
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string;
}

interface RegistryResponse {
  /** Where the redirects have ended. */
  readonly url: URL;
  readonly response: IncomingMessage;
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
  /** The `Authorization` header for each host that has asked for one. */
  readonly #authorizations = new Map<string, string | undefined>();
  #hasConnected = false;

  constructor(registries: Registries, init: RegistryClientInit) {
    const { host, path } = locateImage(init.image);
    const base = `https://${host === DOCKER_HUB ? DOCKER_HUB_API : host}/v2/${path}/`;
    if (!URL.canParse(base)) throw new CodedError('image_not_found', `${host} is not a valid host`);
    if (!registries.allows(host))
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

  /**
   * Whether the registry says that the tag still names this digest. Unlike `read`, this does not
   * count as a pull at Docker Hub. False also if the registry does not say.
   */
  async isCurrent(tag: string, digest: string): Promise<boolean> {
    const request = { method: 'HEAD', headers: { accept: ACCEPT } } as const;
    const result = await this.#request(`manifests/${tag}`, request);
    const { headers, statusCode } = result.response.destroy();
    if (statusCode === 429) this.#requireSuccess(result);
    return statusCode === 200 && headers['docker-content-digest'] === digest;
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
    return this.#requireSuccess(await this.#request(path, { headers }));
  }

  /** Responds to one challenge of each host on the way. */
  async #request(path: string, request: RegistryRequest): Promise<RegistryResponse> {
    this.#checkBackOff();
    for (const challengers = new Set<string>(); ;) {
      const result = await this.#follow(new URL(path, this.#base), request, this.#authorizations);
      const { host } = result.url;
      const isRepeated = challengers.has(host) || challengers.size > REDIRECTS_MAX;
      if (result.response.statusCode !== 401 || isRepeated) return result;
      challengers.add(host);
      result.response.destroy();
      this.#authorizations.set(host, await this.#authenticate(result));
    }
  }

  async #authenticate({ response, url }: RegistryResponse): Promise<string | undefined> {
    const isOwn = url.host === this.#base.host;
    if (!isOwn && !this.#registries.allows(url.host)) {
      const problem = `redirects to ${url.host}, which is not in TENDRIL_REGISTRIES`;
      throw new CodedError('image_refused', `${this.image}: its registry ${problem}`);
    }
    const login = isOwn ? await this.#init.login.read() : null;
    const challenge = parseChallenge(response.headers['www-authenticate'] ?? '', url);
    if (!challenge) return basicAuthorizationOf(login);
    const { realm, request } = createTokenRequest(challenge, login);
    const basic = new Map([[realm.host, basicAuthorizationOf(login)]]);
    const granted = await this.#follow(realm, request, basic);
    // OAuth refuses an expired token with status 400 (RFC 6749, section 5.2).
    if (request.body && granted.response.statusCode === 400) {
      granted.response.destroy();
      throw this.#refusal(url);
    }
    const body = await this.#readBody(this.#requireSuccess({ response: granted.response, url }));
    const { data } = tokenSchema.safeParse(parseJson(body.toString()));
    return `Bearer ${data?.token ?? data?.access_token}`;
  }

  /** Follows redirects. Each host gets only its own authorization, and only the first a body. */
  async #follow(
    first: URL,
    request: RegistryRequest,
    authorizations: ReadonlyMap<string, string | undefined>,
  ): Promise<RegistryResponse> {
    for (let url = first, count = 0; ; count += 1) {
      const authorization = authorizations.get(url.host);
      const headers = { ...request.headers, ...(authorization && { authorization }) };
      const response = await this.#send(url, { ...request, headers });
      const { location } = response.headers;
      if (Math.floor((response.statusCode ?? 0) / 100) !== 3 || !location) return { response, url };
      response.destroy();
      if (count === REDIRECTS_MAX || !URL.canParse(location, url.href))
        throw this.#failure(new Error('invalid or too many redirects'));
      url = new URL(location, url);
      if (request.body && url.host !== first.host)
        throw new CodedError(
          'image_refused',
          `${this.image}: its token server redirects the login`,
        );
    }
  }

  async #send(to: URL, request: RegistryRequest): Promise<IncomingMessage> {
    // Otherwise any registry could direct requests to plain services next to the orchestrator.
    const mayBePlain = [this.#base, to].every((url) => this.#registries.allowsPlainHttp(url));
    if (to.protocol !== 'https:' && !mayBePlain)
      throw new CodedError('image_refused', `${this.image}: ${to.origin} does not use TLS`);
    try {
      const response = await sendRequest({
        ...request,
        to,
        headers: { ...request.headers, 'user-agent': 'tendril' },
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
      return this.#send(to, request);
    }
  }

  #requireSuccess({ response, url }: RegistryResponse): IncomingMessage {
    const { headers, statusCode: status } = response;
    if (status === 200 || status === 206) return response;
    response.destroy();
    if (status === 404) throw new CodedError('image_not_found', this.image);
    if (status === 401 || status === 403) throw this.#refusal(url);
    if (status === 429) this.#registries.backOff(this.#account, headers['retry-after']);
    this.#checkBackOff();
    throw this.#failure(new Error(`status ${status}`));
  }

  #refusal({ host }: URL): CodedError {
    const advice =
      host === this.#base.host
        ? this.#init.login.advice
        : `its registry redirects to ${host}, which gets no login; check the name, or use that registry in it`;
    return new CodedError('image_refused', `${this.image}: ${advice}`);
  }

  get #account(): string {
    return `${this.#base.host} ${this.#init.login.account}`;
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

interface TokenChallenge {
  readonly realm: URL;
  readonly service: string;
  readonly scopes: readonly string[];
}

/** Returns null unless the server at `url` asks for a token. */
function parseChallenge(header: string, url: URL): TokenChallenge | null {
  const fields = [...header.matchAll(/\b(realm|service|scope)="([^"]*)"/gi)];
  const read = (name: string) => fields.find(([, key]) => key?.toLowerCase() === name)?.[2] ?? '';
  if (!/^bearer /i.test(header) || !URL.canParse(read('realm'))) return null;
  // After a redirect, the repository may have another name than in the image.
  const route = url.pathname.slice(url.pathname.indexOf('/v2/'));
  const [, path] = /^\/v2\/(.+)\/(?:manifests|blobs|referrers)\/[^/]+$/.exec(route) ?? [];
  const scopes = new Set([path && `repository:${path}:pull`, ...read('scope').split(' ')]);
  return {
    realm: new URL(read('realm')),
    service: read('service'),
    scopes: [...scopes].flatMap((scope) => scope || []),
  };
}

/** Follows "Token Authentication" and "OAuth2 Token Authentication" of CNCF Distribution. */
function createTokenRequest(
  { realm, scopes, service }: TokenChallenge,
  login: RegistryLogin | null,
): { readonly realm: URL; readonly request: RegistryRequest } {
  if (login?.username !== IDENTITY_TOKEN) {
    const url = new URL(realm);
    url.searchParams.set('service', service);
    for (const scope of scopes) url.searchParams.append('scope', scope);
    return { realm: url, request: {} };
  }
  const form = new URLSearchParams({
    grant_type: 'refresh_token',
    refresh_token: login.password,
    client_id: 'tendril',
    service,
    scope: scopes.join(' '),
  });
  const headers = { 'content-type': 'application/x-www-form-urlencoded' };
  return { realm, request: { method: 'POST', headers, body: form.toString() } };
}

function basicAuthorizationOf(login: RegistryLogin | null): string | undefined {
  if (!login || login.username === IDENTITY_TOKEN) return undefined;
  return `Basic ${Buffer.from(`${login.username}:${login.password}`).toString('base64')}`;
}
