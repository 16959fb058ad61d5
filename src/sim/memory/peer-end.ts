/** A replica's side of its links in the simulated network (peer-link.ts). */
import { assert, must } from '../../core/base/assert.ts';
import { backOffMs } from '../../core/base/back-off.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { DialRoute } from '../../core/raft/dial-route.ts';
import type { Membership, ReplicaId } from '../../core/raft/membership.ts';
import {
  formatRoute,
  parseRoute,
  type RelayPath,
  type RouteAnnouncement,
  RouteTable,
} from '../../core/raft/route-table.ts';
import type { PeerLink, PeerListener } from '../../ports/peer-link.ts';
import type { PeerNetwork, PeerNetworkConnection } from './peer-link.ts';

const PAUSE_MIN_MS = 50;
const PAUSE_MAX_MS = 3_200;

export class PeerEnd implements PeerLink {
  readonly id: ReplicaId;
  readonly isReachable: boolean;
  readonly #network: PeerNetwork;
  #listener: PeerListener | null = null;
  #isOver = false;
  #peers: readonly ReplicaId[] = [];
  /**
   * For each unconnected peer, the number of consecutive connections that failed or were
   * short-lived.
   */
  readonly #failures = new Map<ReplicaId, number>();
  readonly #dialling = new Set<ReplicaId>();
  readonly #dialRoutes = new Map<ReplicaId, DialRoute>();
  readonly #routes: RouteTable;
  /** Cancels the back-off, for each peer whose dial has not begun yet. */
  readonly #backOffs = new Map<ReplicaId, () => void>();
  /** Connections whose end has not been reported to the listener yet. */
  readonly #unreported = new Map<PeerNetworkConnection, ReplicaId>();

  constructor(network: PeerNetwork, id: ReplicaId, isReachable: boolean) {
    this.#network = network;
    this.id = id;
    this.#routes = new RouteTable(id);
    this.isReachable = isReachable;
  }

  get isAlive(): boolean {
    return !this.#isOver;
  }

  wants(peer: ReplicaId): boolean {
    return this.#listener !== null && this.#peers.includes(peer);
  }

  open(listener: PeerListener): void {
    this.#listener = listener;
    for (const peer of this.#peers) this.#dial(peer, 0);
  }

  setPeers(membership: Membership): void {
    if (membership.length === 0) return;
    const before = this.#peers;
    this.#peers = membership.map(({ id }) => id).filter((id) => id !== this.id);
    for (const peer of before) if (!this.#peers.includes(peer)) this.#end(peer);
    for (const peer of this.#peers) if (!before.includes(peer)) this.#dial(peer, 0);
  }

  send(peer: ReplicaId, frame: Uint8Array): void {
    assert(frame.length <= limits.peerFrameBytes, `a frame of ${frame.length} bytes`);
    if (this.#listener !== null) this.#network.send(this, peer, frame);
  }

  refuse(peer: ReplicaId): void {
    this.#end(peer);
  }

  close(): Promise<void> {
    for (const peer of this.#peers) this.#end(peer);
    this.die();
    return Promise.resolve();
  }

  die(): void {
    this.#isOver = true;
    this.#listener = null;
  }

  began(connection: PeerNetworkConnection, peer: ReplicaId, path: RelayPath): void {
    // A new connection means that the peer has closed the previous one without this side noticing,
    // so report the old one as ended.
    for (const [old, other] of [...this.#unreported]) if (other === peer) this.ended(old);
    this.#unreported.set(connection, peer);
    this.#announce(this.#routes.connected(peer, path));
    this.#listener?.connected(peer);
  }

  arrived(peer: ReplicaId, frame: Uint8Array): void {
    this.#failures.delete(peer);
    this.#listener?.received(peer, frame);
  }

  routeArrived(neighbour: ReplicaId, text: string): void {
    const route = must(parseRoute(text), 'a valid route');
    const path = this.#routes.receive(neighbour, route);
    const dialRoute = this.#dialRoutes.get(route.to);
    if (path === null || dialRoute === undefined) return;
    this.#failures.delete(route.to);
    this.#backOffs.get(route.to)?.();
    if (this.#backOffs.delete(route.to)) this.#dialling.delete(route.to);
    this.#dial(route.to, dialRoute.pathFound(this.#network.components.clock.elapsedMs(), path));
  }

  #announce(announcements: readonly RouteAnnouncement[]): void {
    if (!this.#network.usesRelays) return;
    for (const { neighbour, route } of announcements)
      this.#network.send(this, neighbour, formatRoute(route));
  }

  /** Reports the end of a connection once, from a timer (peer-link/no-reentry). */
  ended(connection: PeerNetworkConnection): void {
    const peer = this.#unreported.get(connection);
    if (peer === undefined) return;
    this.#unreported.delete(connection);
    this.#network.hangUp(this, connection);
    this.#announce(this.#routes.disconnected(peer));
    this.#listener?.disconnected(peer);
    this.#dialRoutes.get(peer)?.lost(this.#network.components.clock.elapsedMs());
    this.#dialAgain(peer);
  }

  #end(peer: ReplicaId): void {
    const connection = this.#network.connectionOf(this, peer);
    if (connection === null) return;
    this.#network.hangUp(this, connection);
    this.#network.components.clock.startTimer(0, () => this.ended(connection));
  }

  #dialAgain(peer: ReplicaId): void {
    const failures = this.#failures.get(peer) ?? 0;
    this.#failures.set(peer, failures + 1);
    const pauseMs = backOffMs(failures, PAUSE_MIN_MS, PAUSE_MAX_MS);
    this.#dial(peer, pauseMs * (1 + this.#network.components.random.next() / 2));
  }

  #dial(peer: ReplicaId, pauseMs: number): void {
    if (!this.wants(peer) || this.#dialling.has(peer)) return;
    this.#dialling.add(peer);
    const { clock } = this.#network.components;
    const route = this.#dialRoutes.get(peer) ?? new DialRoute(clock.elapsedMs());
    this.#dialRoutes.set(peer, route);
    const cancel = clock.startTimer(pauseMs, () => {
      this.#backOffs.delete(peer);
      const paths = this.#network.wire(this.id, peer).isSevered ? this.#routes.pathsTo(peer) : [];
      this.#network.dial(this, peer, route.take(clock.elapsedMs(), paths), (isConnected) => {
        this.#dialling.delete(peer);
        if (!isConnected) this.#dialAgain(peer);
      });
    });
    this.#backOffs.set(peer, cancel);
  }
}
