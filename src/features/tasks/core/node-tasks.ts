/**
 * Manages the tasks of a node: starts the attempts leased by the parent as soon as there is
 * capacity, stops those that time out, and reports each result until the parent has recorded it. No
 * task state is saved, because the runtimes still know what was started after a restart.
 */
import { scopeOfAttempt } from '../../../core/access/scopes.ts';
import { hasOtherTenant, OTHER_TENANT, type Tenant } from '../../../core/access/tenants.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import {
  add,
  fits,
  largestOf,
  requirementOf,
  subtract,
  ZERO,
} from '../../../core/capacity/vectors.ts';
import type { DiskVerdict } from '../../../core/model/messages/disk-use.ts';
import { type Assignment, reportedReason } from '../../../core/model/messages/messages.ts';
import type { ResourceVector } from '../../../core/model/messages/summary.ts';
import type { FileBlob } from '../../../core/model/spec/artifact.ts';
import type { PlainSpec, RuntimeName } from '../../../core/model/spec/service.ts';
import { hasState } from '../../../core/model/spec/volume.ts';
import { type DataAccess, isAccessHeldBy, type VolumeHold } from '../../../data/core/holds.ts';
import type { TaskOrders, TaskReport, TaskRules } from './task-messages.ts';
import { accessOfTask } from './task-volumes.ts';

/** The data that a runtime stores with a task's processes, for recovery after a restart. */
export interface TaskNote {
  readonly need: ResourceVector;
  readonly graceMs: number;
  readonly startedMs: number;
  readonly timeoutMs?: number | undefined;
  /** The paths of the task's output files. */
  readonly outputs?: readonly string[] | undefined;
  /** The paths of those that have a time to live. */
  readonly expiringOutputs?: readonly string[] | undefined;
  /** The shortest time to live of its inputs and outputs, after which its files are removed. */
  readonly keptForMs?: number | undefined;
  readonly successExitCodes: readonly number[];
  readonly access?: DataAccess | undefined;
}

export function isSuccessfulExit({ successExitCodes }: TaskNote, exitCode: number | null): boolean {
  return exitCode !== null && successExitCodes.includes(exitCode);
}

export interface FoundTask extends TaskExit {
  readonly id: string;
  readonly runtime: RuntimeName;
  readonly isRunning: boolean;
  readonly note: TaskNote;
}

/** How a task exited. `exitCode` is null if it is unknown because the node was off. */
export interface TaskExit {
  readonly exitCode: number | null;
  readonly reason: string;
  /** The tail of the program's output. */
  readonly output: string;
  /** The task's output files. If expected files are missing, `reason` says why. */
  readonly outputs?: FileBlob[] | undefined;
}

export type NodeTaskInput =
  /** The first input. It is repeated for each runtime that responds only later. */
  | { readonly type: 'restored'; readonly found: readonly FoundTask[] }
  | { readonly type: 'ordersReceived'; readonly orders: TaskOrders }
  | { readonly type: 'started'; readonly id: string }
  | {
      readonly type: 'startFailed';
      readonly id: string;
      readonly reason: string;
      readonly isNodeUnable: boolean;
    }
  /**
   * The program has exited within its timeout. `ended` follows once its output files are stored.
   */
  | { readonly type: 'exited'; readonly id: string }
  /** The task has finished, either by itself or after `stopTask`. */
  | { readonly type: 'ended'; readonly id: string; readonly exit: TaskExit }
  /** Frees disk space by removing the files of finished tasks whose results are recorded. */
  | { readonly type: 'diskFull' }
  | { readonly type: 'diskChecked'; readonly verdict: DiskVerdict }
  | { readonly type: 'timePassed' };

export type NodeTaskEffect =
  | { readonly type: 'startTask'; readonly assignment: Assignment; readonly note: TaskNote }
  | {
      readonly type: 'stopTask';
      readonly id: string;
      readonly runtime: RuntimeName;
      readonly graceMs: number;
    }
  /** Removes the task's files and output. */
  | { readonly type: 'removeTask'; readonly id: string; readonly runtime: RuntimeName };

