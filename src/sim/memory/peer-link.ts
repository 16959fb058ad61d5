/**
 * Links between replicas over a simulated network, on any clock. With a virtual clock, a run
 * depends only on its seed. A connection behaves like TCP: data arrives complete and in order, or
 * the connection breaks. The faults are those of TCP:
 *
 *  - `break`: the connection ends, and data in transit is lost. The two sides learn of it one after
 *    the other.
 *  - `block`: no data passes in one direction, but the connection stays. Data waits, up to a limit.
 *    It arrives after `heal`, or is lost if a side closes the connection before. As with TCP, only
 *    a side that sends something notices the silence. No new connection succeeds meanwhile, in
 *    either direction.
 *  - `crash`: a process ends, and its machine closes its connections. After a power cut they stay
 *    open on the other side.
 *  - A replica behind a NAT can dial, but cannot be dialled.
 *  - `sever`: two replicas never reach each other. Other replicas relay their connection.
 */
import { assert } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { integerBetween, type Random } from '../../core/base/prng.ts';
import type { ReplicaId } from '../../core/raft/membership.ts';
import { isLoopFree, type RelayPath } from '../../core/raft/route-table.ts';
import type { Clock } from '../../ports/clock.ts';
import type { PeerLink } from '../../ports/peer-link.ts';
import { PeerEnd } from './peer-end.ts';

/** A dial takes this many one-way latencies for TCP, TLS 1.3 and the upgrade. */
const LATENCIES_PER_DIAL = 6;

export interface PeerNetworkComponents {
  readonly clock: Clock;
  readonly random: Random;
}

export interface PeerNetworkInit {
  /**
   * The latency in one direction. Each frame takes up to `jitterMs` longer. Frames keep their
   * order.
   */
  readonly latencyMs: number;
  readonly jitterMs: number;
  /** A side closes the connection after this long without a response, or up to 50 % later. */
  readonly silenceMs: number;
}

/** The network between two replicas. */
interface Wire {
  latencyMs: number;
  jitterMs: number;
  /** The replicas whose frames do not pass. */
  readonly blocked: Set<ReplicaId>;
  isSevered: boolean;
  connection: PeerNetworkConnection | null;
}

/** One hop of a frame's route: the sending replica and the wire that it uses. */
interface Hop {
  readonly wire: Wire;
  readonly from: ReplicaId;
}

/** A frame, a route announcement, or null for the end of the stream. */
type FlowItem = Uint8Array | string | null;

/** One direction of a connection. */
interface Flow {
  readonly from: PeerEnd;
  readonly to: PeerEnd;
  readonly hops: readonly Hop[];
  /** Frames that were sent but are blocked. */
  held: FlowItem[];
  /**
   * Frames in transit, in the order in which they were sent. The clock's timers may fire in a
   * different order.
   */
  readonly inTransit: FlowItem[];
  /** The size of all frames that are held or in transit. */
  waitingBytes: number;
  lastArrivalMs: number;
}

export interface PeerNetworkConnection {
  readonly wire: Wire;
  readonly flows: readonly [Flow, Flow];
  /** The sides that still use the connection. */
  readonly open: Set<PeerEnd>;
  isSilenceWatched: boolean;
  readonly relays: RelayPath;
}

export class PeerNetwork {
  readonly components: PeerNetworkComponents;
  readonly init: PeerNetworkInit;
  readonly #ends = new Map<ReplicaId, PeerEnd>();
  readonly #wires = new Map<string, Wire>();
  /** Routes are announced only once a pair is severed, because no other pair uses them. */
  usesRelays = false;

  constructor(components: PeerNetworkComponents, init: PeerNetworkInit) {
    this.components = components;
    this.init = init;
  }

