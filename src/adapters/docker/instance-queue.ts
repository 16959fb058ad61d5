/**
 * Runs the operations on each instance one after another. Stopping or removing an instance aborts
 * its starts. Readers of its output can wait for its next change.
 */
import { KeyedQueue } from '../../async/keyed-queue.ts';

export class InstanceQueue {
  readonly #queue = new KeyedQueue();
  readonly #starts = new Map<string, Set<AbortController>>();
  readonly #followers = new Map<string, Set<() => void>>();

  /**
   * Queues a start of the instance. The signal passed to `start` aborts when `runEnd` is called for
   * the same instance.
   */
  async runStart<T>(id: string, start: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const abort = new AbortController();
    const starts = this.#starts.get(id) ?? new Set();
    this.#starts.set(id, starts.add(abort));
    try {
      return await this.#queue.run(id, () => start(abort.signal));
    } finally {
      starts.delete(abort);
      if (starts.size === 0 && this.#starts.get(id) === starts) this.#starts.delete(id);
    }
  }

  /** Queues an action that neither aborts a start nor is aborted. */
  run(id: string, action: () => Promise<void>): Promise<void> {
    return this.#queue.run(id, action);
  }

  async runEnd(id: string, end: () => Promise<void>): Promise<void> {
    for (const abort of this.#starts.get(id) ?? []) abort.abort();
    await this.#queue.run(id, end);
  }

  /** Resolves at the next `notifyChanged`, or when `signal` aborts. */
  nextChange(id: string, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const followers = this.#followers.get(id) ?? new Set();
      const wake = () => {
        signal.removeEventListener('abort', wake);
        followers.delete(wake);
        if (followers.size === 0 && this.#followers.get(id) === followers)
          this.#followers.delete(id);
        resolve();
      };
      if (signal.aborted) return resolve();
      signal.addEventListener('abort', wake);
      this.#followers.set(id, followers.add(wake));
    });
  }

  /**
   * Wakes the callers of `nextChange`. Call this when the instance was started or removed, or may
   * have been while the event stream was down.
   */
  notifyChanged(id: string): void {
    for (const wake of [...(this.#followers.get(id) ?? [])]) wake();
  }
}