/**
 * A task that cannot start within this time is handed back to the parent, because it may start
 * sooner elsewhere.
 */
const RETURN_AFTER_MS = 2_000;
/** Capacity that tasks have not used for this long is released to services. */
const RESERVATION_MS = 1_000;

const NO_TENANTS: readonly Tenant[] = [];

interface WaitingTask {
  readonly assignment: Assignment;
  readonly need: ResourceVector;
  readonly rules: TaskRules;
  readonly access: DataAccess | undefined;
  readonly sinceMs: number;
}

interface ActiveTask {
  readonly runtime: RuntimeName;
  readonly note: TaskNote;
  isStarting: boolean;
  hasExited?: true;
  stopping: 'cancelled' | 'timedOut' | 'diskLow' | 'held' | 'reboot' | null;
  /** Why the task is being stopped for its disk usage, or a warning about that usage. */
  diskNotice?: string | undefined;
}

const INTERRUPTIONS = {
  held: 'its data was being replaced or moved',
  reboot: 'its node was rebooting',
};

export interface NodeTasksInit {
  /** The resources that services leave free. */
  readonly free: () => ResourceVector;
  /** The node's instances, or null if the node isolates processes. */
  readonly instanceTenants: () => readonly Tenant[] | null;
  readonly findGuardLack?: (spec: Assignment['spec']) => string | null;
  readonly holds: () => readonly VolumeHold[];
  readonly isRebooting: () => boolean;
  /** The number of finished tasks whose output the node keeps. */
  readonly outputsKept: number;
}

export class NodeTasks {
  readonly #init: NodeTasksInit;
  readonly #waiting = new Map<string, WaitingTask>();
  readonly #active = new Map<string, ActiveTask>();
  readonly #reports = new Map<string, TaskReport>();
  /** Finished tasks whose output is still on disk, oldest first. */
  readonly #outputs = new Map<string, RuntimeName>();
  /**
   * When the files of a finished task are removed, provided that its result is recorded: at once if
   * it was stopped for its disk usage, or else for artifacts/expired-bytes-go.
   */
  readonly #removals = new Map<string, number>();
  #effects: NodeTaskEffect[] = [];
  #used = ZERO;
  /** The peak usage in the previous period and in the current one. */
  #peak = ZERO;
  #nextPeak = ZERO;
  #periodSinceMs = 0;

  constructor(init: NodeTasksInit) {
    this.#init = init;
  }

  /** Attempts that the parent has leased to this node, and whose results it has not recorded. */
  get reports(): ReadonlyMap<string, TaskReport> {
    return this.#reports;
  }

