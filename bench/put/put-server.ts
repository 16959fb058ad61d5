/** The port where a replica accepts values from clients, with the same call as etcd. */
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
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
import { decodePut, EMPTY_RESPONSE, GRPC_OK, GRPC_UNAVAILABLE, type Put } from './put-message.ts';

/** Calls `reply` with true when the value is committed, or with false to refuse it. */
export type PutHandler = (put: Put, reply: (isDone: boolean) => void) => void;

/** RFC 7541, appendix A: entry 8 (:status 200) with its value; 31 only as a name. */
const HEADERS = Buffer.concat([Buffer.from([0x88]), fieldWithIndexedName(31, 'application/grpc')]);
const DONE = fieldWithName('grpc-status', GRPC_OK);
const REFUSED = Buffer.concat([HEADERS, fieldWithName('grpc-status', GRPC_UNAVAILABLE)]);

export class PutServer {
  readonly #server: Server;

  constructor(handler: PutHandler) {
    this.#server = createServer({ noDelay: true }, (socket) => serve(socket, handler));
  }

  async listen(port: number): Promise<void> {
    this.#server.listen(port, '127.0.0.1');
    await once(this.#server, 'listening');
  }
}

function serve(socket: Socket, handler: PutHandler): void {
  const reader = new FrameReader();
  let prefaceBytesLeft = PREFACE.length;
  socket.on('error', () => undefined);
  socket.write(FIRST_FRAMES);
  socket.on('data', (chunk: Buffer) => {
    const skipped = Math.min(prefaceBytesLeft, chunk.length);
    prefaceBytesLeft -= skipped;
    for (const each of reader.read(chunk.subarray(skipped))) receive(socket, each, handler);
  });
}

function receive(socket: Socket, received: Frame, handler: PutHandler): void {
  const { type, flags, stream, payload } = received;
  const acknowledgement = acknowledgementOf(received);
  if (acknowledgement) socket.write(acknowledgement);
  if (type !== FRAME.data || (flags & END_STREAM) === 0) return;
  const put = decodePut(payload);
  if (put === null) socket.destroy();
  else
    handler(put, (isDone) => {
      if (socket.destroyed) return;
      socket.write(
        isDone
          ? Buffer.concat([
              encodeHeaders(stream, HEADERS),
              encodeFrame(FRAME.data, 0, stream, EMPTY_RESPONSE),
              encodeHeaders(stream, DONE, END_STREAM),
            ])
          : encodeHeaders(stream, REFUSED, END_STREAM),
      );
    });
}
