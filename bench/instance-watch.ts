/**
 * Watches the instances of an orchestrator over its API, and records when a condition becomes true.
 */
import type { ApiClient } from '../src/cli/api/api-client.ts';
import { StreamBroken } from '../src/cli/api/failures.ts';
import type { InstanceView } from '../src/core/model/views/views.ts';

type Condition = (instances: readonly InstanceView[]) => boolean;

interface Waiter {
  readonly isMet: () => boolean;
  readonly resolve: (atMs: number) => void;
}

export class InstanceWatch {
  readonly #instances = new Map<string, InstanceView>();
  readonly #acceptedAtMs = new Map<string, number>();
  readonly #waiters = new Set<Waiter>();
  #failure: Error | null = null;

  /**
   * Resolves when the watch has received all existing instances. The watch ends with the client.
   */
  static async open(client: ApiClient): Promise<InstanceWatch> {
    const watch = new InstanceWatch();
    await new Promise<void>((resolve, reject) => {
      watch.#follow(client, resolve).catch((error: Error) => {
        watch.#failure = error;
        reject(error);
      });
    });
    return watch;
  }

  instancesOf(service: string): InstanceView[] {
    return [...this.#instances.values()].filter((instance) => instance.service === service);
  }

  /**
   * Resolves with the time (`performance.now()`) at which the watch showed that the service's
   * instances meet the condition.
   */
  until(what: string, service: string, condition: Condition, timeoutMs = 60_000): Promise<number> {
    const isMet = () => condition(this.instancesOf(service));
    if (isMet()) return Promise.resolve(performance.now());
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#waiters.delete(waiter);
        reject(
          new Error(
            `${what}: not after ${timeoutMs} ms; ${JSON.stringify(this.instancesOf(service))}`,
          ),
        );
      }, timeoutMs);
      const waiter: Waiter = {
        isMet,
        resolve: (atMs) => {
          clearTimeout(timer);
          resolve(atMs);
        },
      };
      this.#waiters.add(waiter);
    });
  }

  /** When the watch first showed that a node had accepted the instance, by the wall clock. */
  acceptedAtMs(id: string): number | undefined {
    if (this.#failure) throw this.#failure;
    return this.#acceptedAtMs.get(id);
  }

  untilRunning(service: string, count: number, timeoutMs?: number): Promise<number> {
    const hasEnough: Condition = (instances) =>
      instances.filter(({ state }) => state === 'RUNNING').length >= count;
    return this.until(`${count} of ${service} RUNNING`, service, hasEnough, timeoutMs);
  }

  untilDeleted(service: string): Promise<number> {
    return this.until(`${service} deleted`, service, (instances) => instances.length === 0);
  }

  #update(id: string, view: InstanceView | null): void {
    if (view === null) {
      this.#instances.delete(id);
      this.#acceptedAtMs.delete(id);
      return;
    }
    this.#instances.set(id, view);
    const isAccepted = view.state === 'STARTING' || view.state === 'RUNNING';
    if (isAccepted && !this.#acceptedAtMs.has(id)) this.#acceptedAtMs.set(id, Date.now());
  }

  async #follow(client: ApiClient, onSynced: () => void): Promise<void> {
    for (let again = false; ; again = true) {
      try {
        await this.#read(client.watch(['instance'], { again }), onSynced);
      } catch (error) {
        // The client gives up a quiet stream if an overloaded orchestrator misses a health check.
        if (!(error instanceof StreamBroken)) throw error;
      }
    }
  }

  async #read(messages: ReturnType<ApiClient['watch']>, onSynced: () => void): Promise<void> {
    let isSynced = false;
    this.#instances.clear();
    for await (const message of messages) {
      const atMs = performance.now();
      if (message.kind === 'synced') {
        isSynced = true;
        onSynced();
      } else if (message.kind === 'instance') {
        this.#update(message.name, message.view);
      }
      for (const waiter of isSynced ? this.#waiters : []) {
        if (!waiter.isMet()) continue;
        this.#waiters.delete(waiter);
        waiter.resolve(atMs);
      }
    }
  }
}