  /** Starts a replica. Its earlier process must have closed or crashed. */
  link(id: ReplicaId, { isReachable = true } = {}): PeerLink {
    assert(!this.#ends.get(id)?.isAlive, `${id} lives once`);
    const end = new PeerEnd(this, id, isReachable);
    this.#ends.set(id, end);
    return end;
  }

  setLatency(a: ReplicaId, b: ReplicaId, latencyMs: number, jitterMs: number): void {
    Object.assign(this.wire(a, b), { latencyMs, jitterMs });
  }

  /** Breaks the connection between two replicas. Returns false if there was none. */
  break(a: ReplicaId, b: ReplicaId): boolean {
    const wire = this.wire(a, b);
    const { connection } = wire;
    if (connection === null) return false;
    this.#break(wire, connection);
    return true;
  }

  #break(wire: Wire, connection: PeerNetworkConnection): void {
    wire.connection = null;
    for (const flow of connection.flows) flow.held = [];
    for (const end of connection.open)
      this.#later(this.#delayMs(wire), () => end.ended(connection));
  }

  /**
   * Prevents two replicas from connecting directly, so that they need a relay. The simulation uses
   * relays only for such pairs.
   */
  sever(a: ReplicaId, b: ReplicaId): void {
    this.wire(a, b).isSevered = true;
    this.usesRelays = true;
  }

  block(from: ReplicaId, to: ReplicaId): void {
    this.wire(from, to).blocked.add(from);
  }

  heal(a: ReplicaId, b: ReplicaId): void {
    const healed = this.wire(a, b);
    healed.blocked.clear();
    for (const { connection } of this.#wires.values())
      if (connection?.flows[0].hops.some(({ wire }) => wire === healed))
        for (const flow of connection.flows) this.#flush(flow, connection);
  }

  /** Terminates the process, or with `isPowerCut` the whole machine. */
  crash(id: ReplicaId, { isPowerCut = false } = {}): void {
    const end = this.#ends.get(id);
    if (!end) return;
    end.die();
    for (const wire of this.#wires.values()) {
      const { connection } = wire;
      if (connection?.relays.includes(id)) this.#break(wire, connection);
      if (!connection?.open.delete(end)) continue;
      for (const flow of connection.flows) {
        if (flow.from !== end) continue;
        if (isPowerCut) flow.held = [];
        else this.#put(connection, flow, null);
      }
      forgetIfOver(connection);
    }
  }

  wire(a: ReplicaId, b: ReplicaId): Wire {
    const key = a < b ? `${a} ${b}` : `${b} ${a}`;
    const { latencyMs, jitterMs } = this.init;
    const wire = this.#wires.get(key) ?? {
      latencyMs,
      jitterMs,
      blocked: new Set(),
      isSevered: false,
      connection: null,
    };
    this.#wires.set(key, wire);
    return wire;
  }

  connectionOf(from: PeerEnd, to: ReplicaId): PeerNetworkConnection | null {
    const { connection } = this.wire(from.id, to);
    return connection?.open.has(from) ? connection : null;
  }

  send(from: PeerEnd, to: ReplicaId, frame: Uint8Array | string): void {
    const connection = this.connectionOf(from, to);
    const flow = connection?.flows.find((candidate) => candidate.from === from);
    if (!connection || !flow || flow.waitingBytes + frame.length > limits.peerOutgoingBytes) return;
    flow.waitingBytes += frame.length;
    this.#put(connection, flow, typeof frame === 'string' ? frame : new Uint8Array(frame));
  }

  /** Closes the connection on this side immediately. The other side learns of it later. */
  hangUp(end: PeerEnd, connection: PeerNetworkConnection): void {
    if (!connection.open.delete(end)) return;
    for (const flow of connection.flows) if (flow.from === end) this.#put(connection, flow, null);
    forgetIfOver(connection);
  }

