/**
 * UDP datagrams as a stream (ADR 0040). Each datagram is prefixed with its length in two bytes. One
 * stream carries the datagrams between one client and the program.
 */
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { Duplex } from 'node:stream';
import { limits } from '../../core/base/limits/limits.ts';
import { listenError } from '../../core/model/listen-error.ts';

const LENGTH_BYTES = 2;

/** Data written to this stream is sent as datagrams, and received datagrams can be read from it. */
class DatagramStream extends Duplex {
  readonly #send: (datagram: Uint8Array) => void;
  #incomplete: Buffer = Buffer.alloc(0);
  #idle: NodeJS.Timeout;

  constructor(send: (datagram: Uint8Array) => void) {
    super({ allowHalfOpen: false });
    this.#send = send;
    // UDP has no close, so the stream ends when it has been idle.
    this.#idle = setTimeout(() => this.destroy(), limits.datagramIdleMs).unref();
  }

  /** Queues a received datagram for reading. Drops it if the queue is full, as a router would. */
  received(datagram: Uint8Array): void {
    this.#idle.refresh();
    if (this.readableLength > limits.datagramQueueBytes || this.destroyed) return;
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt16BE(datagram.length);
    this.push(Buffer.concat([length, datagram]));
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#idle.refresh();
    let rest = this.#incomplete.length === 0 ? chunk : Buffer.concat([this.#incomplete, chunk]);
    while (rest.length >= LENGTH_BYTES) {
      const end = LENGTH_BYTES + rest.readUInt16BE();
      if (rest.length < end) break;
      this.#send(rest.subarray(LENGTH_BYTES, end));
      rest = rest.subarray(end);
    }
    this.#incomplete = rest;
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearTimeout(this.#idle);
    done(error);
  }
}

/** Opens a datagram stream to a program on this machine. */
export function dialUdp(port: number): Duplex {
  // Bind to loopback, or other machines could send datagrams that look like the program's
  // responses.
  const socket = createSocket('udp4').bind(0, '127.0.0.1');
  const stream = new DatagramStream((datagram) => socket.send(datagram, port, '127.0.0.1'));
  socket.on('message', (datagram) => stream.received(datagram));
  socket.on('error', () => stream.destroy()); // nothing listens there
  stream.once('close', () => socket.close());
  return stream;
}

/**
 * Listens on a UDP port, and calls `accept` with a stream for each new client. Rejects with
 * `port_in_use`.
 */
export async function listenToDatagrams(
  { host, port }: { readonly host: string; readonly port: number },
  accept: (stream: Duplex, client: RemoteInfo) => void,
): Promise<{ close(): void }> {
  const socket = createSocket('udp4');
  const clients = new Map<string, DatagramStream>();
  socket.on('message', (datagram, client) => {
    if (client.port === 0) return; // an answer to this port would throw
    const stream = clients.get(keyOf(client)) ?? open(socket, clients, client, accept);
    stream?.received(datagram);
  });
  socket.bind(port, host);
  await once(socket, 'listening').catch((cause) => {
    throw listenError(`cannot listen on port ${port}`, cause);
  });
  socket.on('error', () => undefined); // a client has gone
  return {
    close: () => {
      for (const stream of clients.values()) stream.destroy();
      socket.close();
    },
  };
}

/** Creates the stream for a new client. Returns null if there are too many clients. */
function open(
  socket: Socket,
  clients: Map<string, DatagramStream>,
  client: RemoteInfo,
  accept: (stream: Duplex, client: RemoteInfo) => void,
): DatagramStream | null {
  if (clients.size >= limits.datagramClients) return null;
  const { address, port } = client;
  const stream = new DatagramStream((datagram) => socket.send(datagram, port, address));
  clients.set(keyOf(client), stream);
  stream.once('close', () => clients.delete(keyOf(client)));
  accept(stream, client);
  return stream;
}

function keyOf({ address, port }: RemoteInfo): string {
  return `${address}:${port}`;
}
