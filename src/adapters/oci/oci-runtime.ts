/**
 * Runs containers without an engine, with crun or runc (ADR 0037). To the supervisor, a container
 * is an instance whose leader is its monitor (monitor.ts). A node without containers loads only
 * this file and its imports.
 */
import type { MachineLoop } from '../../async/machine-loop.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import type { PortSpec } from '../../core/model/spec/service.ts';
import type { Clock } from '../../ports/clock.ts';
import type {
  CommandRequest,
  InstanceSecrets,
  Runtime,
  StageRequest,
  StartRequest,
} from '../../ports/runtime.ts';
import type { ListeningPorts } from '../shared/containers/listening-ports.ts';
import type { NativeInstance } from '../shared/supervisor/instance.ts';
import type { InstanceRun } from '../shared/supervisor/run.ts';
import { type LeaderEnd, Supervisor } from '../shared/supervisor/supervisor.ts';
import { detectOci, findOciProgram } from './machine-support.ts';
import { readMonitorExit } from './monitor-exit.ts';
import type { OciContainers } from './oci-containers.ts';

export interface OciRuntimeComponents {
  readonly clock: Clock;
  /** Repairs the networks. Without it, they have a loop of their own. */
  readonly loop?: MachineLoop | undefined;
  readonly listeningPorts: ListeningPorts;
  /** The hosts through which the node reaches its orchestrators, which networks must not cover. */
  readonly listServers?: () => readonly string[];
}

export interface OciRuntimeInit {
  /** Distinguishes this runtime's containers from others on the machine. Stable across restarts. */
  readonly node: string;
  /** An absolute path. It gets a folder for each instance, and must contain no other folders. */
  readonly directory: string;
  /** The directory of the `LayerStore`. */
  readonly layers: string;
  /** For the runtime of tasks: the runtime of the node's services, whose networks it shares. */
  readonly services?: Pick<OciRuntimeInit, 'directory' | 'node'> | undefined;
}

export function createOciRuntime(components: OciRuntimeComponents, init: OciRuntimeInit): Runtime {
  return new OciRuntime(components, init);
}

class OciRuntime extends Supervisor implements Runtime {
  readonly name = 'container';
  readonly #components: OciRuntimeComponents;
  readonly #init: OciRuntimeInit;
  #loaded: Promise<OciContainers> | null = null;
  #restored: Promise<OciContainers> | null = null;
  #markRecovered: () => void = () => undefined;
  /** Until `open` has read the records, every container would look like a stray one. */
  readonly #recovered = new Promise<void>((resolve) => {
    this.#markRecovered = resolve;
  });

  constructor(components: OciRuntimeComponents, init: OciRuntimeInit) {
    super(components.clock, init.directory, `${init.node}-container`);
    this.#components = components;
    this.#init = init;
  }

  async detect() {
    return detectOci();
  }

  isInstalled(): boolean {
    return findOciProgram() !== undefined;
  }

  async stage(request: StageRequest) {
    return (await this.#restore()).preparer.stage(request);
  }

  async closedPorts(id: string, ports: readonly PortSpec[]) {
    return (await this.#load()).closedPorts(id, ports);
  }

  async openPorts(id: string, ports: readonly PortSpec[]) {
    return (await this.#load()).openPorts(id, ports);
  }

  async engineHealth(id: string) {
    return (await this.#load()).healthOf(id);
  }

  async listeningProcess(id: string, ports: readonly PortSpec[]) {
    return (await this.#load()).listeningProcess(id, ports);
  }

  changeFiles(assignment: Assignment, secrets?: InstanceSecrets) {
    return this.queue.run(assignment.id, async () =>
      (await this.#load()).changeFiles(assignment, secrets),
    );
  }

  async execute({ id }: Assignment, request: CommandRequest) {
    return (await this.#load()).execute(id, request);
  }

  async measure(id: string) {
    return (await this.#load()).measure(id);
  }

  async writablePlaces(id: string) {
    return (await this.#load()).writablePlaces(id);
  }

  archives(id: string, signal: AbortSignal) {
    return this.queue.run(id, async () => (await this.#load()).archives(id, signal));
  }

  async *readFile(id: string, path: string): AsyncGenerator<Uint8Array> {
    yield* await this.queue.run(id, async () => (await this.#load()).openFile(id, path));
  }

  async hostAddress() {
    return (await this.#restore()).networks.hostAddress();
  }

  async networkClient(id: string) {
    return (await this.#restore()).networks.networkClient(id);
  }

  override async close(): Promise<void> {
    await super.close();
    await (await this.#loaded)?.close();
  }

  protected async launch(instance: NativeInstance, request: StartRequest) {
    return (await this.#restore()).start(instance, request);
  }

  protected async terminate({ id }: NativeInstance, run: InstanceRun, graceMs: number) {
    return (await this.#load()).terminate(id, run, graceMs);
  }

  protected async killAll({ id }: NativeInstance, run: InstanceRun) {
    return (await this.#load()).end(id, run);
  }

  protected async killRemains({ id }: NativeInstance) {
    return (await this.#load()).end(id);
  }

  protected explainEnd(instance: NativeInstance, run: InstanceRun, end: LeaderEnd) {
    return readMonitorExit(instance, run, end);
  }

  protected async removeFiles(instance: NativeInstance) {
    return (await this.#load()).remove(instance);
  }

  /** A failure must not keep the node from starting. The next start tries again, and reports it. */
  protected async removeStrays() {
    this.#markRecovered();
    if (this.#loaded || this.instances.size > 0) await this.#restore().catch(() => undefined);
  }

  #restore(): Promise<OciContainers> {
    this.#restored ??= this.#load()
      .then(async (containers) => {
        await this.#recovered;
        await containers.restore(this.listLiving());
        return containers;
      })
      .catch((error: unknown) => {
        this.#restored = null;
        throw error;
      });
    return this.#restored;
  }

  #load(): Promise<OciContainers> {
    this.#loaded ??= import('./oci-containers.ts').then(({ OciContainers }) => {
      const { instances, waiter } = this;
      return new OciContainers(
        { ...this.#components, instances, waiter, onSpawned: this.spawned.bind(this) },
        this.#init,
      );
    });
    return this.#loaded;
  }
}
