/** Terminates the processes of instances, and waits until the kernel has removed them. */
import { CodedError } from '../../../core/model/errors.ts';
import type { RuntimeName } from '../../../core/model/spec/service.ts';
import { cgroupMembers, removeCgroups } from '../../shared/linux/cgroup.ts';
import { findProcesses, processesOf, signalProcess } from '../../shared/linux/proc.ts';
import { type ExitWaiter, hasEnded, KILL_BOUND_MS } from '../../shared/supervisor/exit-waiter.ts';
import type { NativeInstance } from '../../shared/supervisor/instance.ts';
import { type InstanceRun, isAlive, type ProcessScope } from '../../shared/supervisor/run.ts';
import { marks } from '../environment.ts';
import type { Launcher } from '../launcher.ts';
import { isInstanceId } from './service-user.ts';

export interface ProcessKillerInit {
  readonly nodeUid: string;
  readonly runtime: RuntimeName;
}

export class ProcessKiller {
  readonly #waiter: ExitWaiter;
  readonly #init: ProcessKillerInit;

  constructor(waiter: ExitWaiter, init: ProcessKillerInit) {
    this.#waiter = waiter;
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
      await this.#waiter.until(graceMs, () => hasEnded(run) && members().length === 0);
    } finally {
      asking.abort();
    }
  }

  /**
   * Resolves when no process of the instance is left. `run` is null if its leader was never
   * started.
   */
  async killAll(id: string, run: InstanceRun | null, scope: ProcessScope): Promise<void> {
    const isGone = await this.#waiter.until(KILL_BOUND_MS, () => {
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
   * runtime's marks, by `cgroups`, and by the users in `uids`. Resolves to whether all are gone.
   */
  async killStrays(
    living: ReadonlySet<string>,
    cgroups: readonly string[],
    uids: ReadonlySet<number>,
  ): Promise<boolean> {
    const { nodeUid, runtime } = this.#init;
    return await this.#waiter.until(KILL_BOUND_MS, () => {
      const marked = findProcesses(marks(nodeUid, runtime), null, isTrusted)
        .filter(({ environment }) => !living.has(environment.get('TENDRIL_INSTANCE') ?? ''))
        .map(({ pid }) => pid);
      const strays = [...marked, ...processesOf(uids)];
      for (const pid of [...strays, ...cgroupMembers(cgroups)]) signalProcess(pid, 'SIGKILL');
      return strays.length === 0 && removeCgroups(cgroups);
    });
  }

  #members(id: string, run: InstanceRun | null, scope: ProcessScope): number[] {
    return membersOf(run, scope, marks(this.#init.nodeUid, this.#init.runtime, id));
  }
}

/** The leader and the processes that it has started, excluding those that have exited. */
export function membersOf(
  run: InstanceRun | null,
  { cgroups, uid }: ProcessScope,
  marks: Readonly<Record<string, string>>,
): number[] {
  // After the leader has exited, its id may belong to another process or session.
  const leader = run !== null && isAlive(run) ? run.pid : null;
  const inGroups = cgroupMembers(cgroups);
  // An unprivileged process cannot leave its control groups, so their members are the complete
  // list.
  const isComplete = inGroups.length > 0 || (cgroups.length > 0 && uid !== null);
  const rest = isComplete
    ? inGroups
    : [
        ...findProcesses(marks, leader, isTrusted).map(({ pid }) => pid),
        ...processesOf(new Set(uid === null ? [] : [uid])),
      ];
  // The leader may not have entered its control groups yet.
  return [...new Set(leader === null ? rest : [leader, ...rest])];
}

/**
 * Whether to trust the marker variables in the environment of this user's processes. A generated
 * user id is not trusted: the id already identifies its instance, which could forge another
 * instance's markers.
 */
export function isTrusted(uid: number): boolean {
  return !isInstanceId(uid);
}
