/**
 * Multiplexes streams over one connection, as HTTP/2 with CONNECT (ADR 0031). Each stream has its
 * own flow control, so a slow reader delays only itself. The side that requests the tunnel opens
 * the streams.
 */
import {
  type ClientHttp2Session,
  connect,
  constants,
  createServer,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Duplex } from 'node:stream';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError, type ErrorCode, withoutTitle } from '../../core/model/errors.ts';
import { FINAL_REFUSALS, TUNNEL_PATH } from '../../core/model/messages/connections.ts';
import { sendRequest } from '../../io/http-client.ts';
import { isUpgrade } from '../../io/web-socket-proxy.ts';
import { FIRST_WINDOWS } from '../../services/connections/core/receive-windows.ts';
import { FlowControl } from './flow-control.ts';

const PROTOCOL = 'tendril-tunnel';

/** The header that carries the code of the `CodedError` with which a stream is refused. */
const CODE_HEADER = 'tendril-error';
/** The reason for the refusal, URL-encoded. */
const PROBLEM_HEADER = 'tendril-problem';

/** If a stream gets no response within this time, the link is probed. */
const PROBE_AFTER_MS = 1_000;

/**
 * A Node.js server closes its session, with all streams, if the client resets more than 1,000
 * streams plus 33 per second (CVE-2023-44487). The client stays below that.
 */
const RESETS = { atOnce: 500, perMs: 0.03 };

const settings = { initialWindowSize: FIRST_WINDOWS.streamBytes };
/** Node.js refuses streams above this limit. The limits on the streams themselves are lower. */
const maxSessionMemory = 4_096; // MB

export interface OpenedStream {
  readonly stream: Duplex;
  /** The response headers. */
  readonly headers: IncomingHttpHeaders;
}

export class Tunnel {
  readonly #session: ClientHttp2Session;
  readonly #flow: FlowControl;
  /** Streams that are still waiting for a response. */
  readonly #opening = new Set<Duplex>();
  #responseTimer: NodeJS.Timeout | null = null;
  #resets = { count: 0, atMs: 0 };

  /** The other end of `connection` must have called `serveTunnel`. */
  constructor(connection: Duplex) {
    const flow = new FlowControl(connection);
    this.#flow = flow;
    this.#session = connect('http://tunnel', {
      createConnection: () => flow,
      maxSessionMemory,
      settings: { ...settings, enablePush: false },
    });
    this.#session.once('connect', () => flow.control(this.#session));
    this.#session.on('error', () => this.#session.destroy());
    // The other end can push a stream until it confirms the settings. An unhandled error on that
    // stream would crash the process.
    this.#session.on('stream', (pushed) => pushed.on('error', () => undefined).destroy());
  }

  /** Asks an HTTP server at the other end for a tunnel. Rejects with a `CodedError`. */
  static async request(connection: Duplex, host: string): Promise<Tunnel> {
    const signal = AbortSignal.timeout(limits.tunnelOpenMs);
    const headers = { host, connection: 'Upgrade', upgrade: PROTOCOL };
    try {
      const response = await sendRequest({
        to: { connection },
        path: TUNNEL_PATH,
        headers,
        signal,
      });
      if (!isUpgrade(response)) throw new Error(`status ${response.statusCode}`);
    } catch (error) {
      connection.destroy();
      const problem = signal.aborted ? 'no response' : (error as Error).message;
      throw new CodedError('unreachable', `${host} (${problem})`);
    }
    return new Tunnel(connection);
  }

  get isClosed(): boolean {
    return this.#session.closed || this.#session.destroyed || this.#flow.isDisconnected;
  }

  /**
   * Opens a stream through the tunnel. Rejects with a `CodedError`, which may come from the other
   * end.
   */
  open(
    headers: OutgoingHttpHeaders,
    timeoutMs: number = limits.tunnelOpenMs,
  ): Promise<OpenedStream> {
    if (this.isClosed)
      return Promise.reject(new CodedError('unreachable', 'the tunnel was closed'));
    return new Promise((resolve, reject) => {
      const stream = this.#session.request(
        { ':method': 'CONNECT', ':authority': 'service', ...headers },
        { endStream: false },
      );
      this.#flow.add(stream);
      this.#opening.add(stream);
      const probeTimer = setTimeout(() => this.#endIfSilent(), PROBE_AFTER_MS);
      const stopWaiting = (): void => {
        clearTimeout(probeTimer);
        this.#opening.delete(stream);
      };
      stream.once('close', () => {
        stopWaiting();
        if (stream.aborted || !stream.readableEnded) this.#countReset();
      });
      stream.setTimeout(timeoutMs, () => stream.close(constants.NGHTTP2_CANCEL));
      stream.once('response', (answer) => {
        stopWaiting();
        stream.setTimeout(0);
        if (answer[':status'] === 200) {
          resolve({ stream, headers: answer });
          return;
        }
        stream.resume().close(); // it would stay until its data is read
        reject(new CodedError(codeIn(answer), problemIn(answer)));
      });
      stream.on('error', (error) => reject(new CodedError('unreachable', error.message)));
      stream.once('close', () => reject(new CodedError('unreachable', 'the tunnel was closed')));
    });
  }

  /** Accepts no new streams, and closes after the last one. */
  end(): void {
    this.#session.close();
  }

  /** Like `end`, but also fails the streams that are waiting for a response. */
  abandon(error: Error): void {
    for (const stream of this.#opening) stream.destroy(error);
    this.end();
  }

  close(): void {
    this.#session.destroy();
  }

  /**
   * Counts a reset, and ends the session near the limit. A server whose session is closing accepts
   * any number of resets.
   */
  #countReset(): void {
    const atMs = performance.now();
    const before = this.#resets.count - (atMs - this.#resets.atMs) * RESETS.perMs;
    this.#resets = { count: Math.max(before, 0) + 1, atMs };
    if (this.#resets.count > RESETS.atOnce) this.end();
  }

  /**
   * Stops using the tunnel for new streams if the other end stays silent, because a cut link
   * produces no error. Existing streams continue, because the link may come back.
   */
  #endIfSilent(): void {
    if (this.#responseTimer !== null) return;
    const before = this.#flow.receivedBytes;
    this.#flow.probe();
    this.#responseTimer = setTimeout(() => {
      this.#responseTimer = null;
      if (this.#flow.receivedBytes > before) return;
      this.abandon(new Error('the other end of the link is not responding'));
    }, limits.tunnelResponseMs).unref();
  }
}

