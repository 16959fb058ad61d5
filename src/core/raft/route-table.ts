/**
 * Finds paths to the replicas that this one cannot reach directly (ADR 0011). Each replica
 * announces the path of each of its connections to its neighbours, which are the replicas that it
 * is directly connected to. A neighbour can extend that path by one hop.
 *
 *  - routes/only-established: A replica announces only its established connections, never a route
 *    that it has merely learnt. Routes to a dead replica therefore cannot circulate, and nothing is
 *    announced while no connection changes.
 *  - routes/no-loops: A path contains no replica twice.
 *  - routes/bounded-state: A replica keeps at most `limits.routesPerNeighbour` routes from each
 *    neighbour, in memory, for as long as the neighbour is connected.
 */

import { isReplicaId } from '../base/ids.ts';
import { limits } from '../base/limits/limits.ts';
import type { ReplicaId } from './membership.ts';

/** The relays between two replicas, nearest first. The path of a direct connection is empty. */
export type RelayPath = readonly ReplicaId[];

export interface PeerRoute {
  readonly to: ReplicaId;
  /** Null withdraws the route. */
  readonly path: RelayPath | null;
}

export interface RouteAnnouncement {
  readonly neighbour: ReplicaId;
  readonly route: PeerRoute;
}

export class RouteTable {
  readonly #id: ReplicaId;
  readonly #connections = new Map<ReplicaId, RelayPath>();
  /** The routes that each neighbour has announced, by destination. */
  readonly #neighbours = new Map<ReplicaId, Map<ReplicaId, RelayPath>>();

  constructor(id: ReplicaId) {
    this.#id = id;
  }

  /** The path of each connection that is not direct. */
  get relayed(): ReadonlyMap<ReplicaId, RelayPath> {
    return new Map([...this.#connections].filter(([, path]) => path.length > 0));
  }

  get hasNeighbours(): boolean {
    return this.#neighbours.size > 0;
  }

  isNeighbour(peer: ReplicaId): boolean {
    return this.#neighbours.has(peer);
  }

  /** Records a connection, which replaces any earlier one, and returns what to announce. */
  connected(peer: ReplicaId, path: RelayPath): readonly RouteAnnouncement[] {
    this.#neighbours.delete(peer);
    this.#connections.set(peer, path);
    const announcements = this.#announce({ to: peer, path });
    if (path.length > 0) return announcements;
    this.#neighbours.set(peer, new Map());
    for (const [to, known] of this.#connections)
      if (to !== peer) announcements.push({ neighbour: peer, route: { to, path: known } });
    return announcements;
  }

  disconnected(peer: ReplicaId): readonly RouteAnnouncement[] {
    this.#neighbours.delete(peer);
    return this.#connections.delete(peer) ? this.#announce({ to: peer, path: null }) : [];
  }

  /**
   * Records a neighbour's announcement. Returns the resulting path if it is the first one to a
   * replica without a connection, and otherwise null.
   */
  receive(neighbour: ReplicaId, { to, path }: PeerRoute): RelayPath | null {
    const routes = this.#neighbours.get(neighbour);
    if (routes === undefined) return null;
    const wasUnreachable = !this.#connections.has(to) && this.pathsTo(to).length === 0;
    routes.delete(to);
    if (path !== null && routes.size < limits.routesPerNeighbour) routes.set(to, path);
    return wasUnreachable ? (this.pathsTo(to)[0] ?? null) : null;
  }

  /** Returns the known paths through relays, shortest first. */
  pathsTo(to: ReplicaId): readonly RelayPath[] {
    const paths = new Map<string, RelayPath>();
    for (const [neighbour, routes] of this.#neighbours) {
      const announced = routes.get(to);
      if (announced === undefined) continue;
      // If the neighbour's connection passes through this replica, only the remainder is of use.
      const whole = [neighbour, ...announced];
      const path = whole.slice(whole.indexOf(this.#id) + 1);
      if (this.isNeighbour(path[0] ?? '') && isLoopFree([this.#id, ...path, to]))
        paths.set(formatPath(path), path);
    }
    return [...paths.values()].sort((a, b) => a.length - b.length);
  }

  #announce(route: PeerRoute): RouteAnnouncement[] {
    return [...this.#neighbours.keys()].map((neighbour) => ({ neighbour, route }));
  }
}

/** Checks routes/no-loops for a path that includes both of its ends. */
export function isLoopFree(replicas: readonly ReplicaId[]): boolean {
  const { length } = replicas;
  return length <= limits.orchestratorReplicas && new Set(replicas).size === length;
}

export function formatPath(path: RelayPath): string {
  return path.join(',');
}

/** Returns null if the string is not a valid path. */
export function parsePath(text: string): RelayPath | null {
  const path = text === '' ? [] : text.split(',', limits.orchestratorReplicas + 1);
  return path.every(isReplicaId) && isLoopFree(path) ? path : null;
}

export function formatRoute({ to, path }: PeerRoute): string {
  return path === null ? `withdraw ${to}` : `route ${formatPath([...path, to])}`;
}

/** Returns null if the string is not a valid announcement. */
export function parseRoute(text: string): PeerRoute | null {
  const [, verb, list = ''] = /^(route|withdraw) (.+)$/.exec(text) ?? [];
  const path = [...(parsePath(list) ?? [])];
  const to = path.pop();
  if (to === undefined) return null;
  if (verb === 'route') return { to, path };
  return path.length === 0 ? { to, path: null } : null;
}
