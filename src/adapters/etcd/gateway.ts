/**
 * Requests to etcd through its JSON gateway, which exposes each gRPC service under /v3.
 *
 *  - One member is used until it fails, and later requests go to the next one. No request is
 *    retried here, because only the caller knows whether that is safe.
 *  - If a user is configured, a token is fetched on demand, and again when etcd no longer accepts
 *    it.
 *  - Responses have a size limit and a timeout. A watch has no timeout, and ends when its signal
 *    aborts.
 */

import type { Agent, IncomingMessage } from 'node:http';
import * as z from 'zod/mini';
import { must } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError } from '../../core/model/errors.ts';
import { BodyTooLarge, createAgent, readBody, sendRequest } from '../../io/http-client.ts';
import type { Clock } from '../../ports/clock.ts';
import type { EtcdEndpoint } from './address.ts';
import { connectionError, EtcdError, isEtcdError, toResponseError } from './etcd-error.ts';

export interface EtcdAccess {
  readonly endpoints: readonly EtcdEndpoint[];
  /**
   * PEM data, or null to disable TLS. Without `ca`, Node's default certificate authorities are
   * trusted.
   */
  readonly tls: {
    readonly ca?: string;
    readonly certificate?: string;
    readonly key?: string;
  } | null;
  readonly user: { readonly name: string; readonly password: string } | null;
}

const CONNECTIONS = 16;
/** A watch may be silent for days. Keep-alive packets detect a lost host, and keep NAT entries. */
const KEEP_ALIVE_MS = 30_000;

const errorSchema = z.object({
  error: z.union([
    z.string(),
    // The form of errors in a stream.
    z.object({ grpc_code: z.optional(z.number()), message: z.string() }),
  ]),
  code: z.optional(z.number()),
});
const tokenSchema = z.object({ token: z.string() });

export class EtcdGateway {
  readonly #clock: Clock;
  readonly #access: EtcdAccess;
  readonly #agent: Agent;
  #current = 0;
  #token: Promise<string> | null = null;
  #hasAnswered = false;

  constructor(clock: Clock, access: EtcdAccess) {
    this.#clock = clock;
    this.#access = access;
    const { tls } = access;
    const keepAlive = {
      keepAlive: true,
      keepAliveMsecs: KEEP_ALIVE_MS,
      maxSockets: CONNECTIONS,
      maxFreeSockets: 2,
    };
    this.#agent =
      tls === null
        ? createAgent('http:', keepAlive)
        : createAgent('https:', {
            ...keepAlive,
            ca: tls.ca,
            cert: tls.certificate,
            key: tls.key,
            minVersion: 'TLSv1.2',
          });
  }

  /**
   * Sends one request to etcd. Even if `signal` aborts, etcd may still execute it. Throws
   * `EtcdError` or `CodedError`.
   */
  async call<T>(
    path: string,
    body: unknown,
    schema: z.ZodMiniType<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    const endpoint = this.#member;
    try {
      const answer = schema.safeParse(
        await this.#callWithToken(endpoint, path, JSON.stringify(body), signal),
      );
      if (answer.success) return answer.data;
      throw new CodedError(
        'unreachable',
        `${nameOf(endpoint)} sent an invalid response to ${path}`,
      );
    } catch (error) {
      if (!signal?.aborted) this.#changeMemberAfter(error, endpoint);
      throw error;
    }
  }

