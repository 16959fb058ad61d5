/**
 * Measures users with `ss` of iproute2, where the kernel does not accept the eBPF program.
 * Instances in the same network namespace share the `ss` processes, and concurrent reads share one
 * listing.
 */
import { readlinkSync } from 'node:fs';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type {
  LatencyProbe,
  UserConnections,
  UserRoundTrip,
  WatchedInstance,
} from '../../ports/latency-probe.ts';
import type { Connection } from './connection-lines.ts';
import { SocketLister } from './socket-lister.ts';

interface Watched {
  readonly namespace: Namespace;
  readonly ports: readonly number[];
  /** The open connections, by their ids. */
  readonly open: Map<string, ListedConnection>;
  /** The round trips since the last read. */
  roundTrips: UserRoundTrip[];
}

interface ListedConnection {
  readonly address: string;
  bytesAcknowledged: number;
  /** The number of the last listing that contained this connection. */
  listing: number;
}

interface Namespace {
  readonly name: string;
  readonly lister: SocketLister;
  /** The queued listing of this namespace's connections, or null if none is waiting to start. */
  next: Promise<void> | null;
  listings: number;
}

export class SsLatencyProbe implements LatencyProbe {
  readonly #namespaces = new Map<string, Namespace>();
  readonly #watched = new Map<string, Watched>();

  /**
   * Creates the probe, or rejects if `ss` does not work on this machine. Root is needed only to
   * measure instances that have their own network.
   */
  static async open(): Promise<SsLatencyProbe> {
    const trial = new SocketLister([], () => undefined);
    await trial.list([1], () => undefined);
    await trial.close();
    return new SsLatencyProbe();
  }

  async watch({ id, pid, ports }: WatchedInstance): Promise<void> {
    await this.unwatch(id);
    try {
      const namespace = this.#namespaceOf(pid);
      this.#watched.set(id, { namespace, ports, open: new Map(), roundTrips: [] });
      await this.#list(namespace);
    } catch (error) {
      await this.unwatch(id);
      throw unmeasurable(error);
    }
  }

  async unwatch(id: string): Promise<void> {
    const watched = this.#watched.get(id);
    if (watched === undefined) return;
    this.#watched.delete(id);
    const { lister, name } = watched.namespace;
    if (this.#watchedIn(watched.namespace).length > 0) return;
    this.#namespaces.delete(name);
    await lister.close();
  }

  async read(id: string): Promise<UserConnections> {
    const watched = this.#watched.get(id);
    if (watched === undefined) return { connected: [], roundTrips: [] };
    try {
      await this.#list(watched.namespace);
    } catch (error) {
      throw unmeasurable(error);
    }
    const { open, roundTrips } = watched;
    watched.roundTrips = [];
    return {
      connected: [...new Set([...open.values()].map(({ address }) => address))],
      roundTrips,
    };
  }

  async close(): Promise<void> {
    await Promise.all([...this.#watched.keys()].map((id) => this.unwatch(id)));
  }

  #namespaceOf(pid: number): Namespace {
    const name = readlinkSync(`/proc/${pid}/ns/net`);
    const known = this.#namespaces.get(name);
    if (known !== undefined) return known;
    const isOwn = name === readlinkSync('/proc/self/ns/net');
    const lister = new SocketLister(isOwn ? [] : ['nsenter', '-t', `${pid}`, '-n'], (closed) =>
      this.#noteClosed(namespace, closed),
    );
    const namespace: Namespace = { name, lister, next: null, listings: 0 };
    this.#namespaces.set(name, namespace);
    return namespace;
  }

  #watchedIn(namespace: Namespace): readonly Watched[] {
    return [...this.#watched.values()].filter((watched) => watched.namespace === namespace);
  }

  #list(namespace: Namespace): Promise<void> {
    namespace.next ??= Promise.resolve().then(async () => {
      namespace.next = null;
      const instances = this.#watchedIn(namespace);
      if (instances.length === 0) return;
      const ports = [...new Set(instances.flatMap(({ ports: some }) => some))];
      namespace.listings += 1;
      const listing = namespace.listings;
      await namespace.lister.list(ports, (found) => {
        for (const watched of instances) noteOpen(watched, found, listing);
      });
      for (const { open } of instances)
        for (const [id, connection] of open) if (connection.listing !== listing) open.delete(id);
    });
    return namespace.next;
  }

  #noteClosed(namespace: Namespace, closed: readonly Connection[]): void {
    for (const watched of this.#watchedIn(namespace))
      for (const connection of closed)
        if (watched.ports.includes(connection.port)) noteRoundTrip(watched, connection);
  }
}

function unmeasurable(error: unknown): CodedError {
  return new CodedError('users_unmeasurable', (error as Error).message, [], error);
}

function noteOpen(watched: Watched, found: readonly Connection[], listing: number): void {
  for (const connection of found) {
    const { address, bytesAcknowledged, id, port } = connection;
    if (!watched.ports.includes(port)) continue;
    const known = watched.open.get(id);
    if (bytesAcknowledged !== known?.bytesAcknowledged) noteRoundTrip(watched, connection);
    if (known === undefined) watched.open.set(id, { address, bytesAcknowledged, listing });
    else Object.assign(known, { bytesAcknowledged, listing });
  }
}

function noteRoundTrip(
  { open, roundTrips }: Watched,
  { address, id, latencyMs }: Connection,
): void {
  if (latencyMs !== undefined && roundTrips.length < limits.changedConnections)
    roundTrips.push(open.has(id) ? { address, latencyMs } : { address, latencyMs, isNew: true });
}
