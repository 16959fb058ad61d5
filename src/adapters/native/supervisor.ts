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
 */
import { existsSync } from 'node:fs';
import { assert } from '../../core/base/assert.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import type { PortSpec, RuntimeName } from '../../core/model/spec/service.ts';
import { removeFolder } from '../../io/remove-folder.ts';
import type { Clock } from '../../ports/clock.ts';
import type {
  CommandRequest,
  Detection,
  RunningCommand,
  Runtime,
  RuntimeExit,
  StartRequest,
} from '../../ports/runtime.ts';
import { Cgroups } from '../shared/linux/cgroup.ts';
import { signalProcess } from '../shared/linux/proc.ts';
import type { NativeInstance } from '../shared/supervisor/instance.ts';
import type { InstanceRun } from '../shared/supervisor/run.ts';
import { type LeaderEnd, Supervisor } from '../shared/supervisor/supervisor.ts';
import { marks } from './environment.ts';
import { leaderExit, missedExit } from './exit-file.ts';
import { InstanceCommands } from './instance-commands.ts';
import { writeInstanceFiles } from './instance-files.ts';
import { closedPortsOf, listeningProcessOf } from './instance-ports.ts';
import { InstanceStarter } from './instance-starter.ts';
import type { Launcher } from './launcher.ts';
import { detectProtection, Isolation, type IsolationInit } from './linux/isolation.ts';
import { Listeners } from './linux/listeners.ts';
import { ProcessKiller } from './linux/process-killer.ts';
import { probeUser } from './linux/service-user.ts';
import { readWrittenFile } from './written-files.ts';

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

export class NativeRuntime extends Supervisor implements Runtime {
  readonly name: RuntimeName;
  readonly #launcher: Launcher;
  readonly #listeners: Listeners;
  readonly #init: NativeInit;
  readonly #isolation: Isolation;
  readonly #killer: ProcessKiller;
  readonly #starter: InstanceStarter;
  readonly #commands: InstanceCommands;
  #cgroups: Cgroups | null;
  /** Whether a process without a run may have survived SIGKILL, as on a hanging device. */
  #mayHaveStrays = false;

