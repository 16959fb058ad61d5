/** The child's end of a simulated uplink. It dials its parent, and dials again with back-off. */
import { assert } from '../core/base/assert.ts';
import { backOffMs } from '../core/base/back-off.ts';
import { limits } from '../core/base/limits/limits.ts';
import { integerBetween } from '../core/base/prng.ts';
import {
  downMessageSchema,
  encodeMessage,
  type UpMessage,
} from '../core/model/messages/messages.ts';
import type { Uplink, UplinkListener } from '../ports/uplink.ts';
import type { DownlinkEnd } from './downlink-end.ts';
import type { ProcessLifetime } from './kernel/machine-clock.ts';
import type { NetworkPath, UplinkConnection, UplinkNetwork } from './uplink-network.ts';

const DIAL_TIMEOUT_MS = 5_000;
const PAUSE_MIN_MS = 200;
const PAUSE_MAX_MS = 10_000;

export class UplinkEnd implements Uplink {
  readonly lifetime: ProcessLifetime;
  readonly machine: string;
  readonly #network: UplinkNetwork;
  readonly #parent: string;
  readonly #child: string;
  #listener: UplinkListener | null = null;
  #connection: UplinkConnection | null = null;
  #failures = 0;
  #dials = 0;

  constructor(network: UplinkNetwork, parent: string, child: string, lifetime: ProcessLifetime) {
    this.#network = network;
    this.#parent = parent;
    this.#child = child;
    this.machine = machineName(parent, child);
    this.lifetime = lifetime;
  }

  open(listener: UplinkListener): void {
    this.#listener = listener;
    this.#dial(0);
  }

  send(message: UpMessage): void {
    const connection = this.#connection;
    if (!connection?.childOpen) return;
    const text = encodeMessage(message);
    assert(
      text.length <= limits.uplinkMessageBytes,
      `${this.machine} sends ${text.length} bytes in one message`,
    );
    this.#network.put(connection, 'up', text);
  }

  reopen(reason: string): void {
    const connection = this.#connection;
    this.#network.later(0, () => {
      if (connection) this.#network.closeChildEnd(connection, reason);
    });
  }

  close(): Promise<void> {
    this.#listener = null;
    const connection = this.#connection;
    this.#connection = null;
    return new Promise((resolve) => {
      this.#network.later(0, () => {
        if (connection) this.#network.closeChildEnd(connection, 'closed');
        if (!this.lifetime.isOver) resolve();
      });
    });
  }

  received(connection: UplinkConnection, text: string): void {
    if (!connection.childOpen || this.lifetime.isOver) return;
    const message = downMessageSchema.parse(JSON.parse(text));
    this.#failures = 0;
    this.#network.carried.count(message, text, connection.parent.name, this.machine);
    this.#listener?.received(message);
  }

  closed(connection: UplinkConnection, reason: string): void {
    if (this.#connection !== connection || this.lifetime.isOver) return;
    this.#connection = null;
    this.#listener?.closed(reason);
    this.#dialAgain();
  }

  #dialAgain(): void {
    if (this.#listener === null) return;
    const pauseMs = backOffMs(this.#failures, PAUSE_MIN_MS, PAUSE_MAX_MS);
    this.#failures += 1;
    this.#dial(pauseMs + integerBetween(this.#network.components.random, 0, pauseMs / 4));
  }

  #dial(pauseMs: number): void {
    const network = this.#network;
    const dial = ++this.#dials;
    network.later(pauseMs, () => {
      if (this.#isCancelled(dial)) return;
      const path = network.path(this.#parent, this.#child);
      const roundTripMs = 2 * path.latencyMs;
      if (path.upBlocked || path.downBlocked) return this.#fail(dial, DIAL_TIMEOUT_MS, 'timed out');
      if (!network.listening(this.#parent)) return this.#fail(dial, roundTripMs, 'refused');
      // TCP and TLS take two round trips.
      network.later(2 * roundTripMs, () => {
        if (this.#isCancelled(dial)) return;
        const parent = network.listening(this.#parent);
        if (!parent || path.upBlocked || path.downBlocked) return this.#fail(dial, 0, 'failed');
        this.#connected(parent, path);
      });
    });
  }

  #isCancelled(dial: number): boolean {
    return this.#listener === null || this.lifetime.isOver || dial !== this.#dials;
  }

  #fail(dial: number, delayMs: number, reason: string): void {
    this.#network.later(delayMs, () => {
      if (this.#isCancelled(dial)) return;
      this.#listener?.closed(reason);
      this.#dialAgain();
    });
  }

  #connected(parent: DownlinkEnd, path: NetworkPath): void {
    const nowMs = this.#network.components.clock.nowMs();
    const connection: UplinkConnection = {
      child: this.#child,
      path,
      uplink: this,
      parent,
      childOpen: true,
      parentOpen: true,
      hasHello: false,
      held: { up: [], down: [] },
      lastArrivalMs: { up: nowMs, down: nowMs },
      isBroken: false,
    };
    this.#connection = connection;
    parent.accept(connection);
    this.#network.components.trace.add(this.machine, `connected to ${parent.name}`);
    this.#listener?.opened();
  }
}

/** The name of a child's machine. The root is `root`, and below it are `c1` and `c1/n2`. */
export function machineName(parent: string, child: string): string {
  return parent === 'root' ? child : `${parent}/${child}`;
}
