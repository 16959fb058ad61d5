/** The times of the steps of a core, and the pauses of the garbage collector in them. */
import { PerformanceObserver, performance } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { OrchestratorInput } from '../../src/core/orchestrator/contract.ts';

export interface StepTime {
  /** The kind of input. */
  readonly kind: string;
  readonly ms: number;
  /** Without the pauses of the garbage collector. */
  readonly ownMs: number;
}

export class StepTimes {
  readonly #steps: { kind: string; startMs: number; endMs: number; cpuMs: number }[] = [];
  readonly #pauses: { startTime: number; duration: number }[] = [];
  readonly #observer = new PerformanceObserver((list) => this.#pauses.push(...list.getEntries()));

  constructor() {
    this.#observer.observe({ entryTypes: ['gc'] });
  }

  measure<Result>(input: OrchestratorInput, step: () => Result): Result {
    const cpuBefore = process.cpuUsage();
    const startMs = performance.now();
    const result = step();
    const endMs = performance.now();
    const { system, user } = process.cpuUsage(cpuBefore);
    this.#steps.push({ kind: kindOf(input), startMs, endMs, cpuMs: (system + user) / 1_000 });
    return result;
  }

  async finish(): Promise<readonly StepTime[]> {
    // Node reports the pauses in one turn of the event loop, and delivers them in the next.
    await nextTurn();
    await nextTurn();
    const pauses = [...this.#pauses, ...this.#observer.takeRecords()].reverse();
    this.#observer.disconnect();
    return this.#steps.map(({ kind, startMs, endMs, cpuMs }) => {
      let pausedMs = 0;
      for (let next = pauses.at(-1); next && next.startTime < endMs; next = pauses.at(-1)) {
        if (next.startTime >= startMs) pausedMs += next.duration;
        pauses.pop();
      }
      // The elapsed time includes other processes, and the CPU time includes other threads.
      const elapsedMs = endMs - startMs;
      return { kind, ms: Math.min(elapsedMs, cpuMs), ownMs: Math.min(elapsedMs - pausedMs, cpuMs) };
    });
  }
}

function kindOf(input: OrchestratorInput): string {
  return input.type === 'childMessageReceived' ? `${input.message.type} of a child` : input.type;
}
