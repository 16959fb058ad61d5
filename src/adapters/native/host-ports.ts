/**
 * Finds free ports with the help of the kernel. Each port stays reserved for a while, because the
 * instance has yet to bind it.
 */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { RingBuffer } from '../../core/base/collections/ring-buffer.ts';
import { systemCode } from '../../io/system-code.ts';
import type { HostPorts } from '../../ports/host-ports.ts';

const REMEMBERED = 256;
const ATTEMPTS = 50;

export class OsHostPorts implements HostPorts {
  readonly #recent = new RingBuffer<number>(REMEMBERED);

  async pick(protocol: 'tcp' | 'udp', preferred?: number): Promise<number> {
    const listenOn = protocol === 'tcp' ? listenTcp : listenUdp;
    if (preferred !== undefined && (await listenOn(preferred)) !== null) return preferred;
    let port = 0;
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      port = (await listenOn(0)) ?? 0;
      if (port !== 0 && !this.#recent.all().includes(port)) break;
    }
    this.#recent.push(port);
    return port;
  }

  async isBound(protocol: 'tcp' | 'udp', port: number, on: 'loopback' | 'all'): Promise<boolean> {
    const host = on === 'loopback' ? '127.0.0.1' : undefined;
    // Node sets SO_REUSEADDR, so connections in TIME_WAIT do not count.
    if (protocol === 'tcp') return isRefused(createServer().listen({ host, port }));
    // The programs of a machine share ports such as that of mDNS.
    if (host) return isRefused(createSocket({ type: 'udp4', reuseAddr: true }).bind(port, host));
    return (
      (await isRefused(createSocket('udp4').bind(port))) ||
      (await isRefused(createSocket('udp6').bind(port)))
    );
  }
}

/** Waits for the outcome of a trial bind, and closes the socket. */
async function isRefused(socket: Server | Socket): Promise<boolean> {
  try {
    await once(socket, 'listening');
    return false;
  } catch (error) {
    return systemCode(error) === 'EADDRINUSE';
  } finally {
    socket.close();
  }
}

/**
 * Binds the port briefly and returns it, or null if it is in use. For 0, the kernel chooses a port.
 */
function listenTcp(wanted: number): Promise<number | null> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(null));
    server.listen(wanted, () => {
      const address = server.address();
      server.close(() =>
        resolve(typeof address === 'object' && address !== null ? address.port : null),
      );
    });
  });
}

function listenUdp(wanted: number): Promise<number | null> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4');
    socket.once('error', () => socket.close(() => resolve(null)));
    socket.bind(wanted, () => {
      const { port } = socket.address();
      socket.close(() => resolve(port));
    });
  });
}
