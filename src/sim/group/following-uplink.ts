/**
 * The uplink of a child to the replica that serves it. The real code chooses the addresses
 * (core/base/addresses.ts), and the simulated network connects. A replica that does not serve
 * children names the leader, as its TLS port does.
 */
import type { Addresses } from '../../core/base/addresses.ts';
import type { UpMessage } from '../../core/model/messages/messages.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Uplink, UplinkListener } from '../../ports/uplink.ts';

/** A connection that lasted longer was served (src/adapters/mqtt/broker-link.ts). */
const SERVED_MS = 10_000;

export interface FollowingUplinkComponents {
  readonly clock: Clock;
  readonly addresses: Addresses;
  /** Null if the replica at this address serves no children. */
  readonly dial: (address: string) => Uplink | null;
  /** The address of the leader that the replica at this address knows. */
  readonly leaderOf: (address: string) => string | null;
}

export class FollowingUplink implements Uplink {
  readonly #components: FollowingUplinkComponents;
  #listener: UplinkListener | null = null;
  #current: Uplink | null = null;
  #openedAtMs: number | null = null;

  constructor(components: FollowingUplinkComponents) {
    this.#components = components;
  }

  open(listener: UplinkListener): void {
    this.#listener = listener;
    this.#dialAfter(0);
  }

  send(message: UpMessage): void {
    this.#current?.send(message);
  }

  reopen(reason: string): void {
    this.#current?.reopen(reason);
  }

  async close(): Promise<void> {
    this.#listener = null;
    await this.#current?.close();
  }

  #dialAfter(pauseMs: number): void {
    const listener = this.#listener;
    this.#components.clock.startTimer(pauseMs, () => {
      if (listener !== null && listener === this.#listener) this.#dial(listener);
    });
  }

  #dial(listener: UplinkListener): void {
    const { addresses, dial, clock } = this.#components;
    const uplink = dial(addresses.current);
    this.#current = uplink;
    const isCurrent = (): boolean => this.#current === uplink && this.#listener === listener;
    if (uplink === null) {
      this.#closed('not served here');
      return;
    }
    uplink.open({
      opened: () => {
        if (!isCurrent()) return;
        this.#openedAtMs = clock.elapsedMs();
        listener.opened();
      },
      received: (message) => {
        if (!isCurrent()) return;
        addresses.succeeded();
        listener.received(message);
      },
      closed: (reason) => {
        if (!isCurrent()) return;
        void uplink.close();
        this.#current = null;
        this.#closed(reason);
      },
    });
  }

  #closed(reason: string): void {
    const { addresses, clock, leaderOf } = this.#components;
    const openedAtMs = this.#openedAtMs;
    this.#openedAtMs = null;
    const wasServed = openedAtMs !== null && clock.elapsedMs() - openedAtMs > SERVED_MS;
    const next = wasServed
      ? addresses.lost()
      : openedAtMs === null
        ? addresses.failed(leaderOf(addresses.current))
        : addresses.lostEarly();
    this.#listener?.closed(reason);
    this.#dialAfter(next.pauseMs);
  }
}
