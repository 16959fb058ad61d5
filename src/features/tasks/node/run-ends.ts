/** Lets clients wait for runs to finish. */
import type { OrchestratorDriver } from '../../../drivers/orchestrator/orchestrator-driver.ts';
import { TaskQueue } from '../core/task-queue.ts';

export class RunEnds {
  readonly #driver: OrchestratorDriver;
  /** By run. */
  readonly #waiting = new Map<string, Set<() => void>>();

  constructor(driver: OrchestratorDriver) {
    this.#driver = driver;
    driver.watch({
      changed: (changes) => {
        if (this.#waiting.size === 0) return;
        for (const { kind, name } of changes)
          if (kind === 'run' && this.#hasEnded(name))
            for (const end of this.#waiting.get(name) ?? []) end();
      },
      happened: () => undefined,
    });
  }

  /** Waits until the run has finished. Resolves immediately if there is no such run. */
  wait(id: string, signal: AbortSignal): Promise<void> {
    if (this.#hasEnded(id) || signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const waiting = this.#waiting.get(id) ?? new Set();
      this.#waiting.set(id, waiting);
      const end = (): void => {
        waiting.delete(end);
        if (waiting.size === 0) this.#waiting.delete(id);
        signal.removeEventListener('abort', end);
        resolve();
      };
      waiting.add(end);
      signal.addEventListener('abort', end);
    });
  }

  #hasEnded(id: string): boolean {
    const run = this.#driver.core.state.part(TaskQueue).runs.get(id);
    return run === undefined || run.endedAtMs !== undefined;
  }
}
