/**
 * The triggers that start declared tasks without a request: schedules and the success of other
 * tasks.
 */

export interface StoredTrigger {
  readonly task: string;
  readonly handledMs: number;
  readonly succeeded: readonly string[];
  readonly lastRanMs?: number | undefined;
}

interface Trigger {
  /** The task's schedule has been processed up to this time. */
  handledMs: number;
  /** The tasks in `after` that have succeeded since they last triggered this task. */
  readonly succeeded: Set<string>;
  lastRanMs?: number | undefined;
}

export class TaskTriggers {
  readonly #byTask = new Map<string, Trigger>();

  /**
   * Starts tracking the triggers of a newly declared task. Schedule times and successes from before
   * `atMs` are ignored.
   */
  declared(task: string, atMs: number): void {
    this.#byTask.set(task, { handledMs: atMs, succeeded: new Set() });
  }

  deleted(task: string): void {
    this.#byTask.delete(task);
  }

  handledMsOf(task: string): number {
    return this.#byTask.get(task)?.handledMs ?? 0;
  }

  scheduleHandled(task: string, atMs: number): void {
    const trigger = this.#byTask.get(task);
    if (trigger) trigger.handledMs = atMs;
  }

  lastRanMsOf(task: string): number | undefined {
    return this.#byTask.get(task)?.lastRanMs;
  }

  noteRan(task: string, ranMs: number): void {
    const trigger = this.#byTask.get(task);
    if (trigger) trigger.lastRanMs = ranMs;
  }

  /**
   * Records that the task `other` has succeeded, and returns whether all tasks in `after` now have.
   */
  succeeded(task: string, after: readonly string[], other: string): boolean {
    const trigger = this.#byTask.get(task);
    if (!trigger || !after.includes(other)) return false;
    trigger.succeeded.add(other);
    return this.haveAllSucceeded(task, after);
  }

  /** Whether the task is due as a follower. It stays due until `followerStarted` is called. */
  haveAllSucceeded(task: string, after: readonly string[]): boolean {
    const succeeded = this.#byTask.get(task)?.succeeded;
    return after.length > 0 && after.every((one) => succeeded?.has(one));
  }

  followerStarted(task: string): void {
    this.#byTask.get(task)?.succeeded.clear();
  }

  toJSON(): readonly StoredTrigger[] {
    return [...this.#byTask].map(([task, { handledMs, lastRanMs, succeeded }]) => ({
      task,
      handledMs,
      lastRanMs,
      succeeded: [...succeeded],
    }));
  }

  restore(stored: readonly StoredTrigger[]): void {
    this.#byTask.clear();
    for (const { handledMs, lastRanMs, succeeded, task } of stored)
      this.#byTask.set(task, { handledMs, lastRanMs, succeeded: new Set(succeeded) });
  }
}
