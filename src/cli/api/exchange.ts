/**
 * One request to one replica of an orchestrator, and its response: over TLS 1.3, with a pinned CA,
 * a size limit and timeouts.
 */
import type { Agent, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { isSiteToken, parseToken } from '../../core/model/token.ts';
import { isOrchestrator } from '../../formats/identity-name.ts';
import { isPinnedCa } from '../../formats/pinned-ca.ts';
import { BodyTooLarge, createAgent, readBody, sendRequest } from '../../io/http-client.ts';
import type { ClusterPath } from '../context/cluster-path.ts';
import { Exit } from '../exit-codes.ts';
import { credentialFor } from './credential.ts';
import { connectionFailure, Failure, notTendril, refusal } from './failures.ts';
import type { AdoptSocket } from './web-socket.ts';

export interface RequestOptions {
  /** Bytes are sent as they are, and everything else as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The timeouts of one attempt, measured from its start. */
export interface RequestTimeouts {
  readonly connectMs: number;
  /** Until the response's headers arrive. A JSON body may then pause for as long again. */
  readonly answerMs: number;
}

/** How the client and the orchestrator authenticate each other. */
export interface ServerTrust {
  /** Where these settings came from, such as `context home` or `--server`. Used in messages. */
  readonly origin: string;
  readonly token: string;
  readonly freshToken?: (() => Promise<string>) | undefined;
  readonly caFingerprint?: string | undefined;
  /** If `caPem` is null, the server must prove that it is this cluster below the token's CA. */
  readonly site?: ClusterPath | undefined;
  /** If null, the client fetches the server's CA and compares it with the hash in the token. */
  readonly caPem: string | null;
}

/** The part of the server's certificate that `tendril doctor` shows. */
export interface ServerCertificate {
  readonly notAfterMs: number;
}

interface OutgoingRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Buffer | undefined;
}

/** An agent that trusts one CA, and the token for the servers of that CA. */
export interface Connector {
  readonly agent: Agent;
  readonly token: string;
}

export class Exchange {
  /** The CA that verifies the server. Null before the first request. */
  trustedCaPem: string | null = null;
  readonly #trust: ServerTrust;
  readonly #ended: AbortSignal;
  readonly #headers: RequestOptions['headers'];
  #connector: Promise<Connector> | null = null;
  certificate: ServerCertificate | null = null;

  /** When `ended` aborts, all requests reject with an `Exit`. */
  constructor(trust: ServerTrust, ended: AbortSignal, headers?: RequestOptions['headers']) {
    this.#headers = headers;
    this.#trust = trust;
    this.#ended = ended;
  }

  /** Resolves to the headers and the parsed JSON of a 2xx response. Rejects with a `Failure`. */
  async json(
    server: string,
    method: string,
    path: string,
    options: RequestOptions,
    timeouts: RequestTimeouts,
  ) {
    const head = await this.open(server, method, path, options, timeouts);
    return { head, body: await this.#readJson(server, head, timeouts) };
  }

  /** Resolves to a 2xx response, whose body the caller reads. Rejects with a `Failure`. */
  async open(
    server: string,
    method: string,
    path: string,
    { body, headers }: RequestOptions,
    timeouts: RequestTimeouts,
  ): Promise<IncomingMessage> {
    const { agent, token } = await this.connectorFor(server, timeouts);
    const type = body instanceof Uint8Array ? 'application/octet-stream' : 'application/json';
    const bytes = body === undefined ? undefined : bytesOf(body);
    if (bytes && bytes.length > limits.requestBodyBytes)
      throw new CodedError(
        'too_large',
        'the request is larger than the orchestrator accepts; apply fewer files at once',
      );
    const request: OutgoingRequest = {
      method,
      path,
      headers: {
        accept: 'application/json',
        ...(token !== '' && { authorization: `Bearer ${token}` }),
        ...(bytes && { 'content-type': type }),
        ...this.#headers,
        ...headers,
      },
      body: bytes,
    };
    return this.#successful(server, await this.#send(agent, server, request, timeouts), timeouts);
  }

  /** Opens a WebSocket. Rejects with a `Failure`. */
  async openSocket<T>(
    server: string,
    path: string,
    adopt: AdoptSocket<T>,
    timeouts: RequestTimeouts,
  ) {
    const { openWebSocket } = await import('./web-socket.ts');
    const { agent, token } = await this.connectorFor(server, timeouts);
    const request = { agent, token, headers: this.#headers, signal: this.#ended, ...timeouts };
    const outcome = await openWebSocket(new URL(path, server), request, adopt);
    if ('opened' in outcome) return outcome.opened;
    if (this.#ended.aborted) throw new Exit('interrupted');
    const name = this.describe(server);
    if ('error' in outcome) throw connectionFailure(name, outcome.error, outcome.progress);
    throw refusal(name, outcome.refused, await this.#readText(server, outcome.refused, timeouts));
  }

  async close(): Promise<void> {
    (await this.#connector?.catch(() => null))?.agent.destroy();
  }

  /** Names the server in messages. */
  describe(server: string): string {
    return `${server} (${this.#trust.origin})`;
  }

  /** All replicas of an orchestrator have the same CA, so one agent serves them all. */
  async connectorFor(server: string, timeouts: RequestTimeouts): Promise<Connector> {
    this.#connector ??= this.#makeConnector(server, timeouts).catch((error: unknown) => {
      this.#connector = null; // the next request asks another replica for the CA
      throw error;
    });
    const { agent, token } = await this.#connector;
    return { agent, token: (await this.#trust.freshToken?.()) ?? token };
  }

  async #makeConnector(server: string, timeouts: RequestTimeouts): Promise<Connector> {
    const credential = await this.#chooseCredential(server, timeouts);
    if (credential === null)
      throw new Failure('unsent', new CodedError('wrong_ca', this.describe(server)));
    this.trustedCaPem = credential.caPem;
    const agent = createAgent('https:', {
      keepAlive: true,
      minVersion: 'TLSv1.3',
      ...(credential.caPem !== null && { ca: credential.caPem }),
      checkServerIdentity: (host, certificate) => this.#checkIdentity(host, certificate),
    });
    return { agent, token: credential.token };
  }

  #checkIdentity(host: string, certificate: PeerCertificate): Error | undefined {
    this.certificate = { notAfterMs: Date.parse(certificate.valid_to) };
    if (isOrchestrator(certificate.subjectaltname)) return undefined;
    return checkServerIdentity(host, certificate);
  }

  /**
   * Unless the token names a known CA, fetches the server's CA and compares it with the hash in the
   * token. The token itself is sent only after that check.
   */
  async #chooseCredential(server: string, timeouts: RequestTimeouts) {
    const { caFingerprint, caPem, site, token } = this.#trust;
    const known = caPem === null ? null : credentialFor(token, caPem);
    if (known?.token === token) return known;
    const parsed = parseToken(token);
    const expected = parsed.ok ? parsed.value.caFingerprint : caFingerprint;
    if (expected === undefined) return { token, caPem: null };
    const { caOfToken, credentialAfterRotation } = await import('./ca-of-token.ts');
    const choose = (response: unknown) => {
      const mayRotate = !site || isSiteToken(token);
      const rotated = mayRotate && credentialAfterRotation(token, caPem ?? expected, response);
      if (rotated || caPem !== null) return rotated || known;
      const fetched = caOfToken(this.#trust, expected, response);
      return fetched === null ? null : credentialFor(token, fetched);
    };
    const chosen = choose(await this.#fetchCa(server, timeouts));
    if (chosen === null || chosen === known) return chosen;
    if (!site && caPem === null && isPinnedCa(chosen.caPem, expected)) return chosen;
    // A site can endorse another orchestrator's CA, or sign it as its successor, and then relay the
    // connection there. The holder of the CA therefore has to make the same claim.
    const confirmed = choose(await this.#fetchCa(server, timeouts, chosen.caPem));
    return confirmed?.caPem === chosen.caPem ? chosen : null;
  }

  /** Accepts any server, unless `ca` is given. */
  async #fetchCa(server: string, timeouts: RequestTimeouts, ca?: string): Promise<unknown> {
    const agent = createAgent('https:', {
      minVersion: 'TLSv1.3',
      ca,
      rejectUnauthorized: ca !== undefined,
      checkServerIdentity: (host, certificate) => this.#checkIdentity(host, certificate),
    });
    try {
      const request = { method: 'GET', path: '/v1/ca', headers: {} };
      const response = await this.#send(agent, server, request, timeouts);
      await this.#successful(server, response, timeouts);
      return await this.#readJson(server, response, timeouts);
    } finally {
      agent.destroy();
    }
  }

  async #send(
    agent: Agent,
    server: string,
    { body, headers, method, path }: OutgoingRequest,
    { answerMs, connectMs }: RequestTimeouts,
  ): Promise<IncomingMessage> {
    if (this.#ended.aborted) throw new Exit('interrupted');
    const to = new URL(path, server);
    const progress = { connected: false, timeout: '' };
    const late = new AbortController();
    const startTimer = (ms: number, missing: string) =>
      setTimeout(() => {
        progress.timeout = `no ${missing} within ${ms / 1000} s`;
        late.abort(new Error(progress.timeout));
      }, ms);
    const connecting = startTimer(connectMs, 'connection');
    const waiting = startTimer(answerMs, 'answer');
    // Avoid AbortSignal.any here, because `#ended` would then keep a reference to every request.
    const interrupt = () => late.abort();
    const release = () => this.#ended.removeEventListener('abort', interrupt);
    this.#ended.addEventListener('abort', interrupt);
    const onSocket = (socket: Socket, isReused: boolean) =>
      onceConnected(socket, isReused, () => {
        progress.connected = true;
        clearTimeout(connecting);
      });
    try {
      const { signal } = late;
      const response = await sendRequest({ to, method, headers, body, agent, signal, onSocket });
      return response.once('close', release);
    } catch (error) {
      release();
      if (this.#ended.aborted) throw new Exit('interrupted');
      const cause = late.signal.aborted ? late.signal.reason : error;
      throw connectionFailure(this.describe(server), cause, progress);
    } finally {
      clearTimeout(connecting);
      clearTimeout(waiting);
    }
  }

  async #successful(
    server: string,
    response: IncomingMessage,
    timeouts: RequestTimeouts,
  ): Promise<IncomingMessage> {
    const { statusCode = 0 } = response;
    if (statusCode >= 200 && statusCode < 300) return response;
    throw refusal(
      this.describe(server),
      response,
      await this.#readText(server, response, timeouts),
    );
  }

  async #readJson(
    server: string,
    response: IncomingMessage,
    timeouts: RequestTimeouts,
  ): Promise<unknown> {
    const text = await this.#readText(server, response, timeouts);
    if (text === '') return null;
    try {
      return JSON.parse(text);
    } catch (error) {
      throw notTendril(this.describe(server), 'its response is not JSON', error);
    }
  }

  async #readText(
    server: string,
    response: IncomingMessage,
    { answerMs }: RequestTimeouts,
  ): Promise<string> {
    const progress = { connected: true, timeout: '' };
    // The connection stays open if the server, or the site that it forwards for, loses power.
    const timer = setTimeout(() => {
      progress.timeout = `the response stopped arriving for ${answerMs / 1000} s`;
      response.destroy(new Error(progress.timeout));
    }, answerMs);
    try {
      const body = readBody(response, limits.responseBodyBytes);
      response.on('data', () => timer.refresh());
      return (await body).toString();
    } catch (error) {
      if (error instanceof BodyTooLarge)
        throw new Failure(
          'refused',
          new CodedError(
            'too_large',
            `the response from ${this.describe(server)} exceeds the size limit`,
          ),
        );
      if (this.#ended.aborted) throw new Exit('interrupted');
      throw connectionFailure(this.describe(server), error as Error, progress);
    } finally {
      clearTimeout(timer);
    }
  }
}

function bytesOf(body: unknown): Buffer {
  return Buffer.from(body instanceof Uint8Array ? body : JSON.stringify(body));
}

function onceConnected(socket: Socket, isReused: boolean, listener: () => void): void {
  // Keep an error listener on the socket. The request removes its own once it has the response, and
  // a later error, for example from Ctrl-C, would crash the process.
  if (!isReused) socket.on('error', () => undefined);
  if (socket.connecting || !isReused) socket.once('secureConnect', listener);
  else listener();
}
