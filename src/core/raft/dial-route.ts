/**
 * Decides how a replica redials a peer that it has lost: directly, or through a third replica, the
 * relay. RODS (section 5.2) lets updates cascade from node to node. Here the leader still sends
 * each replica its entries, and only the link takes a different route.
 */
import type { ReplicaId } from './membership.ts';

/**
 * How long to try only the direct route before using relays. This gives the peer a few round trips
 * to dial in, in case only its side can open the connection.
 */
const DIRECT_ONLY_MS = 2_000;

export class DialRoute {
  #lostAtMs: number;
  #turn = 0;

  constructor(nowMs: number) {
    this.#lostAtMs = nowMs;
  }

  /** Records that the connection was lost. `atMs` is when the peer was last heard from. */
  lost(atMs: number): void {
    this.#lostAtMs = atMs;
    this.#turn = 0;
  }

  /**
   * Returns the relay for the next dial, or null to dial directly. Direct and relayed dials
   * alternate, and the `relays`, which are the replicas with a direct link to this one, take turns.
   */
  take(nowMs: number, relays: readonly ReplicaId[]): ReplicaId | null {
    if (nowMs - this.#lostAtMs < DIRECT_ONLY_MS || relays.length === 0) return null;
    const turn = this.#turn++;
    return turn % 2 === 0 ? (relays[(turn / 2) % relays.length] ?? null) : null;
  }
}