  /** The resources reserved for tasks. The value rarely changes, even when many short tasks run. */
  get room(): ResourceVector {
    return largestOf(this.#peak, this.#nextPeak);
  }

  /** The active tasks, if the node cannot isolate processes (host-access/single-tenant-node). */
  get tenants(): readonly Tenant[] {
    if (this.#init.instanceTenants() === null) return NO_TENANTS;
    return [...this.#active].map(([id, { runtime }]) => ({ scope: scopeOfAttempt(id), runtime }));
  }

  get active(): ReadonlyMap<string, Readonly<ActiveTask>> {
    return this.#active;
  }

  /** The paths of the files to store if an active task exits with this code. */
  outputsOf(id: string, exitCode: number | null): readonly string[] | undefined {
    const note = this.#active.get(id)?.note;
    return note && isSuccessfulExit(note, exitCode) ? note.outputs : undefined;
  }

  get isAnyWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /**
   * Finds the task that has the output for `id`. This may be a local attempt id, or the attempt id
   * at a higher orchestrator, which is a prefix of the local ids.
   */
  outputOf(id: string): { readonly id: string; readonly runtime: RuntimeName } | undefined {
    const runtime = this.#active.get(id)?.runtime ?? this.#outputs.get(id);
    if (runtime !== undefined) return { id, runtime };
    const last = [...this.#outputs].findLast(([ended]) => ended.startsWith(`${id}.`));
    return last && { id: last[0], runtime: last[1] };
  }

  /** `nowMs` must come from a monotonic clock. */
  step(nowMs: number, input: NodeTaskInput): readonly NodeTaskEffect[] {
    this.#effects = [];
    this.#handle(nowMs, input);
    this.#endLateTasks(nowMs);
    this.#stopHeldTasks();
    for (const [id, dueMs] of this.#removals) {
      const runtime = this.#outputs.get(id);
      if (runtime && dueMs <= nowMs && !this.#reports.has(id)) this.#removeOutput(id, runtime);
    }
    this.#startWaiting(nowMs);
    this.#noteUse(nowMs);
    return this.#effects;
  }

  /** When the next timer is due. */
  nextWakeMs(): number {
    let wakeMs = fits(this.room, this.#used)
      ? Number.POSITIVE_INFINITY
      : this.#periodSinceMs + RESERVATION_MS;
    for (const { sinceMs } of this.#waiting.values())
      wakeMs = Math.min(wakeMs, sinceMs + RETURN_AFTER_MS);
    for (const { hasExited, note, stopping } of this.#active.values())
      if (stopping === null && !hasExited && note.timeoutMs !== undefined)
        wakeMs = Math.min(wakeMs, note.startedMs + note.timeoutMs);
    for (const [id, dueMs] of this.#removals)
      if (!this.#reports.has(id)) wakeMs = Math.min(wakeMs, dueMs);
    return wakeMs;
  }

  #handle(nowMs: number, input: NodeTaskInput): void {
    switch (input.type) {
      case 'restored':
        for (const found of input.found) this.#restore(found);
        return;
      case 'ordersReceived':
        this.#applyOrders(nowMs, input.orders);
        return;
      case 'started': {
        const task = this.#active.get(input.id);
        if (task) task.isStarting = false;
        if (task?.stopping) this.#emitStop(input.id, task);
        return;
      }
      case 'startFailed':
        this.#startFailed(input);
        return;
      case 'exited': {
        const task = this.#active.get(input.id);
        if (task) task.hasExited = true;
        return;
      }
      case 'ended':
        this.#ended(nowMs, input.id, input.exit);
        return;
      case 'diskFull':
        for (const [ended, runtime] of this.#outputs)
          if (!this.#reports.has(ended)) this.#removeOutput(ended, runtime);
        return;
      case 'diskChecked':
        this.#followDiskVerdict(input.verdict);
        return;
      case 'timePassed':
        return;
    }
  }

  #restore(found: FoundTask): void {
    const { id, isRunning, note, runtime } = found;
    this.#active.set(id, { runtime, note, isStarting: false, stopping: null });
    this.#used = add(this.#used, note.need);
    this.#reports.set(id, { id });
    if (!isRunning) this.#ended(note.startedMs, id, found);
  }

  #applyOrders(nowMs: number, { recorded, start, stop, works }: TaskOrders): void {
    for (const { env, id, name, work: number } of start) {
      const work = works.find((one) => one.number === number);
      if (!work || this.#reports.has(id)) continue;
      const { program, rules } = work;
      this.#reports.set(id, { id });
      this.#waiting.set(id, {
        assignment: { id, service: name, spec: withEnv(program, env) },
        need: requirementOf(program),
        rules,
        access: hasState(program) ? accessOfTask(scopeOfAttempt(id), program) : undefined,
        sinceMs: nowMs,
      });
    }
    for (const id of stop) this.#stop(id, 'cancelled');
    for (const id of recorded) if (this.#reports.get(id)?.outcome) this.#reports.delete(id);
  }

  #followDiskVerdict({ stops, warnings }: DiskVerdict): void {
    for (const [id, task] of this.#active) {
      if (task.stopping !== null || task.hasExited) continue;
      task.diskNotice = stops.get(id) ?? warnings.get(id);
      if (stops.has(id)) this.#stop(id, 'diskLow');
    }
  }

  #stop(id: string, why: NonNullable<ActiveTask['stopping']>): void {
    if (why === 'cancelled') this.#reports.delete(id);
    this.#waiting.delete(id);
    const task = this.#active.get(id);
    if (!task || task.stopping === 'cancelled') return;
    const isStopping = task.stopping !== null;
    task.stopping = why;
    if (!isStopping && !task.isStarting) this.#emitStop(id, task);
  }

  #emitStop(id: string, { note, runtime, stopping }: ActiveTask): void {
    const graceMs = Math.min(
      note.graceMs,
      stopping === 'diskLow' ? limits.diskStopGraceMs : Infinity,
    );
    this.#effects.push({ type: 'stopTask', id, runtime, graceMs });
  }

  #endLateTasks(nowMs: number): void {
    for (const [id, { hasExited, note, stopping }] of this.#active)
      if (stopping === null && !hasExited && nowMs - note.startedMs >= (note.timeoutMs ?? Infinity))
        this.#stop(id, 'timedOut');
    for (const [id, { sinceMs }] of this.#waiting) {
      if (nowMs - sinceMs < RETURN_AFTER_MS) break;
      this.#waiting.delete(id);
      this.#report(id, { outcome: 'returned' });
    }
  }

  #stopHeldTasks(): void {
    // Otherwise, a task that exits with 0 on the shutdown's SIGTERM would count as succeeded.
    if (this.#init.isRebooting())
      for (const [id, { hasExited, stopping }] of this.#active)
        if (stopping === null && !hasExited) this.#stop(id, 'reboot');
    for (const hold of this.#init.holds()) {
      if (hold.mode !== 'stop') continue;
      for (const [id, { hasExited, note, stopping }] of this.#active)
        if (stopping === null && !hasExited && note.access && isAccessHeldBy(hold, note.access))
          this.#stop(id, 'held');
    }
  }

  #startWaiting(nowMs: number): void {
    if (this.#waiting.size === 0 || this.#init.isRebooting()) return;
    let free = subtract(this.#init.free(), this.#used);
    for (const [id, { access, assignment, need, rules }] of this.#waiting) {
      if (access && this.#init.holds().some((hold) => isAccessHeldBy(hold, access))) continue;
      if (!fits(need, free) || !this.#admit(assignment)) continue;
      free = subtract(free, need);
      this.#waiting.delete(id);
      this.#used = add(this.#used, need);
      const { runtime, stopGrace: graceMs } = assignment.spec;
      const { successExitCodes, timeout: timeoutMs } = rules;
      const outputs = rules.outputs.length > 0 ? rules.outputs.map(({ path }) => path) : undefined;
      const note = {
        need,
        graceMs,
        startedMs: nowMs,
        timeoutMs,
        outputs,
        ...expiryOf(assignment, rules),
        successExitCodes,
        access,
      };
      this.#active.set(id, { runtime, note, isStarting: true, stopping: null });
      this.#effects.push({ type: 'startTask', assignment, note });
    }
  }

  /**
   * Enforces host-access/single-tenant-node. A task waits for another namespace's tasks to finish,
   * but is refused if that namespace has instances here, because instances do not finish.
   */
  #admit({ id, spec }: Assignment): boolean {
    const instances = this.#init.instanceTenants();
    const tenant = { scope: scopeOfAttempt(id), runtime: spec.runtime };
    const reason =
      instances && hasOtherTenant(tenant, instances)
        ? OTHER_TENANT
        : this.#init.findGuardLack?.(spec); // guards/lack-is-unsuitable
    if (!reason) return instances === null || !hasOtherTenant(tenant, this.tenants);
    this.#waiting.delete(id);
    this.#report(id, { outcome: 'refused', reason });
    return false;
  }

  #startFailed({
    id,
    isNodeUnable,
    reason,
  }: Extract<NodeTaskInput, { type: 'startFailed' }>): void {
    const task = this.#release(id);
    if (task?.stopping === 'timedOut') {
      const seconds = (task.note.timeoutMs ?? 0) / 1_000;
      this.#report(id, { outcome: 'timedOut', reason: `it did not start within ${seconds} s` });
    } else if (task?.stopping === 'held' || task?.stopping === 'reboot')
      this.#report(id, { outcome: 'returned' });
    else this.#report(id, { outcome: isNodeUnable ? 'refused' : 'failed', reason });
  }

  #ended(nowMs: number, id: string, exit: TaskExit): void {
    const { exitCode, output, outputs } = exit;
    const task = this.#release(id);
    if (!task) return;
    const { keptForMs, startedMs } = task.note;
    if (keptForMs !== undefined) this.#removals.set(id, startedMs + keptForMs);
    this.#keepOutput(id, task.runtime);
    if (task.stopping === 'cancelled') return;
    if (task.stopping === 'held' || task.stopping === 'reboot') {
      this.#report(id, { outcome: 'interrupted', reason: INTERRUPTIONS[task.stopping] });
      return;
    }
    const isComplete = isSuccessfulExit(task.note, exitCode) && (outputs || !task.note.outputs);
    const outcome = exitCode === null ? 'interrupted' : isComplete ? 'succeeded' : 'failed';
    const isForDisk = task.stopping === 'diskLow';
    if (isForDisk) this.#removals.set(id, nowMs);
    // Any other exit code already reads as a failure.
    const isZeroFailure = exitCode === 0 && !isForDisk && !isSuccessfulExit(task.note, 0);
    const reason = [
      isForDisk ? '' : exit.reason,
      isZeroFailure ? '0 is not in successExitCodes' : '',
      task.diskNotice,
    ]
      .filter(Boolean)
      .join('; ');
    const isLate = task.stopping === 'timedOut';
    this.#report(id, {
      outcome: isLate ? 'timedOut' : isForDisk ? 'failed' : outcome,
      exitCode: exitCode ?? undefined,
      reason: isLate ? `it ran for more than ${(task.note.timeoutMs ?? 0) / 1_000} s` : reason,
      output,
      outputs,
      ranMs: Math.max(0, nowMs - task.note.startedMs),
    });
  }

  #release(id: string): ActiveTask | undefined {
    const task = this.#active.get(id);
    if (!task) return undefined;
    this.#active.delete(id);
    this.#used = subtract(this.#used, task.note.need);
    return task;
  }

  /**
   * Records a task's result for the parent. Does nothing if the parent has stopped the task in the
   * meantime and expects no result.
   */
  #report(id: string, report: Omit<TaskReport, 'id'>): void {
    if (!this.#reports.has(id)) return;
    const { reason } = report;
    this.#reports.set(id, { ...report, id, reason: reason && reportedReason(reason) });
  }

  #keepOutput(id: string, runtime: RuntimeName): void {
    this.#outputs.set(id, runtime);
    for (const [oldest, itsRuntime] of this.#outputs) {
      if (this.#outputs.size <= this.#init.outputsKept) return;
      this.#removeOutput(oldest, itsRuntime);
    }
  }

  #removeOutput(id: string, runtime: RuntimeName): void {
    this.#outputs.delete(id);
    this.#removals.delete(id);
    this.#effects.push({ type: 'removeTask', id, runtime });
  }

  #noteUse(nowMs: number): void {
    this.#nextPeak = largestOf(this.#nextPeak, this.#used);
    if (nowMs - this.#periodSinceMs < RESERVATION_MS && nowMs >= this.#periodSinceMs) return;
    this.#periodSinceMs = nowMs;
    this.#peak = this.#nextPeak;
    this.#nextPeak = this.#used;
  }
}

function withEnv(spec: PlainSpec, env: Readonly<Record<string, string>> | undefined) {
  return env === undefined ? spec : { ...spec, env: { ...spec.env, ...env } };
}

function expiryOf(
  { spec }: Assignment,
  { outputs }: TaskRules,
): Pick<TaskNote, 'expiringOutputs' | 'keptForMs'> {
  const expiring = outputs.filter(({ ttl }) => ttl !== undefined);
  const keptForMs = Math.min(
    ...expiring.map(({ ttl = Infinity }) => ttl),
    ...(spec.blobs ?? []).map(({ expiresInMs = Infinity }) => expiresInMs),
  );
  return keptForMs < Infinity
    ? { keptForMs, expiringOutputs: expiring.map(({ path }) => path) }
    : {};
}
