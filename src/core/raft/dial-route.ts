/**
 * Decides how a replica redials a peer that it has lost: directly, or along a path of other
 * replicas (route-table.ts). RODS (section 5.2) lets updates cascade from node to node. Here the
 * leader still sends each replica its entries, and only the link takes a different route.
 */
import type { RelayPath } from './route-table.ts';

/**
 * How long to try only the direct route before using relays. This gives the peer a few round trips
 * to dial in, in case only its side can open the connection.
 */
const DIRECT_ONLY_MS = 2_000;
/** A replica that has just started dials everyone. This delay avoids a competing connection. */
const DIAL_IN_MS = 500;

export class DialRoute {
  #directOnlySinceMs: number;
  #turn = 0;

  constructor(nowMs: number) {
    this.#directOnlySinceMs = nowMs;
  }

  /** Records that the connection was lost. `atMs` is when the peer was last heard from. */
  lost(atMs: number): void {
    this.#directOnlySinceMs = atMs;
    this.#turn = 0;
  }

  /**
   * Records the first path to the peer, and returns the delay until the next dial. A path with one
   * relay may only mean that the peer has restarted and reached that neighbour first, so the direct
   * route gets another chance. With a longer path, a neighbour has already waited for that.
   */
  pathFound(nowMs: number, path: RelayPath): number {
    this.#turn = 0;
    if (path.length > 1) return Math.max(0, this.#directOnlySinceMs + DIRECT_ONLY_MS - nowMs);
    this.#directOnlySinceMs = nowMs;
    return DIAL_IN_MS;
  }

  /**
   * Returns the path for the next dial. Direct and relayed dials alternate, and the `paths` take
   * turns, so that a broken or false one cannot hide the others.
   */
  take(nowMs: number, paths: readonly RelayPath[]): RelayPath {
    if (nowMs - this.#directOnlySinceMs < DIRECT_ONLY_MS || paths.length === 0) return [];
    const turn = this.#turn++;
    return turn % 2 === 0 ? (paths[(turn / 2) % paths.length] ?? []) : [];
  }
}
