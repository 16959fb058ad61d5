/**
 * Serves the dashboard on loopback, and forwards its requests with the token of the context, as
 * `kubectl proxy` does (ADR 0044). The transport retries them at other replicas.
 */

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { WebSocketServer } from 'ws';
import { ACCEPT_HEADER } from '../../changes/core/change.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError, ERRORS } from '../../core/model/errors.ts';
import { DebugSocket, SOCKET_OPTIONS } from '../../formats/debug-socket.ts';
import { asRequest, isUpgrade, onBodylessUpgrade, pickHeaders } from '../../io/web-socket-proxy.ts';
import { isRecord } from '../api/failures.ts';
import type { ApiTransport } from '../api/transport.ts';
import { LOOPBACK, listenOnLoopback } from '../loopback.ts';
import { BrowserAccess, checkOrigin } from './browser-access.ts';

const REQUEST_HEADERS = [
  'accept',
  'content-type',
  'idempotency-key',
  'last-event-id',
  ACCEPT_HEADER,
];
/**
 * The response headers that are passed to the browser. The page reads the orchestrator's time from
 * `date`.
 */
const RESPONSE_HEADERS = ['content-type', 'date'];
/** A response may contain the output of a service, so no browser may store or execute it. */
const OWN_HEADERS = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' };

export class DashboardProxy {
  readonly #transport: ApiTransport;
  readonly #onLink: (link: string) => void;
  readonly #server = createServer();
  readonly #webSockets = new WebSocketServer({ ...SOCKET_OPTIONS, noServer: true });
  #access = new BrowserAccess(0);
  #port = 0;

  /** `onLink` is called with the first link, and with a new one each time a link is used. */
  constructor(transport: ApiTransport, onLink: (link: string) => void) {
    this.#onLink = onLink;
    this.#transport = transport;
    const handle = (request: IncomingMessage, response: ServerResponse) => {
      this.#route(request, response).catch((error: unknown) => refuse(response, error));
    };
    onBodylessUpgrade(this.#server.on('request', handle), asRequest(handle));
    this.#server.on('connection', (socket) => socket.on('error', () => socket.destroy()));
  }

  /** Starts listening on loopback. Port 0 selects any free port. */
  async open(port: number): Promise<void> {
    this.#port = await listenOnLoopback(this.#server, port);
    this.#access = new BrowserAccess(this.#port);
    this.#announceLink();
  }

  close(): void {
    this.#server.close().closeAllConnections();
    for (const socket of this.#webSockets.clients) socket.terminate();
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { headers, method, url = '' } = request;
    checkOrigin(headers);
    if (url.startsWith('/v1/')) {
      this.#access.checkSession(headers);
      if (isUpgrade(request)) await this.#forwardSocket(request);
      else await this.#forward(request, response);
    } else if (url === '/session' && method === 'POST') await this.#signIn(request, response);
    else {
      const { servePageFile } = await import('../../io/page-files.ts');
      if (!(await servePageFile(request, response)))
        throw new CodedError('not_found', 'the dashboard has no such file');
    }
  }

  async #signIn(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await readBody(request, limits.unauthenticatedBodyBytes);
    const { key, setCookie } = this.#access.redeemCode(parseCode(body.toString()));
    sendJson(response.setHeader('set-cookie', setCookie), 200, { key });
    this.#announceLink();
  }

  /**
   * Passes the current login link to `onLink`. The code is in the URL's fragment, which browsers
   * never send to a server.
   */
  #announceLink(): void {
    this.#onLink(`http://${LOOPBACK}:${this.#port}/#code=${this.#access.code}`);
  }

  async #forward(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = 'GET', url = '' } = request;
    const body = await readBody(request, limits.requestBodyBytes);
    const answer = await this.#transport.forward(method, url, {
      headers: pickHeaders(request.headers, REQUEST_HEADERS),
      body: body.length === 0 ? undefined : body,
    });
    const headers = { ...pickHeaders(answer.headers, RESPONSE_HEADERS), ...OWN_HEADERS };
    response.writeHead(answer.statusCode ?? 200, headers).flushHeaders();
    await pipeline(answer, response);
  }

  async #forwardSocket(request: IncomingMessage): Promise<void> {
    const { socket, url = '' } = request;
    const server = await this.#transport.openSocket(url, (opened) => new DebugSocket(opened));
    if (socket.destroyed) server.terminate();
    socket.once('close', () => server.terminate());
    this.#webSockets.handleUpgrade(request, socket, Buffer.alloc(0), (opened) => {
      const browser = new DebugSocket(opened);
      void passFrames(server, browser);
      void passFrames(browser, server);
    });
  }
}

async function passFrames(from: DebugSocket, to: DebugSocket): Promise<void> {
  for await (const frame of from.frames) await to.send(frame);
  to.close();
}

async function readBody(request: IncomingMessage, maxBytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  // Read even an oversized body to the end, because a browser shows no response until it has sent
  // everything.
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= maxBytes) chunks.push(chunk);
  }
  if (bytes > maxBytes)
    throw new CodedError('too_large', `the maximum for a request body is ${maxBytes} bytes`);
  return Buffer.concat(chunks);
}

function parseCode(text: string): string {
  try {
    const body: unknown = JSON.parse(text);
    if (isRecord(body) && typeof body.code === 'string') return body.code;
  } catch {
    // Fall through, so that invalid JSON gets the same error as a body without a code.
  }
  throw new CodedError('invalid_request', 'expected {"code": "CODE"}');
}

/** Sends an error response in the format of the API. */
function refuse(response: ServerResponse, error: unknown): void {
  if (response.headersSent || !(error instanceof CodedError)) {
    response.destroy(); // a connection broke, or the proxy stops
    return;
  }
  const { code, message, hint, details } = error;
  sendJson(response, ERRORS[code].status, { error: { code, message, hint, details } });
}

function sendJson(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'content-type': 'application/json', ...OWN_HEADERS });
  response.end(JSON.stringify(body));
}
