/**
 * The warm processes of a node, called runners (ADR 0036). Each is an instance of the supervisor,
 * with its own user id and control groups, and runs one task at a time.
 *
 *  - wasm/isolated-runners: Tasks share a runner only if they have the same namespace, module, user
 *    and resources.
 *  - wasm/gradual-growth: While tasks wait, the number of their runners doubles periodically. It
 *    exceeds the number of cores only if no task has finished meanwhile, so short tasks need few
 *    runners and long ones run in parallel.
 *  - wasm/idle-runner-exits: An idle runner exits after `limits.wasmIdleMs`.
 */
import { randomBytes } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { scopeOfAttempt } from '../../../core/access/scopes.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { PlacedArtifact, Runtime, RuntimeExit } from '../../../ports/runtime.ts';
import type { Launcher } from '../launcher.ts';
import { detectNode } from '../module-runtimes.ts';
import { OwnNode } from '../own-node.ts';
import { type NativeComponents, type NativeInit, NativeRuntime } from '../supervisor.ts';
import { launchHost, type WasmSpec, wasmSpecOf } from './wasm.ts';
import { WasmRunner } from './wasm-runner.ts';

/** Roughly the time that a runner takes to start. A shorter wait does not justify a new runner. */
const PATIENCE_MS = 100;

export interface WasmPoolListener {
  /** The runner's job has finished. The runner stays reserved until `release`. */
  finished(runner: string, exitCode: number): void;
  /** The runner's process has exited on its own. */
  died(runner: string, exit: RuntimeExit): void;
}

interface Waiter {
  resolve(runner: WasmRunner): void;
  reject(error: unknown): void;
}

/** The tasks that can share runners (wasm/isolated-runners). */
interface RunnerGroup {
  readonly key: string;
  readonly spec: WasmSpec;
  readonly module: PlacedArtifact;
  readonly waiters: Waiter[];
  readonly members: Set<Member>;
  cancelGrowth: (() => void) | null;
}

interface Member {
  readonly runner: WasmRunner;
  readonly group: RunnerGroup;
  isStarting: boolean;
}

export class WasmPool {
  /** The runtime whose instances are the runners. */
  readonly supervisor: Runtime;
  readonly #clock: Clock;
  readonly #listener: WasmPoolListener;
  readonly #groups = new Map<string, RunnerGroup>();
  readonly #members = new Map<string, Member>();
  /** The idle runners, longest idle first, each with the function that cancels its idle timeout. */
  readonly #idle = new Map<Member, () => void>();

  constructor(components: NativeComponents, init: NativeInit, listener: WasmPoolListener) {
    this.#clock = components.clock;
    this.#listener = listener;
    const node = new OwnNode();
    const prepare: Launcher['prepare'] = async ({ id, spec }, runAs) => {
      const member = this.#members.get(id);
      if (!member) throw new CodedError('unavailable', 'the runtime is closed');
      const socket = await member.runner.listen(runAs);
      return launchHost(node, wasmSpecOf(spec), runAs, ['serve', socket]);
    };
    const launcher = { name: 'wasm', detect: detectNode, prepare } as const;
    this.supervisor = new NativeRuntime(launcher, components, init);
  }

