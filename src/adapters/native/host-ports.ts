/**
 * Finds free ports with the help of the kernel. Each port stays reserved for a while, because the
 * instance has yet to bind it.
 */
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';
import { RingBuffer } from '../../core/base/collections/ring-buffer.ts';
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
    socket.once('error', () => resolve(null));
    socket.bind(wanted, () => {
      const { port } = socket.address();
      socket.close(() => resolve(port));
    });
  });
}
