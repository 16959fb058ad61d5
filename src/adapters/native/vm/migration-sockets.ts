/**
 * The Unix sockets over which QEMU sends and receives a machine. Only QEMU's user can access them.
 */
import { once } from 'node:events';
import { chmodSync, chownSync, closeSync, openSync, rmSync, statSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { dial } from '../../../io/dial.ts';
import type { InstanceFolders } from '../../shared/supervisor/instance.ts';
import { openSocket } from './qmp.ts';

const CONNECT_MS = 10_000;

/** Connects to a socket on which QEMU listens. */
export async function connectToQemu({ work }: InstanceFolders, name: string): Promise<Socket> {
  const file = openSocket(join(work, name));
  try {
    const socket = dial({ path: `/proc/self/fd/${file}`, allowHalfOpen: true });
    await once(socket, 'connect');
    return socket;
  } finally {
    closeSync(file);
  }
}

/**
 * Accepts one connection from QEMU. `ask` receives the socket path and makes QEMU connect to it.
 * The socket is kept outside the working folder, because there the instance could replace it with a
 * link.
 */
export async function acceptFromQemu(
  { own, work }: InstanceFolders,
  name: string,
  accept: (socket: Socket) => void,
  ask: (path: string) => Promise<unknown>,
): Promise<void> {
  const folder = openSync(own, 'r');
  const path = `/proc/self/fd/${folder}/${name}`; // short enough, wherever the data directory is
  const server = createServer({ allowHalfOpen: true }).once('connection', accept);
  server.maxConnections = 1; // others would stay open, and use up the descriptors of tendril
  try {
    rmSync(path, { force: true });
    await once(server.listen(path), 'listening');
    chownSync(path, process.getuid?.() ?? 0, statSync(work).gid);
    chmodSync(path, statSync(work).uid === process.getuid?.() ? 0o600 : 0o660);
    const connected = once(server, 'connection', { signal: AbortSignal.timeout(CONNECT_MS) });
    await Promise.all([connected, ask(`../${name}`)]);
  } finally {
    server.close();
    closeSync(folder);
  }
}
