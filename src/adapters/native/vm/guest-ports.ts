/**
 * Checks whether a guest is listening. QEMU accepts every connection to a forwarded port and then
 * opens a second one to the guest, so a check connects and asks QEMU about that second connection.
 */
import { sleep } from '../../../async/sleep.ts';
import { dial } from '../../../io/dial.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { QmpClient } from './qmp.ts';

/**
 * A guest without a network does not refuse connections, so its port counts as closed after this
 * timeout.
 */
const RESPONSE_MS = 500;
const POLL_MS = 10;

export async function isGuestListening(
  clock: Clock,
  qmp: QmpClient,
  hostPort: number,
): Promise<boolean> {
  const earlier = await listAccepted(qmp, hostPort);
  // A half-open connection stays in QEMU's table even if the guest closes it immediately.
  const socket = dial({ host: '127.0.0.1', port: hostPort, allowHalfOpen: true });
  let isClosed = false;
  const noteClosed = () => {
    isClosed = true;
  };
  socket.on('error', noteClosed).on('end', noteClosed).resume();
  try {
    const endMs = clock.elapsedMs() + RESPONSE_MS;
    for (;;) {
      const [wasClosed, isLate] = [isClosed, clock.elapsedMs() >= endMs];
      const accepted = await listAccepted(qmp, hostPort);
      if (accepted.some((descriptor) => !earlier.includes(descriptor))) return true;
      if (wasClosed) return false;
      // At the timeout, count any accepted connection, because ours may have reused the descriptor
      // of an earlier one and so not look new.
      if (isLate) return accepted.length > 0;
      await sleep(clock, POLL_MS);
    }
  } finally {
    socket.destroy();
  }
}

/**
 * The descriptors of the connections that the guest has accepted. A row of the table has the state,
 * the descriptor and both ends: `TCP[ESTABLISHED] 14 127.0.0.1 31234 10.0.2.15 80 0 0`.
 */
async function listAccepted(qmp: QmpClient, hostPort: number): Promise<readonly string[]> {
  const table = await qmp.execute('human-monitor-command', { 'command-line': 'info usernet' });
  const rows = String(table).matchAll(/TCP\[(?:ESTABLISHED|CLOSE_WAIT)\] +(\d+) +\S+ +(\d+) /g);
  return [...rows].flatMap(([, descriptor = '', port]) =>
    Number(port) === hostPort ? descriptor : [],
  );
}
