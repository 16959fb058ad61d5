/** Terminates the processes of instances, and waits until the kernel has removed them. */
import { sleep } from '../../../async/sleep.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { RuntimeName } from '../../../core/model/spec/service.ts';
import type { Clock } from '../../../ports/clock.ts';
import { marks } from '../environment.ts';
import type { NativeInstance } from '../instance.ts';
import type { Launcher } from '../launcher.ts';
import { type InstanceRun, isAlive, isTrusted, membersOf, type ProcessScope } from '../run.ts';
import { cgroupMembers, removeCgroups } from './cgroup.ts';
import { findProcesses, processesOf, signalProcess } from './proc.ts';

/**
 * The longest interval between checks of whether a stopping process has exited. The first checks
 * come sooner.
 */
const END_CHECK_MS = 20;
/**
 * How long the kernel may take to remove a killed process. A process that is blocked on a device
 * may never exit.
 */
const KILL_BOUND_MS = 10_000;

export interface ProcessKillerInit {
  readonly nodeUid: string;
  readonly runtime: RuntimeName;
}

export class ProcessKiller {
  readonly #clock: Clock;
  readonly #init: ProcessKillerInit;
  #isClosed = false;

  constructor(clock: Clock, init: ProcessKillerInit) {
    this.#clock = clock;
    this.#init = init;
  }

  /** Asks all processes of the instance to exit, and waits at most `graceMs` for them. */
  async terminate(
    { id, folders }: NativeInstance,
    run: InstanceRun,
    graceMs: number,
    { askToStop }: Launcher,
  ): Promise<void> {
    const members = () => this.#members(id, run, run);
    const asking = new AbortController();
    // If the stop request fails, the instance is killed after the same grace period.
    if (askToStop) askToStop(folders, asking.signal).catch(() => undefined);
    else for (const pid of members()) signalProcess(pid, 'SIGTERM');
    try {
      await this.#waitUntil(graceMs, () => hasEnded(run) && members().length === 0);
    } finally {
      asking.abort();
    }
  }

  /**
   * Resolves when no process of the instance is left. `run` is null if its leader was never
   * started.
   */
  async killAll(id: string, run: InstanceRun | null, scope: ProcessScope): Promise<void> {
    const isGone = await this.#waitUntil(KILL_BOUND_MS, () => {
      const members = this.#members(id, run, scope);
      for (const pid of members) signalProcess(pid, 'SIGKILL');
      return (
        members.length === 0 && (run === null || hasEnded(run)) && removeCgroups(scope.cgroups)
      );
    });
    if (!isGone) throw new CodedError('runtime_failed', `${id} did not exit after SIGKILL`);
  }

  /**
   * Kills this runtime's processes that belong to no instance in `living`. They are found by the
   * runtime's marks, by `cgroups`, and by the users in `uids`.
   */
  async killStrays(
    living: ReadonlySet<string>,
    cgroups: readonly string[],
    uids: ReadonlySet<number>,
  ): Promise<void> {
    const { nodeUid, runtime } = this.#init;
    await this.#waitUntil(KILL_BOUND_MS, () => {
      const marked = findProcesses(marks(nodeUid, runtime), null, isTrusted)
        .filter(({ environment }) => !living.has(environment.get('TENDRIL_INSTANCE') ?? ''))
        .map(({ pid }) => pid);
      const strays = [...marked, ...processesOf(uids)];
      for (const pid of [...strays, ...cgroupMembers(cgroups)]) signalProcess(pid, 'SIGKILL');
      return strays.length === 0 && removeCgroups(cgroups);
    });
  }

  /** Makes all waits reject with `unavailable`. */
  close(): void {
    this.#isClosed = true;
  }

  #members(id: string, run: InstanceRun | null, scope: ProcessScope): number[] {
    return membersOf(run, scope, marks(this.#init.nodeUid, this.#init.runtime, id));
  }

  /** Returns whether `isMet` returned true within the time limit. */
  async #waitUntil(boundMs: number, isMet: () => boolean): Promise<boolean> {
    let waitedMs = 0;
    while (!isMet()) {
      if (this.#isClosed) throw new CodedError('unavailable', 'the runtime is closed');
      if (waitedMs >= boundMs) return false;
      // Most processes exit within a millisecond or two.
      const pauseMs = Math.min(Math.max(1, waitedMs), END_CHECK_MS, boundMs - waitedMs);
      await sleep(this.#clock, pauseMs);
      waitedMs += pauseMs;
    }
    return true;
  }
}

function hasEnded(run: InstanceRun): boolean {
  return run.exit !== null || (run.child === null && !isAlive(run));
}