function codeIn(headers: IncomingHttpHeaders): ErrorCode {
  return FINAL_REFUSALS.find((code) => code === headers[CODE_HEADER]) ?? 'unavailable';
}

/**
 * Decodes the reason for a refusal. Never throws, because the other end may be hostile and an
 * exception here would crash the process.
 */
function problemIn({ [PROBLEM_HEADER]: text = '' }: IncomingHttpHeaders): string {
  try {
    return decodeURIComponent(String(text));
  } catch {
    return 'the other end gave no readable reason';
  }
}

/** A stream that the other end wants to open. */
export interface StreamRequest {
  readonly headers: IncomingHttpHeaders;
  /** The round-trip time to the other end of the tunnel. Null until it has been measured. */
  roundTripMs(): number | null;
  /** Accepts the request and returns its stream, which may already have ended. */
  accept(headers?: OutgoingHttpHeaders): Duplex;
  /** Refuses the request. If called after `accept`, it ends the stream. */
  refuse(error: CodedError): void;
}

/** Serves a client that has called `Tunnel.request`. Returns the same as `serveTunnel`. */
export function acceptTunnel(
  socket: Duplex,
  head: Buffer,
  requested: (request: StreamRequest) => void,
): () => void {
  socket.write(
    `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${PROTOCOL}\r\n\r\n`,
  );
  if (head.length > 0) socket.unshift(head);
  return serveTunnel(socket, requested);
}

/**
 * Serves a tunnel on a connection. Returns a function that ends the tunnel gracefully: existing
 * streams continue, and the client must open new streams on another tunnel.
 */
export function serveTunnel(
  connection: Duplex,
  requested: (request: StreamRequest) => void,
): () => void {
  const flow = new FlowControl(connection);
  let end = (): void => undefined;
  const server = createServer({
    maxSessionMemory,
    settings: { ...settings, maxConcurrentStreams: limits.tunnelStreams },
  });
  server.on('session', (session) => {
    session.on('error', () => session.destroy());
    flow.control(session);
    end = () => session.close();
  });
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', () => stream.destroy());
    flow.add(stream);
    // A stream that the client has reset is closed, but stays until its data is read.
    const isOpen = () => !stream.closed && !stream.destroyed;
    requested({
      headers,
      roundTripMs: () => flow.roundTripMs,
      accept: (answer = {}) => {
        if (isOpen()) stream.respond({ ':status': 200, ...answer });
        else stream.destroy();
        return stream;
      },
      refuse: ({ code, message }) => {
        if (!isOpen() || stream.headersSent) {
          stream.destroy();
          return;
        }
        // Truncate the message, which can echo the client's input. Oversized headers would close
        // the tunnel.
        const reason = [...withoutTitle(code, message)].slice(0, limits.reasonLength).join('');
        const problem = encodeURIComponent(reason);
        const answer = { [CODE_HEADER]: code, [PROBLEM_HEADER]: problem };
        stream.respond({ ':status': 503, ...answer }, { endStream: true });
      },
    });
  });
  server.emit('connection', flow);
  return () => end();
}
