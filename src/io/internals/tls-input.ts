/**
 * Intercepts the encrypted bytes that a TLS socket receives, until the handshake has been screened
 * (ADR 0020). This relies on internals of Node, as they are in Node 26.
 */
import { readSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { FairQueue } from '../../async/fair-queue.ts';
import { machineOf } from '../../core/base/fair-limit.ts';
import { systemCode } from '../system-code.ts';

export interface TlsInput {
  /** Hands bytes to OpenSSL, which processes them before this returns. */
  pass(bytes: Buffer): void;
  /** Lets all later bytes go straight to OpenSSL. */
  release(): void;
}

interface Interceptor {
  /** If it throws, the socket is destroyed with the error. */
  receive(bytes: Buffer): void;
}

interface TcpHandle {
  readonly fd: number;
  reading: boolean;
  readStart(): void;
  readStop(): void;
}

/** Stands for a stream that is not a socket, such as a relayed one or the tunnel of a proxy. */
interface StreamHandle {
  readBuffer(bytes: Buffer): void;
}

interface InternalSocket extends TLSSocket {
  readonly _handle: { readonly _parent: TcpHandle | StreamHandle; receive(bytes: Buffer): void };
}

const READ_BUFFER = Buffer.allocUnsafe(16 * 1024);
const USUAL_HANDSHAKE_BYTES = 4 * 1024;

/** Long chains are slow to parse, so the addresses that send them take turns. */
const largeHandshakes = new FairQueue({ schedule: setImmediate });

/**
 * `stream` is what `socket` wraps, if anything. Two cases cannot be intercepted: a socket on
 * Windows, and TLS directly inside TLS, which only replicas use among themselves.
 */
export function interceptTlsInput(
  socket: TLSSocket,
  stream: Duplex | undefined,
  createInterceptor: (input: TlsInput) => Interceptor,
): void {
  if (stream instanceof TLSSocket || process.platform === 'win32') return;
  const start = () => {
    if (socket.destroyed) return;
    const handle = (socket as InternalSocket)._handle;
    const source = handle._parent;
    const receive = (bytes: Buffer) => {
      try {
        interceptor.receive(bytes);
      } catch (error) {
        socket.destroy(error as Error);
      }
    };
    const interceptor = createInterceptor({
      pass: (bytes) => socket.destroyed || handle.receive(bytes),
      release:
        'readBuffer' in source
          ? divertStream(source, receive)
          : pollSocket({ socket, stream, tcp: source }, receive),
    });
  };
  // Node replaces the handle for each address that it tries.
  if (socket.connecting) socket.prependOnceListener('connect', start);
  else start();
}

function divertStream(handle: StreamHandle, receive: Interceptor['receive']): TlsInput['release'] {
  const { readBuffer } = handle;
  handle.readBuffer = receive;
  return () => {
    handle.readBuffer = readBuffer;
  };
}

/**
 * Polls, because Node reports no readiness for a socket that it does not read. The intervals grow
 * with the wait, so a peer that stalls causes about 100 attempts until the handshake times out.
 */
function pollSocket(
  { socket, stream, tcp }: { socket: TLSSocket; stream: Duplex | undefined; tcp: TcpHandle },
  receive: Interceptor['receive'],
): TlsInput['release'] {
  const buffered: Buffer[] = [];
  while (stream?.readableLength) buffered.push(stream.read());
  tcp.readStop();
  tcp.reading = true; // otherwise Node would start reading again
  const startedMs = performance.now();
  let [isReleased, totalBytes] = [false, 0];
  let timer: NodeJS.Timeout | undefined;
  const cancel = () => clearTimeout(timer);
  const release = () => {
    isReleased = true;
    socket.off('close', cancel);
    tcp.readStart();
  };
  const deliver = (bytes: Buffer) => {
    receive(bytes);
    process.nextTick(poll);
  };
  const poll = () => {
    if (isReleased || socket.destroyed || tcp.fd < 0) return;
    try {
      if (buffered.length === 0)
        buffered.push(READ_BUFFER.subarray(0, readSync(tcp.fd, READ_BUFFER)));
      const bytes = Buffer.concat(buffered.splice(0));
      totalBytes += bytes.length;
      // Node then reports the end of the connection in its usual way.
      if (bytes.length === 0) release();
      else if (totalBytes <= USUAL_HANDSHAKE_BYTES) deliver(bytes);
      else void largeHandshakes.run(() => deliver(bytes), machineOf(socket.remoteAddress ?? ''));
    } catch (error) {
      if (systemCode(error) !== 'EAGAIN') socket.destroy(error as Error);
      else timer = setTimeout(poll, 1 + (performance.now() - startedMs) / 16);
    }
  };
  socket.once('close', cancel);
  process.nextTick(poll);
  return release;
}
