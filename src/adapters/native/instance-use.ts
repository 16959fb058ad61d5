/**
 * Sums the resource usage of an instance's processes (runtime/measure-all-processes of
 * ports/runtime.ts).
 */
import type { InstanceUse } from '../../ports/runtime.ts';
import { readOrNull } from '../shared/linux/proc.ts';
import { type InstanceRun, isAlive } from '../shared/supervisor/run.ts';
import { membersOf } from './linux/process-killer.ts';

/**
 * Linux reports times in hundredths of a second (USER_HZ), regardless of the kernel's tick rate.
 */
const TICK_MS = 10;

export function measureRun(
  run: InstanceRun | null | undefined,
  marks: Readonly<Record<string, string>>,
): InstanceUse | null {
  if (!run || run.stopRequested || !isAlive(run)) return null;
  const members = membersOf(run, run, marks);
  const sum = (read: (pid: number) => number) => members.reduce((all, pid) => all + read(pid), 0);
  return { cpuMs: TICK_MS * sum(cpuTicksOf), memoryBytes: sum(memoryBytesOf) };
}

/**
 * Returns the CPU time of a process in ticks, including that of its exited children: the sum of
 * utime, stime, cutime and cstime in proc(5).
 */
function cpuTicksOf(pid: number): number {
  const stat = readOrNull(`/proc/${pid}/stat`) ?? '';
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0);
}

/** The proportional set size: a page that several processes share counts once. */
function memoryBytesOf(pid: number): number {
  const text = readOrNull(`/proc/${pid}/smaps_rollup`) ?? readOrNull(`/proc/${pid}/status`) ?? '';
  return 1024 * Number(/^(?:Pss|VmRSS):\s+(\d+) kB$/m.exec(text)?.[1] ?? 0);
}
