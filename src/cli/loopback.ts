/**
 * Local ports that commands open. They listen on loopback, so that other machines cannot reach what
 * requires the user's token.
 */
import { once } from 'node:events';
import type { Server } from 'node:net';
import { listenError } from '../core/model/listen-error.ts';
import { HintedError } from './hinted-error.ts';

export const LOOPBACK = '127.0.0.1';

/** Starts listening on loopback, and resolves to the port. Port 0 selects any free port. */
export async function listenOnLoopback(server: Server, port: number): Promise<number> {
  await once(server.listen(port, LOOPBACK), 'listening').catch((error: Error) => {
    const { code } = listenError('', error);
    const hint = 'Choose another local port. Ports below 1024 need root.';
    throw new HintedError(code, `${LOOPBACK}:${port}`, [], hint);
  });
  const address = server.address();
  return typeof address === 'object' && address ? address.port : port;
}
