/** Watches the instances of an orchestrator over its API, and records when each is accepted. */
import type { ApiClient } from '../src/cli/api/api-client.ts';
import { StreamBroken } from '../src/cli/api/failures.ts';
import type { InstanceView } from '../src/core/model/views/views.ts';

export class InstanceWatch {
  readonly #acceptedAtMs = new Map<string, number>();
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

  /** When the watch first showed that a node had accepted the instance, by the wall clock. */
  acceptedAtMs(id: string): number | undefined {
    if (this.#failure) throw this.#failure;
    return this.#acceptedAtMs.get(id);
  }

  #update(id: string, view: InstanceView | null): void {
    if (view === null) {
      this.#acceptedAtMs.delete(id);
      return;
    }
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
    for await (const message of messages) {
      if (message.kind === 'synced') {
        onSynced();
      } else if (message.kind === 'instance') {
        this.#update(message.name, message.view);
      }
    }
  }
}
