/**
 * The connection underneath one end of a tunnel. It counts incoming bytes, and uses that count to
 * size the windows of the HTTP/2 session and to close a session whose link is dead.
 */
import type { Http2Session, Http2Stream } from 'node:http2';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { limits } from '../../core/base/limits/limits.ts';
import {
  FIRST_WINDOWS,
  type ReceiveWindows,
  resizeWindows,
} from '../../services/connections/core/receive-windows.ts';

/**
 * The maximum size of one write. A WebSocket sends each write as one message, and messages are
 * limited in size.
 */
const WRITE_BYTES = 256 * 1024;
const CHECK_MS = 5_000;
/**
 * After a write, a session needs at most this many turns of the event loop to read pending data.
 */
const READING_TURNS = 3;

export class FlowControl extends Duplex {
  /** The total number of bytes received. It grows as long as the other end is sending. */
  receivedBytes = 0;
  /**
   * Whether the connection has closed. Streams that have received all their data can still be read.
   */
  isDisconnected = false;
  readonly #connection: Duplex;
  readonly #streams = new Set<Http2Stream>();
  #session: Http2Session | null = null;
  #writeDone: (() => void) | null = null;
  #windows = FIRST_WINDOWS;
  /** The next ping is due when `receivedBytes` reaches this value. */
  #nextSampleBytes = Number.POSITIVE_INFINITY;

  constructor(connection: Duplex) {
    // Node.js does not read from a session while it writes to it. If both ends write more than the
    // buffers between them hold, they deadlock, so this buffer holds a whole window.
    super({ readableHighWaterMark: 2 * limits.tunnelWindowBytes });
    this.#connection = connection;
    connection.on('data', (bytes: Buffer) => this.#receive(bytes));
    for (const event of ['end', 'error', 'close']) connection.on(event, () => this.#disconnect());
    if (connection.destroyed) this.#disconnect();
  }

  /** The round-trip time with empty queues. Null until the first ping has been answered. */
  get roundTripMs(): number | null {
    return this.#windows === FIRST_WINDOWS ? null : this.#windows.baseRoundTripMs;
  }

  /**
   * Starts managing the session's windows and watching for a dead link. Call it before the first
   * stream opens, so that the first ping is not delayed by queued data.
   */
  control(session: Http2Session): void {
    this.#session = session;
    this.#sample(session);
    this.#endWhenSilent();
  }

  /**
   * Makes the other end send something. Unlike a ping, this also works while a session is closing.
   */
  probe(): void {
    if (this.#session?.destroyed === false && !this.#session.pendingSettingsAck)
      this.#session.settings({});
  }

  add(stream: Http2Stream): void {
    this.#streams.add(stream);
    stream.once('close', () => {
      this.#streams.delete(stream);
      if (this.isDisconnected && this.#streams.size === 0) void this.#endStreams();
    });
  }

  override _read(): void {
    this.#connection.resume();
  }

  /**
   * Combines several pieces into one write. HTTP/2 writes each frame's header and data separately,
   * and each write would cost a system call.
   */
  override _writev(pieces: { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    const bytes = Buffer.concat(pieces.map(({ chunk }) => chunk));
    // Defer the write, because writing to TLS can deliver received data synchronously, and Node.js
    // aborts the process if a session receives data during its own write.
    setImmediate(() => this.#send(bytes, done));
  }

  override _final(done: () => void): void {
    if (this.isDisconnected) done();
    else this.#connection.end(() => done());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#connection.destroy();
    done(error);
  }

  /**
   * Handles the close of the connection. It does not signal end of input to the session, because
   * Node.js would then throw at the session's next write.
   */
  #disconnect(): void {
    if (this.isDisconnected) return;
    this.isDisconnected = true;
    this.#connection.destroy();
    this.#written();
    void this.#endStreams();
  }

  /**
   * The other end disconnects once it has sent its last stream, although a slow reader may not have
   * consumed that data yet. Node.js would drop the data with the session, so the session is closed
   * only after these streams.
   */
  async #endStreams(): Promise<void> {
    for (let turns = 0; turns < READING_TURNS && !this.destroyed; ) {
      await nextTurn();
      turns = this.writableLength > 0 ? 0 : turns + 1;
    }
    for (const stream of this.#streams)
      if (!stream.closed || stream.readableLength === 0) stream.destroy();
    if (this.#streams.size === 0) this.destroy();
  }

  /**
   * Closes a silent connection. Otherwise programs would keep their connections over a dead link
   * forever.
   */
  #endWhenSilent(): void {
    let [lastBytes, silentMs] = [0, 0];
    const timer = setInterval(() => {
      // An idle tunnel may be silent, unless it has to respond to a probe or to the close of its
      // session.
      const isDataExpected = this.#streams.size > 0 || silentMs > 0 || this.#session?.closed;
      const newBytes = this.receivedBytes - lastBytes;
      const isSilent = isDataExpected && newBytes === 0;
      lastBytes = this.receivedBytes;
      silentMs = isSilent ? silentMs + CHECK_MS : 0;
      if (silentMs >= limits.tunnelSilenceMs) this.#disconnect();
      else if (isSilent) this.probe();
      const isIdle = this.#streams.size > 0 && newBytes < this.#windows.sessionBytes / 4;
      if (isIdle && this.#session && Number.isFinite(this.#nextSampleBytes))
        this.#sample(this.#session);
    }, CHECK_MS).unref();
    this.once('close', () => clearInterval(timer));
    if (this.destroyed) clearInterval(timer);
  }

  /**
   * Writes `bytes` to the connection in chunks. `done` never gets an error, because the connection
   * reports errors as events.
   */
  #send(bytes: Buffer, done: () => void): void {
    if (this.isDisconnected) {
      done();
      return;
    }
    this.#writeDone = done;
    let rest = bytes;
    for (; rest.length > WRITE_BYTES; rest = rest.subarray(WRITE_BYTES))
      this.#connection.write(rest.subarray(0, WRITE_BYTES));
    this.#connection.write(rest, () => this.#written());
  }

  /**
   * Completes the pending write. Also called on disconnect, because a closed connection may never
   * finish its last write.
   */
  #written(): void {
    const done = this.#writeDone;
    this.#writeDone = null;
    done?.();
  }

  #receive(bytes: Buffer): void {
    this.receivedBytes += bytes.length;
    if (this.#session && this.receivedBytes >= this.#nextSampleBytes) this.#sample(this.#session);
    if (!this.push(bytes)) this.#connection.pause();
  }

  #sample(session: Http2Session): void {
    if (session.destroyed) return;
    const before = this.receivedBytes;
    this.#nextSampleBytes = Number.POSITIVE_INFINITY;
    session.ping((error, roundTripMs) => {
      if (error || session.destroyed) return;
      let unreadBytes = 0;
      for (const stream of this.#streams) unreadBytes += stream.readableLength;
      const sample = { roundTripMs, receivedBytes: this.receivedBytes - before, unreadBytes };
      this.#announce(session, resizeWindows(this.#windows, sample));
      this.#nextSampleBytes = this.receivedBytes + this.#windows.sessionBytes / 4;
    });
  }

  #announce(session: Http2Session, windows: ReceiveWindows): void {
    const { sessionBytes, streamBytes } = windows;
    if (sessionBytes !== this.#windows.sessionBytes) session.setLocalWindowSize(sessionBytes);
    if (streamBytes !== this.#windows.streamBytes)
      session.settings({ initialWindowSize: streamBytes });
    this.#windows = windows;
  }
}
