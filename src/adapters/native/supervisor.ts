/**
 * Runs instances as processes on this machine. Each leads its own session and writes its output to
 * its own file, so it keeps running when tendril exits. After a restart, tendril finds it by its
 * record.
 *
 *  - Start: check the command, mark the environment, enter the control groups, execute, and write
 *    the record.
 *  - Exit: the kernel reports the exit of a child immediately. Adopted processes are polled.
 *  - Open: read the records and adopt the processes that are still running. Kill all other marked
 *    processes, which a crash between executing and writing the record leaves behind.
 *
 * An instance consists of one process, its leader, and all processes that the leader has started.
 * When the leader exits, the others are killed, as in a container. Members are found by control
 * group. Because an instance that runs as root can leave its control groups, and some machines have
 * none, the fallback is to find members by session, by mark, and by the instance's user id.
 *
 * Changes to one instance run one at a time (`#queue`). Exits are reported from that queue, so an
 * exit never precedes the start to which it belongs.
 */
import type { ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { KeyedQueue } from '../../async/keyed-queue.ts';
import { assert, must } from '../../core/base/assert.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment, Endpoint } from '../../core/model/messages/messages.ts';
import type { PortSpec, RuntimeName } from '../../core/model/spec/service.ts';
import type { Clock } from '../../ports/clock.ts';
import type {
  CommandRequest,
  Detection,
  FoundInstance,
  LogQuery,
  RunningCommand,
  Runtime,
  RuntimeExit,
  RuntimeListener,
  StartRequest,
} from '../../ports/runtime.ts';
import { marks } from './environment.ts';
import { leaderExit, missedExit } from './exit-file.ts';
import { NativeInstance } from './instance.ts';
import { InstanceCommands } from './instance-commands.ts';
import { writeInstanceFiles } from './instance-files.ts';
import { closedPortsOf, listeningProcessOf } from './instance-ports.ts';
import { InstanceStarter } from './instance-starter.ts';
import { fileFailure } from './io-errors.ts';
import type { Launcher } from './launcher.ts';
import { Cgroups } from './linux/cgroup.ts';
import { detectProtection, Isolation, type IsolationInit } from './linux/isolation.ts';
import { Listeners } from './linux/listeners.ts';
import { bootId, signalProcess } from './linux/proc.ts';
import { ProcessKiller } from './linux/process-killer.ts';
import { probeUser } from './linux/service-user.ts';
import { LogChecks } from './logs/log-checks.ts';
import { readRecord } from './record.ts';
import { removeFolder } from './remove-folder.ts';
import { adoptedRun, type InstanceRun, isAlive, type ProcessScope, runOf } from './run.ts';
import { readWrittenFile } from './written-files.ts';

/** How often adopted processes are checked. */
const POLL_MS = 500;

export interface NativeComponents {
  readonly clock: Clock;
  /** Default: the control groups that the system offers. */
  readonly cgroups?: Cgroups | undefined;
}

export interface NativeInit extends Pick<IsolationInit, 'directory' | 'volumes'> {
  /** Distinguishes this node's processes from those of other nodes on the machine. */
  readonly nodeUid: string;
  /** Whether an instance may ask to run as tendril's user. */
  readonly isIsolationOptional?: boolean;
}

export class NativeRuntime implements Runtime {
  readonly name: RuntimeName;
  readonly #launcher: Launcher;
  readonly #clock: Clock;
  readonly #listeners: Listeners;
  readonly #init: NativeInit;
  readonly #queue = new KeyedQueue();
  readonly #isolation: Isolation;
  readonly #instances = new Map<string, NativeInstance>();
  readonly #killer: ProcessKiller;
  readonly #starter: InstanceStarter;
  readonly #commands: InstanceCommands;
  readonly #logChecks: LogChecks;
  #cgroups: Cgroups | null;
  #listener: RuntimeListener | null = null;
  #cancelPoll: (() => void) | null = null;
  #closed = false;

  constructor(launcher: Launcher, components: NativeComponents, init: NativeInit) {
    assert(
      /^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(init.nodeUid),
      `"${init.nodeUid}" cannot name files`,
    );
    this.name = launcher.name;
    this.#launcher = launcher;
    this.#clock = components.clock;
    this.#listeners = new Listeners(components.clock);
    this.#cgroups = components.cgroups ?? null;
    this.#init = init;
    this.#isolation = new Isolation({
      ...init,
      owner: `${init.nodeUid}/${launcher.name}`,
      isOptional: init.isIsolationOptional ?? false,
    });
    this.#killer = new ProcessKiller(components.clock, {
      nodeUid: init.nodeUid,
      runtime: launcher.name,
    });
    this.#starter = new InstanceStarter(
      {
        launcher,
        isolation: this.#isolation,
        killer: this.#killer,
        cgroups: () => this.#limiter(),
        onSpawned: (...spawned) => this.#spawned(...spawned),
      },
      init.nodeUid,
    );
    this.#commands = new InstanceCommands(components.clock, this.#isolation, init.nodeUid);
    this.#logChecks = new LogChecks(components.clock, {
      logs: () => [...this.#instances.values()].map(({ log }) => log),
      onChecked: () => this.#watch(),
    });
  }

  async detect(): Promise<Detection> {
    return detectLauncher(this.#launcher, () => this.#limiter());
  }

  isInstalled(): boolean {
    const { executable } = this.#launcher;
    return executable === undefined || (executable !== null && existsSync(executable));
  }

  async open(listener: RuntimeListener): Promise<void> {
    this.#listener = listener;
    const orphanedCgroups: string[] = [];
    try {
      mkdirSync(this.#init.directory, { recursive: true, mode: 0o750 });
      for (const entry of readdirSync(this.#init.directory, { withFileTypes: true }))
        if (entry.isDirectory()) orphanedCgroups.push(...(await this.#recover(entry.name)));
    } catch (error) {
      throw fileFailure(error, this.#init.directory);
    }
    this.#commands.endOrphans(this.#instances.values());
    await this.#killStrays(orphanedCgroups);
    this.#isolation.releaseAllBut(new Set(this.#instances.keys()));
    await this.#logChecks.check();
    this.#watch();
  }

  async list(): Promise<readonly FoundInstance[]> {
    return [...this.#instances.values()].map((instance) => instance.describe());
  }

  start(request: StartRequest): Promise<readonly Endpoint[]> {
    const { id } = request.assignment;
    return this.#queue.run(id, async () => {
      if (this.#closed) throw new CodedError('unavailable', 'the runtime is closed');
      const known = this.#instances.get(id);
      if (known?.run) {
        if (known.run.exit === null) return known.endpoints;
        await this.#finish(known, known.run);
      }
      const instance = known ?? new NativeInstance(this.#init.directory, id);
      try {
        await this.#starter.start(instance, request);
      } catch (error) {
        if (known === undefined) await this.#removeFolder(instance);
        throw error;
      }
      this.#instances.set(id, instance);
      this.#logChecks.reset(); // it may write fast from the beginning
      this.#watch();
      return instance.endpoints;
    });
  }

  closedPorts(id: string, ports: readonly PortSpec[]): Promise<readonly string[]> {
    return closedPortsOf(this.#instances.get(id), ports, this.#listeners, this.#launcher);
  }

  async listeningProcess(id: string, ports: readonly PortSpec[]) {
    return listeningProcessOf(this.#instances.get(id), ports);
  }

  changeFiles({ id, spec }: Assignment, secrets: StartRequest['secrets']): Promise<void> {
    return this.#queue.run(id, async () => {
      const instance = this.#instances.get(id);
      if (!instance?.run || instance.run.exit !== null) return;
      const runAs = await this.#isolation.runAs(id, spec, instance.folders);
      const changed = writeInstanceFiles(instance.folders.work, spec.files, runAs.user, secrets);
      if (changed.some(({ onChange }) => onChange === 'signal'))
        signalProcess(instance.run.pid, 'SIGHUP');
    });
  }

  execute(assignment: Assignment, request: CommandRequest): Promise<RunningCommand> {
    return this.#commands.start(this.#instances.get(assignment.id), assignment, request);
  }

  async measure(id: string) {
    const { measureRun } = await import('./instance-use.ts');
    return measureRun(this.#instances.get(id)?.run, marks(this.#init.nodeUid, this.name, id));
  }

  async writablePlaces(id: string) {
    const path = this.#instances.get(id)?.folders.work;
    return path === undefined ? [] : [{ path }];
  }

  stop(id: string, graceMs: number): Promise<void> {
    this.#expectEnd(id);
    return this.#queue.run(id, () => this.#end(id, graceMs));
  }

  remove(id: string): Promise<void> {
    this.#expectEnd(id);
    return this.#queue.run(id, async () => {
      const instance = this.#instances.get(id);
      if (instance === undefined) return;
      await this.#end(id, 0);
      instance.log.close();
      try {
        await this.#removeFolder(instance);
      } catch (error) {
        throw fileFailure(error, instance.folders.own);
      }
      this.#instances.delete(id);
    });
  }

  async *logs(id: string, query: LogQuery): AsyncGenerator<Uint8Array> {
    const instance = this.#instances.get(id);
    if (instance === undefined) throw new CodedError('not_found', `instance ${id}`);
    yield* instance.readLogs(query);
  }

  readFile(id: string, path: string): AsyncIterable<Uint8Array> {
    return readWrittenFile(this.#instances.get(id), path);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#cancelPoll?.();
    this.#logChecks.close();
    this.#commands.close();
    this.#killer.close();
    await this.#queue.settled();
    for (const { run, log } of this.#instances.values()) {
      run?.child?.removeAllListeners();
      log.close();
    }
    this.#instances.clear();
    await this.#isolation.close();
  }

  async #removeFolder({ id, folders }: NativeInstance): Promise<void> {
    const uid = this.#isolation.idOf(folders);
    await removeFolder(folders.own);
    this.#isolation.release(id, uid);
  }

  /**
   * Records a newly spawned child and watches for its exit. Must be called synchronously after
   * `spawn`, because /proc shows an exited child only until Node reaps it.
   */
  #spawned(
    instance: NativeInstance,
    child: ChildProcess,
    scope: ProcessScope,
    endpoints: readonly Endpoint[],
  ): void {
    const run = runOf(child, scope);
    child.on('exit', (code, signal) =>
      this.#leaderEnded(instance, run, leaderExit(instance, run, code, signal)),
    );
    child.unref();
    instance.recordStart(run, endpoints);
  }

  /**
   * Marks the instance as stopping, so that its exit is not reported as a failure. Called before
   * the stop is queued.
   */
  #expectEnd(id: string): void {
    const run = this.#instances.get(id)?.run;
    if (run) run.stopRequested = run.exit === null;
  }

  #leaderEnded(instance: NativeInstance, run: InstanceRun, ofLeader: RuntimeExit): void {
    const exit = this.#explain(ofLeader, instance);
    run.exit = exit;
    if (this.#closed || run.stopRequested) return;
    const clearing = this.#queue.run(instance.id, async () => {
      if (instance.run === run) await this.#finish(instance, run);
    });
    clearing.catch((error: unknown) => {
      // Some of the instance's processes cannot be killed, or tendril is exiting. The next start
      // kills them first.
      if (!this.#closed)
        this.#listener?.exited(instance.id, {
          ...exit,
          reason: `${exit.reason}; ${(error as Error).message}`,
        });
    });
  }

  #explain(exit: RuntimeExit, { folders }: NativeInstance): RuntimeExit {
    return this.#launcher.explainExit?.(exit, folders) ?? exit;
  }

  /** Kills the remaining processes after the leader has exited, then reports the exit. */
  async #finish(instance: NativeInstance, run: InstanceRun): Promise<void> {
    const exit = must(run.exit, 'exit of an ended run');
    await this.#killer.killAll(instance.id, run, run);
    instance.run = null;
    instance.exitCode = exit.exitCode;
    instance.recordExit(run, exit);
    if (!run.stopRequested) this.#listener?.exited(instance.id, exit);
    await instance.log.check().catch(() => {});
  }

  async #end(id: string, graceMs: number): Promise<void> {
    const instance = this.#instances.get(id);
    const run = instance?.run;
    if (!instance || !run) return;
    if (run.exit === null) run.stopRequested = true;
    if (graceMs > 0) await this.#killer.terminate(instance, run, graceMs, this.#launcher);
    await this.#killer.killAll(id, run, run);
    run.exit ??= { exitCode: null, reason: 'stopped' };
    await this.#finish(instance, run);
  }

  /**
   * Restores an instance from its record. Returns its control groups if its leader has exited
   * meanwhile.
   */
  async #recover(id: string): Promise<readonly string[]> {
    const instance = new NativeInstance(this.#init.directory, id);
    const record = readRecord(instance.folders.own);
    if (record === 'none') {
      // The instance's start never finished. If the folder cannot be removed now, `list` reports
      // the instance, so that it is removed later.
      await this.#removeFolder(instance).catch(() => this.#instances.set(id, instance));
      return [];
    }
    this.#instances.set(id, instance);
    if (record === 'torn') return [];
    instance.endpoints = record.endpoints;
    instance.note = record.note;
    instance.exitCode = record.exit?.exitCode ?? null;
    if (record.exit !== null) return [];
    const run = adoptedRun(record, this.#isolation.idOf(instance.folders));
    if (record.bootId === bootId() && isAlive(run)) {
      instance.run = run;
      return [];
    }
    const exit = this.#explain(missedExit(instance, run, 'while down'), instance);
    instance.exitCode = exit.exitCode;
    instance.recordExit(run, exit);
    return run.cgroups;
  }

  async #killStrays(orphanedCgroups: readonly string[]): Promise<void> {
    const living = new Set(
      [...this.#instances.values()].filter(({ run }) => run !== null).map(({ id }) => id),
    );
    const cgroups = [...new Set([...orphanedCgroups, ...this.#limiter().leftovers(living)])];
    await this.#killer.killStrays(living, cgroups, this.#isolation.strayIds(living));
  }

  /**
   * Schedules the periodic checks of processes and logs. Their timers are active only while
   * instances are running.
   */
  #watch(): void {
    const running = [...this.#instances.values()].filter(
      ({ run }) => run !== null && run.exit === null,
    );
    if (this.#closed || running.length === 0) return;
    for (const { folders } of running) this.#launcher.trimFiles?.(folders);
    this.#logChecks.start();
    if (running.some(({ run }) => run?.child === null))
      this.#cancelPoll ??= this.#clock.startTimer(POLL_MS, () => {
        this.#cancelPoll = null;
        this.#pollAdopted();
        this.#watch();
      });
  }

  #pollAdopted(): void {
    for (const instance of this.#instances.values()) {
      const { run } = instance;
      if (run === null || run.child !== null || run.exit !== null || run.stopRequested) continue;
      if (!isAlive(run))
        this.#leaderEnded(instance, run, missedExit(instance, run, 'while adopted'));
    }
  }

  #limiter(): Cgroups {
    this.#cgroups ??= Cgroups.detect(`tendril-${this.#init.nodeUid}-${this.name}`);
    return this.#cgroups;
  }
}

/** Detects whether this machine can run the launcher's instances, and how it confines them. */
async function detectLauncher(launcher: Launcher, findCgroups: () => Cgroups): Promise<Detection> {
  if (process.platform !== 'linux') return { available: false, detail: 'needs Linux' };
  const missing = launcher.findMissing?.();
  if (missing) return { available: false, detail: missing };
  const protection = await detectProtection();
  if (protection.kind === 'unable')
    return {
      available: false,
      detail: protection.detail,
      warning: `only containers can run here: ${protection.detail}`,
    };
  const isIsolated = protection.kind === 'isolated';
  const detection = await launcher.detect(isIsolated ? probeUser() : null);
  if (!detection.available) return detection;
  const cgroups = findCgroups();
  const detail = `${detection.detail}; ${cgroups.detail}`;
  const found = {
    available: true,
    ...(!cgroups.limitsMemory && { lacksMemoryLimits: true }),
  } as const;
  return isIsolated
    ? { ...found, detail: `${detail}; ${protection.detail}` }
    : { ...found, detail, warning: protection.detail, isUnisolated: true };
}
