/** Measures the machine's CPU and memory usage for `tendril top`. */
import { cpus, totalmem } from 'node:os';
import { loadBetween, readCpuTimes, readMemoryUse } from '../../../adapters/os-meter/os-meter.ts';
import type { NodeTop } from '../core/top.ts';

/** Returns a function that reports the usage since this call. */
export function beginMachineUse(): () => NodeTop['machine'] {
  const before = readCpuTimes();
  return () => {
    const totalCpuMilli = 1000 * cpus().length;
    const totalMemoryBytes = totalmem();
    return {
      cpuMilli: Math.round(totalCpuMilli * loadBetween(before, readCpuTimes())),
      memoryBytes: Math.round(totalMemoryBytes * readMemoryUse()),
      totalCpuMilli,
      totalMemoryBytes,
    };
  };
}
