/**
 * The HTTP client. It uses `node:http`, because `fetch` costs an extra 20 MB and 40 ms. Node's
 * errors are passed through unchanged, because only the caller can explain a failure to its user.
 */
import {
  type Agent,
  type ClientRequest,
  Agent as HttpAgent,
  request as httpRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from 'node:http';
import {
  type AgentOptions,
  Agent as HttpsAgent,
  request as httpsRequest,
  type RequestOptions,
} from 'node:https';
import type { LookupFunction, Socket, TcpNetConnectOpts } from 'node:net';
import { type Duplex, finished, Readable } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import { ByteCollector } from '../formats/byte-collector.ts';
import { addressOf, dial } from './dial.ts';
import { findProxy } from './proxy-settings.ts';

/**
 * The maximum number of informational responses, such as "103 Early Hints", before the final
 * response. A slow WebDAV request may send "102 Processing" every 20 seconds (RFC 2518).
 */
const INFORMATIONAL_MAX = 100;
/** How many idle timeouts in a row a reader may cause, before it is assumed to have left. */
const READER_EXTENSIONS_MAX = 10;

export interface HttpRequest {
  /** An `http:` or `https:` URL, a Unix socket, or a connection that is already open. */
  readonly to: URL | { readonly socketPath: string } | { readonly connection: Duplex };
  /** Default: GET. */
  readonly method?: string | undefined;
  /** Includes the query. Default: the path and query of the URL. */
  readonly path?: string | undefined;
  /** Header names must be lower case. An `upgrade` header requests a protocol switch. */
  readonly headers?: OutgoingHttpHeaders | undefined;
  /** A stream is sent as it arrives. */
  readonly body?: string | Uint8Array | Readable | undefined;
  /**
   * Whether the server is outside Tendril, such as a webhook, so that `HTTP_PROXY` applies to an
   * `http:` URL. Probes of instances must not leave the machine. `HTTPS_PROXY` always applies.
   */
  readonly isExternal?: boolean | undefined;
  /** Resolves the name of the server instead of the system. It may return several addresses. */
  readonly lookup?: LookupFunction | undefined;
  readonly tls?: ConnectionOptions | undefined;
  /** A connection pool from `createAgent`. By default, each request opens its own connection. */
  readonly agent?: Agent | undefined;
  /** Aborts the request, also while the body of the response is arriving. */
  readonly signal?: AbortSignal | undefined;
  /** Aborts the request if the connection is silent for this long. Default: no limit. */
  readonly idleTimeoutMs?: number | undefined;
  readonly maxHeaderBytes?: number | undefined;
  /** Called when the request gets its socket. A new socket is still connecting. */
  readonly onSocket?: ((socket: Socket, isReused: boolean) => void) | undefined;
}

/** The connection ended without an error and without a final response. */
export class NoResponse extends Error {}

export class BodyTooLarge extends Error {}

/**
 * Resolves when the headers of the response have arrived, whatever its status. The caller must
 * consume or destroy the response. After an upgrade, the caller takes over `response.socket`.
 */
export function sendRequest(request: HttpRequest): Promise<IncomingMessage> {
  const { body, headers, idleTimeoutMs, onSocket } = request;
  return new Promise((resolve, reject) => {
    const outgoing = limitInformational(openRequest(request));
    let hasResponse = false;
    const accept = (response: IncomingMessage): void => {
      hasResponse = true;
      resolve(response);
    };
    outgoing.once('response', accept);
    // Without this listener, Node closes a connection on which the server switches protocols.
    if (headers?.upgrade !== undefined)
      outgoing.once('upgrade', (response, socket, head) => {
        if (idleTimeoutMs) socket.setTimeout(0);
        socket.on('error', () => socket.destroy());
        if (head.length > 0) socket.unshift(head);
        accept(response);
      });
    if (onSocket) outgoing.once('socket', (socket) => onSocket(socket, outgoing.reusedSocket));
    if (idleTimeoutMs) abortWhenSilent(outgoing, idleTimeoutMs);
    // This only rejects before the response arrives. Later errors go to the reader of the response.
    outgoing.on('error', reject);
    outgoing.once('close', () => hasResponse || reject(new NoResponse('no response')));
    if (body instanceof Readable) pipeBody(body, outgoing);
    else outgoing.end(body);
  });
}

/** Node would send whatever exceeds the declared length, as the next request. */
function pipeBody(body: Readable, outgoing: ClientRequest): void {
  let bytesLeft = Number(outgoing.getHeader('content-length') ?? Number.POSITIVE_INFINITY);
  // This listener precedes that of `pipe`, so the excess is never written.
  const count = (chunk: string | Uint8Array): void => {
    bytesLeft -= Buffer.byteLength(chunk);
    if (bytesLeft < 0) outgoing.destroy(new Error('the body exceeds its Content-Length'));
  };
  outgoing.once('unpipe', () => body.off('data', count));
  body.on('data', count);
  body.on('error', (error) => outgoing.destroy(error)).pipe(outgoing);
}

/**
 * A connection is also silent while its reader is behind, for example on a slow disk. Aborting it
 * then would discard megabytes in the kernel's buffer, which a metered link has already paid for.
 */
function abortWhenSilent(outgoing: ClientRequest, timeoutMs: number): void {
  let response: IncomingMessage | undefined;
  let [bytesRead, extensions] = [0, 0];
  const check = (): void => {
    const { socket } = outgoing;
    extensions = socket?.bytesRead === bytesRead ? extensions + 1 : 1;
    bytesRead = socket?.bytesRead ?? 0;
    if (socket && response?.readableLength && extensions <= READER_EXTENSIONS_MAX)
      socket.setTimeout(timeoutMs, check);
    else outgoing.destroy(new Error('no response in time'));
  };
  outgoing.once('response', (incoming) => {
    response = incoming;
  });
  outgoing.once('timeout', check);
  outgoing.once('close', () => outgoing.socket?.off('timeout', check));
}

/**
 * Reads a whole body. If it exceeds `maxBytes`, destroys the stream and rejects with
 * `BodyTooLarge`. Uses events, because they are twice as fast as an async iterator.
 */
export function readBody(body: Readable, maxBytes: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const collector = new ByteCollector();
    body.on('data', (chunk: Uint8Array) => {
      if (collector.length + chunk.length <= maxBytes) collector.add(chunk);
      else {
        reject(new BodyTooLarge(`the response is larger than ${maxBytes} bytes`));
        body.destroy();
      }
    });
    finished(body, { writable: false }, (error) =>
      error ? reject(error) : resolve(collector.take()),
    );
  });
}

