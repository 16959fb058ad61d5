/**
 * Opens local ports for the replicas that this one can only reach through relays. Forwarded
 * requests, artifact transfers and the in-process node's uplink use these ports, so they need no
 * knowledge of relays, and certificates are checked as on a direct connection.
 */
import type { Duplex } from 'node:stream';
import { join } from '../../adapters/streams/join.ts';
import { type Listener, listenLocally } from '../../adapters/streams/listeners.ts';
import type { ReplicaId } from '../../core/raft/membership.ts';

export interface RelayedPortsComponents {
  readonly openRelayed: (to: ReplicaId) => Promise<Duplex>;
  readonly onChanged: () => void;
}

export class RelayedPorts {
  readonly #components: RelayedPortsComponents;
  /** The value is null until the port is listening. */
  readonly #listeners = new Map<ReplicaId, Listener | null>();

  constructor(components: RelayedPortsComponents) {
    this.#components = components;
  }

  /** Returns the URL of the local port that relays to the replica, or null if there is none. */
  urlOf(id: ReplicaId): string | null {
    const listener = this.#listeners.get(id);
    return listener ? `https://127.0.0.1:${listener.port}` : null;
  }

  /** Opens ports for these replicas, and closes all others. Open connections stay. */
  update(relayed: ReadonlySet<ReplicaId>): void {
    for (const [id, listener] of this.#listeners)
      if (!relayed.has(id)) {
        this.#listeners.delete(id);
        listener?.close();
      }
    for (const id of relayed)
      if (!this.#listeners.has(id)) this.#listen(id).catch(() => this.#listeners.delete(id));
  }

  async #listen(id: ReplicaId): Promise<void> {
    this.#listeners.set(id, null);
    const listener = await listenLocally(
      { host: '127.0.0.1', port: 0 },
      (connection) => void this.#connect(connection, id),
    );
    if (this.#listeners.get(id) !== null) {
      listener.close();
      return;
    }
    this.#listeners.set(id, listener);
    this.#components.onChanged();
  }

  async #connect(connection: Duplex, id: ReplicaId): Promise<void> {
    connection.on('error', () => connection.destroy());
    try {
      join(connection, await this.#components.openRelayed(id));
    } catch {
      connection.destroy();
    }
  }
}
