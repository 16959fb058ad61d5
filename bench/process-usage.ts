/** Reads from /proc how much memory, processor time and disk writes a process has used. */
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { withDescendants } from './sleepers.ts';

/** USER_HZ: Linux reports CPU time in hundredths of a second (time(7)). */
const TICK_MS = 10;

/** A process is idle if it uses at most one tick in this time. */
const IDLE_MS = 700;

const MB = 1e6;

interface ProcessUsage {
  readonly atMs: number;
  readonly residentBytes: number;
  readonly proportionalBytes: number;
  readonly cpuMs: number;
  readonly writtenBytes: number;
}

/**
 * The memory of an idle process at the end of a measurement, and its CPU time and writes during it.
 */
export interface IdleUsage {
  readonly residentMb: number;
  readonly proportionalMb: number;
  readonly cpuPercent: number;
  readonly writtenBytes: number;
}

export async function measureIdle(
  pids: readonly number[],
  minutes: number,
): Promise<readonly IdleUsage[]> {
  const before = pids.map(readUsage);
  await delay(minutes * 60_000);
  return before.map((usage, at) => usageBetween(usage, readUsage(pids[at] ?? 0)));
}

export function valuesOf(usages: readonly IdleUsage[], key: keyof IdleUsage): readonly number[] {
  return usages.map((usage) => usage[key]);
}

function usageBetween(before: ProcessUsage, after: ProcessUsage): IdleUsage {
  return {
    residentMb: after.residentBytes / MB,
    proportionalMb: after.proportionalBytes / MB,
    cpuPercent: ((after.cpuMs - before.cpuMs) * 100) / (after.atMs - before.atMs),
    writtenBytes: after.writtenBytes - before.writtenBytes,
  };
}

export function readUsage(pid: number): ProcessUsage {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const rollup = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8');
  const io = readFileSync(`/proc/${pid}/io`, 'utf8');
  return {
    atMs: performance.now(),
    residentBytes: parseNumber(status, /^VmRSS:\s+(\d+) kB/m) * 1024,
    proportionalBytes: parseNumber(rollup, /^Pss:\s+(\d+) kB/m) * 1024,
    cpuMs: readCpuMs(pid),
    writtenBytes: parseNumber(io, /^write_bytes: (\d+)/m),
  };
}

/**
 * The resident memory of several processes, in which a file that they share counts once. PSS would
 * also divide its pages among the processes of other simulated machines.
 */
export function sumResidentBytes(pids: readonly number[]): number {
  let anonymousKb = 0;
  const mappedKb = new Map<string, number>();
  for (const pid of pids)
    for (const mapping of readFileSync(`/proc/${pid}/smaps`, 'utf8').split(/^(?=\w+-\w+ )/m)) {
      if (mapping === '') continue; // the process has just exited
      const [, , offset, device, inode] = mapping.split(' ', 5);
      const key = `${device} ${inode} ${offset}`;
      const ownKb = parseNumber(mapping, /^Anonymous:\s+(\d+) kB/m);
      const fileKb = parseNumber(mapping, /^Rss:\s+(\d+) kB/m) - ownKb;
      anonymousKb += ownKb;
      mappedKb.set(key, Math.max(fileKb, mappedKb.get(key) ?? 0));
    }
  return [...mappedKb.values()].reduce((sum, kb) => sum + kb, anonymousKb) * 1024;
}

export function readCpuMs(pid: number): number {
  return readTicks(pid).ownTicks * TICK_MS;
}

/** The CPU time that the processes use from the start of `work` until they are idle again. */
export async function measureCpuMs(
  pids: readonly number[],
  work: () => Promise<unknown>,
): Promise<number> {
  const readSum = () => pids.reduce((sum, pid) => sum + readCpuMs(pid), 0);
  const before = readSum();
  await work();
  for (let last = readSum(); ; last = readSum()) {
    await delay(IDLE_MS);
    if (readSum() - last <= TICK_MS * pids.length) return readSum() - before;
  }
}

/** The CPU time of a process and of all its descendants, whether they have exited or not. */
export function readTreeCpuMs(root: number): number {
  return sumCpuMs(withDescendants([root]));
}

/** The CPU time of the processes, and of the children that they have reaped. */
export function sumCpuMs(pids: readonly number[]): number {
  let ticks = 0;
  for (const pid of pids)
    try {
      const { ownTicks, reapedTicks } = readTicks(pid);
      ticks += ownTicks + reapedTicks;
    } catch {
      // The process has just exited.
    }
  return ticks * TICK_MS;
}

function readTicks(pid: number) {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // Field 2 is the name in parentheses, which may contain spaces. Fields 14 to 17 are the times
  // (proc(5)).
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const sumAt = (at: number) => Number(fields[at]) + Number(fields[at + 1]);
  return { ownTicks: sumAt(11), reapedTicks: sumAt(13) };
}

function parseNumber(text: string, pattern: RegExp): number {
  return Number(pattern.exec(text)?.[1] ?? Number.NaN);
}
