/** One stream of a tunnel, which behaves like a TCP connection with half-close. */
import { Duplex } from 'node:stream';
import { limits } from '../../core/base/limits/limits.ts';
import { SMALLEST_WINDOW_BYTES } from '../../services/connections/core/receive-windows.ts';
import { encodeHeader, FRAME, type FrameType, type TunnelFrame } from './frames.ts';
import { StreamBypass, type TunnelBypasses } from './stream-bypass.ts';

/** What a stream needs from its `Multiplexer`. */
export interface StreamHost {
  /** Null if the tunnel's connection allows no bypass. */
  readonly bypasses: TunnelBypasses | null;
  /** The unread bytes that this end allows each stream. */
  readonly streamWindowBytes: number;
  send(type: FrameType, stream: number, value?: number | string): void;
  /** Asks the host to call `takeData` when it is the stream's turn. */
  schedule(stream: TunnelStream): void;
  forget(stream: TunnelStream): void;
}

/** About what V8 needs for each buffer, besides its contents. */
const PIECE_OVERHEAD_BYTES = 128;

interface PendingWrite {
  readonly chunks: Buffer[];
  readonly done: (error?: Error) => void;
}

export class TunnelStream extends Duplex {
  readonly id: number;
  /** Set this if two nodes encrypt the stream end to end (connections/bypass-only-ciphertext). */
  isEncrypted = false;
  readonly #host: StreamHost;
  readonly #bypass: StreamBypass | null;
  #pending: PendingWrite | null = null;
  /** Bytes that the other end has not acknowledged. */
  #sentBytes = 0;
  /** Bytes that this end has not acknowledged. */
  #receivedBytes = 0;
  /** At least the number of unread pieces that are smaller than their overhead. */
  #smallPieces = 0;
  #isReaderBehind = false;
  #hasSentEnd = false;
  #hasReceivedEnd = false;
  /** Later than `#hasReceivedEnd` if data is still on a bypass. */
  #hasPushedEnd = false;
  /** Whether the other end has forgotten the stream. */
  #isOrphaned = false;

  constructor(host: StreamHost, id: number) {
    super();
    this.#host = host;
    this.id = id;
    this.#bypass =
      host.bypasses &&
      new StreamBypass(host.bypasses, {
        sendOffer: (token) => host.send(FRAME.offerBypass, id, token),
        switchOutput: () => this.#switchToBypass(),
        deliver: (bytes) => this.#deliver(bytes),
        inputReturned: () => this.acknowledge(),
        fail: (problem) => this.destroy(new Error(problem)),
      });
    // The other end can reset a stream at any time, which must not crash the process.
    this.on('error', () => undefined);
  }

  /** The memory for the bytes that have arrived, and that the reader has not taken. */
  get unreadBytes(): number {
    const heldBytes = this.#bypass?.isHolding ? this.#receivedBytes : 0;
    return this.readableLength + this.#overheadBytes + heldBytes;
  }

  get #overheadBytes(): number {
    return Math.min(this.#smallPieces, this.readableLength) * PIECE_OVERHEAD_BYTES;
  }

