/** The times of the steps of a core, by kind of input. */
import { performance } from 'node:perf_hooks';
import type { OrchestratorInput } from '../../src/core/orchestrator/contract.ts';

export class StepTimes {
  /** The kind of each step, and its time in milliseconds. */
  readonly steps: { readonly kind: string; readonly ms: number }[] = [];

  measure<Result>(input: OrchestratorInput, step: () => Result): Result {
    const cpuBefore = process.cpuUsage();
    const startMs = performance.now();
    const result = step();
    const elapsedMs = performance.now() - startMs;
    const { system, user } = process.cpuUsage(cpuBefore);
    // The elapsed time includes other processes, and the CPU time includes other threads.
    this.steps.push({ kind: kindOf(input), ms: Math.min(elapsedMs, (system + user) / 1_000) });
    return result;
  }
}

function kindOf(input: OrchestratorInput): string {
  return input.type === 'childMessageReceived' ? `${input.message.type} of a child` : input.type;
}
