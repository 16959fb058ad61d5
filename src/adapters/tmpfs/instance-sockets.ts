/**
 * Keeps the sockets of instances at
 *
 *   /run/tendril/sockets/NODE/HASH/socket/tendril.sock
 *
 * HASH stands in for the instance's id, because a socket path is limited to 108 bytes (unix(7)).
 * The instance may enter the folder HASH, so it needs no permissions on the socket itself.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { limits } from '../../core/base/limits/limits.ts';
import type { FileOwner } from '../../ports/secret-files.ts';
import {
  createHome,
  makeFolder,
  memoryFolders,
  removeFolders,
} from '../shared/linux/memory-folders.ts';

const SOCKET_NAME = 'tendril.sock';

export interface InstanceSocket {
  /** The folder that contains only the socket. Only this program's user can enter it. */
  readonly folder: string;
  readonly name: string;
  /** Lets another user enter the folder. */
  allow(owner: FileOwner): void;
}

export class InstanceSockets {
  readonly #node: string;
  readonly #candidates: readonly string[];
  readonly #servers = new Map<string, Server>();

  /** `node` keeps the folders of several nodes on one machine separate. */
  constructor(node: string, candidates = memoryFolders('sockets')) {
    this.#node = node;
    this.#candidates = candidates;
  }

  /**
   * Listens on the instance's socket. Its folder stays the same for as long as the instance exists,
   * even across restarts of tendril. Rejects with `node_unsuitable` if the machine has no suitable
   * location.
   */
  async open(instance: string, accept: (connection: Duplex) => void): Promise<InstanceSocket> {
    const guarded = join(createHome(this.#candidates, this.#node), hashOf(instance));
    const folder = join(guarded, 'socket');
    if (!this.#servers.has(instance)) {
      makeFolder(folder, null, 0o711);
      this.#servers.set(instance, await listen(join(folder, SOCKET_NAME), accept));
    }
    return { folder, name: SOCKET_NAME, allow: (owner) => makeFolder(guarded, owner, 0o710) };
  }

  /** Removes the socket folders of all instances except those in `instances`. */
  keepOnly(instances: ReadonlySet<string>): void {
    const kept = new Set([...instances].map(hashOf));
    removeFolders(this.#candidates, this.#node, (hash) => !kept.has(hash));
  }

  remove(instance: string): void {
    this.#servers.get(instance)?.close();
    if (this.#servers.delete(instance))
      removeFolders(this.#candidates, this.#node, (hash) => hash === hashOf(instance));
  }

  /** Stops listening, but leaves the folders in place. */
  close(): void {
    for (const server of this.#servers.values()) server.close();
  }
}

async function listen(path: string, accept: (connection: Duplex) => void): Promise<Server> {
  rmSync(path, { force: true }); // of an earlier process
  const server = createServer({ allowHalfOpen: true }, accept);
  server.maxConnections = limits.objectConnections;
  server.listen(path);
  await once(server, 'listening');
  server.on('error', () => undefined); // such as too many open files; the next may have more luck
  chmodSync(path, 0o666);
  return server;
}

function hashOf(instance: string): string {
  return createHash('sha256').update(instance).digest('hex').slice(0, 16);
}
