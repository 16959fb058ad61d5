/**
 * Finds out whether a guest listens. QEMU accepts every connection to a forwarded port, and then
 * opens a second one to the guest. So a check connects, and asks QEMU about the second connection.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { sleep } from '../../../async/sleep.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { QmpClient } from './qmp.ts';

/** A guest without a network does not refuse connections. After this time its port is closed. */
const ANSWER_MS = 500;
const POLL_MS = 10;

export async function isGuestListening(
  clock: Clock,
  qmp: QmpClient,
  hostPort: number,
): Promise<boolean> {
  // A half-open connection stays in the table of QEMU, also if the guest closes it at once.
  const socket = connect({ host: '127.0.0.1', port: hostPort, allowHalfOpen: true });
  let isRefused = false;
  socket.on('error', () => undefined).resume();
  socket.on('end', () => {
    isRefused = true;
  });
  try {
    const endMs = clock.elapsedMs() + ANSWER_MS;
    await once(socket, 'connect', { signal: AbortSignal.timeout(ANSWER_MS) });
    for (;;) {
      const isLast = isRefused || clock.elapsedMs() >= endMs;
      const table = await qmp.execute('human-monitor-command', { 'command-line': 'info usernet' });
      if (hasAccepted(String(table), hostPort)) return true;
      if (isLast) return false;
      await sleep(clock, POLL_MS);
    }
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

/** A row is `TCP[ESTABLISHED] 14 127.0.0.1 31234 10.0.2.15 80 0 0`, with the port of the node. */
function hasAccepted(table: string, hostPort: number): boolean {
  const rows = table.matchAll(/TCP\[(?:ESTABLISHED|CLOSE_WAIT)\] +\d+ +\S+ +(\d+) /g);
  return [...rows].some(([, port]) => Number(port) === hostPort);
}
