/**
 * Kills a command and all processes that it has started. They are found by the command's control
 * group or, if it has none, by session and ancestry. In that case a process that has left the
 * session and whose parent has exited is missed, and is killed only with its instance.
 */
import { readdirSync } from 'node:fs';
import { sleep } from '../../../async/sleep.ts';
import type { Clock } from '../../../ports/clock.ts';
import { cgroupMembers, removeInnerGroup } from './cgroup.ts';
import { isEnded, readStat, signalProcess } from './proc.ts';

export interface ProcessTree {
  readonly pid: number;
  readonly startTicks: number;
  /** Contains only processes of this tree, and is removed with them. */
  readonly cgroup: string | null;
}

const PAUSE_MS = 10;
/**
 * How many times to try killing the tree. The number is limited because a process that is blocked
 * on a device may never exit.
 */
const ATTEMPTS = 100;

export async function endProcesses(clock: Clock, pid: number): Promise<void> {
  const stat = readStat(pid);
  if (stat !== null)
    await endProcessTree(clock, { pid, startTicks: stat.startTicks, cgroup: null });
}

export async function endProcessTree(clock: Clock, tree: ProcessTree): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS && !killProcessTree(tree); attempt += 1)
    await sleep(clock, PAUSE_MS);
}

/**
 * Sends SIGKILL to every process in the tree, and returns true if there were none. Call it until it
 * does, because a process may fork while it is being killed.
 */
export function killProcessTree(tree: ProcessTree): boolean {
  const { pid, startTicks, cgroup } = tree;
  const present = readStat(pid);
  const isRunning = present?.startTicks === startTicks && !isEnded(present);
  const others = cgroup === null ? descendantsOf(tree) : cgroupMembers([cgroup]);
  const members = new Set(isRunning ? [pid, ...others] : others);
  for (const member of members) signalProcess(member, 'SIGKILL');
  return members.size === 0 && (cgroup === null || removeInnerGroup(cgroup));
}

export function descendantsOf({ pid: session, startTicks }: ProcessTree): ReadonlySet<number> {
  const present = readStat(session);
  // If the pid now belongs to another process, the session is empty: the kernel does not reuse the
  // id while any member is left.
  if (present !== null && present.startTicks !== startTicks) return new Set();
  const members = new Set([session]);
  const children = new Map<number, number[]>();
  for (const pid of readdirSync('/proc').map(Number)) {
    const stat = Number.isInteger(pid) ? readStat(pid) : null;
    if (stat === null || isEnded(stat)) continue;
    if (stat.session === session) members.add(pid);
    children.set(stat.parent, [...(children.get(stat.parent) ?? []), pid]);
  }
  // Iterating over a Set also visits the elements that are added meanwhile.
  for (const pid of members) for (const child of children.get(pid) ?? []) members.add(child);
  members.delete(session);
  return members;
}
