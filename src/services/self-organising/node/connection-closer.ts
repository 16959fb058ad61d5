/**
 * Closes the connections of moved users between two requests, for `handover: close` (ADR 0047). The
 * connections are listed with each move and each measurement, and then checked often enough to
 * catch the moment after a response.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import { networkOf } from '../../../core/base/networks.ts';
import { DNS_TTL_MS } from '../../../core/model/messages/handover.ts';
import type { UserConnections } from '../../../core/model/spec/self-organising.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ListeningProcess } from '../../../ports/runtime.ts';
import type { ConnectionFinder, OwnConnection, UserSockets } from '../../../ports/user-sockets.ts';
import { isBetweenRequests } from '../core/quiet-connections.ts';
import type { MovedUsers } from './moved-users.ts';

const CHECK_EACH_MS = 50;
/** A user who ignores the TTL keeps each new connection this long, because connecting is slow. */
const NEW_CONNECTION_MS = 5_000;
/** Users who still come back after this time will not leave, so they are left in peace. */
const GIVE_UP_MS = 300_000;
/** A connection that closes between two listings looks like a proxied one, but only briefly. */
const PROXIED_MS = 5_000;

export interface ConnectionCloserComponents {
  readonly clock: Clock;
  readonly movedUsers: Pick<MovedUsers, 'of' | 'watch'>;
  readonly loadUserSockets: () => Promise<Pick<UserSockets, 'findConnections'>>;
}

interface MovedNetwork {
  readonly movedAtMs: number;
  /**
   * When cached DNS responses with the old address have expired: first the one that the users last
   * connected with, and then any that was sent before the move.
   */
  readonly expiries: readonly number[];
}

interface ClosingInstance {
  readonly pid: number;
  readonly finder: ConnectionFinder;
  readonly unwatch: () => void;
  /** The addresses of the instance's users. */
  connected: readonly string[];
  /** When each network last opened a connection, if that was within the TTL. */
  readonly openedAtMs: Map<string | null, number>;
  networks: ReadonlyMap<string | null, MovedNetwork>;
  /** From when each connection may be closed. */
  connections: ReadonlyMap<number, number>;
  listedAtMs: number;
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
   * Finds the connections to close. Returns why connections cannot be closed, if so, and never
   * rejects.
   */
  async update(
    id: string,
    found: ListeningProcess,
    { connected, roundTrips }: UserConnections,
  ): Promise<string | undefined> {
    try {
      const known = this.#instances.get(id);
      const instance = known?.pid === found.pid ? known : await this.#open(id, found);
      const nowMs = this.#components.clock.elapsedMs();
      for (const [network, atMs] of instance.openedAtMs)
        if (nowMs - atMs >= DNS_TTL_MS) instance.openedAtMs.delete(network);
      for (const { address, isNew } of roundTrips)
        if (isNew) instance.openedAtMs.set(networkOf(address), nowMs);
      instance.connected = connected;
      this.#list(id, instance);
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
    const { clock, loadUserSockets, movedUsers } = this.#components;
    this.#close(id);
    const instance: ClosingInstance = {
      pid: found.pid,
      finder: (await loadUserSockets()).findConnections(found),
      unwatch: movedUsers.watch(id, () => attempt(instance, () => this.#list(id, instance))),
      connected: [],
      openedAtMs: new Map(),
      networks: new Map(),
      connections: new Map(),
      listedAtMs: clock.elapsedMs(),
      due: [],
      ownAtMs: clock.elapsedMs(),
      problem: undefined,
    };
    this.#instances.set(id, instance);
    return instance;
  }

  #close(id: string): void {
    this.#instances.get(id)?.unwatch();
    this.#instances.get(id)?.finder.close();
    this.#instances.delete(id);
  }

  #list(id: string, instance: ClosingInstance): void {
    const { clock, movedUsers } = this.#components;
    const nowMs = clock.elapsedMs();
    const networks = new Map<string | null, MovedNetwork>();
    for (const { network } of movedUsers.of(id).moves) {
      const resolvedAtMs = [instance.openedAtMs.get(network) ?? nowMs, nowMs];
      const moved = { movedAtMs: nowMs, expiries: resolvedAtMs.map((atMs) => atMs + DNS_TTL_MS) };
      networks.set(network, instance.networks.get(network) ?? moved);
    }
    const isMoved = (address: string) =>
      nowMs - (networks.get(networkOf(address))?.movedAtMs ?? -Infinity) < GIVE_UP_MS;
    const hasMoved = networks.size > 0 && instance.connected.some(isMoved);
    const own = hasMoved ? instance.finder.list(isMoved) : [];
    const dueAtMs = ({ address, id: socket }: OwnConnection) => {
      const known = instance.networks.get(networkOf(address));
      if (!known) return nowMs;
      // The user has come back since the last listing, and may have had a cached response then.
      const expiry = known.expiries.find((atMs) => atMs > instance.listedAtMs);
      return instance.connections.get(socket) ?? expiry ?? nowMs + NEW_CONNECTION_MS;
    };
    instance.due = own.filter((one) => dueAtMs(one) <= nowMs).slice(0, limits.closedConnections);
    instance.connections = new Map(own.map((one) => [one.id, dueAtMs(one)]));
    instance.networks = networks;
    instance.listedAtMs = nowMs;
    if (own.length > 0 || !hasMoved) instance.ownAtMs = nowMs;
    if (nowMs - instance.ownAtMs >= PROXIED_MS)
      instance.problem = 'users connect through docker-proxy or a published port';
    else if (networks.size === 0) instance.problem = undefined;
    this.#checkSoon();
  }

  #checkSoon(): void {
    if (this.#cancelCheck || ![...this.#instances.values()].some(({ due }) => due.length > 0))
      return;
    this.#cancelCheck = this.#components.clock.startTimer(CHECK_EACH_MS, () => {
      this.#cancelCheck = null;
      for (const instance of this.#instances.values())
        attempt(instance, () => {
          instance.due = instance.due.filter((one) => !one.closeIf(isBetweenRequests));
        });
      this.#checkSoon();
    });
  }
}

function attempt(instance: ClosingInstance, step: () => void): void {
  try {
    step();
  } catch (error) {
    instance.due = [];
    instance.problem = problemOf(error);
  }
}

function problemOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
