/**
 * Opens and serves the streams of a tunnel, which share one connection (ADR 0040). Each stream has
 * its own flow control, so a slow reader delays only itself. The side that requests the tunnel
 * opens the streams.
 */
import type { Duplex } from 'node:stream';
import { limits } from '../../core/base/limits/limits.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError, withoutTitle } from '../../core/model/errors.ts';
import { FINAL_REFUSALS, TUNNEL_PATH } from '../../core/model/messages/connections.ts';
import { sendRequest } from '../../io/http-client.ts';
import { isUpgrade } from '../../io/web-socket-proxy.ts';
import { FRAME, type TunnelFrame } from './frames.ts';
import { Multiplexer } from './multiplexer.ts';
import type { TunnelStream } from './tunnel-stream.ts';

const PROTOCOL = 'tendril-tunnel';
/** If a stream gets no response within this time, the link is probed. */
const PROBE_AFTER_MS = 1_000;
const LAST_STREAM_ID = 0xffff_ffff;

/** Headers without a value are not sent. */
export type StreamHeaders = Readonly<Record<string, string | undefined>>;

export interface OpenedStream {
  readonly stream: TunnelStream;
  /** The response headers. */
  readonly headers: StreamHeaders;
}

interface OpeningStream {
  readonly stream: TunnelStream;
  readonly responseReceived: (frame: TunnelFrame) => void;
}

export class Tunnel {
  readonly #multiplexer: Multiplexer;
  /** Streams that are still waiting for a response, by id. */
  readonly #opening = new Map<number, OpeningStream>();
  #lastId = 0;
  #responseTimer: NodeJS.Timeout | null = null;

