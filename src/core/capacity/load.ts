/** How busy a node or a cluster is according to its summary: 0 is idle and empty, 1 is full. */
import type { ResourceVector, Summary } from '../model/messages/summary.ts';
import { subtract, ZERO } from './vectors.ts';

/** The free fraction of CPU or of memory, whichever is smaller, after `need` is reserved too. */
export function freeFraction(
  summary: Pick<Summary, 'total' | 'free'>,
  need: ResourceVector = ZERO,
): number {
  const left = subtract(summary.free, need);
  const { total } = summary;
  const cpu = total.cpuMilli > 0 ? left.cpuMilli / total.cpuMilli : 0;
  const memory = total.memoryBytes > 0 ? left.memoryBytes / total.memoryBytes : 0;
  return Math.min(1, cpu, memory);
}

/**
 * The mean of the measured load and the reserved fraction, after `need` is reserved too. Messina's
 * system uses the measured load alone (section 4), because it places one instance at a time. Here
 * many instances are placed between two measurements, and only reservations include them.
 */
export function busyFraction(
  summary: Pick<Summary, 'total' | 'free' | 'load'>,
  need: ResourceVector = ZERO,
): number {
  return (Math.min(1, summary.load) + 1 - freeFraction(summary, need)) / 2;
}