/** A connection pool for `sendRequest` and for WebSockets. Its connections come from `dial`. */
export function createAgent(protocol: 'http:' | 'https:', options: AgentOptions = {}): Agent {
  return protocol === 'https:' ? new SecureAgent(options) : new PlainAgent(options);
}

class PlainAgent extends HttpAgent {
  override createConnection(options: RequestOptions): Duplex {
    return dial(options as TcpNetConnectOpts); // Node has filled in the port or the path
  }
}

class SecureAgent extends HttpsAgent {
  /**
   * The latest TLS session, kept for resumption. `name` identifies the server, the CA and the
   * client certificate that it is valid for.
   */
  #resumable: { readonly name: string; readonly session: Buffer } | null = null;

  override createConnection({ checkServer, ...options }: SecureOptions): Duplex {
    if (checkServer) options.checkServerIdentity ??= checkServer;
    const name = this.getName(options);
    const session = this.#resumable?.name === name ? this.#resumable.session : undefined;
    const socket = dial(options as TcpNetConnectOpts, { session });
    socket.on('session', (next) => {
      this.#resumable = { name, session: next };
    });
    socket.once('close', (hadError) => {
      if (hadError) this.#resumable = null;
    });
    return socket;
  }
}

interface SecureOptions extends RequestOptions {
  readonly checkServer?: ConnectionOptions['checkServerIdentity'];
}

/**
 * Node 24 never reuses the connection of a request that has its own `checkServerIdentity`, so the
 * check reaches the agent under another name. Requests that share a pool, an address and their
 * certificates must therefore expect the same server.
 */
function withTls(options: RequestOptions, tls: ConnectionOptions = {}): SecureOptions {
  if (!(options.agent instanceof SecureAgent)) return { ...tls, ...options };
  const { checkServerIdentity: checkServer, ...others } = tls;
  return { ...others, ...options, checkServer };
}

function openRequest(request: HttpRequest): ClientRequest {
  const { to, path } = request;
  const options: RequestOptions = {
    method: request.method,
    headers: withFraming(request),
    signal: request.signal,
    timeout: request.idleTimeoutMs,
    maxHeaderSize: request.maxHeaderBytes,
  };
  if (path !== undefined) options.path = path;
  if (request.lookup) options.lookup = request.lookup;
  if ('connection' in to) return httpRequest({ ...options, createConnection: () => to.connection });
  const isSecure = to instanceof URL && to.protocol === 'https:';
  options.agent = request.agent ?? createAgent(isSecure ? 'https:' : 'http:');
  if (!(to instanceof URL)) return httpRequest({ ...options, socketPath: to.socketPath });
  if (isSecure) return httpsRequest(to, withTls(options, request.tls));
  return httpRequest(to, request.isExternal ? addressToProxy(to, options) : options);
}

/** A proxy is sent the absolute URL of a plain request (RFC 9112, section 3.2.2). */
function addressToProxy(to: URL, options: RequestOptions): RequestOptions {
  const proxy = findProxy('http', addressOf(to, 80));
  if (proxy === null) return options;
  const { authorization, host: hostname, port } = proxy;
  const own = { host: to.host, ...(authorization && { 'proxy-authorization': authorization }) };
  const path = to.origin + (options.path ?? to.pathname + to.search);
  return { ...options, hostname, port, path, headers: { ...options.headers, ...own } };
}

/**
 * Returns the request headers, with framing added for the body. Node sends a GET or DELETE body
 * unframed, so the server would parse it as the next request and run it with this connection's
 * privileges (RFC 9112, section 11.2).
 */
function withFraming({ body, headers = {} }: HttpRequest): OutgoingHttpHeaders {
  const hasLength = headers['content-length'] !== undefined;
  if (body instanceof Readable)
    return hasLength ? headers : { ...headers, 'transfer-encoding': 'chunked' };
  if (body === undefined && !hasLength) return headers;
  // The given length may be a client's, from before the body was decoded or dropped.
  return { ...headers, 'content-length': Buffer.byteLength(body ?? '') };
}

export type StreamedRequest = ClientRequest;

/**
 * Starts a request for a proxy, which streams both bodies and reuses the connection itself. The
 * connection emits `free` once it can carry the next request.
 */
export function streamRequest(connection: Duplex, options: RequestOptions): StreamedRequest {
  // The cast is safe, because Node accepts any duplex stream.
  const createConnection = () => connection as Socket;
  const outgoing = httpRequest({ ...options, createConnection });
  // Without an agent, Node ignores the `Connection` in a list of headers.
  outgoing.shouldKeepAlive = true;
  return limitInformational(outgoing);
}

function limitInformational(outgoing: ClientRequest): ClientRequest {
  let count = 0;
  return outgoing.on('information', () => {
    count += 1;
    if (count > INFORMATIONAL_MAX) outgoing.destroy();
  });
}
