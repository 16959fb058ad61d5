/** Local ports of commands. Other machines must not get what only the user's token may reach. */
import { once } from 'node:events';
import type { Server } from 'node:net';
import { listenError } from '../core/model/listen-error.ts';
import { HintedError } from './hinted-error.ts';

export const LOOPBACK = '127.0.0.1';

/** Resolves to the port. `port` 0: any free port. */
export async function listenOnLoopback(server: Server, port: number): Promise<number> {
  await once(server.listen(port, LOOPBACK), 'listening').catch((error: Error) => {
    const { code } = listenError('', error);
    const hint = 'Choose another local port. Ports below 1024 need root.';
    throw new HintedError(code, `${LOOPBACK}:${port}`, [], hint);
  });
  const address = server.address();
  return typeof address === 'object' && address ? address.port : port;
}