  /**
   * Calls `onMessage` with each message of a stream. Resolves when `signal` aborts, and throws when
   * the stream ends for another reason. An error of `onMessage` ends the stream and is thrown.
   */
  async stream<T>(
    path: string,
    body: unknown,
    schema: z.ZodMiniType<T>,
    signal: AbortSignal,
    onMessage: (message: T) => void,
  ) {
    const endpoint = this.#member;
    try {
      const token = await this.#tokenOf(endpoint, signal);
      if (signal.aborted) return;
      const response = await this.#send(endpoint, path, JSON.stringify(body), token, signal);
      try {
        for await (const line of lines(response, nameOf(endpoint))) {
          const message = schema.safeParse(resultOf(endpoint, response, line));
          if (!message.success)
            throw new CodedError(
              'unreachable',
              `${nameOf(endpoint)} sent an invalid message on ${path}`,
            );
          if (signal.aborted) return;
          onMessage(message.data);
        }
      } finally {
        response.destroy();
      }
      throw new EtcdError('away', `${nameOf(endpoint)} closed the stream`);
    } catch (error) {
      if (signal.aborted) return;
      const failure =
        error instanceof Error && 'code' in error
          ? connectionError(nameOf(endpoint), error)
          : error;
      if (isEtcdError(failure, 'tokenGone')) this.#token = null;
      this.#changeMemberAfter(failure, endpoint);
      throw failure;
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  /**
   * A hint to check the TLS settings, or '' once etcd has responded. If only one side uses TLS, the
   * connection closes without an explanation.
   */
  get #tlsHint(): string {
    if (this.#hasAnswered) return '';
    return this.#access.tls === null
      ? 'if it requires TLS, use etcds://'
      : 'check that it has TLS enabled';
  }

  get #member(): EtcdEndpoint {
    return must(this.#access.endpoints[this.#current], 'a member');
  }

  /** Switches to the next member, unless etcd responded or another request has already switched. */
  #changeMemberAfter(error: unknown, endpoint: EtcdEndpoint): void {
    const isResponse =
      !isEtcdError(error, 'away') &&
      !(error instanceof CodedError && error.code !== 'etcd_refused');
    if (!isResponse && this.#member === endpoint)
      this.#current = (this.#current + 1) % this.#access.endpoints.length;
  }

  async #callWithToken(
    endpoint: EtcdEndpoint,
    path: string,
    body: string,
    signal?: AbortSignal,
  ): Promise<unknown> {
    try {
      return await this.#exchange(
        endpoint,
        path,
        body,
        await this.#tokenOf(endpoint, signal),
        signal,
      );
    } catch (error) {
      if (!isEtcdError(error, 'tokenGone')) throw error;
      this.#token = null;
      return await this.#exchange(
        endpoint,
        path,
        body,
        await this.#tokenOf(endpoint, signal),
        signal,
      );
    }
  }

  #tokenOf(endpoint: EtcdEndpoint, signal?: AbortSignal): Promise<string> | null {
    const { user } = this.#access;
    if (user === null) return null;
    if (this.#token === null) {
      const token = this.#exchange(
        endpoint,
        '/v3/auth/authenticate',
        JSON.stringify(user),
        null,
        signal,
      ).then((answer) => {
        const parsed = tokenSchema.safeParse(answer);
        if (parsed.success) return parsed.data.token;
        throw new CodedError(
          'unreachable',
          `the login response of ${nameOf(endpoint)} has no token`,
        );
      });
      this.#token = token;
      // Do not cache a failed token request, so that the next request tries again.
      token.catch(() => {
        if (this.#token === token) this.#token = null;
      });
    }
    return this.#token;
  }

  async #exchange(
    endpoint: EtcdEndpoint,
    path: string,
    body: string,
    token: string | null,
    signal?: AbortSignal,
  ): Promise<unknown> {
    const host = nameOf(endpoint);
    const ended = new AbortController();
    const abort = (why: string): void => ended.abort(new EtcdError('away', `${host} ${why}`));
    const onAbort = (): void => abort('had not responded when the request was cancelled');
    const cancelTimer = this.#clock.startTimer(limits.etcdRequestTimeoutMs, () =>
      abort(`did not respond within ${limits.etcdRequestTimeoutMs / 1_000} s`),
    );
    // Avoid AbortSignal.any: `signal` lives as long as the leadership, and would keep a reference
    // to every request.
    signal?.addEventListener('abort', onAbort);
    if (signal?.aborted) onAbort();
    try {
      const response = await this.#send(endpoint, path, body, token, ended.signal);
      this.#hasAnswered = true;
      return resultOf(
        endpoint,
        response,
        (await readBody(response, limits.responseBodyBytes)).toString(),
      );
    } catch (error) {
      if (ended.signal.aborted) throw ended.signal.reason;
      if (error instanceof BodyTooLarge)
        throw new CodedError('unreachable', `the response from ${host} is too large`);
      throw connectionError(host, error, this.#tlsHint);
    } finally {
      cancelTimer();
      signal?.removeEventListener('abort', onAbort);
    }
  }

  #send(
    endpoint: EtcdEndpoint,
    path: string,
    body: string,
    token: string | null,
    signal: AbortSignal,
  ): Promise<IncomingMessage> {
    return sendRequest({
      to: new URL(`${this.#access.tls === null ? 'http' : 'https'}://${nameOf(endpoint)}`),
      method: 'POST',
      path,
      headers: {
        'content-type': 'application/json',
        ...(token !== null && { authorization: token }),
      },
      body,
      agent: this.#agent,
      signal,
    });
  }
}

function nameOf({ host, port }: EtcdEndpoint): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** Returns the content of a response. Throws if the response contains an error. */
function resultOf(endpoint: EtcdEndpoint, response: IncomingMessage, text: string): unknown {
  const answer = parseJson(text);
  const failure = isFailure(answer) ? errorSchema.safeParse(answer) : null;
  if (failure?.success) {
    const { error, code } = failure.data;
    throw typeof error === 'string'
      ? toResponseError(nameOf(endpoint), code, error)
      : toResponseError(nameOf(endpoint), error.grpc_code, error.message);
  }
  if (response.statusCode === 200 && answer !== undefined) return answer;
  if (response.statusCode === 503)
    throw new EtcdError('away', `${nameOf(endpoint)} responded with status 503`);
  throw new CodedError(
    'unreachable',
    `the server at ${nameOf(endpoint)} is not etcd 3.4 or later (HTTP ${response.statusCode})`,
  );
}

function isFailure(answer: unknown): boolean {
  return typeof answer === 'object' && answer !== null && 'error' in answer;
}

async function* lines(response: IncomingMessage, host: string): AsyncGenerator<string> {
  let chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (let chunk of response as AsyncIterable<Buffer>) {
    for (let end = chunk.indexOf(10); end >= 0; end = chunk.indexOf(10)) {
      yield Buffer.concat([...chunks, chunk.subarray(0, end)]).toString();
      chunks = [];
      bytes = 0;
      chunk = chunk.subarray(end + 1);
    }
    bytes += chunk.length;
    if (bytes > limits.responseBodyBytes)
      throw new CodedError('unreachable', `a message from ${host} is too large`);
    if (chunk.length > 0) chunks.push(chunk);
  }
}