  /** Adds a `data` frame to `output` if the stream has data and its window allows it. */
  takeData(output: Buffer[], maxBytes: number, windowBytes: number): number {
    const chunks = this.#pending?.chunks ?? [];
    const allowed = Math.min(maxBytes, windowBytes - this.#sentBytes);
    const taken: Buffer[] = [];
    let length = 0;
    for (let chunk = chunks[0]; chunk && length < allowed; chunk = chunks[taken.length]) {
      const piece = chunk.subarray(0, allowed - length);
      // Leave the rest of a split chunk for the next frame.
      if (piece.length < chunk.length)
        chunks.splice(taken.length + 1, 0, chunk.subarray(piece.length));
      taken.push(piece);
      length += piece.length;
    }
    if (length === 0) return 0;
    chunks.splice(0, taken.length);
    output.push(encodeHeader(FRAME.data, this.id, length));
    for (const piece of taken) output.push(piece);
    this.#sentBytes += length;
    if (this.isEncrypted) this.#bypass?.count(length);
    return length;
  }

  /** Call this once the output of `takeData` is copied, so the writer may reuse its chunks. */
  dataCopied(): void {
    if (this.#pending?.chunks.length === 0) this.#takePending()?.done();
  }

  /** `isTunnelFull` means that all streams together hold more than an honest sender can cause. */
  dataReceived(piece: Buffer, isTunnelFull: boolean): void {
    this.#receivedBytes += piece.length;
    this.#smallPieces = Math.min(this.#smallPieces, this.readableLength);
    if (piece.length < PIECE_OVERHEAD_BYTES) this.#smallPieces += 1;
    const isExcessive = isTunnelFull
      ? this.#receivedBytes + this.#overheadBytes > SMALLEST_WINDOW_BYTES
      : this.#receivedBytes > limits.tunnelWindowBytes;
    if (this.#hasReceivedEnd || isExcessive) {
      this.destroy(new Error('the other end has sent more data than allowed'));
      return;
    }
    if (this.isEncrypted) this.#bypass?.count(piece.length);
    // A small unread piece would keep the whole packet in memory.
    const bytes = this.readableLength > 0 || this.#bypass?.isHolding ? Buffer.from(piece) : piece;
    this.#inOrder(() => this.#deliver(bytes) && this.acknowledge());
  }

  frameReceived({ payload, type, value }: TunnelFrame): void {
    if (type === FRAME.acknowledge) {
      this.#sentBytes = Math.max(0, this.#sentBytes - value);
      this.#host.schedule(this);
    } else if (type === FRAME.end) this.#endInput();
    else if (type === FRAME.close) this.#closeAfterReading();
    else if (type === FRAME.offerBypass) this.#bypass?.offerReceived(payload);
    else if (type === FRAME.useBypass && this.#bypass) this.#bypass.switchReceived();
    else this.#fail('the other end has reset the stream');
  }

  /** Call this when the tunnel has closed. A stream that has all its data can still be read. */
  tunnelClosed(): void {
    const problem = 'the tunnel was closed';
    this.#bypass?.tunnelClosed();
    if (this.#hasReceivedEnd) this.#closeAfterReading(new Error(problem));
    else this.#fail(problem);
  }

  /** Tells the sender what has been read, if that is a noticeable part of the window. */
  acknowledge(): void {
    if (this.#isReaderBehind || this.#bypass?.isHolding) return;
    if (this.#receivedBytes < this.#host.streamWindowBytes / 4) return;
    this.#host.send(FRAME.acknowledge, this.id, this.#receivedBytes);
    this.#receivedBytes = 0;
  }

  override _read(): void {
    this.#isReaderBehind = false;
    this.acknowledge();
    this.#bypass?.resume();
  }

  override _writev(pieces: { chunk: Buffer }[], done: PendingWrite['done']): void {
    const chunks = pieces.map(({ chunk }) => chunk).filter(({ length }) => length > 0);
    if (this.#isOrphaned || chunks.length === 0) done();
    else this.#write({ chunks, done });
  }

  override _final(done: () => void): void {
    const sendEnd = (): void => {
      if (!this.#isOrphaned && !this.destroyed) this.#host.send(FRAME.end, this.id);
      this.#hasSentEnd = true;
      this.#closeIfDone();
      done();
    };
    if (this.#bypass) this.#bypass.endOutput(sendEnd);
    else sendEnd();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    const isFinished = this.#isOrphaned || (this.#hasSentEnd && this.#hasReceivedEnd);
    const isComplete = error === null && this.writableLength === 0;
    if (!isFinished) this.#host.send(isComplete ? FRAME.close : FRAME.reset, this.id);
    this.#takePending()?.done(error ?? new Error('the stream was closed'));
    this.#bypass?.close();
    this.#host.forget(this);
    done(error);
  }

  #write(write: PendingWrite): void {
    const socket = this.#bypass?.output;
    if (!socket) {
      this.#pending = write;
      this.#host.schedule(this);
      return;
    }
    const { chunks, done } = write;
    socket.cork();
    for (const chunk of chunks.slice(0, -1)) socket.write(chunk);
    // After an error, the socket closes, and one of the two ends fails the stream.
    socket.write(chunks.at(-1) ?? '', (error) => error || done());
    socket.uncork();
  }

  #takePending(): PendingWrite | null {
    const pending = this.#pending;
    this.#pending = null;
    return pending;
  }

  #switchToBypass(): void {
    this.#host.send(FRAME.useBypass, this.id);
    const pending = this.#takePending();
    if (pending) this.#write(pending);
  }

  #inOrder(handle: () => void): void {
    if (this.#bypass) this.#bypass.inOrder(handle);
    else handle();
  }

  #deliver(bytes: Buffer): boolean {
    if (this.#hasPushedEnd) return true;
    this.#isReaderBehind = !this.push(bytes);
    return !this.#isReaderBehind;
  }

  #endInput(): void {
    if (this.#hasReceivedEnd) return;
    this.#hasReceivedEnd = true;
    this.#inOrder(() => {
      this.#hasPushedEnd = true;
      this.push(null);
      this.#closeIfDone();
    });
  }

  /** Lets a stream close that has ended in both directions, even if it has no reader. */
  #closeIfDone(): void {
    if (this.#hasPushedEnd && (this.#hasSentEnd || this.#isOrphaned)) this.read(0);
  }

  /** Unless the writer has finished, the stream closes prematurely, with `error` if given. */
  #closeAfterReading(error?: Error): void {
    if (this.#isOrphaned) return;
    this.#isOrphaned = true;
    if (!this.#hasSentEnd) {
      if (this.readableEnded) this.destroy(error);
      else this.once('end', () => this.destroy(error));
    }
    // The writer must not wait for a window that never opens.
    this.#takePending()?.done();
    this.#endInput();
    this.#closeIfDone();
  }

  #fail(problem: string): void {
    this.#isOrphaned = true;
    this.destroy(new Error(problem));
  }
}
