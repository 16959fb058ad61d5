/**
 * The simulated network between children and their parents, behind the ports of the uplink. Each
 * link is a stream, as TCP provides it: complete and in order, or broken. Connections break and
 * lose the messages on their way. One direction or both can be silent: messages then wait, until
 * the link is healed or an end gives up because it has heard nothing for too long. Dials time out
 * or are refused. Messages travel as text and are parsed by the real schemas.
 *
 * The networks between replicas are others, because they carry something else: PeerNetwork
 * (memory/peer-link.ts) frames between equal peers that dial each other, and the network
 * of the Raft core (core/raft/testing/network.ts) datagrams, which may be lost and reordered.
 */
import { must } from '../core/base/assert.ts';
import { integerBetween, type Random } from '../core/base/prng.ts';
import { PackingDownlink } from '../drivers/packing/packing-downlink.ts';
import type { Clock } from '../ports/clock.ts';
import type { Downlink, Uplink } from '../ports/uplink.ts';
import { DownlinkEnd } from './downlink-end.ts';
import type { ProcessLifetime } from './kernel/machine-clock.ts';
import type { Trace } from './kernel/trace.ts';
import { MessageCounter } from './message-counter.ts';
import { UplinkEnd } from './uplink-end.ts';

/** The route between a child and its parent. */
export interface NetworkPath {
  latencyMs: number;
  jitterMs: number;
  upBlocked: boolean;
  downBlocked: boolean;
}

export type LinkDirection = 'up' | 'down';
export const BOTH_DIRECTIONS: readonly LinkDirection[] = ['up', 'down'];

export interface UplinkConnection {
  readonly child: string;
  readonly path: NetworkPath;
  readonly uplink: UplinkEnd;
  readonly parent: DownlinkEnd;
  childOpen: boolean;
  parentOpen: boolean;
  /** The parent has received the hello of the child. */
  hasHello: boolean;
  /** Messages that wait, because their direction is blocked. Null is the end of the stream. */
  readonly held: Record<LinkDirection, (string | null)[]>;
  readonly lastArrivalMs: Record<LinkDirection, number>;
  isBroken: boolean;
}

export interface UplinkNetworkComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly trace: Trace;
  /** An end gives up after this time without a message, or up to half as long again. */
  readonly keepAliveMs: number;
  /**
   * A child gives up this long after sending to a parent that is gone, as the MQTT uplink does.
   * Simulations that limit the length of an outage need it. The others cover later detection.
   */
  readonly unacknowledgedMs?: number | undefined;
}

export class UplinkNetwork {
  readonly components: UplinkNetworkComponents;
  readonly carried: MessageCounter;
  readonly connections = new Set<UplinkConnection>();
  readonly #paths = new Map<string, NetworkPath>();
  /** The parents that accept connections. */
  readonly #listening = new Map<string, DownlinkEnd>();

  constructor(components: UplinkNetworkComponents) {
    this.components = components;
    this.carried = new MessageCounter(components.trace);
  }

  addPath(parent: string, child: string, latencyMs: number): void {
    const path = { latencyMs, jitterMs: latencyMs, upBlocked: false, downBlocked: false };
    this.#paths.set(`${parent}/${child}`, path);
  }

