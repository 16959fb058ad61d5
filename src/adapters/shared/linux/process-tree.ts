/**
 * Kills a command and all processes that it has started. They are found by the command's control
 * group or, if it has none, by session and ancestry. In that case a process that has left the
 * session and whose parent has exited is missed, and is killed only with its instance.
 */
import { readdirSync, readlinkSync } from 'node:fs';
import { basename } from 'node:path';
import { sleep } from '../../../async/sleep.ts';
import type { Clock } from '../../../ports/clock.ts';
import { cgroupMembers, removeInnerGroup } from './cgroup.ts';
import { isEnded, readOrNull, readStat, signalProcess } from './proc.ts';

export interface ProcessTree {
  readonly pid: number;
  readonly startTicks: number;
  /** Contains only processes of this tree, and is removed with them. */
  readonly cgroup: string | null;
}

const PAUSE_MS = 10;
/** In the signal masks of /proc/PID/status. */
const SIGINT_BIT = 0b10;
/**
 * How many times to try killing the tree. The number is limited because a process that is blocked
 * on a device may never exit.
 */
const ATTEMPTS = 100;

/**
 * Ends a command in a container. It is interrupted first, as by Ctrl-C, so that a shell reaps its
 * children before it exits. Killed together, they would be left to the container's first process,
 * and Postgres takes an unknown child that was killed for a crash of its own.
 */
export async function endProcesses(clock: Clock, pid: number): Promise<void> {
  const treeOf = (one: number) => {
    const stat = readStat(one);
    return stat === null ? [] : [{ ...stat, pid: one, cgroup: null }];
  };
  const [root] = treeOf(pid);
  if (root === undefined) return;
  const others = [...descendantsOf(root)].flatMap(treeOf);
  const isLeft = (one: ProcessTree) => readStat(one.pid)?.startTicks === one.startTicks;
  if (others.length > 0)
    for (const one of [root, ...others]) {
      const mayGoOn = isBash(one.pid) && others.some(isHandlingChildOf(one.pid));
      signalProcess(one.pid, mayGoOn ? 'SIGKILL' : 'SIGINT');
    }
  for (let attempt = 0; attempt < ATTEMPTS && others.some(isLeft); attempt += 1)
    await sleep(clock, PAUSE_MS);
  await endProcessTree(clock, root);
  for (const one of others) if (isLeft(one)) await endProcessTree(clock, one);
}

/** Bash continues with its next command if the interrupted one has handled SIGINT. */
function isBash(pid: number): boolean {
  try {
    return basename(readlinkSync(`/proc/${pid}/exe`)) === 'bash';
  } catch {
    return false;
  }
}

/** Tests whether a process is a child of `parent` that SIGINT does not simply kill. */
function isHandlingChildOf(parent: number) {
  return (one: { readonly pid: number; readonly parent: number }): boolean => {
    if (one.parent !== parent) return false;
    const status = readOrNull(`/proc/${one.pid}/status`) ?? '';
    const masks = [...status.matchAll(/^Sig(?:Blk|Ign|Cgt):\s\w*(\w)$/gm)];
    return masks.some(([, last = '0']) => (Number.parseInt(last, 16) & SIGINT_BIT) !== 0);
  };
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