  open(): Promise<void> {
    return this.supervisor.open({ exited: (id, exit) => this.#exited(id, exit) });
  }

  /** Reserves a runner for one task, until `release` or `end`. Rejects with a CodedError. */
  take(task: string, spec: WasmSpec, module: PlacedArtifact): Promise<WasmRunner> {
    const { isolation, resources, user } = spec;
    const scope = scopeOfAttempt(task);
    const key = JSON.stringify([scope, module, spec.module, user, isolation, resources]);
    const group: RunnerGroup = this.#groups.get(key) ?? {
      key,
      spec,
      module,
      waiters: [],
      members: new Set(),
      cancelGrowth: null,
    };
    this.#groups.set(key, group);
    // Pick the most recently used runner, so that the others stay idle long enough to exit.
    const idle = [...this.#idle.keys()].findLast((member) => member.group === group);
    if (idle) {
      this.#cancelIdleEnd(idle);
      return Promise.resolve(idle.runner);
    }
    return new Promise((resolve, reject) => {
      group.waiters.push({ resolve, reject });
      this.#grow(group);
    });
  }

  /** Makes the runner available for the next task. */
  release(id: string): void {
    const member = this.#members.get(id);
    if (!member) return;
    const waiter = member.group.waiters.shift();
    if (waiter) {
      waiter.resolve(member.runner);
      return;
    }
    const cancelEnd = this.#clock.startTimer(limits.wasmIdleMs, () => this.#discard(id));
    this.#idle.set(member, cancelEnd);
    const [oldest] = this.#idle.keys();
    if (oldest && this.#idle.size > limits.wasmIdleProcesses) this.#discard(oldest.runner.id);
  }

  /** Whether the runner is connected. It may have died while its task was prepared. */
  has(id: string): boolean {
    return this.#members.has(id);
  }

  /** Kills the runner and removes its files. */
  end(id: string): Promise<void> {
    this.#forget(id);
    return this.supervisor.remove(id);
  }

  /**
   * Rejects the waiting tasks and stops the idle runners. Busy runners exit after their current
   * task.
   */
  async close(): Promise<void> {
    for (const { waiters } of this.#groups.values())
      for (const waiter of waiters.splice(0))
        waiter.reject(new CodedError('unavailable', 'the runtime is closed'));
    const ends = [...this.#idle.keys()].map(({ runner }) => this.end(runner.id));
    for (const id of this.#members.keys()) this.#forget(id);
    await Promise.allSettled(ends);
    await this.supervisor.close();
  }

  /**
   * Kills and removes the runner in the background. If the removal fails, tendril retries it at its
   * next start.
   */
  #discard(id: string): void {
    this.end(id).catch(() => undefined);
  }

  /** Adds runners for waiting tasks (wasm/gradual-growth). */
  #grow(group: RunnerGroup): void {
    const { members, waiters } = group;
    if (waiters.length === 0) return;
    if (members.size === 0) this.#startRunner(group);
    if ([...members].some(({ isStarting }) => isStarting)) return;
    const [first] = waiters;
    group.cancelGrowth ??= this.#clock.startTimer(PATIENCE_MS, () => {
      group.cancelGrowth = null;
      const room = waiters[0] === first ? Infinity : availableParallelism() - members.size;
      const count = Math.min(room, members.size, waiters.length);
      for (let started = 0; started < count; started += 1) this.#startRunner(group);
      this.#grow(group);
    });
  }

  #startRunner(group: RunnerGroup): void {
    const id = `runner-${randomBytes(6).toString('hex')}`;
    const runner = new WasmRunner(id, {
      connected: () => {
        member.isStarting = false;
        this.release(id);
        this.#grow(group);
      },
      finished: (exitCode) => this.#listener.finished(id, exitCode),
    });
    const member = { runner, group, isStarting: true };
    this.#members.set(id, member);
    group.members.add(member);
    const spec = { ...group.spec, env: {}, files: [] };
    this.supervisor
      .start({
        assignment: { id, service: 'runner', spec },
        artifacts: [group.module],
        // Setting a note makes the runner's exit code available after a restart.
        hostPorts: {},
        address: '',
        note: '',
      })
      .catch((error: unknown) => {
        group.waiters.shift()?.reject(error);
        this.#forget(id);
      });
  }

  #exited(id: string, exit: RuntimeExit): void {
    const member = this.#members.get(id);
    if (member?.isStarting) {
      const what = `the process for the module did not start: ${exit.reason}`;
      member.group.waiters.shift()?.reject(new CodedError('runtime_failed', what));
    }
    this.#listener.died(id, exit);
    this.#discard(id);
  }

  #forget(id: string): void {
    const member = this.#members.get(id);
    if (!member) return;
    const { group, runner } = member;
    runner.close();
    this.#cancelIdleEnd(member);
    this.#members.delete(id);
    group.members.delete(member);
    this.#grow(group);
    if (group.members.size > 0) return;
    group.cancelGrowth?.();
    this.#groups.delete(group.key);
  }

  #cancelIdleEnd(member: Member): void {
    this.#idle.get(member)?.();
    this.#idle.delete(member);
  }
}
