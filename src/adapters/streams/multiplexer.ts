/**
 * One end of a tunnel: sends and receives the frames of its streams (ADR 0040). It sizes the
 * receive windows from pings, and closes a connection whose link is dead.
 */
import type { Duplex } from 'node:stream';
import { limits } from '../../core/base/limits/limits.ts';
import { createTurnBudget } from '../../io/turn-budget.ts';
import {
  FIRST_WINDOWS,
  resizeWindows,
  SMALLEST_WINDOW_BYTES,
} from '../../services/connections/core/receive-windows.ts';
import { bypassSourceOf } from './bypass.ts';
import { encodeHeader, FRAME, type FrameType, type TunnelFrame, TunnelReader } from './frames.ts';
import type { TunnelBypasses } from './stream-bypass.ts';
import { type StreamHost, TunnelStream } from './tunnel-stream.ts';

/** The largest write. A WebSocket sends each write as one message, whose size is limited. */
const WRITE_BYTES = 256 * 1024;
const CHECK_MS = 5_000;
/** The windows keep an honest end far below both limits, so only a hostile one reaches them. */
const MAX_UNSENT_BYTES = 4 * limits.tunnelWindowBytes;
const MAX_UNREAD_BYTES = 4 * limits.tunnelUnreadBytes;
const UNREAD_CHECK_BYTES = 1024 * 1024;

