/**
 * Finds free ports with the help of the kernel. Each port stays reserved for a while, because the
 * instance has yet to bind it.
 */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { RingBuffer } from '../../core/base/collections/ring-buffer.ts';
import { systemCode } from '../../io/system-code.ts';
import type { HostPorts } from '../../ports/host-ports.ts';

const REMEMBERED = 256;
const ATTEMPTS = 50;
/** The local port, an unspecified remote address, and the state LISTEN. */
const LISTENING_SOCKET = /:([0-9A-F]{4}) 0{8,32}:0000 0A /g;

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
    if (protocol === 'tcp')
      return (await isRefused(createServer().listen({ host, port }))) && (await hasListener(port));
    // The programs of a machine share ports such as that of mDNS.
    if (host) return isRefused(createSocket({ type: 'udp4', reuseAddr: true }).bind(port, host));
    return (
      (await isRefused(createSocket('udp4').bind(port))) ||
      (await isRefused(createSocket('udp6').bind(port)))
    );
  }
}

/**
 * A bind also fails for a minute after a program without SO_REUSEADDR has exited, because its
 * connections stay in TIME_WAIT. That must not delay its restart. See proc(5) for the format.
 */
async function hasListener(port: number): Promise<boolean> {
  const [ipv4, ipv6] = await Promise.all(
    ['tcp', 'tcp6'].map((name) => readFile(`/proc/net/${name}`, 'utf8').catch(() => null)),
  );
  if (ipv4 === null) return true;
  return [...`${ipv4}${ipv6}`.matchAll(LISTENING_SOCKET)].some(
    ([, hex]) => Number(`0x${hex}`) === port,
  );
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
