/**
 * A byte stream over a WebSocket that coalesces pending writes. The MQTT codec writes each packet
 * in about six pieces, each of which would become a frame and a TLS record. Coalescing reduces an
 * 85-byte heartbeat from 356 to 168 bytes on the wire.
 */
import type { Duplex, DuplexOptions } from 'node:stream';
import { createWebSocketStream, WebSocket } from 'ws';

/**
 * The other end sees no data until a message is complete, and closes a link that seems silent for
 * a few seconds. This is the size of a TLS record, so smaller messages would arrive no sooner.
 */
const MESSAGE_BYTES = 16 * 1024;

export function streamOf(webSocket: WebSocket, options?: DuplexOptions): Duplex {
  const send = (bytes: Buffer, done: (error?: Error) => void): void => {
    if (webSocket.readyState === WebSocket.CONNECTING)
      webSocket.once('open', () => send(bytes, done));
    else if (bytes.length <= MESSAGE_BYTES) webSocket.send(bytes, done);
    else
      webSocket.send(bytes.subarray(0, MESSAGE_BYTES), (error) =>
        error ? done(error) : send(bytes.subarray(MESSAGE_BYTES), done),
      );
  };
  return createWebSocketStream(webSocket, {
    ...options,
    decodeStrings: true,
    writev: (pieces, done) =>
      send(Buffer.concat(pieces.map(({ chunk }: { chunk: Buffer }) => chunk)), done),
  });
}
