/**
 * Finds the processes of one service in /proc, whichever system has started them. Each runs `sleep`
 * with a number that no other service has. So all systems are measured up to the same moment: when
 * the program itself runs.
 */
import { randomInt } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

const POLL_MS_MIN = 2;
/** The pause between two looks, as a share of the time so far. It is the error of a measurement. */
const POLL_SHARE = 0.01;
const TIMEOUT_MS = 1_800_000;

export class Sleepers {
  readonly command = ['/bin/sleep', String(randomInt(1e8, 1e9))] as const;
  /** Processes that need no further look: the older ones, and the sleepers. */
  readonly #known = new Set(listProcesses());
  /** In the order in which they were found, also those that have ended since. */
  readonly pids: number[] = [];

  /** Resolves with the time (`performance.now()`) when `count` have been found in all. */
  async untilFound(count: number, startMs = performance.now()): Promise<number> {
    const commandLine = `${this.command.join('\0')}\0`;
    for (;;) {
      const present = new Set(listProcesses());
      // The kernel gives the id of an ended process to a new one.
      for (const pid of this.#known) if (!present.has(pid)) this.#known.delete(pid);
      for (const pid of present) {
        if (this.#known.has(pid) || readProcessFile(pid, 'cmdline') !== commandLine) continue;
        this.#known.add(pid);
        this.pids.push(pid);
      }
      const nowMs = performance.now();
      if (this.pids.length >= count) return nowMs;
      if (nowMs - startMs > TIMEOUT_MS)
        throw new Error(`only ${this.pids.length} of ${count} instances have started`);
      await delay(Math.max(POLL_MS_MIN, (nowMs - startMs) * POLL_SHARE));
    }
  }
}

export function listProcesses(): number[] {
  return readdirSync('/proc').map(Number).filter(Number.isInteger);
}

export function withDescendants(pids: readonly number[]): number[] {
  const found = new Set(pids);
  const parents = listProcesses().map((pid) => [pid, parentOf(pid)] as const);
  for (const member of found)
    for (const [pid, parent] of parents) if (parent === member) found.add(pid);
  return [...found];
}

function parentOf(pid: number): number {
  return Number(/^PPid:\s+(\d+)/m.exec(readProcessFile(pid, 'status'))?.[1]);
}

/** Empty if the process has ended. */
export function readProcessFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1');
  } catch {
    return '';
  }
}