  /** The other end of `connection` must have called `serveTunnel`. */
  constructor(connection: Duplex) {
    this.#multiplexer = new Multiplexer(connection, (frame) =>
      this.#opening.get(frame.stream)?.responseReceived(frame),
    );
  }

  /** Asks an HTTP server at the other end for a tunnel. Rejects with a `CodedError`. */
  static async request(connection: Duplex, host: string, path = TUNNEL_PATH): Promise<Tunnel> {
    const signal = AbortSignal.timeout(limits.tunnelOpenMs);
    const headers = { host, connection: 'Upgrade', upgrade: PROTOCOL };
    try {
      const response = await sendRequest({
        to: { connection },
        path,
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
    return !this.#multiplexer.isOpen;
  }

  /**
   * Opens a stream through the tunnel. Rejects with a `CodedError`, which may come from the other
   * end.
   */
  async open(
    headers: StreamHeaders,
    timeoutMs: number = limits.tunnelOpenMs,
  ): Promise<OpenedStream> {
    const stream = this.#request(headers);
    const response = await this.#readResponse(stream, timeoutMs);
    // TLS and HTTP would wait forever on a stream that has already closed.
    if (stream.destroyed) throw closedError(stream);
    return { stream, headers: response };
  }

  /**
   * Like `open`, but saves a round trip, because the stream carries data before it is accepted. A
   * refusal closes the stream. Throws a `CodedError`.
   */
  openAtOnce(headers: StreamHeaders): TunnelStream {
    const stream = this.#request(headers);
    this.#readResponse(stream, limits.tunnelOpenMs).catch(() => undefined);
    return stream;
  }

  #request(headers: StreamHeaders): TunnelStream {
    const json = JSON.stringify(headers);
    // The other end would close the whole tunnel.
    if (Buffer.byteLength(json) > limits.tunnelHeaderBytes)
      throw new CodedError('too_large', 'the headers of the stream');
    if (this.isClosed) throw new CodedError('unreachable', 'the tunnel was closed');
    this.#lastId += 1;
    const stream = this.#multiplexer.addStream(this.#lastId);
    if (stream === null)
      throw new CodedError('limit_reached', `a tunnel has at most ${limits.tunnelStreams} streams`);
    this.#multiplexer.send(FRAME.open, stream.id, json);
    if (stream.id === LAST_STREAM_ID) this.end();
    return stream;
  }

  /** Accepts no new streams, and closes after the last one. */
  end(): void {
    this.#multiplexer.end();
  }

  /** Like `end`, but also fails the streams that are waiting for a response. */
  abandon(error: Error): void {
    for (const { stream } of this.#opening.values()) stream.destroy(error);
    this.end();
  }

  close(): void {
    this.#multiplexer.abort();
  }

  #readResponse(stream: TunnelStream, timeoutMs: number): Promise<StreamHeaders> {
    return new Promise((resolve, reject) => {
      const timers = [
        setTimeout(() => this.#endIfSilent(), PROBE_AFTER_MS),
        setTimeout(() => stream.destroy(new Error('the other end did not respond')), timeoutMs),
      ];
      const stopWaiting = (): void => {
        for (const timer of timers) clearTimeout(timer);
        this.#opening.delete(stream.id);
        stream.off('close', closed);
      };
      const closed = (): void => {
        stopWaiting();
        reject(closedError(stream));
      };
      const responseReceived = ({ payload, type }: TunnelFrame): void => {
        stopWaiting();
        const headers = parseHeaders(payload);
        if (type === FRAME.accept) resolve(headers);
        else {
          stream.destroy();
          const code = FINAL_REFUSALS.find((final) => final === headers.code) ?? 'unavailable';
          reject(new CodedError(code, headers.problem));
        }
      };
      stream.once('close', closed);
      this.#opening.set(stream.id, { stream, responseReceived });
    });
  }

  /**
   * Stops using the tunnel for new streams if the other end stays silent, because a cut link
   * produces no error. Existing streams continue, because the link may come back.
   */
  #endIfSilent(): void {
    if (this.#responseTimer !== null) return;
    const before = this.#multiplexer.receivedBytes;
    this.#multiplexer.ping();
    this.#responseTimer = setTimeout(() => {
      this.#responseTimer = null;
      if (this.#multiplexer.receivedBytes > before) return;
      this.abandon(new Error('the other end of the link is not responding'));
    }, limits.tunnelResponseMs).unref();
  }
}

function closedError({ errored }: TunnelStream): CodedError {
  return new CodedError('unreachable', errored?.message ?? 'the stream was closed');
}

/** Skips everything but strings, because the other end may be hostile. */
function parseHeaders(payload: Buffer): StreamHeaders {
  const parsed = parseJson(payload.toString());
  const entries = typeof parsed === 'object' && parsed !== null ? Object.entries(parsed) : [];
  return Object.fromEntries(entries.filter(([, value]) => typeof value === 'string'));
}

/** A stream that the other end wants to open. */
export interface StreamRequest {
  readonly headers: StreamHeaders;
  /** The round-trip time to the other end of the tunnel. Null until it has been measured. */
  roundTripMs(): number | null;
  /** Accepts the request and returns its stream, which may already have ended. */
  accept(headers?: StreamHeaders): TunnelStream;
  /** Refuses the request. If called after `accept`, it resets the stream. */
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
  // These count even after a reset, because their work goes on (CVE-2023-44487).
  const unanswered = new Set<TunnelStream>();
  const multiplexer: Multiplexer = new Multiplexer(connection, ({ payload, stream: id, type }) => {
    const mayOpen = type === FRAME.open && unanswered.size < limits.tunnelStreams;
    const stream = mayOpen ? multiplexer.addStream(id) : null;
    if (stream === null) multiplexer.send(FRAME.reset, id);
    else requested(createRequest(multiplexer, stream, parseHeaders(payload), unanswered));
  });
  return () => multiplexer.end();
}

function createRequest(
  multiplexer: Multiplexer,
  stream: TunnelStream,
  headers: StreamHeaders,
  unanswered: Set<TunnelStream>,
): StreamRequest {
  unanswered.add(stream);
  return {
    headers,
    roundTripMs: () => multiplexer.roundTripMs,
    accept: (response = {}) => {
      unanswered.delete(stream);
      const json = JSON.stringify(response);
      // A relay passes on headers from a child, which must not close the tunnel of another one.
      if (Buffer.byteLength(json) > limits.tunnelHeaderBytes)
        return stream.destroy(new Error('the headers of the response are too large'));
      if (!stream.destroyed) multiplexer.send(FRAME.accept, stream.id, json);
      return stream;
    },
    refuse: (error) => {
      const { code, message } = error;
      // Truncate the message, which can echo the client's input.
      const problem = [...withoutTitle(code, message)].slice(0, limits.reasonLength).join('');
      if (unanswered.delete(stream) && !stream.destroyed)
        multiplexer.send(FRAME.refuse, stream.id, JSON.stringify({ code, problem }));
      stream.destroy(error);
    },
  };
}
