/**
 * Runs instances as containers, over the Docker Engine API: Docker, or Podman's compatible service.
 * The engine keeps the containers, so instances run on when this program ends. Labels say to which
 * node and instance a container belongs; after a restart tendril adopts containers by their labels.
 *
 * An instance keeps its container, and with it its output, until it is removed or its spec changes.
 * The engine's init process is used only with `init`, because it hides from the engine that a
 * command does not exist.
 *
 *  - docker/minimal-calls: A start makes only the calls that the engine needs: create, inspect
 *    (docker/inspect-before-start, docker/kernel-mounts-stay) and start, and a look at its image.
 *    An image is pulled only if the engine reports that it is missing, or if its spec says so. The
 *    first start of an image also reads its files (docker/no-image-devices), and a host path that
 *    the node cannot see is looked up through the engine. Networks need calls of their own.
 *  - docker/per-instance-order: Operations on one instance run in order. Operations on different
 *    instances do not wait for each other.
 *
 * The other `docker/` invariants, on exits, images and volumes, are defined in the files of this
 * folder that enforce them.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '../../core/base/assert.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment, Endpoint } from '../../core/model/messages/messages.ts';
import { requirePath } from '../../core/model/spec/paths.ts';
import type { PortSpec } from '../../core/model/spec/service.ts';
import { removeFolder } from '../../io/remove-folder.ts';
import type { Clock } from '../../ports/clock.ts';
import type {
  CommandRequest,
  Detection,
  FoundInstance,
  InstanceSecrets,
  ListeningProcess,
  LogQuery,
  RunningCommand,
  Runtime,
  RuntimeListener,
  StageRequest,
  StartRequest,
} from '../../ports/runtime.ts';
import { DEVICE_GROUP, hasSubpaths } from '../shared/containers/container-mounts.ts';
import { type ContainerSpec, containerName } from '../shared/containers/container-settings.ts';
import {
  detachOverlongSubpaths,
  unmountSubpaths,
} from '../shared/containers/container-subpaths.ts';
import { ImageVolumes } from '../shared/containers/image-volumes.ts';
import {
  closedPortsOf,
  isHere,
  type ListeningPorts,
  listeningProcessOf,
  openPortsOf,
} from '../shared/containers/listening-ports.ts';
import { MountedFiles } from '../shared/containers/mounted-files.ts';
import { ContainerCommands, type EndProcesses } from './container-commands.ts';
import {
  containerConfig,
  describeLabels,
  IMAGE_VOLUMES_LABEL,
  INSTANCE_LABEL,
  imageRequestOf,
  type NetworkAttachment,
  NODE_LABEL,
  withNetworks,
} from './container-config.ts';
import { ContainerCreator } from './container-creator.ts';
import { runs, startRefusal } from './container-exit.ts';
import { admitRunning, setSourceFilter, startBehindFirewall } from './container-firewall.ts';
import { type ContainerInstance, ContainerInstances } from './container-instances.ts';
import { mainNetworkOf } from './container-ports.ts';
import { EngineApi, type EngineInfo } from './engine/engine-api.ts';
import { EngineExecs } from './engine/engine-execs.ts';
import { engineSocketPath } from './engine/engine-socket.ts';
import { EngineWatch } from './engine/engine-watch.ts';
import { withHostSources } from './engine/host-sources.ts';
import type { PulledImages } from './images/pulled-images.ts';
import { InstanceQueue } from './instance-queue.ts';
import { ContainerNetworks } from './networks/container-networks.ts';
import { NETWORKS_LABEL } from './networks/network-config.ts';
import { SharedNetworks, sharingLabels } from './networks/shared-networks.ts';
import { fileIn } from './tar.ts';

export interface ContainerRuntimeComponents {
  readonly clock: Clock;
  readonly listeningPorts: ListeningPorts;
  readonly endProcesses: EndProcesses;
  /** Records what this runtime pulls. */
  readonly images: PulledImages;
  /** The hosts through which the node reaches its orchestrators, which networks must not cover. */
  readonly listServers?: () => readonly string[];
}

