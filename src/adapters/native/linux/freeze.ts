/**
 * Suspends the processes of instances with SIGSTOP (ADR 0031).
 *
 *  - backups/always-thaw: A frozen process resumes within the time limit, even if tendril is killed
 *    or hangs meanwhile.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { sleep } from '../../../async/sleep.ts';
import { formatDuration } from '../../../core/base/duration.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { requirePipes } from '../../../io/require-pipes.ts';
import { systemCode } from '../../../io/system-code.ts';
import type { Clock } from '../../../ports/clock.ts';
import { readOrNull, readStat, signalProcess } from '../../shared/linux/proc.ts';
import { descendantsOf } from '../../shared/linux/process-tree.ts';

/** Collects process ids until its input closes or the time is up, and then resumes them. */
const GUARDIAN = `trap '' HUP INT TERM; kill -CONT $(timeout --foreground -s KILL "$1" cat)`;
const POLL_MS = 5;

/**
 * Runs `work` while the instances with these main processes are frozen. Rejects with
 * `volume_failed`, and aborts the signal of `work`, after `limitMs`, unless nothing is frozen.
 */
export async function whileFrozen<T>(
  { clock, limitMs }: { readonly clock: Clock; readonly limitMs: number },
  mainPids: readonly number[],
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  if (mainPids.length === 0) return work(new AbortController().signal);
  const guardian = spawn('sh', ['-c', GUARDIAN, 'thaw', String(limitMs / 1000)], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  requirePipes(guardian);
  guardian.stdin.on('error', () => undefined);
  const thawed = new AbortController();
  const late = `the last pass took longer than ${formatDuration(limitMs)}; use backup.command with backup.freeze: false`;
  guardian.once('exit', () => thawed.abort(new CodedError('volume_failed', late)));
  await once(guardian, 'spawn');
  const frozen = new Set<number>();
  try {
    // A process may fork before it stops, so the search ends only when it finds nothing new.
    for (let isSettled = false; !isSettled; await sleep(clock, POLL_MS)) {
      thawed.signal.throwIfAborted();
      const wereStopped = [...frozen].every(isStopped);
      const added = listProcesses(mainPids).filter((pid) => !frozen.has(pid));
      await new Promise((resolve) => guardian.stdin.write(`${added.join(' ')}\n`, resolve));
      for (const pid of added) frozen.add(pid);
      for (const pid of frozen) stopProcess(pid);
      isSettled = wereStopped && added.length === 0;
    }
    const result = await work(thawed.signal);
    thawed.signal.throwIfAborted();
    if (![...frozen].every(isStopped))
      throw new CodedError('conflict', 'a process was resumed during the snapshot; try again');
    return result;
  } finally {
    // Children first, so that no parent sees a stopped child.
    for (const pid of [...frozen].reverse()) signalProcess(pid, 'SIGCONT');
    guardian.stdin.end();
  }
}

/** Resumes instances whose guardian may have been killed together with tendril. */
export function thaw(mainPids: readonly number[]): void {
  for (const pid of listProcesses(mainPids))
    if (readStat(pid)?.state === 'T') signalProcess(pid, 'SIGCONT');
}

function stopProcess(pid: number): void {
  try {
    process.kill(pid, 'SIGSTOP');
  } catch (error) {
    if (systemCode(error) === 'ESRCH') return;
    throw new CodedError('volume_failed', 'only root can freeze this service', [], error);
  }
}

/**
 * The descendants, and the processes that `exec` or a daemon has left in the same control group.
 */
function listProcesses(mainPids: readonly number[]): number[] {
  const groupOf = (pid: number) => readOrNull(`/proc/${pid}/cgroup`) ?? '';
  // Any other group may be shared with unrelated programs, for example in a login session.
  const isPrivate = (group: string) =>
    /tendril-[0-9a-f]{16}-|[0-9a-f]{64}/.test(group) && group !== groupOf(process.pid);
  const groups = mainPids.map(groupOf).filter(isPrivate);
  const trees = mainPids.flatMap((pid) => {
    const stat = readStat(pid);
    return stat ? [pid, ...descendantsOf({ pid, startTicks: stat.startTicks, cgroup: null })] : [];
  });
  const others = readdirSync('/proc')
    .map(Number)
    .filter((pid) => Number.isInteger(pid) && groups.includes(groupOf(pid)));
  return [...new Set([...trees, ...others])];
}

/** A parent that waits in vfork(2) for its stopped child never stops, but writes nothing either. */
function isStopped(pid: number): boolean {
  let threads: number[];
  try {
    threads = readdirSync(`/proc/${pid}/task`).map(Number);
  } catch {
    return true; // it has exited
  }
  return threads.every(
    (thread) =>
      'TtZX'.includes(readStat(thread)?.state ?? 'X') ||
      /fork|clone/.test(readOrNull(`/proc/${thread}/wchan`) ?? ''),
  );
}
