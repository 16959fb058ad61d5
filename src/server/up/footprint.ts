/** Keeps the process small while it has little to do, and fast once it is busy (ADR 0003). */
import type { MachineProbe } from '../../async/machine-loop.ts';
import { allowLargeHeap, allowOptimiser } from '../../io/internals/v8-flags.ts';
import type { Profile } from './profile.ts';

const CHECK_MS = 5_000;
/** Starting or updating the few containers of a shop takes less. */
const BUSY_CPU_MS = CHECK_MS / 2;
const IDLE_CPU_MS = CHECK_MS / 20;

/** Whether the machine is there to orchestrate, and not to run a site's workloads. */
export function startsFast({ orchestrates, parent, works }: Profile): boolean {
  return orchestrates && (parent === null || !works);
}

export function allowSpeed(): void {
  allowOptimiser();
  allowLargeHeap();
}

export function createFootprintProbe({ orchestrates }: Profile): MachineProbe {
  // Trimming itself needs 3 MB, and a worker has nothing to return before it has worked.
  const untrimmedBytes = orchestrates ? 0 : process.memoryUsage.rss() + 8e6;
  let last = process.threadCpuUsage();
  let trimmer: Promise<{ trimHeap(): void } | null> | undefined;
  return {
    subject: 'its own memory',
    everyMs: CHECK_MS,
    async run() {
      const { system, user } = process.threadCpuUsage(last);
      const cpuMs = (system + user) / 1_000;
      last = process.threadCpuUsage();
      if (cpuMs > BUSY_CPU_MS) allowSpeed();
      if (cpuMs > IDLE_CPU_MS || process.memoryUsage.rss() < untrimmedBytes) return;
      // koffi and glibc are not available on all machines.
      trimmer ??= import('../../adapters/os-meter/trim-heap.ts').catch(() => null);
      (await trimmer)?.trimHeap();
    },
  };
}
