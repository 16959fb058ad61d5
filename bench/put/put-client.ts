/**
 * A client that puts values on one server over gRPC. It has one connection, and opens a new one
 * after a failure.
 */
import { connect, type Socket } from 'node:net';
import {
  acknowledgementOf,
  END_STREAM,
  encodeFrame,
  encodeHeaders,
  FIRST_FRAMES,
  FRAME,
  type Frame,
  FrameReader,
  fieldWithIndexedName,
  fieldWithName,
  PREFACE,
} from './http2-frames.ts';
import { encodePut, PUT_PATH, type Put } from './put-message.ts';

/** RFC 7541, appendix A: entries 3 and 6 with their values; 4, 1 and 31 only as names. */
const HEADERS = Buffer.concat([
  Buffer.from([0x83, 0x86]), // :method POST, :scheme http
  fieldWithIndexedName(4, PUT_PATH),
  fieldWithIndexedName(1, 'localhost'),
  fieldWithIndexedName(31, 'application/grpc'),
  fieldWithName('te', 'trailers'),
]);

interface PendingPut {
  readonly resolve: (isDone: boolean) => void;
  /** A server that refuses a call sends only headers. */
  hasMessage: boolean;
}

export class PutClient {
  readonly #port: number;
  #socket: Socket | null = null;
  readonly #calls = new Map<number, PendingPut>();
  #nextStream = 1;

  constructor(port: number) {
    this.#port = port;
  }

  /** Resolves with true if the server accepted the value. There is no timeout. */
  put(put: Put): Promise<boolean> {
    const socket = this.#socket ?? this.#open();
    const stream = this.#nextStream;
    this.#nextStream += 2;
    return new Promise((resolve) => {
      this.#calls.set(stream, { resolve, hasMessage: false });
      socket.write(
        Buffer.concat([
          encodeHeaders(stream, HEADERS),
          encodeFrame(FRAME.data, END_STREAM, stream, encodePut(put)),
        ]),
      );
    });
  }

  /** Cancels all calls. */
  close(): void {
    this.#socket?.destroy();
    this.#disconnected();
  }

  #open(): Socket {
    const socket = connect({ port: this.#port, host: '127.0.0.1', noDelay: true });
    const reader = new FrameReader();
    this.#socket = socket;
    this.#nextStream = 1;
    socket.write(Buffer.concat([PREFACE, FIRST_FRAMES]));
    socket.on('data', (chunk: Buffer) => {
      for (const each of reader.read(chunk)) this.#received(socket, each);
    });
    socket.on('error', () => undefined); // `close` follows
    socket.on('close', () => {
      if (this.#socket === socket) this.#disconnected();
    });
    return socket;
  }

  #received(socket: Socket, received: Frame): void {
    const { type, flags, stream, payload } = received;
    const acknowledgement = acknowledgementOf(received);
    if (acknowledgement) socket.write(acknowledgement);
    if (type === FRAME.goAway) socket.destroy();
    const call = this.#calls.get(stream);
    if (!call) return;
    if (type === FRAME.data && payload.length > 0) call.hasMessage = true;
    const hasEnded =
      type === FRAME.reset ||
      ((flags & END_STREAM) !== 0 && (type === FRAME.data || type === FRAME.headers));
    if (!hasEnded) return;
    this.#calls.delete(stream);
    call.resolve(call.hasMessage && type !== FRAME.reset);
  }

  #disconnected(): void {
    this.#socket = null;
    const calls = [...this.#calls.values()];
    this.#calls.clear();
    for (const { resolve } of calls) resolve(false);
  }
}