export interface ContainerRuntimeInit {
  /**
   * Distinguishes this node's containers from those of other nodes on the same engine. Stable
   * across restarts.
   */
  readonly node: string;
  /** Holds the sources of each container's single files. */
  readonly directory: string;
  /** For the runtime of tasks: the `node` of the services, whose networks it joins. */
  readonly servicesNode?: string | undefined;
  /** The value of `DOCKER_HOST`. Default: /var/run/docker.sock. */
  readonly dockerHost?: string | undefined;
}

export class ContainerRuntime implements Runtime {
  readonly name = 'container';
  readonly #clock: Clock;
  readonly #listeningPorts: ListeningPorts;
  /** Set once the process of any container has been found on this machine. */
  #isEngineLocal = false;
  readonly #node: string;
  readonly #directory: string;
  readonly #engine: EngineApi;
  readonly #watch: EngineWatch;
  readonly #commands: ContainerCommands;
  readonly #unsupported: string | null;
  readonly #instances: ContainerInstances;
  readonly #queue = new InstanceQueue();
  readonly #creator: ContainerCreator;
  readonly #imageVolumes: ImageVolumes;
  readonly #networks: ContainerNetworks;
  readonly #shared: SharedNetworks;
  #info: Promise<EngineInfo> | null = null;
  #listener: RuntimeListener = { exited: () => undefined };
  #closed = false;

