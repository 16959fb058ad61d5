/** Sets `SO_LINGER`, which Node does not offer, through koffi. */
import type { Socket } from 'node:net';
import koffi from 'koffi';
import { descriptorOf } from '../../io/internals/descriptor.ts';

const setsockopt = koffi.load(null).func('int setsockopt(int, int, int, const void *, uint32_t)');
const [SOL_SOCKET, SO_LINGER] = [1, 13];

/**
 * Until the socket's output is complete, makes the kernel reset the connection if this process
 * dies. By default it would send a FIN, and the peer would take a part of the data for all of it.
 */
export function resetOnCrash(socket: Socket): void {
  if (socket.writableEnded) return;
  setLinger(socket, true);
  // A normal close must still deliver what the kernel has queued. This listener runs before the
  // one that closes the socket.
  socket.prependOnceListener('finish', () => closeNormally(socket));
}

/** Undoes `resetOnCrash`. Call this once the kernel has all of the socket's output. */
export function closeNormally(socket: Socket): void {
  setLinger(socket, false);
}

function setLinger(socket: Socket, resets: boolean): void {
  const file = descriptorOf(socket);
  if (file >= 0) setsockopt(file, SOL_SOCKET, SO_LINGER, Int32Array.of(Number(resets), 0), 8);
}
