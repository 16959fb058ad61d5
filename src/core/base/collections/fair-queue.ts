/**
 * A queue for work that clients cause. It runs one task at a time, and lets the
 * event loop handle other events between two tasks. It takes the oldest task of each owner in turn,
 * so an owner with many tasks delays only itself.
 */
export class FairQueue {
  readonly #schedule: (next: () => void) => void;
  /** The queued tasks by owner. The first owner in the map is served next. */
  readonly #waiting = new Map<string, (() => void)[]>();

  /**
   * `schedule` runs a function after the events that are already pending, as `setImmediate` does.
   */
  constructor(schedule: (next: () => void) => void) {
    this.#schedule = schedule;
  }

  /** Queues `task` behind the owner's other tasks. The task must not throw. */
  add(owner: string, task: () => void): void {
    if (this.#waiting.size === 0) this.#schedule(() => this.#runNext());
    const tasks = this.#waiting.get(owner);
    if (tasks) tasks.push(task);
    else this.#waiting.set(owner, [task]);
  }

  #runNext(): void {
    for (const [owner, tasks] of this.#waiting) {
      const task = tasks.shift();
      // The owner goes to the end of the queue.
      this.#waiting.delete(owner);
      if (tasks.length > 0) this.#waiting.set(owner, tasks);
      if (this.#waiting.size > 0) this.#schedule(() => this.#runNext());
      task?.();
      return;
    }
  }
}
