/**
 * Reserves TCP ports on loopback, between the fixed ports of test/compose and the kernel's
 * ephemeral port range, which starts at 32768.
 */
import { once } from 'node:events';
import { createServer, type ListenOptions, type Server } from 'node:net';

const FIRST = 19_000;
const COUNT = 13_000;

/** No other test gets the port until this process exits, even while nothing listens on it. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = FIRST + Math.floor(Math.random() * COUNT);
    // An abstract socket is a lock between processes that the kernel releases at their exit.
    const reservation = await tryListen({ path: `\0tendril-test-port-${port}` });
    const probe = reservation && (await tryListen({ host: '127.0.0.1', port }));
    reservation?.unref();
    probe?.close();
    if (probe) return port;
  }
}

async function tryListen(options: ListenOptions): Promise<Server | null> {
  const server = createServer().listen(options);
  try {
    await once(server, 'listening');
    return server;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return null;
    throw error;
  }
}
