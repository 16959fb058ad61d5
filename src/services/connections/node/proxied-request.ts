/**
 * Forwards one request of a route to an instance as HTTP/1.1, and its response back (ADR 0042).
 *
 *  - https/own-framing: Each request is parsed and written anew, with one header that gives its
 *    length. A message that breaks off is never passed on as complete.
 *  - https/unchanged-bytes: The bytes of headers, trailers and the status text arrive as they were
 *    sent. Node reads them as Latin-1, so they must be written in that encoding too.
 */

import { EventEmitter } from 'node:events';
import type { IncomingMessage, InformationEvent, OutgoingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { join } from '../../../adapters/streams/join.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { type StreamedRequest, streamRequest } from '../../../io/http-client.ts';
import { isUpgrade, upgradedStreamOf } from '../../../io/web-socket-proxy.ts';
import type { Clock } from '../../../ports/clock.ts';
import {
  endToEndFields,
  type ForwardedClient,
  type HeaderField,
  isOffered,
  offeredProtocols,
  requestHeaders,
  requestTrailers,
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
/** With any other method, Node would send a request that has no length as a chunked one. */
const USUALLY_EMPTY = [...REPEATABLE, 'DELETE', 'TRACE'];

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
  readonly #hasBody: boolean;
  /** The protocols to which the program may switch. */
  readonly #offered: readonly string[];
  #outgoing: StreamedRequest | null = null;
  #isClosed = false;
  #stopUpload = (): void => undefined;
  #cancelDownloadTimer = (): void => undefined;

  constructor(components: ProxiedRequestComponents, client: ForwardedClient) {
    super();
    const { request, response } = components;
    this.remoteAddress = client.address;
    this.#components = components;
    this.#client = client;
    const { 'content-length': length, 'transfer-encoding': coding, upgrade = '' } = request.headers;
    this.#hasBody = coding !== undefined || Number(length) > 0;
    this.#offered = isUpgrade(request) ? offeredProtocols(upgrade) : [];
    response.once('close', () => this.#close());
  }

  start(): void {
    const { pool, request } = this.#components;
    const { 'transfer-encoding': coding } = request.headers;
    const method = request.method ?? '';
    if (!/^[A-Z-]+$/.test(method) || (coding ?? 'chunked').toLowerCase() !== 'chunked')
      this.#fail(501, 'The method or the transfer coding is not supported.');
    else if (coding && isUpgrade(request))
      this.#fail(411, 'The body of a request with Upgrade needs a Content-Length.');
    else if (!pool.admit(this)) this.#fail(503, 'The service has too many requests.');
    else {
      const idle = this.#offered.length > 0 ? undefined : pool.takeIdle();
      if (idle) this.#send(idle, !this.#hasBody && REPEATABLE.includes(method));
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
    this.#stopUpload();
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
    const mayUpgrade = this.#offered.length > 0;
    const headers = requestHeaders(request.rawHeaders, this.#client);
    headers.push(...framingOf(request), ['connection', mayUpgrade ? 'upgrade' : 'keep-alive']);
    if (mayUpgrade) headers.push(['upgrade', this.#offered.join(', ')]);
    if (/\btrailers\b/i.test(String(request.headers.te))) headers.push(['te', 'trailers']);
    let outgoing: StreamedRequest;
    try {
      outgoing = streamRequest(connection, {
        method: request.method,
        path: request.url,
        headers: headers.flat(),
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
      if (mayUpgrade) connection.destroy();
      else pool.release(connection);
    });
    outgoing.on('error', () => undefined); // `close` follows
    outgoing.once('close', () => {
      if (hasResponse || this.#isClosed) return;
      if (mayRepeat) this.#connectAndSend();
      else this.#fail(502, 'The service sent no valid response.');
    });
    outgoing.on('information', (interim) => this.#inform(interim));
    outgoing.once('response', (incoming) => {
      hasResponse = true;
      this.#respond(incoming, connection);
    });
    if (mayUpgrade)
      outgoing.once('upgrade', (incoming, _, head) => {
        hasResponse = isOffered(incoming.headers.upgrade ?? '', this.#offered);
        if (hasResponse) this.#switchProtocols(incoming, connection, head);
        else connection.destroy();
      });
    if (this.#hasBody) this.#upload(outgoing);
    else outgoing.end();
  }

  #upload(outgoing: StreamedRequest): void {
    const { clock, request } = this.#components;
    let cancelTimer = (): void => undefined;
    const awaitClient = (): void => {
      cancelTimer();
      cancelTimer = clock.startTimer(limits.routeStallMs, () => this.destroy());
      request.resume();
    };
    const finish = (): void => {
      this.#stopUpload();
      outgoing.addTrailers(requestTrailers(request.rawTrailers));
      outgoing.end();
    };
    const pass = (bytes: Buffer): void => {
      if (outgoing.write(bytes)) awaitClient();
      else {
        cancelTimer();
        request.pause();
      }
    };
    this.#stopUpload = () => {
      cancelTimer();
      request.off('data', pass).off('end', finish);
      outgoing.off('drain', awaitClient);
    };
    request.on('data', pass).once('end', finish);
    outgoing.on('drain', awaitClient);
    flushHead(outgoing);
    awaitClient();
  }

  /** Node has sent its own "100 Continue". The others are hints, which a slow client can miss. */
  #inform(interim: InformationEvent): void {
    const { httpVersion, socket } = this.#components.request;
    if (interim.statusCode !== 100 && httpVersion === '1.1' && !socket.writableNeedDrain)
      writeInterim(socket, interim, []);
  }

  #respond(incoming: IncomingMessage, connection: Duplex): void {
    const { request, response } = this.#components;
    const { headers, statusCode = 0 } = incoming;
    const { 'content-length': length, 'transfer-encoding': coding, trailer } = headers;
    incoming.on('error', () => this.destroy());
    const fields = endToEndFields(incoming.rawHeaders);
    const hasBody = request.method !== 'HEAD' && statusCode !== 204 && statusCode !== 304;
    // The length comes last, because Node recodes a Content-Disposition that follows it.
    if (length) fields.push(['content-length', length]);
    else if (trailer && hasBody && response.useChunkedEncodingByDefault)
      fields.push(['trailer', trailer]);
    try {
      if (statusCode < 200) throw new Error('not a final status');
      response.writeHead(statusCode, statusTextOf(incoming), fields.flat());
      // The first bytes of an event stream may take a while.
      if (!length) flushHead(response);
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
      response.addTrailers(endToEndFields(incoming.rawTrailers));
      // Node takes a broken connection for the end of a response that has no length.
      if (!length && !coding && connection.errored) this.destroy();
      else response.end();
      this.#limitDownload();
    });
  }

  #switchProtocols(incoming: IncomingMessage, connection: Duplex, head: Buffer): void {
    const { request } = this.#components;
    const user = upgradedStreamOf(request);
    this.#stopUpload();
    writeInterim(user, incoming, [
      ['connection', 'upgrade'],
      ['upgrade', incoming.headers.upgrade ?? ''],
    ]);
    user.write(head);
    this.#outgoing = null;
    if (this.#hasBody && !request.readableEnded) joinAfterBody(request, user, connection);
    else join(user, connection);
  }
}

/** A program may switch before it has read the body, whose rest precedes the new protocol. */
function joinAfterBody(request: IncomingMessage, user: Duplex, connection: Duplex): void {
  const abort = (): void => {
    user.destroy();
    connection.destroy();
  };
  user.once('close', abort);
  connection.on('error', abort).once('close', abort).pipe(user);
  request.pipe(connection, { end: false });
  request.once('end', () => {
    user.off('close', abort);
    connection.off('close', abort).unpipe(user);
    join(user, connection);
  });
}

function framingOf({ headers, method = '' }: IncomingMessage): HeaderField[] {
  const { 'content-length': length, 'transfer-encoding': coding, trailer } = headers;
  if (coding === undefined)
    return length || !USUALLY_EMPTY.includes(method) ? [['content-length', length ?? '0']] : [];
  const chunked: HeaderField = ['transfer-encoding', 'chunked'];
  return trailer ? [chunked, ['trailer', trailer]] : [chunked];
}

/** Node's `flushHeaders` would write UTF-8. */
function flushHead(message: OutgoingMessage): void {
  message.write('', 'latin1');
}

type ResponseHead = Pick<IncomingMessage, 'rawHeaders' | 'statusCode' | 'statusMessage'>;

/** Node's parser accepts control characters here, which HTTP does not allow. */
function statusTextOf({ statusMessage = '' }: ResponseHead): string {
  return statusMessage.replace(/[^\t -~\x80-\xff]/g, ' ');
}

/** Writes a response with a status below 200, and keeps the bytes of its fields. */
function writeInterim(user: Duplex, head: ResponseHead, own: readonly HeaderField[]): void {
  const lines = [...endToEndFields(head.rawHeaders), ...own].map((field) => field.join(': '));
  const status = `HTTP/1.1 ${head.statusCode} ${statusTextOf(head)}`;
  user.write([status, ...lines, '', ''].join('\r\n'), 'latin1');
}
