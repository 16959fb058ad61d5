/**
 * Tracks the users that reach this node's instances through Tendril (ADR 0040). To the kernel,
 * their connections come from this machine, so they are counted here instead, with their real
 * origin and end-to-end round trip.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import type { UserConnections, UserRoundTrip } from '../../../core/model/spec/self-organising.ts';

export interface RemoteConnection {
  readonly address: string;
  /** The end-to-end round trip, or null if it has not been measured yet. */
  readonly roundTripMs: () => number | null;
}

/** The node connects to its programs from this address. */
const OWN_ADDRESS = '127.0.0.1';

export class RemoteUsers {
  /** By instance: the open connections, and those that have closed since the last reading. */
  readonly #connections = new Map<string, Map<RemoteConnection, 'open' | 'closed'>>();
  readonly #measured = new WeakSet<RemoteConnection>();

  opened(instance: string, connection: RemoteConnection): void {
    const connections = this.#connections.get(instance) ?? new Map();
    this.#connections.set(instance, connections);
    if (connections.size < limits.measuredUsers) connections.set(connection, 'open');
  }

  closed(instance: string, connection: RemoteConnection): void {
    const connections = this.#connections.get(instance);
    if (connections?.has(connection)) connections.set(connection, 'closed');
  }

  /**
   * Returns the user connections of each instance. A closed connection is reported once more, and
   * then dropped.
   */
  read(): ReadonlyMap<string, UserConnections> {
    const readings = new Map<string, UserConnections>();
    for (const [instance, connections] of this.#connections) {
      const roundTrips = [...connections.keys()].flatMap((connection): UserRoundTrip[] => {
        const [address, latencyMs] = [connection.address, connection.roundTripMs()];
        if (latencyMs === null) return [];
        if (this.#measured.has(connection)) return [{ address, latencyMs }];
        this.#measured.add(connection);
        return [{ address, latencyMs, isNew: true }];
      });
      for (const [connection, state] of connections)
        if (state === 'closed') connections.delete(connection);
      const connected = new Set([...connections.keys()].map(({ address }) => address));
      readings.set(instance, { connected: [...connected], roundTrips });
      if (connections.size === 0) this.#connections.delete(instance);
    }
    return readings;
  }
}

/**
 * Merges in the remote users, replacing the loopback connections that the kernel measured for them.
 */
export function withRemoteUsers(
  measured: UserConnections,
  remote: UserConnections | undefined,
): UserConnections {
  if (remote === undefined) return measured;
  const connected = measured.connected.filter((address) => address !== OWN_ADDRESS);
  const roundTrips = measured.roundTrips.filter(({ address }) => address !== OWN_ADDRESS);
  return {
    ...measured,
    connected: [...new Set([...connected, ...remote.connected])],
    roundTrips: [...roundTrips, ...remote.roundTrips],
  };
}
