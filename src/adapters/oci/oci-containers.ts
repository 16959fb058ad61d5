/** The operations on a node's containers. `OciRuntime` loads them with the first container. */

import type { ChildProcess } from 'node:child_process';
import { createReadStream, mkdirSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { FairQueue } from '../../async/fair-queue.ts';
import { SerialQueue } from '../../async/serial-queue.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment, Endpoint } from '../../core/model/messages/messages.ts';
import { requirePath } from '../../core/model/spec/paths.ts';
import type { PortSpec } from '../../core/model/spec/service.ts';
import { removeFolder } from '../../io/remove-folder.ts';
import type {
  CommandRequest,
  EngineHealth,
  InstanceSecrets,
  RunningCommand,
  StartRequest,
  WritablePlace,
} from '../../ports/runtime.ts';
import {
  detachOverlongSubpaths,
  unmountSubpaths,
} from '../shared/containers/container-subpaths.ts';
import { ImageVolumes } from '../shared/containers/image-volumes.ts';
import {
  closedPortsOf,
  isHere,
  listeningProcessOf,
  type MainProcess,
  openPortsOf,
} from '../shared/containers/listening-ports.ts';
import { MountedFiles } from '../shared/containers/mounted-files.ts';
import { DiskReserve } from '../shared/disk-reserve.ts';
import { fileFailure } from '../shared/linux/io-errors.ts';
import { memoryFolders, removeFolders } from '../shared/linux/memory-folders.ts';
import { readOrNull, readStat, signalProcess } from '../shared/linux/proc.ts';
import { type ExitWaiter, hasEnded, KILL_BOUND_MS } from '../shared/supervisor/exit-waiter.ts';
import type { NativeInstance } from '../shared/supervisor/instance.ts';
import { type InstanceRun, isAlive, type ProcessScope } from '../shared/supervisor/run.ts';
import { ContainerCgroups } from './container-cgroups.ts';
import { ContainerFolders } from './container-folders.ts';
import { ContainerPreparer } from './container-preparer.ts';
import { checkCreatedContainer } from './created-container.ts';
import { HealthWatch } from './health-watch.ts';
import { LayerStore } from './layers/layer-store.ts';
import { startMonitor } from './monitor.ts';
import { exitFileOf } from './monitor-exit.ts';
import type { NetworkProvider } from './networks/network-provider.ts';
import { openNetworks } from './networks/shared-provider.ts';
import { OciCommands } from './oci-commands.ts';
import type { OciRuntimeComponents, OciRuntimeInit } from './oci-runtime.ts';
import { ShutdownUnit } from './shutdown-unit.ts';

/** How long one start may delay the next. A pipe at /etc/passwd blocks runc until its timeout. */
const SLOT_MS = 5_000;

export interface OciContainersComponents extends OciRuntimeComponents {
  readonly instances: ReadonlyMap<string, NativeInstance>;
  readonly waiter: ExitWaiter;
  readonly onSpawned: (
    instance: NativeInstance,
    monitor: ChildProcess,
    scope: ProcessScope,
    endpoints: readonly Endpoint[],
  ) => void;
}

export class OciContainers {
  readonly networks: NetworkProvider;
  readonly preparer: ContainerPreparer;
  readonly #components: OciContainersComponents;
  readonly #init: OciRuntimeInit;
  readonly #cgroups: ContainerCgroups;
  readonly #commands: OciCommands;
  readonly #imageVolumes: ImageVolumes;
  readonly #layers: LayerStore;
  readonly #shutdownUnit: ShutdownUnit;
  readonly #health = new Map<string, HealthWatch>();
  readonly #turns = new SerialQueue();
  /** More OCI runtimes at once would only take memory. */
  readonly #starts = new FairQueue({ limit: 4 * availableParallelism() });

  constructor(components: OciContainersComponents, init: OciRuntimeInit) {
    const { clock, instances } = components;
    this.#components = components;
    this.#init = init;
    this.#cgroups = new ContainerCgroups(init.node);
    this.#commands = new OciCommands(clock);
    this.#imageVolumes = new ImageVolumes({ clock, hasContainer: async (id) => instances.has(id) });
    this.#shutdownUnit = new ShutdownUnit(init.node);
    this.#layers = new LayerStore(init.layers);
    const { directory, node } = init.services ?? init;
    this.networks = openNetworks(
      components,
      { node, directory: `${directory}-networks` },
      init.services !== undefined,
    );
    this.preparer = new ContainerPreparer({
      cgroups: this.#cgroups,
      imageVolumes: this.#imageVolumes,
      layers: this.#layers,
      networks: this.networks,
      reserve: init.services ? null : new DiskReserve(clock, `${directory}-restarts`),
    });
  }

  /** Adopts the running containers, and clears up after all others. */
  async restore(living: ReadonlySet<string>): Promise<void> {
    for (const id of new Set([...this.#components.instances.keys(), ...this.#cgroups.listIds()])) {
      const state = this.#foldersOf(id).readState();
      this.#imageVolumes.adopt(id, state?.imageVolumes);
      if (living.has(id)) this.#watchHealth(id);
      // A process that cannot be killed blocks only the starts and stops of its own instance.
      else await this.#kill(id).catch(() => undefined);
    }
    if (living.size > 0) await this.#shutdownUnit.install().catch(() => undefined);
    await this.networks.restore([...living]);
    this.#interruptOrphans();
  }

  async start(instance: NativeInstance, request: StartRequest): Promise<void> {
    const { id, log } = instance;
    const { clock, onSpawned } = this.#components;
    const folders = this.#foldersOf(id);
    await this.#kill(id);
    await detachOverlongSubpaths();
    try {
      mkdirSync(instance.folders.own, { recursive: true, mode: 0o700 });
      const { config, endpoints, spec, state } = await this.preparer.prepare(request, folders);
      await this.#shutdownUnit
        .install()
        .catch(() =>
          request.onWarning?.(
            'systemd-run failed, so a shutdown of the machine will ignore stopGrace',
          ),
        );
      await log.beginRun();
      rmSync(exitFileOf(instance), { force: true });
      instance.note = request.note;
      const scope = { cgroups: this.#cgroups.foldersOf(id), uid: null };
      const launch = () =>
        startMonitor(clock, {
          id,
          log,
          runtime: folders.runtimeOf(state),
          bundle: folders.bundle,
          exitFile: exitFileOf(instance),
          stopSignal: state.stopSignal,
          graceMs: spec.stopGrace,
          input: spec.tty ? 'terminal' : spec.stdinOpen ? 'open' : 'closed',
          onCreated: async (pid) => {
            await checkCreatedContainer(pid, config);
            this.#cgroups.lowerPidsLimit(id, spec);
          },
          onStarted: (monitor) => {
            this.#cgroups.shortenCpuPeriod(id, spec);
            onSpawned(instance, monitor, scope, endpoints);
          },
        });
      await this.#runInSlot(launch);
    } catch (error) {
      await this.end(id);
      throw fileFailure(error, `cannot start ${id}`);
    }
    this.#watchHealth(id);
    this.#interruptOrphans();
  }

  async terminate(id: string, run: InstanceRun, graceMs: number): Promise<void> {
    this.#signal(id, this.#foldersOf(id).readState()?.stopSignal ?? 'SIGTERM');
    await this.#components.waiter.until(graceMs, () => hasEnded(run));
  }

  /** Kills the container, and releases what only a running one needs. */
  async end(id: string, run?: InstanceRun): Promise<void> {
    this.#health.get(id)?.close();
    this.#health.delete(id);
    await this.#kill(id, run);
    await this.#takeTurn();
    await this.networks.detach(id);
    this.#interruptOrphans();
  }

  async remove({ folders: { own }, id }: NativeInstance): Promise<void> {
    const folders = this.#foldersOf(id);
    await this.#kill(id);
    await unmountSubpaths(folders.name);
    await folders.unmount();
    await this.#imageVolumes.release(id);
    this.networks.removeFiles(id);
    await removeFolder(own);
    void this.#layers.removeUnused();
  }

  closedPorts(id: string, ports: readonly PortSpec[]): Promise<readonly string[]> {
    this.#require(id);
    return closedPortsOf(this.#mainOf(id), ports, this.#components.listeningPorts, true);
  }

  openPorts(id: string, ports: readonly PortSpec[]) {
    return openPortsOf(this.#mainOf(id), ports, this.#components.listeningPorts);
  }

  listeningProcess(id: string, ports: readonly PortSpec[]) {
    return listeningProcessOf(this.#mainOf(id), ports);
  }

  healthOf(id: string): EngineHealth {
    this.#requireRunning(id);
    return this.#health.get(id)?.health ?? { status: 'none', output: '' };
  }

  changeFiles({ id, spec }: Assignment, secrets?: InstanceSecrets): boolean {
    if (this.#pidOf(id) === 0) return true;
    const changed = new MountedFiles(this.#foldersOf(id).files, spec.files, secrets).update();
    if (changed?.some(({ onChange }) => onChange === 'signal')) this.#signal(id, 'SIGHUP');
    return changed !== null;
  }

  async execute(id: string, request: CommandRequest): Promise<RunningCommand> {
    this.#requireRunning(id);
    return await this.#commands.start(id, this.#foldersOf(id), request);
  }

  measure(id: string) {
    return this.#pidOf(id) === 0 ? null : this.#cgroups.measure(id);
  }

  writablePlaces(id: string): WritablePlace[] {
    const folders = this.#foldersOf(id);
    const state = folders.readState();
    return state
      ? [folders.writable, state.imageVolumes].flatMap((path) => (path ? { path } : []))
      : [];
  }

  async archives(id: string, signal: AbortSignal) {
    const { archivesIn } = await import('./root-archives.ts');
    this.#require(id);
    return archivesIn(this.#foldersOf(id), this.#pidOf(id), signal);
  }

  async openFile(id: string, path: string): Promise<AsyncIterable<Uint8Array>> {
    this.#require(id);
    const { close, root } = await this.#foldersOf(id).openRoot();
    try {
      const fd = root.openFile(requirePath(path, 'file'), 'link');
      if (fd === null) throw new CodedError('not_found', `file ${path} in the container`);
      return createReadStream('', { fd });
    } finally {
      await close();
    }
  }

  async close(): Promise<void> {
    for (const watch of this.#health.values()) watch.close();
    await this.#commands.close();
    await this.networks.close();
    if (this.#cgroups.listIds().length > 0) return;
    await this.#shutdownUnit.remove();
    this.#cgroups.removeParents();
    removeFolders(memoryFolders('containers'), this.#init.node, () => true);
  }

  #runInSlot(start: () => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      const occupy = (release: () => void) => {
        const cancelTimer = this.#components.clock.startTimer(SLOT_MS, release);
        void start().then(resolve, reject).then(cancelTimer).then(release);
      };
      void this.#starts.run(() => new Promise<void>(occupy));
    });
  }

  /** Starts and stops block, so many in one iteration of the event loop would delay heartbeats. */
  #takeTurn(): Promise<void> {
    return this.#turns.run(() => new Promise((resolve) => setImmediate(resolve)));
  }

  /** Lets the monitor exit by itself, so that it copies the last output. */
  async #kill(id: string, run?: InstanceRun): Promise<void> {
    await this.#takeTurn();
    this.#signal(id, 'SIGKILL'); // a privileged container can leave its control groups
    const isGone = () => this.#cgroups.kill(id) && (!run || hasEnded(run));
    if (!(await this.#components.waiter.until(KILL_BOUND_MS, isGone)))
      throw new CodedError('runtime_failed', `${id} did not exit after SIGKILL`);
    this.#foldersOf(id).removeBundle();
  }

  /** Their exits count as interruptions, so the agent starts them again in the new network. */
  #interruptOrphans(): void {
    const { instances } = this.#components;
    for (const id of this.networks.listOrphans()) {
      const run = instances.get(id)?.run;
      if (run && !run.stopRequested && isAlive(run)) signalProcess(run.pid, 'SIGTERM');
    }
  }

  #watchHealth(id: string): void {
    const folders = this.#foldersOf(id);
    const plan = folders.readState()?.health;
    if (!plan || this.#health.has(id)) return;
    const execute = (request: CommandRequest) => this.execute(id, request);
    this.#health.set(
      id,
      new HealthWatch(
        { clock: this.#components.clock, execute },
        plan,
        join(folders.bundle, 'health'),
      ),
    );
  }

  #foldersOf(id: string): ContainerFolders {
    return new ContainerFolders(this.#init.node, join(this.#init.directory, id));
  }

  /** Returns 0 if the program has exited, even if another process has its id by now. */
  #pidOf(id: string): number {
    const run = this.#components.instances.get(id)?.run;
    if (!run || !isAlive(run)) return 0;
    const pid = Number(readOrNull(join(this.#foldersOf(id).bundle, 'pid')));
    // Just after the start, a helper of crun may still be the parent.
    const isOurs =
      readStat(pid)?.parent === run.pid || isHere({ containerId: this.#cgroups.pathOf(id), pid });
    return isOurs ? pid : 0;
  }

  #signal(id: string, signal: NodeJS.Signals | number): void {
    const pid = this.#pidOf(id);
    if (pid !== 0) signalProcess(pid, signal);
  }

  #mainOf(id: string): MainProcess {
    const endpoints = this.#components.instances.get(id)?.endpoints ?? [];
    return { containerId: this.#cgroups.pathOf(id), pid: this.#pidOf(id), gateway: '', endpoints };
  }

  #require(id: string): void {
    if (!this.#components.instances.has(id)) throw new CodedError('not_found', `instance ${id}`);
  }

  #requireRunning(id: string): void {
    this.#require(id);
    if (this.#pidOf(id) === 0) throw new CodedError('conflict', `instance ${id} is not running`);
  }
}