  path(parent: string, child: string): NetworkPath {
    return must(this.#paths.get(`${parent}/${child}`), `a path from ${parent} to ${child}`);
  }

  downlink(parent: string, lifetime: ProcessLifetime): Downlink {
    return new PackingDownlink(new DownlinkEnd(this, parent, lifetime));
  }

  uplink(parent: string, child: string, lifetime: ProcessLifetime): Uplink {
    return new UplinkEnd(this, parent, child, lifetime);
  }

  listening(parent: string): DownlinkEnd | undefined {
    return this.#listening.get(parent);
  }

  listen(parent: string, end: DownlinkEnd): void {
    this.#listening.set(parent, end);
  }

  stopListening(parent: string, end: DownlinkEnd): void {
    if (this.#listening.get(parent) === end) this.#listening.delete(parent);
  }

  /**
   * The operating system closes the connections of a process that has ended. After a power cut
   * nothing closes them, and the other ends have to notice.
   */
  processEnded(machine: string, isPowerCut: boolean): void {
    if (this.#listening.get(machine)?.lifetime.isOver) this.#listening.delete(machine);
    for (const connection of [...this.connections]) {
      const { parent, uplink } = connection;
      if (parent.name === machine && connection.parentOpen && parent.lifetime.isOver) {
        connection.parentOpen = false;
        if (isPowerCut) this.giveUpLater(connection, 'child');
        else this.put(connection, 'down', null);
      }
      if (uplink.machine === machine && connection.childOpen && uplink.lifetime.isOver) {
        connection.childOpen = false;
        if (isPowerCut) this.giveUpLater(connection, 'parent');
        else this.put(connection, 'up', null);
      }
      this.#forgetIfClosed(connection);
    }
  }

  /** Blocks directions until `heal`. Returns whether there was a connection. */
  block(parent: string, child: string, directions: readonly LinkDirection[]): boolean {
    const path = this.path(parent, child);
    if (directions.includes('up')) path.upBlocked = true;
    if (directions.includes('down')) path.downBlocked = true;
    let wasConnected = false;
    for (const connection of this.connections) {
      if (connection.path !== path) continue;
      wasConnected ||= connection.childOpen && connection.parentOpen;
      // Without acknowledgements both ends notice it, whichever direction is blocked.
      this.giveUpLater(connection, 'child');
      this.giveUpLater(connection, 'parent');
    }
    return wasConnected;
  }

  heal(parent: string, child: string): void {
    const path = this.path(parent, child);
    path.upBlocked = false;
    path.downBlocked = false;
    for (const connection of this.connections)
      if (connection.path === path) this.#flush(connection);
  }

  /** Breaks the connection and loses the messages on their way. Returns whether there was one. */
  break(parent: string, child: string): boolean {
    const path = this.path(parent, child);
    const { random } = this.components;
    let wasConnected = false;
    for (const connection of [...this.connections]) {
      if (connection.path !== path || connection.isBroken) continue;
      connection.isBroken = true;
      wasConnected ||= connection.childOpen && connection.parentOpen;
      this.later(integerBetween(random, 0, 500), () => this.closeChildEnd(connection, 'broken'));
      this.later(integerBetween(random, 0, 500), () => this.closeParentEnd(connection, 'broken'));
    }
    return wasConnected;
  }

  later(delayMs: number, callback: () => void): void {
    this.components.clock.startTimer(delayMs, callback);
  }

  put(connection: UplinkConnection, direction: LinkDirection, message: string | null): void {
    if (connection.isBroken) return;
    connection.held[direction].push(message);
    this.#flush(connection);
  }

  closeChildEnd(connection: UplinkConnection, reason: string): void {
    if (!connection.childOpen) return;
    connection.childOpen = false;
    this.put(connection, 'up', null);
    this.#forgetIfClosed(connection);
    connection.uplink.closed(connection, reason);
  }

  closeParentEnd(connection: UplinkConnection, reason: string): void {
    if (!connection.parentOpen) return;
    connection.parentOpen = false;
    this.put(connection, 'down', null);
    this.#forgetIfClosed(connection);
    connection.parent.closed(connection, reason);
  }

  /** An end that hears nothing closes, if it is still so after the keep-alive time. */
  giveUpLater(connection: UplinkConnection, end: 'child' | 'parent'): void {
    const { random, keepAliveMs } = this.components;
    this.later(keepAliveMs + integerBetween(random, 0, keepAliveMs / 2), () => {
      const { upBlocked, downBlocked } = connection.path;
      const isOtherOpen = end === 'child' ? connection.parentOpen : connection.childOpen;
      if (!upBlocked && !downBlocked && isOtherOpen) return;
      if (end === 'child') this.closeChildEnd(connection, 'timed out');
      else this.closeParentEnd(connection, 'timed out');
    });
  }

  /** Called when a child's message arrives at an end that no longer exists. */
  #missAcknowledgement(connection: UplinkConnection): void {
    const { unacknowledgedMs } = this.components;
    if (unacknowledgedMs !== undefined)
      this.later(unacknowledgedMs, () => this.closeChildEnd(connection, 'stopped responding'));
  }

  #flush(connection: UplinkConnection): void {
    for (const direction of BOTH_DIRECTIONS) {
      if (direction === 'up' ? connection.path.upBlocked : connection.path.downBlocked) continue;
      for (const message of connection.held[direction].splice(0))
        this.#carry(connection, direction, message);
    }
  }

  #carry(connection: UplinkConnection, direction: LinkDirection, message: string | null): void {
    const { latencyMs, jitterMs } = connection.path;
    const nowMs = this.components.clock.nowMs();
    const arrivalMs = Math.max(
      connection.lastArrivalMs[direction],
      nowMs + latencyMs + integerBetween(this.components.random, 0, jitterMs),
    );
    connection.lastArrivalMs[direction] = arrivalMs;
    this.later(arrivalMs - nowMs, () => {
      if (connection.isBroken) return;
      if (direction === 'up' && !connection.parentOpen) this.#missAcknowledgement(connection);
      if (message !== null)
        (direction === 'up' ? connection.parent : connection.uplink).received(connection, message);
      else if (direction === 'up') this.closeParentEnd(connection, 'closed by the child');
      else this.closeChildEnd(connection, 'closed by the parent');
    });
  }

  #forgetIfClosed(connection: UplinkConnection): void {
    if (!connection.childOpen && !connection.parentOpen) this.connections.delete(connection);
  }
}