export class Multiplexer implements StreamHost {
  readonly bypasses: TunnelBypasses | null;
  /** The total number of bytes received. It grows as long as the other end is sending. */
  receivedBytes = 0;
  readonly #connection: Duplex;
  readonly #handshakeReceived: (frame: TunnelFrame) => void;
  readonly #streams = new Map<number, TunnelStream>();
  /** The streams that may have data to send, in the order of their turns. */
  readonly #scheduled = new Set<TunnelStream>();
  /** Streams that are refused or reset at once never reach the limit on open streams. */
  readonly #admitHandshake = createTurnBudget(2 * limits.tunnelStreams);
  readonly #silenceTimer: NodeJS.Timeout;
  #state: 'open' | 'ending' | 'ended' | 'closed' = 'open';
  #output: Buffer[] = [];
  #isFlushDue = false;
  #hasNewStreamWindow = false;
  #windows = FIRST_WINDOWS;
  #sendWindows = {
    sessionBytes: FIRST_WINDOWS.sessionBytes,
    streamBytes: FIRST_WINDOWS.streamBytes,
  };
  /** The data that the other end, and this end, have not acknowledged. */
  #sentDataBytes = 0;
  #receivedDataBytes = 0;
  #ping: { readonly atMs: number; readonly receivedBytes: number } | null = null;
  /** The values of `receivedBytes` at which the next ping and the next count are due. */
  #nextPingBytes = 0;
  #nextUnreadCheckBytes = 0;
  #isFull = false;

  /** `handshakeReceived` gets the frames `open`, `accept` and `refuse`. */
  constructor(connection: Duplex, handshakeReceived: (frame: TunnelFrame) => void) {
    const source = bypassSourceOf(connection);
    this.bypasses = source ? { source, isSuspended: false } : null;
    this.#connection = connection;
    this.#handshakeReceived = handshakeReceived;
    const reader = new TunnelReader({
      dataReceived: (id, piece) => this.#dataReceived(id, piece),
      frameReceived: (frame) => this.#frameReceived(frame),
    });
    connection.on('data', (bytes: Buffer) => {
      if (this.#state === 'closed') return;
      this.receivedBytes += bytes.length;
      if (!reader.read(bytes)) this.close();
      else if (this.receivedBytes >= this.#nextPingBytes) this.ping();
    });
    for (const event of ['end', 'error', 'close']) connection.on(event, () => this.close());
    this.#silenceTimer = this.#closeWhenSilent();
    if (connection.destroyed) this.close();
    // The first ping meets empty queues.
    this.ping();
  }

  /** Whether new streams may be opened. */
  get isOpen(): boolean {
    return this.#state === 'open';
  }

  /** The round-trip time with empty queues. Null until the first ping has been answered. */
  get roundTripMs(): number | null {
    return this.#windows === FIRST_WINDOWS ? null : this.#windows.baseRoundTripMs;
  }

  get streamWindowBytes(): number {
    return this.#windows.streamBytes;
  }

  /** Returns null if the tunnel takes no new streams, or the id is not free. */
  addStream(id: number): TunnelStream | null {
    if (!this.isOpen || id === 0 || this.#streams.has(id)) return null;
    if (this.#streams.size >= limits.tunnelStreams) return null;
    const stream = new TunnelStream(this, id);
    this.#streams.set(id, stream);
    return stream;
  }

  /** A string is sent as the frame's payload. */
  send(type: FrameType, stream: number, value: number | string = 0): void {
    if (this.#state === 'ended' || this.#state === 'closed') return;
    if (typeof value === 'number') this.#output.push(encodeHeader(type, stream, value));
    else {
      const payload = Buffer.from(value);
      this.#output.push(encodeHeader(type, stream, payload.length), payload);
    }
    this.#flushSoon();
  }

  schedule(stream: TunnelStream): void {
    this.#scheduled.add(stream);
    this.#flushSoon();
  }

  forget(stream: TunnelStream): void {
    this.#streams.delete(stream.id);
    this.#scheduled.delete(stream);
    if (this.#state === 'ending') this.#flushSoon();
  }

  /** Makes the other end send something, unless a response is already due. */
  ping(): void {
    if (this.#ping !== null) return;
    this.#ping = { atMs: performance.now(), receivedBytes: this.receivedBytes };
    this.send(FRAME.ping, 0);
  }

  /** Takes no new streams, and closes after the last one. */
  end(): void {
    if (!this.isOpen) return;
    this.#state = 'ending';
    this.send(FRAME.goAway, 0);
  }

  /** Like `close`, but also discards the data that has arrived completely and is still unread. */
  abort(): void {
    this.close();
    for (const stream of this.#streams.values()) stream.destroy(new Error('the tunnel was closed'));
  }

  close(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    clearInterval(this.#silenceTimer);
    this.#connection.destroy();
    for (const stream of this.#streams.values()) stream.tunnelClosed();
  }

  /** Waits for the other events of this turn, so that their frames share one system call. */
  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    setImmediate(() => this.#flush());
  }

  #flush(): void {
    const senders = this.#takeData();
    const bytes = Buffer.concat(this.#output);
    this.#output = [];
    this.#isFlushDue = false;
    if (this.#state === 'ended' || this.#state === 'closed') return;
    const isLast = this.#state === 'ending' && this.#streams.size === 0;
    for (let at = 0; at < bytes.length; at += WRITE_BYTES)
      this.#connection.write(bytes.subarray(at, at + WRITE_BYTES));
    for (const stream of senders) stream.dataCopied();
    if (this.#connection.writableLength > MAX_UNSENT_BYTES) this.close();
    else if (isLast && !this.#connection.destroyed) {
      // The other end closes the connection. Closing it here could discard bytes on their way.
      this.#state = 'ended';
      this.#connection.end();
    }
  }

  /** Fills the window with the data of the streams in turn. Returns the streams that had data. */
  #takeData(): ReadonlySet<TunnelStream> {
    const { sessionBytes, streamBytes } = this.#sendWindows;
    const senders = new Set<TunnelStream>();
    if (this.#hasNewStreamWindow)
      for (const one of this.#streams.values()) this.#scheduled.add(one);
    this.#hasNewStreamWindow = false;
    // A stream that is added again during the loop gets another turn in it.
    for (const stream of this.#scheduled) {
      const maxBytes = Math.min(sessionBytes - this.#sentDataBytes, Math.floor(sessionBytes / 4));
      if (maxBytes <= 0) break;
      this.#scheduled.delete(stream);
      const length = stream.takeData(this.#output, maxBytes, streamBytes);
      if (length === 0) continue;
      this.#sentDataBytes += length;
      senders.add(stream);
      this.#scheduled.add(stream);
    }
    return senders;
  }

  #dataReceived(id: number, piece: Buffer): void {
    this.#receivedDataBytes += piece.length;
    this.#acknowledge();
    if (this.receivedBytes >= this.#nextUnreadCheckBytes) {
      this.#nextUnreadCheckBytes = this.receivedBytes + UNREAD_CHECK_BYTES;
      this.#isFull = this.#countUnreadBytes() > MAX_UNREAD_BYTES;
    }
    this.#streams.get(id)?.dataReceived(piece, this.#isFull);
  }

  #acknowledge(): void {
    if (this.#receivedDataBytes < this.#windows.sessionBytes / 4) return;
    this.send(FRAME.acknowledge, 0, this.#receivedDataBytes);
    this.#receivedDataBytes = 0;
  }

  #frameReceived(frame: TunnelFrame): void {
    const { stream, type, value } = frame;
    if (type === FRAME.data || this.#state === 'closed') return;
    if (type <= FRAME.refuse && !this.#admitHandshake()) this.close();
    else if (type <= FRAME.refuse) this.#handshakeReceived(frame);
    else if (stream !== 0) this.#streams.get(stream)?.frameReceived(frame);
    else if (type === FRAME.ping) this.send(FRAME.pong, 0);
    else if (type === FRAME.pong) this.#pongReceived();
    else if (type === FRAME.goAway) this.end();
    else if (type === FRAME.acknowledge) {
      this.#sentDataBytes = Math.max(0, this.#sentDataBytes - value);
      this.#flushSoon();
    } else this.#windowReceived(frame);
  }

  #windowReceived({ type, value }: TunnelFrame): void {
    const bytes = Math.min(Math.max(value, SMALLEST_WINDOW_BYTES), limits.tunnelWindowBytes);
    if (type === FRAME.sessionWindow) this.#sendWindows.sessionBytes = bytes;
    else if (type !== FRAME.streamWindow) this.close();
    else {
      this.#sendWindows.streamBytes = bytes;
      this.#hasNewStreamWindow = true;
    }
    this.#flushSoon();
  }

  #pongReceived(): void {
    const [ping, before] = [this.#ping, this.#windows];
    if (ping === null) return;
    this.#ping = null;
    this.#windows = resizeWindows(before, {
      roundTripMs: performance.now() - ping.atMs,
      receivedBytes: this.receivedBytes - ping.receivedBytes,
      unreadBytes: this.#countUnreadBytes(),
    });
    const { sessionBytes, streamBytes } = this.#windows;
    this.#nextPingBytes = this.receivedBytes + sessionBytes / 4;
    if (sessionBytes !== before.sessionBytes) this.send(FRAME.sessionWindow, 0, sessionBytes);
    // What was too little to acknowledge may fill a smaller window.
    this.#acknowledge();
    if (streamBytes === before.streamBytes) return;
    this.#nextUnreadCheckBytes = 0;
    this.send(FRAME.streamWindow, 0, streamBytes);
    for (const stream of this.#streams.values()) stream.acknowledge();
  }

  #countUnreadBytes(): number {
    let bytes = 0;
    for (const stream of this.#streams.values()) bytes += stream.unreadBytes;
    return bytes;
  }

  /** Otherwise, programs would keep their connections over a dead link forever. */
  #closeWhenSilent(): NodeJS.Timeout {
    let [lastBytes, silentMs] = [0, 0];
    return setInterval(() => {
      // A tunnel without streams may be silent, unless it has to respond to a ping or to its end.
      const isDataExpected = this.#streams.size > 0 || this.#ping !== null || !this.isOpen;
      const newBytes = this.receivedBytes - lastBytes;
      lastBytes = this.receivedBytes;
      silentMs = isDataExpected && newBytes === 0 ? silentMs + CHECK_MS : 0;
      if (silentMs >= limits.tunnelSilenceMs) this.close();
      else if (this.#streams.size > 0 && newBytes < this.#windows.sessionBytes / 4) this.ping();
    }, CHECK_MS).unref();
  }
}