  /**
   * Simulates a connection attempt, directly or along the path `via`, and calls `done` with the
   * result.
   */
  dial(from: PeerEnd, to: ReplicaId, via: RelayPath, done: (isConnected: boolean) => void): void {
    const wire = this.wire(from.id, to);
    assert(isLoopFree([from.id, ...via, to]), 'routes/no-loops');
    const hops = this.#hops(from.id, to, via);
    this.#later(LATENCIES_PER_DIAL * this.#delayOf(hops), () => {
      const target = this.#ends.get(to);
      const isPossible =
        target?.isReachable &&
        target.wants(from.id) &&
        from.wants(to) &&
        hops.every((hop) => !hop.wire.isSevered && hop.wire.blocked.size === 0) &&
        (via.length === 0 || hops.every((hop) => hasDirectConnection(hop.wire)));
      if (isPossible && wire.connection?.open.size !== 2) this.#connect(wire, from, target, via);
      done(isPossible === true);
    });
  }

  #hops(from: ReplicaId, to: ReplicaId, via: RelayPath): readonly Hop[] {
    return [from, ...via].map((id, at) => ({ wire: this.wire(id, via[at] ?? to), from: id }));
  }

  #connect(wire: Wire, a: PeerEnd, b: PeerEnd, via: RelayPath): void {
    const back = via.toReversed();
    const flow = (from: PeerEnd, to: PeerEnd, path: RelayPath): Flow => ({
      from,
      to,
      hops: this.#hops(from.id, to.id, path),
      held: [],
      inTransit: [],
      waitingBytes: 0,
      lastArrivalMs: 0,
    });
    const connection: PeerNetworkConnection = {
      wire,
      flows: [flow(a, b, via), flow(b, a, back)],
      open: new Set([a, b]),
      isSilenceWatched: false,
      relays: via,
    };
    wire.connection = connection;
    b.began(connection, a.id, back);
    a.began(connection, b.id, via);
  }

  #put(connection: PeerNetworkConnection, flow: Flow, item: FlowItem): void {
    flow.held.push(item);
    if (connection.wire.connection === connection) this.#flush(flow, connection);
    const isUnheard = isBlocked(connection) || !flow.to.isAlive;
    if (isUnheard && !connection.isSilenceWatched) this.#watchSilence(connection);
  }

  #flush(flow: Flow, connection: PeerNetworkConnection): void {
    if (flow.hops.some(({ wire, from }) => wire.blocked.has(from))) return;
    for (const item of flow.held.splice(0)) this.#carry(connection, flow, item);
  }

  #carry(connection: PeerNetworkConnection, flow: Flow, item: FlowItem): void {
    const nowMs = this.components.clock.elapsedMs();
    flow.lastArrivalMs = Math.max(flow.lastArrivalMs, nowMs + this.#delayOf(flow.hops));
    flow.inTransit.push(item);
    this.#later(flow.lastArrivalMs - nowMs, () => {
      const arrived = flow.inTransit.shift();
      flow.waitingBytes -= arrived?.length ?? 0;
      if (connection.wire.connection !== connection) return; // broken meanwhile
      if (!arrived) flow.to.ended(connection);
      else if (!connection.open.has(flow.to)) return;
      else if (typeof arrived === 'string') flow.to.routeArrived(flow.from.id, arrived);
      else flow.to.arrived(flow.from.id, arrived);
    });
  }

  #watchSilence(connection: PeerNetworkConnection): void {
    connection.isSilenceWatched = true;
    const { silenceMs } = this.init;
    this.#later(silenceMs + integerBetween(this.components.random, 0, silenceMs / 2), () => {
      connection.isSilenceWatched = false;
      const isSilent = isBlocked(connection) || connection.flows.some(({ to }) => !to.isAlive);
      if (connection.wire.connection !== connection || !isSilent) return;
      connection.wire.connection = null;
      for (const end of [...connection.open]) end.ended(connection);
    });
  }

  #delayMs({ latencyMs, jitterMs }: Wire): number {
    return latencyMs + this.components.random.next() * jitterMs;
  }

  #delayOf(hops: readonly Hop[]): number {
    return hops.reduce((sum, { wire }) => sum + this.#delayMs(wire), 0);
  }

  #later(delayMs: number, callback: () => void): void {
    this.components.clock.startTimer(delayMs, callback);
  }
}

function hasDirectConnection({ connection }: Wire): boolean {
  return connection?.open.size === 2 && connection.relays.length === 0;
}

/** Whether the connection is blocked in at least one direction. */
function isBlocked({ flows }: PeerNetworkConnection): boolean {
  return flows[0].hops.some(({ wire }) => wire.blocked.size > 0);
}

function forgetIfOver(connection: PeerNetworkConnection): void {
  if (connection.open.size === 0 && connection.wire.connection === connection)
    connection.wire.connection = null;
}
