/** The users who send UDP datagrams to the instances of this node (ADR 0047). */
import { limits } from '../../../core/base/limits/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ListeningProcess } from '../../../ports/runtime.ts';
import type { DatagramWatch, UserSockets } from '../../../ports/user-sockets.ts';

/** UDP has no connections, so a sender counts as connected for this long after a datagram. */
const SESSION_MS = 5_000;

export interface DatagramUsersComponents {
  readonly clock: Clock;
  readonly loadUserSockets: () => Promise<Pick<UserSockets, 'watchDatagrams'>>;
}

interface WatchedPorts {
  readonly pid: number;
  readonly watches: DatagramWatch[];
  /** When each address last sent a datagram. */
  readonly senders: Map<string, number>;
}

export class DatagramUsers {
  readonly #components: DatagramUsersComponents;
  readonly #watched = new Map<string, WatchedPorts>();

  constructor(components: DatagramUsersComponents) {
    this.#components = components;
  }

  /** Returns the recent senders. Rejects if this machine cannot observe datagrams. */
  async read(id: string, found: ListeningProcess): Promise<readonly string[]> {
    const known = this.#watched.get(id);
    const { senders, watches } = known?.pid === found.pid ? known : await this.#watch(id, found);
    const nowMs = this.#components.clock.elapsedMs();
    for (const [address, atMs] of senders) if (nowMs - atMs >= SESSION_MS) senders.delete(address);
    for (const address of watches.flatMap((watch) => watch.takeSenders()))
      if (senders.has(address) || senders.size < limits.measuredUsers) senders.set(address, nowMs);
    return [...senders.keys()];
  }

  keepOnly(ids: ReadonlySet<string>): void {
    for (const id of this.#watched.keys()) if (!ids.has(id)) this.#unwatch(id);
  }

  async #watch(id: string, found: ListeningProcess): Promise<WatchedPorts> {
    this.#unwatch(id);
    const sockets = await this.#components.loadUserSockets();
    const watched: WatchedPorts = { pid: found.pid, watches: [], senders: new Map() };
    this.#watched.set(id, watched);
    try {
      // Behind docker-proxy, only the published port shows the addresses of the users.
      for (const ports of found.proxy ? [found, found.proxy] : [found])
        watched.watches.push(sockets.watchDatagrams(ports));
    } catch (error) {
      this.#unwatch(id);
      throw error;
    }
    return watched;
  }

  #unwatch(id: string): void {
    for (const watch of this.#watched.get(id)?.watches ?? []) watch.close();
    this.#watched.delete(id);
  }
}
