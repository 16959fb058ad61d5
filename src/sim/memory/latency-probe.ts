/** A latency probe that reports made-up users, for tests and simulation. */
import type { LatencyProbe, UserConnections, WatchedInstance } from '../../ports/latency-probe.ts';

export class MemoryLatencyProbe implements LatencyProbe {
  readonly #watched = new Map<string, WatchedInstance>();
  readonly #usersOf: (instance: WatchedInstance) => UserConnections;

  /** `usersOf` supplies an instance's user connections, and is called on every read. */
  constructor(usersOf: (instance: WatchedInstance) => UserConnections) {
    this.#usersOf = usersOf;
  }

  async watch(instance: WatchedInstance): Promise<void> {
    this.#watched.set(instance.id, instance);
  }

  async unwatch(id: string): Promise<void> {
    this.#watched.delete(id);
  }

  async read(id: string): Promise<UserConnections> {
    const instance = this.#watched.get(id);
    return instance ? this.#usersOf(instance) : { connected: [], roundTrips: [] };
  }

  async close(): Promise<void> {
    this.#watched.clear();
  }
}
