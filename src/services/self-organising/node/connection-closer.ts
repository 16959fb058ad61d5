/**
 * Closes the connections of moved users between two requests, for `handover: close` (ADR 0074). The
 * connections are listed with each measurement, and then checked often enough to catch the moment
 * after a response.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import { networkOf } from '../../../core/base/networks.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ListeningProcess } from '../../../ports/runtime.ts';
import type { ConnectionFinder, OwnConnection, UserSockets } from '../../../ports/user-sockets.ts';
import { isBetweenRequests } from '../core/quiet-connections.ts';
import type { MovedUsers } from './moved-users.ts';

const CHECK_EACH_MS = 50;
/** A user who comes back keeps the new connection for this long, because connecting is slow. */
const NEW_CONNECTION_MS = 5_000;
/** Users who still come back after this time will not leave, so they are left in peace. */
const GIVE_UP_MS = 300_000;
/** A connection that closes between two listings looks like a proxied one, but only briefly. */
const PROXIED_MS = 5_000;

export interface ConnectionCloserComponents {
  readonly clock: Clock;
  readonly movedUsers: Pick<MovedUsers, 'of'>;
  readonly loadUserSockets: () => Promise<Pick<UserSockets, 'findConnections'>>;
}

interface ClosingInstance {
  readonly pid: number;
  readonly finder: ConnectionFinder;
  /** Since when each network has been moved, and from when each connection may be closed. */
  networks: ReadonlyMap<string, number>;
  connections: ReadonlyMap<number, number>;
  due: readonly OwnConnection[];
  /** When the instance last had the socket of a moved user, or had no moved user. */
  ownAtMs: number;
  problem: string | undefined;
}

export class ConnectionCloser {
  readonly #components: ConnectionCloserComponents;
  readonly #instances = new Map<string, ClosingInstance>();
  #cancelCheck: (() => void) | null = null;

  constructor(components: ConnectionCloserComponents) {
    this.#components = components;
  }

  /**
   * Finds the connections to close. `connected` has the addresses of the instance's users. Returns
   * why connections cannot be closed, if so, and never rejects.
   */
  async update(
    id: string,
    found: ListeningProcess,
    connected: readonly string[],
  ): Promise<string | undefined> {
    try {
      const known = this.#instances.get(id);
      const instance = known?.pid === found.pid ? known : await this.#open(id, found);
      this.#list(id, instance, connected);
      this.#checkSoon();
      return instance.problem;
    } catch (error) {
      this.#close(id);
      return problemOf(error);
    }
  }

  keepOnly(ids: ReadonlySet<string>): void {
    for (const id of this.#instances.keys()) if (!ids.has(id)) this.#close(id);
    if (this.#instances.size > 0) return;
    this.#cancelCheck?.();
    this.#cancelCheck = null;
  }

  async #open(id: string, found: ListeningProcess): Promise<ClosingInstance> {
    this.#close(id);
    const instance: ClosingInstance = {
      pid: found.pid,
      finder: (await this.#components.loadUserSockets()).findConnections(found),
      networks: new Map(),
      connections: new Map(),
      due: [],
      ownAtMs: this.#components.clock.elapsedMs(),
      problem: undefined,
    };
    this.#instances.set(id, instance);
    return instance;
  }

  #close(id: string): void {
    this.#instances.get(id)?.finder.close();
    this.#instances.delete(id);
  }

  #list(id: string, instance: ClosingInstance, connected: readonly string[]): void {
    const { clock, movedUsers } = this.#components;
    const nowMs = clock.elapsedMs();
    const networks = new Map(
      movedUsers
        .of(id)
        .moves.map(({ network }) => [network, instance.networks.get(network) ?? nowMs]),
    );
    const movedAtMs = (address: string) => networks.get(networkOf(address) ?? '') ?? -Infinity;
    const isMoved = (address: string) => nowMs - movedAtMs(address) < GIVE_UP_MS;
    const hasMoved = networks.size > 0 && connected.some(isMoved);
    const own = hasMoved ? instance.finder.list(isMoved) : [];
    const dueAtMs = ({ address, id: socket }: OwnConnection) =>
      instance.connections.get(socket) ??
      (movedAtMs(address) === nowMs ? nowMs : nowMs + NEW_CONNECTION_MS);
    instance.due = own.filter((one) => dueAtMs(one) <= nowMs).slice(0, limits.closedConnections);
    instance.connections = new Map(own.map((one) => [one.id, dueAtMs(one)]));
    instance.networks = networks;
    if (own.length > 0 || !hasMoved) instance.ownAtMs = nowMs;
    if (nowMs - instance.ownAtMs >= PROXIED_MS)
      instance.problem = 'users connect through docker-proxy or a published port';
    else if (networks.size === 0) instance.problem = undefined;
  }

  #checkSoon(): void {
    if (this.#cancelCheck || ![...this.#instances.values()].some(({ due }) => due.length > 0))
      return;
    this.#cancelCheck = this.#components.clock.startTimer(CHECK_EACH_MS, () => {
      this.#cancelCheck = null;
      for (const instance of this.#instances.values())
        try {
          instance.due = instance.due.filter((one) => !one.closeIf(isBetweenRequests));
        } catch (error) {
          instance.due = [];
          instance.problem = problemOf(error);
        }
      this.#checkSoon();
    });
  }
}

function problemOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
