import type { Clock } from '../ports/clock.ts';

/** A condition variable: tasks wait for a state that other code changes. */
export class Condition {
  readonly #waiting = new Set<() => void>();

  /** Resolves at the next `notifyAll`, or after `timeoutMs`. */
  wait(clock: Clock, timeoutMs: number): Promise<void> {
    return this.#wait(clock, timeoutMs, () => true);
  }

  /**
   * Resolves once `isMet` returns true, or after `timeoutMs`. If `isMet` throws later, the wait
   * rejects: the error belongs to the waiting task, not to the code that changed the state.
   */
  waitUntil(clock: Clock, timeoutMs: number, isMet: () => boolean): Promise<void> {
    return isMet() ? Promise.resolve() : this.#wait(clock, timeoutMs, isMet);
  }

  /** Call this after each change of the state. */
  notifyAll(): void {
    for (const check of [...this.#waiting]) check();
  }

  #wait(clock: Clock, timeoutMs: number, isMet: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        this.#waiting.delete(check);
        cancelTimer();
        resolve();
      };
      const check = (): void => {
        try {
          if (isMet()) end();
        } catch (error) {
          reject(error);
          end();
        }
      };
      const cancelTimer = clock.startTimer(timeoutMs, end);
      this.#waiting.add(check);
    });
  }
}
