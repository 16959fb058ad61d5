/**
 * Forwards one request of a route to an instance as HTTP/1.1, and its response back (ADR 0115).
 *
 *  - https/own-framing: Each request is parsed and written anew, with one header that gives its
 *    length. A message that breaks off is never passed on as complete.
 */
import { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { join } from '../../../adapters/streams/join.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { type StreamedRequest, streamRequest } from '../../../io/http-client.ts';
import { isUpgrade } from '../../../io/web-socket-proxy.ts';
import type { Clock } from '../../../ports/clock.ts';
import {
  type ForwardedClient,
  type HeaderFields,
  requestHeaders,
  responseHeaders,
} from '../core/forwarded-headers.ts';
import type { BackendPool } from './backend-pool.ts';

export interface ProxiedRequestComponents {
  readonly clock: Clock;
  readonly pool: BackendPool;
  readonly connect: () => Promise<Duplex>;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/** A request with one of these methods and no body may be sent twice (RFC 9110, section 9.2.2). */
const REPEATABLE = ['GET', 'HEAD', 'OPTIONS'];

export function respondWith(
  response: ServerResponse,
  status: number,
  text: string,
  headers: Record<string, string> = {},
): void {
  const length = Buffer.byteLength(text);
  response.req.resume();
  try {
    response.writeHead(status, {
      'content-type': 'text/plain',
      'content-length': length,
      ...headers,
    });
    response.end(text);
  } catch {
    // A header repeats a character that only the parser allows.
    response.destroy(new Error('no response is possible'));
  }
}

/** Emits `close` once, when it has ended in any way. */
export class ProxiedRequest extends EventEmitter {
  readonly remoteAddress: string;
  readonly #components: ProxiedRequestComponents;
  readonly #client: ForwardedClient;
  /** The header that frames the body. Null if there is no body. */
  readonly #framing: HeaderFields | null;
  readonly #isUpgrade: boolean;
  #outgoing: StreamedRequest | null = null;
  #isClosed = false;
  #cancelUploadTimer = (): void => undefined;
  #cancelDownloadTimer = (): void => undefined;

  constructor(components: ProxiedRequestComponents, client: ForwardedClient) {
    super();
    const { request, response } = components;
    this.remoteAddress = client.address;
    this.#components = components;
    this.#client = client;
    this.#framing = framingOf(request);
    this.#isUpgrade = isUpgrade(request);
    response.once('close', () => this.#close());
  }

  start(): void {
    const { pool, request } = this.#components;
    const { 'transfer-encoding': coding = 'chunked', upgrade = '' } = request.headers;
    const method = request.method ?? '';
    if (!/^[A-Z-]+$/.test(method) || coding.toLowerCase() !== 'chunked')
      this.#fail(501, 'The method or the transfer coding is not supported.');
    else if (this.#isUpgrade && (upgrade.toLowerCase() !== 'websocket' || this.#framing))
      this.#fail(400, 'Only an upgrade to WebSocket without a body is supported.');
    else if (!pool.admit(this)) this.#fail(503, 'The service has too many requests.');
    else {
      const idle = this.#isUpgrade ? undefined : pool.takeIdle();
      if (idle) this.#send(idle, this.#framing === null && REPEATABLE.includes(method));
      else this.#connectAndSend();
    }
  }

  /** Aborts the request, in a way that the client cannot mistake for its end. */
  destroy(): void {
    if (!this.#isClosed) this.#components.response.destroy(new Error('aborted'));
    this.#close();
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#cancelUploadTimer();
    this.#cancelDownloadTimer();
    // This has no effect once the connection has been freed for the next request.
    this.#outgoing?.destroy();
    this.#components.request.resume();
    this.emit('close');
  }

  #fail(status: number, reason: string): void {
    const { response } = this.#components;
    if (this.#isClosed || response.writableEnded) return;
    if (response.headersSent) this.destroy();
    else respondWith(response, status, `${reason}\n`);
    this.#limitDownload();
  }

  /** Aborts the request unless the client reads what has been written to it. */
  #limitDownload(): void {
    this.#cancelDownloadTimer();
    if (this.#isClosed) return;
    const { clock } = this.#components;
    this.#cancelDownloadTimer = clock.startTimer(limits.routeStallMs, () => this.destroy());
  }

  #connectAndSend(): void {
    const { connect, pool } = this.#components;
    pool
      .open(connect, () => !this.#isClosed)
      .then(
        (connection) => (this.#isClosed ? connection.destroy() : this.#send(connection, false)),
        () => this.#fail(503, 'The service has no ready instance.'),
      );
  }

  /** `mayRepeat`: the program may have closed this idle connection just now. */
  #send(connection: Duplex, mayRepeat: boolean): void {
    const { pool, request } = this.#components;
    const headers = Object.assign(requestHeaders(request.headers, this.#client), this.#framing);
    headers.connection = this.#isUpgrade ? 'upgrade' : 'keep-alive';
    if (this.#isUpgrade) headers.upgrade = 'websocket';
    let outgoing: StreamedRequest;
    try {
      outgoing = streamRequest(connection, {
        method: request.method,
        path: request.url,
        headers,
        maxHeaderSize: limits.routeHeaderBytes,
      });
    } catch {
      connection.destroy();
      this.#fail(400, 'The request has characters that HTTP/1.1 does not allow.');
      return;
    }
    this.#outgoing = outgoing;
    let hasResponse = false;
    connection.once('free', () => {
      this.#outgoing = null;
      // A program that has refused an upgrade may no longer read the connection as HTTP.
      if (this.#isUpgrade) connection.destroy();
      else pool.release(connection);
    });
    outgoing.on('error', () => undefined); // `close` follows
    outgoing.once('close', () => {
      if (hasResponse || this.#isClosed) return;
      if (mayRepeat) this.#connectAndSend();
      else this.#fail(502, 'The service sent no valid response.');
    });
    outgoing.once('response', (incoming) => {
      hasResponse = true;
      this.#respond(incoming, connection);
    });
    if (this.#isUpgrade)
      outgoing.once('upgrade', (incoming, _, head) => {
        hasResponse = true;
        this.#switchProtocols(incoming, connection, head);
      });
    if (this.#framing) this.#upload(outgoing);
    else outgoing.end();
  }

  #upload(outgoing: StreamedRequest): void {
    const { clock, request } = this.#components;
    const awaitClient = (): void => {
      this.#cancelUploadTimer();
      if (this.#isClosed || request.readableEnded) return;
      this.#cancelUploadTimer = clock.startTimer(limits.routeStallMs, () => this.destroy());
      request.resume();
    };
    request.on('data', (bytes: Buffer) => {
      if (this.#isClosed || outgoing.write(bytes)) awaitClient();
      else {
        this.#cancelUploadTimer();
        request.pause();
      }
    });
    outgoing.on('drain', awaitClient);
    request.once('end', () => {
      this.#cancelUploadTimer();
      outgoing.end();
    });
    outgoing.flushHeaders();
    awaitClient();
  }

  #respond(incoming: IncomingMessage, connection: Duplex): void {
    const { response } = this.#components;
    incoming.on('error', () => this.destroy());
    try {
      const { headers, statusCode = 0 } = incoming;
      if (statusCode < 200) throw new Error('not a final status');
      response.writeHead(statusCode, responseHeaders(headers));
      // The first bytes of an event stream may take a while.
      if (!headers['content-length']) response.flushHeaders();
    } catch {
      this.destroy();
      return;
    }
    incoming.on('data', (bytes: Buffer) => {
      if (this.#isClosed || response.write(bytes)) return;
      incoming.pause();
      this.#limitDownload();
    });
    response.on('drain', () => {
      if (!incoming.readableEnded) this.#cancelDownloadTimer();
      incoming.resume();
    });
    incoming.once('end', () => {
      // Node takes a broken connection for the end of a response that has no length.
      const { 'content-length': length, 'transfer-encoding': coding } = incoming.headers;
      if (!length && !coding && connection.errored) this.destroy();
      else response.end();
      this.#limitDownload();
    });
  }

  #switchProtocols({ headers }: IncomingMessage, connection: Duplex, head: Buffer): void {
    const user: Duplex = this.#components.request.socket;
    const fields = { ...responseHeaders(headers), connection: 'upgrade', upgrade: 'websocket' };
    const lines = Object.entries(fields).flatMap(([name, values]) =>
      [values].flat().map((value) => `${name}: ${value}\r\n`),
    );
    user.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`, 'latin1');
    user.write(head);
    this.#outgoing = null;
    join(user, connection);
  }
}

function framingOf(request: IncomingMessage): HeaderFields | null {
  const { 'content-length': length, 'transfer-encoding': coding } = request.headers;
  if (length !== undefined) return Number(length) === 0 ? null : { 'content-length': length };
  return coding === undefined ? null : { 'transfer-encoding': 'chunked' };
}
