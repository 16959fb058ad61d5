/**
 * Remembers where the runs that the parent has stopped left their output. A cluster removes such a
 * run without reporting a result, so the parent never learns its node.
 */
import { taskLimits } from './limits.ts';

export interface StoppedAttempt {
  readonly attempt: string;
  /** The path from this orchestrator to the node, as far as it is known. */
  readonly node: string;
}

export class StoppedRuns {
  /** Each attempt with the id of its run, oldest first. */
  #attempts: (readonly [string, StoppedAttempt])[] = [];

  add(run: string, attempts: readonly StoppedAttempt[]): void {
    for (const attempt of attempts) this.#attempts.push([run, attempt]);
    this.#attempts.splice(0, this.#attempts.length - taskLimits.taskResults);
  }

  find(run: string): StoppedAttempt[] {
    return this.#attempts.filter(([id]) => id === run).map(([, attempt]) => attempt);
  }

  toJSON(): readonly (readonly [string, StoppedAttempt])[] | undefined {
    return this.#attempts.length > 0 ? [...this.#attempts] : undefined;
  }

  restore(stored: readonly (readonly [string, StoppedAttempt])[] = []): void {
    this.#attempts = [...stored];
  }
}