  constructor(components: ContainerRuntimeComponents, init: ContainerRuntimeInit) {
    this.#listeningPorts = components.listeningPorts;
    this.#clock = components.clock;
    this.#node = init.node;
    this.#directory = init.directory;
    const socket = engineSocketPath(init.dockerHost);
    this.#unsupported = socket.ok ? null : socket.error;
    this.#engine = new EngineApi(socket.ok ? socket.value : '');
    const execs = new EngineExecs(this.#engine.calls);
    this.#commands = new ContainerCommands(this.#clock, execs, components.endProcesses);
    this.#instances = new ContainerInstances(
      {
        engine: this.#engine,
        onChanged: (id) => this.#queue.notifyChanged(id),
        onExited: (id, exit) => {
          if (!this.#closed) this.#listener.exited(id, exit);
        },
      },
      init.node,
    );
    this.#imageVolumes = new ImageVolumes({
      clock: components.clock,
      hasContainer: async (id) =>
        (await this.#engine.inspectContainer(containerName(init.node, id))) !== null,
    });
    const keepOutput = async (id: string) => this.#listener.keepOutput?.(id);
    const own = { engine: this.#engine, imageVolumes: this.#imageVolumes, keepOutput };
    this.#creator = new ContainerCreator({ ...components, ...own }, this.#instances);
    this.#networks = new ContainerNetworks(this.#engine, init, components.listServers);
    const known = { engine: this.#engine, instances: this.#instances, queue: this.#queue };
    this.#shared = new SharedNetworks({ ...known, keepOutput }, init.node);
    this.#watch = new EngineWatch(
      { clock: components.clock, engine: this.#engine },
      {
        filters: {
          type: ['container'],
          // Podman reports `die`, but filters it as `died`.
          event: ['die', 'died', 'oom', 'kill', 'health_status'],
          label: [`${NODE_LABEL}=${init.node}`],
        },
        onEvent: (event) => this.#instances.handleEvent(event),
        onOpened: () => this.#instances.refresh(),
        isNeeded: () => this.#instances.hasActive,
      },
    );
  }

  async detect(): Promise<Detection> {
    if (this.#unsupported !== null) return { available: false, detail: this.#unsupported };
    try {
      const { name, api } = await this.#engine.version();
      const { osType, memoryLimit, cpuLimit } = await this.#engineInfo();
      if (osType !== 'linux')
        return { available: false, detail: `${name} runs ${osType} containers only` };
      const missing = [memoryLimit ? '' : 'memory', cpuLimit ? '' : 'cpu'].filter(
        (limit) => limit !== '',
      );
      const unenforced =
        missing.length === 0
          ? ''
          : `; the kernel does not enforce limits on ${missing.join(' and ')}`;
      const detail = `${name}, API ${api}${unenforced}`;
      return {
        available: true,
        detail,
        ...(!memoryLimit && { lacksMemoryLimits: true }),
      };
    } catch (error) {
      return { available: false, detail: error instanceof Error ? error.message : String(error) };
    }
  }

  async findUnsafeProgram(): Promise<string | undefined> {
    const { unsafeRunc } = await this.#engine.askVersion();
    return unsafeRunc && `runc ${unsafeRunc} to 1.3.3`;
  }

  ping(): Promise<void> {
    return this.#engine.ping();
  }

  async open(listener: RuntimeListener): Promise<void> {
    this.#listener = listener;
    // A missing engine is not an error. If one starts later, `list` or `start` finds it.
    if (this.#unsupported === null) await this.#watch.ensure().catch(() => undefined);
  }

  async list(): Promise<readonly FoundInstance[]> {
    await this.#reachEngine();
    const listed = await this.#engine.listContainers(`${NODE_LABEL}=${this.#node}`);
    const found = await Promise.all(
      listed.map(async ({ Id, State, Labels }): Promise<FoundInstance | null> => {
        const id = Labels?.[INSTANCE_LABEL] ?? '';
        this.#imageVolumes.adopt(id, Labels?.[IMAGE_VOLUMES_LABEL]);
        this.#shared.adopt(id, Labels);
        const known = this.#instances.get(id);
        const isKnownToRun = known?.containerId === Id && known.phase === 'running';
        if (runs(State) && isKnownToRun)
          return { id, running: true, exitCode: null, ...describeLabels(Labels) };
        const container = await this.#engine.inspectContainer(Id);
        if (container === null) return null;
        const { Status, ExitCode } = container.State;
        const exitCode = runs(Status) || Status === 'created' ? null : ExitCode;
        return { id, running: runs(Status), exitCode, ...describeLabels(Labels) };
      }),
    );
    // Finish what a crash of this program may have interrupted.
    void this.#networks.prune();
    void this.#shared.followOwners();
    return found.filter((instance) => instance !== null);
  }

  async stage(request: StageRequest): Promise<void> {
    const { id, spec } = request.assignment;
    assert(spec.runtime === 'container', `a ${spec.runtime} given to the container runtime`);
    const image = imageRequestOf(request, spec);
    await this.#queue.runStart(id, async (signal) => {
      await this.#reachEngine();
      const container = containerName(this.#node, id);
      await this.#networks.stage(request);
      const fetched = await this.#creator.fetchImage(container, image, signal);
      if (fetched === null) return;
      const { checkMounts } = await import('./container-staging.ts');
      const { checkImageVolumes } = request;
      await checkMounts(this.#engine, { checkImageVolumes, container, image: fetched, spec });
    });
  }

  async start(request: StartRequest): Promise<readonly Endpoint[]> {
    const { id, spec } = request.assignment;
    assert(spec.runtime === 'container', `a ${spec.runtime} given to the container runtime`);
    return await this.#queue.runStart(id, async (signal) => {
      await detachOverlongSubpaths();
      await this.#reachEngine();
      const known = this.#instances.get(id);
      if (known?.phase === 'running') {
        await admitRunning(this, request, () => this.#halt(id, 0));
        return known.endpoints;
      }
      const sources = new MountedFiles(this.#folderOf(id), spec.files, request.secrets).provide();
      const files = await withHostSources(this.#engine, sources);
      request.devices?.allow(DEVICE_GROUP);
      const info = await this.#engineInfo();
      if (info.isPodman && spec.macAddress) request.onWarning?.('Podman may ignore macAddress');
      try {
        const attachment = await this.#attach(request, spec);
        const isFiltered = await setSourceFilter(request, spec, attachment);
        const plain = containerConfig(this.#node, request, spec, info, files, isFiltered);
        const config = withNetworks(plain, attachment);
        const name = containerName(this.#node, id);
        const create = async () => {
          await this.#shared.releaseOwner(name); // the creator may replace an existing container
          return await this.#creator.create(id, name, config, signal);
        };
        // The creator opens subpaths again, and keeps a container that has not changed.
        const isReady =
          known?.fingerprint === config.fingerprint &&
          !hasSubpaths(spec) &&
          !this.#imageVolumes.needsClaim(id);
        const instance = isReady ? known : await create();
        const run = () => this.#run(instance, spec, attachment, create);
        return await startBehindFirewall(
          this,
          request,
          { run, kill: () => this.#halt(id, 0) },
          attachment.subnets,
        );
      } finally {
        this.#networks.release(id);
        void this.#shared.followOwners();
      }
    });
  }

  async bridge() {
    await this.#reachEngine();
    return this.#engine.bridge();
  }

  async topology() {
    return (await import('./networks/engine-topology.ts')).readTopology(this.#engine);
  }

  async redirectNameServers(id: string, redirects: ReadonlyMap<string, string>) {
    const { redirectNameServers } = await import('./networks/name-redirects.ts');
    return redirectNameServers(this.#engine, containerName(this.#node, id), redirects);
  }

  async hostAddress(): Promise<string> {
    const bridge = await this.bridge();
    if (bridge !== null) return bridge.gateway;
    throw new CodedError(
      'node_unsuitable',
      'spec.uses: this machine has no IPv4 address on the container network',
    );
  }

  async networkClient(id: string) {
    const container = await this.#engine.inspectContainer(containerName(this.#node, id));
    return await this.#networks.clientOf(container);
  }

  async closedPorts(id: string, ports: readonly PortSpec[]): Promise<readonly string[]> {
    const instance = this.#instances.get(id);
    if (instance === undefined) throw new CodedError('not_found', `instance ${id}`);
    await this.#findProcess(instance);
    this.#isEngineLocal ||= isHere(instance);
    return await closedPortsOf(instance, ports, this.#listeningPorts, this.#isEngineLocal);
  }

  async openPorts(id: string, ports: readonly PortSpec[]) {
    const instance = this.#instances.get(id);
    if (instance?.phase !== 'running') return null;
    await this.#findProcess(instance);
    return await openPortsOf(instance, ports, this.#listeningPorts);
  }

  async engineHealth(id: string) {
    return await this.#instances.healthOf(id);
  }

  async listeningProcess(id: string, ports: readonly PortSpec[]): Promise<ListeningProcess | null> {
    const instance = this.#instances.get(id);
    if (instance?.phase !== 'running') return null;
    await this.#findProcess(instance);
    return listeningProcessOf(instance, ports);
  }

  async changeFiles({ id, spec }: Assignment, secrets?: InstanceSecrets): Promise<boolean> {
    const instance = this.#instances.get(id);
    if (instance?.phase !== 'running') return true;
    const changed = new MountedFiles(this.#folderOf(id), spec.files, secrets).update();
    if (changed?.some(({ onChange }) => onChange === 'signal'))
      await this.#engine.signalContainer(instance.containerId, 'SIGHUP');
    return changed !== null;
  }

  async execute({ id }: Assignment, request: CommandRequest): Promise<RunningCommand> {
    return await this.#commands.start(this.#instances.runningContainerOf(id), request);
  }

  async measure(id: string) {
    const { measureContainer } = await import('./container-use.ts');
    const { containerId = '', phase } = this.#instances.get(id) ?? {};
    return phase === 'running' ? measureContainer(this.#engine.calls, containerId) : null;
  }

  async writablePlaces(id: string) {
    const { writablePlacesOf } = await import('./container-use.ts');
    await this.#reachEngine();
    const places = await writablePlacesOf(this.#engine.calls, containerName(this.#node, id));
    return existsSync(this.#folderOf(id)) ? [...places, { path: this.#folderOf(id) }] : places;
  }

  async archives(id: string, signal: AbortSignal) {
    const { openArchives } = await import('./container-archives.ts');
    await this.#reachEngine();
    return openArchives(this.#engine, containerName(this.#node, id), signal);
  }

  async stop(id: string, graceMs: number): Promise<void> {
    await this.#queue.runEnd(id, () => this.#halt(id, graceMs));
  }

  async #halt(id: string, graceMs: number): Promise<void> {
    const instance = this.#instances.get(id);
    if (instance?.phase === 'running') instance.phase = 'stopping';
    try {
      await this.#reachEngine();
      await this.#engine.stopContainer(containerName(this.#node, id), Math.ceil(graceMs / 1000));
      if (instance) instance.phase = 'ended';
      void this.#shared.followOwners();
    } catch (error) {
      if (instance?.phase === 'stopping') instance.phase = 'running';
      throw error;
    }
  }

  async remove(id: string): Promise<void> {
    await this.#queue.runEnd(id, async () => {
      const instance = this.#instances.get(id);
      if (instance?.phase === 'running') instance.phase = 'stopping';
      try {
        await this.#reachEngine();
        await this.#shared.releaseOwner(containerName(this.#node, id));
        // First, because after a crash nothing would lead to the mounts of a removed container.
        await unmountSubpaths(containerName(this.#node, id));
        await this.#engine.removeContainer(containerName(this.#node, id));
        this.#shared.forget(id);
        this.#networks.release(id);
        await this.#networks.prune();
        await this.#imageVolumes.release(id);
        this.#creator.forget(containerName(this.#node, id));
        await removeFolder(this.#folderOf(id));
        this.#instances.delete(id);
        this.#queue.notifyChanged(id);
        void this.#shared.followOwners();
      } catch (error) {
        if (instance?.phase === 'stopping') instance.phase = 'running';
        throw error;
      }
    });
  }

  async *readFile(id: string, path: string): AsyncGenerator<Uint8Array> {
    const container = containerName(this.#node, id);
    await this.#reachEngine();
    const archive = await this.#engine.getFile(container, requirePath(path, 'file'));
    if (archive === null) throw new CodedError('not_found', `file ${path} in the container`);
    try {
      yield* fileIn(archive);
    } finally {
      archive.destroy();
    }
  }

  async *logs(id: string, query: LogQuery): AsyncGenerator<Uint8Array> {
    const { readContainerLogs } = await import('./container-logs.ts');
    const inspect = async () => {
      await this.#reachEngine();
      return this.#engine.inspectContainer(containerName(this.#node, id));
    };
    const own = { engine: this.#engine, instances: this.#instances, queue: this.#queue };
    yield* readContainerLogs({ ...own, clock: this.#clock, inspect }, id, query);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#watch.close();
    this.#engine.close();
  }

  #folderOf(id: string): string {
    return join(this.#directory, containerName(this.#node, id));
  }

  async #reachEngine(): Promise<void> {
    if (this.#unsupported !== null) throw new CodedError('runtime_missing', this.#unsupported);
    await this.#watch.ensure();
  }

  async #findProcess(instance: ContainerInstance): Promise<void> {
    if (instance.pid !== 0) return;
    const container = await this.#engine.inspectContainer(instance.containerId);
    instance.gateway = mainNetworkOf(container)?.Gateway ?? '';
    instance.pid = container?.State.Pid ?? 0;
  }

  #engineInfo(): Promise<EngineInfo> {
    this.#info ??= this.#engine.info().catch((error: unknown) => {
      this.#info = null;
      throw error;
    });
    return this.#info;
  }

  async #attach(request: StartRequest, spec: ContainerSpec): Promise<NetworkAttachment> {
    const attachment =
      spec.networkOf === undefined
        ? await this.#networks.attach(request)
        : await this.#shared.attach(request, spec, spec.networkOf);
    // Always set both labels, because the container would otherwise inherit them from its image.
    const labels = { [NETWORKS_LABEL]: '', ...sharingLabels(request, spec), ...attachment?.labels };
    return { mode: spec.noNetwork ? 'none' : undefined, networks: [], ...attachment, labels };
  }

  async #run(
    first: ContainerInstance,
    { mounts }: ContainerSpec,
    attachment: NetworkAttachment,
    recreate: () => Promise<ContainerInstance>,
  ): Promise<readonly Endpoint[]> {
    const { checkAndStart } = await import('./checked-start.ts');
    let instance = first;
    for (;;) {
      if (instance.phase === 'running') return instance.endpoints;
      await this.#networks.connect(instance.containerId, attachment);
      instance.phase = 'starting';
      instance.diedEarly = false;
      instance.outOfMemory = false;
      instance.isInterrupted = false;
      instance.health = null;
      instance.pid = 0;
      const outcome = await checkAndStart(this.#engine, instance.containerId, mounts).catch(
        (error: unknown) => {
          instance.phase = 'ended';
          throw error;
        },
      );
      if (outcome.kind === 'started') break;
      this.#instances.delete(instance.id);
      if (outcome.kind === 'refused') {
        await this.#listener.keepOutput?.(instance.id);
        await this.#engine.removeContainer(instance.containerId);
        throw startRefusal(outcome.message);
      }
      // The container was removed by something other than tendril.
      instance = await recreate();
    }
    this.#instances.started(instance);
    return instance.endpoints;
  }
}
