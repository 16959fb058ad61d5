import { Ledger } from '../core/base/collections/ledger.ts';

export interface FairQueueInit {
  /** How many tasks run at the same time. */
  readonly limit?: number;
  /** How many of them may have the same owner. */
  readonly share?: number;
  /** Runs before each start. `setImmediate` lets the event loop handle other events in between. */
  readonly schedule?: (start: () => void) => void;
}

/**
 * A queue for work that clients cause (ADR 0021). It starts the oldest task of each owner in turn,
 * so an owner with many tasks delays only itself.
 */
export class FairQueue {
  readonly #init: Required<FairQueueInit>;
  /** By owner. The first owner in the map is served next. */
  readonly #waiting = new Map<string, (() => void)[]>();
  readonly #running = new Ledger();
  #isScheduled = false;

  constructor(init: FairQueueInit) {
    this.#init = { limit: Infinity, share: Infinity, schedule: (start) => start(), ...init };
  }

  run<T>(task: () => T | Promise<T>, owner = ''): Promise<T> {
    const { promise, resolve } = Promise.withResolvers<T>();
    const finish = () => {
      this.#running.add(owner, -1);
      this.#startSoon();
    };
    const start = () => resolve(Promise.try(task).finally(finish));
    if (!this.#waiting.get(owner)?.push(start)) this.#waiting.set(owner, [start]);
    this.#startSoon();
    return promise;
  }

  #startSoon(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    const { schedule } = this.#init;
    schedule(() => this.#startNext());
  }

  #startNext(): void {
    this.#isScheduled = false;
    if (this.#running.total >= this.#init.limit) return;
    for (const [owner, starts] of this.#waiting) {
      if (this.#running.useOf(owner) >= this.#init.share) continue;
      const start = starts.shift();
      // The owner goes to the end of the queue.
      this.#waiting.delete(owner);
      if (starts.length > 0) this.#waiting.set(owner, starts);
      this.#running.add(owner, 1);
      start?.();
      this.#startSoon();
      return;
    }
  }
}
