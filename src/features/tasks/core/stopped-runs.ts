/**
 * Remembers where the runs that the parent has stopped left their output. A cluster removes such a
 * run without reporting a result, so the parent never learns its node.
 */
import { taskLimits } from './limits.ts';
import { attemptId, type TaskRun } from './records.ts';

export interface StoppedAttempt {
  readonly attempt: string;
  /** The path from this orchestrator to the node, as far as it is known. */
  readonly node: string;
}

export class StoppedRuns {
  /** By run, oldest first. */
  #attempts = new Map<string, StoppedAttempt>();

  /** Of a run with several parts, the first one that has started counts. */
  add(run: TaskRun): void {
    const index = run.parts.findIndex(({ attempt, end }) => attempt > 0 && end?.node);
    const part = run.parts[index];
    if (!part?.end?.node) return;
    this.#attempts.set(run.id, { attempt: attemptId({ run, part, index }), node: part.end.node });
    const [oldest = ''] = this.#attempts.keys();
    if (this.#attempts.size > taskLimits.taskResults) this.#attempts.delete(oldest);
  }

  find(run: string): StoppedAttempt | undefined {
    return this.#attempts.get(run);
  }

  toJSON(): readonly (readonly [string, StoppedAttempt])[] | undefined {
    return this.#attempts.size > 0 ? [...this.#attempts] : undefined;
  }

  restore(stored: readonly (readonly [string, StoppedAttempt])[] = []): void {
    this.#attempts = new Map(stored);
  }
}