  constructor(launcher: Launcher, components: NativeComponents, init: NativeInit) {
    super(components.clock, init.directory, `${init.nodeUid}-${launcher.name}`);
    assert(
      /^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(init.nodeUid),
      `"${init.nodeUid}" cannot name files`,
    );
    this.name = launcher.name;
    this.#launcher = launcher;
    this.#listeners = new Listeners(components.clock);
    this.#cgroups = components.cgroups ?? null;
    this.#init = init;
    this.#isolation = new Isolation({
      ...init,
      owner: `${init.nodeUid}/${launcher.name}`,
      isOptional: init.isIsolationOptional ?? false,
    });
    this.#killer = new ProcessKiller(this.waiter, {
      nodeUid: init.nodeUid,
      runtime: launcher.name,
    });
    this.#starter = new InstanceStarter(
      {
        launcher,
        isolation: this.#isolation,
        killer: this.#killer,
        cgroups: () => this.#limiter(),
        onSpawned: (...spawned) => this.spawned(...spawned),
      },
      init.nodeUid,
    );
    this.#commands = new InstanceCommands(
      components.clock,
      this.#isolation,
      () => this.#limiter(),
      init.nodeUid,
    );
  }

  async detect(): Promise<Detection> {
    return detectLauncher(this.#launcher, () => this.#limiter());
  }

  isInstalled(): boolean {
    const { executable } = this.#launcher;
    return executable === undefined || (executable !== null && existsSync(executable));
  }

  closedPorts(id: string, ports: readonly PortSpec[]): Promise<readonly string[]> {
    return closedPortsOf(this.instances.get(id), ports, this.#listeners, this.#launcher);
  }

  async listeningProcess(id: string, ports: readonly PortSpec[]) {
    return listeningProcessOf(this.instances.get(id), ports);
  }

  socketOwner(id: string): number | null {
    const instance = this.instances.get(id);
    return instance ? this.#isolation.userOf(instance.folders) : null;
  }

  changeFiles({ id, spec }: Assignment, secrets: StartRequest['secrets']): Promise<boolean> {
    return this.queue.run(id, async () => {
      const instance = this.instances.get(id);
      if (!instance?.run || instance.run.exit !== null) return true;
      const runAs = await this.#isolation.runAs(id, spec, instance.folders);
      const changed = writeInstanceFiles(instance.folders.work, spec.files, runAs.user, secrets);
      if (changed.some(({ onChange }) => onChange === 'signal'))
        signalProcess(instance.run.pid, 'SIGHUP');
      return true;
    });
  }

  execute(assignment: Assignment, request: CommandRequest): Promise<RunningCommand> {
    return this.#commands.start(this.instances.get(assignment.id), assignment, request);
  }

  async measure(id: string) {
    const { measureRun } = await import('./instance-use.ts');
    return measureRun(this.instances.get(id)?.run, marks(this.#init.nodeUid, this.name, id));
  }

  async writablePlaces(id: string) {
    const path = this.instances.get(id)?.folders.work;
    return path === undefined ? [] : [{ path }];
  }

  readFile(id: string, path: string): AsyncIterable<Uint8Array> {
    return readWrittenFile(this.instances.get(id), path);
  }

  override async close(): Promise<void> {
    this.#commands.close();
    await super.close();
    await this.#isolation.close();
  }

  protected async launch(instance: NativeInstance, request: StartRequest): Promise<void> {
    await this.killRemains(instance);
    await this.#starter.start(instance, request);
  }

  protected async killRemains({ folders, id }: NativeInstance): Promise<void> {
    const cgroups = this.#limiter().groupsOf(id);
    const { usedWhileStopped } = this.#commands;
    if (cgroups.length > 0 || this.#mayHaveStrays || usedWhileStopped.has(id))
      await this.#killer.killAll(id, null, { cgroups, uid: this.#isolation.idOf(folders) });
    usedWhileStopped.delete(id);
  }

  protected terminate(instance: NativeInstance, run: InstanceRun, graceMs: number): Promise<void> {
    return this.#killer.terminate(instance, run, graceMs, this.#launcher);
  }

  protected killAll({ id }: NativeInstance, run: InstanceRun): Promise<void> {
    return this.#killer.killAll(id, run, run);
  }

  protected explainEnd(instance: NativeInstance, run: InstanceRun, end: LeaderEnd): RuntimeExit {
    const exit =
      typeof end === 'string'
        ? missedExit(instance, run, end)
        : leaderExit(instance, run, end.code, end.signal);
    return this.#launcher.explainExit?.(exit, instance.folders) ?? exit;
  }

  protected async removeStrays(orphanedCgroups: readonly string[]): Promise<void> {
    const living = this.listLiving();
    this.#commands.endOrphans(this.instances.values());
    const cgroups = [...new Set([...orphanedCgroups, ...this.#limiter().leftovers(living)])];
    const uids = this.#isolation.strayIds(living);
    this.#mayHaveStrays = !(await this.#killer.killStrays(living, cgroups, uids));
    // A survivor keeps its user id, by which the next `open` finds it.
    if (!this.#mayHaveStrays) this.#isolation.releaseAllBut(new Set(this.instances.keys()));
  }

  protected override uidOf({ folders }: NativeInstance): number | null {
    return this.#isolation.idOf(folders);
  }

  protected override trimFiles({ folders }: NativeInstance): void {
    this.#launcher.trimFiles?.(folders);
  }

  protected async removeFiles({ id, folders }: NativeInstance): Promise<void> {
    const uid = this.#isolation.idOf(folders);
    await removeFolder(folders.own);
    this.#isolation.release(id, uid);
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
