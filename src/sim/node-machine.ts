/**
 * The machines of a simulated deployment, each with its place in the tree of orchestrators. They
 * run the real drivers. The instances on a node outlive its process.
 */

import { MachineLoop } from '../async/machine-loop.ts';
import type { AgentInit } from '../core/agent/agent.ts';
import type { OrchestratorInit } from '../core/orchestrator/contract.ts';
import { Orchestrator } from '../core/orchestrator/orchestrator.ts';
import { AgentDriver } from '../drivers/agent/agent-driver.ts';
import type { AgentDriverComponents } from '../drivers/agent/agent-driver-components.ts';
import type { WorkloadHost } from '../drivers/agent/workload-driver.ts';
import { OrchestratorDriver } from '../drivers/orchestrator/orchestrator-driver.ts';
import { specsFromParent } from '../drivers/packing/packed-specs.ts';
import { PackingUplink } from '../drivers/packing/packing-uplink.ts';
import type { ParentLinkComponents } from '../drivers/parent-link.ts';
import { ArtifactLoader, type OpenArtifacts } from '../features/artifacts/node/artifact-loader.ts';
import { TaskDriver } from '../features/tasks/node/task-driver.ts';
import { TaskLoader } from '../features/tasks/node/task-loader.ts';
import type { Clock } from '../ports/clock.ts';
import { silentLogger } from '../ports/logger.ts';
import { withoutRules } from '../ports/network-rules.ts';
import { MovedUsers } from '../services/self-organising/node/moved-users.ts';
import { shiftLeases } from '../services/update-locks/core/node-locks.ts';
import { SimulatedHostPorts } from './host-ports.ts';
import { Machine, type MachineComponents } from './kernel/machine.ts';
import type { ProcessLifetime } from './kernel/machine-clock.ts';
import { noDevices } from './memory/devices.ts';
import { MemoryLatencyProbe } from './memory/latency-probe.ts';
import { MemoryLog } from './memory/log.ts';
import { noSecrets } from './memory/secrets.ts';
import { MemoryStore } from './memory/store.ts';
import { noVolumeFolders } from './memory/volume-folders.ts';
import { type LogObserver, observedLog } from './observed-log.ts';
import { simulatedPolicyModule } from './policy-module.ts';
import { type Host, SimulatedHttpProbe, SimulatedRuntime } from './runtime.ts';
import type { UplinkNetwork } from './uplink-network.ts';

/** The hash of the secret of every token in a simulation. */
export const SECRET_HASH = 'a'.repeat(64);

export interface TreeMachineComponents extends MachineComponents {
  readonly network: UplinkNetwork;
}

export interface ParentAddress {
  /** The machine of the parent. */
  readonly machine: string;
  /** The name of this machine at its parent. */
  readonly child: string;
}

export abstract class TreeMachine extends Machine {
  /** Null for the root. */
  readonly parent: ParentAddress | null;
  protected readonly network: UplinkNetwork;
  #sessions = 0;

  constructor(name: string, parent: ParentAddress | null, components: TreeMachineComponents) {
    super(name, components);
    this.parent = parent;
    this.network = components.network;
  }

  protected parentLink(lifetime: ProcessLifetime): ParentLinkComponents | null {
    const { parent } = this;
    if (parent === null) return null;
    return {
      uplink: this.network.uplink(parent.machine, parent.child, lifetime),
      newSessionId: () => `${this.name}-${++this.#sessions}`,
    };
  }

  protected ended(isPowerCut: boolean): void {
    this.network.processEnded(this.name, isPowerCut);
  }
}

export class NodeMachine extends TreeMachine {
  readonly host: Host;
  readonly init: AgentInit;
  driver: AgentDriver | null = null;

  constructor(
    name: string,
    parent: ParentAddress,
    components: TreeMachineComponents,
    host: Host,
    init: AgentInit,
  ) {
    super(name, parent, components);
    this.host = host;
    this.init = init;
  }

  protected async run(lifetime: ProcessLifetime): Promise<void> {
    const parent = this.parentLink(lifetime);
    if (parent === null) return;
    this.driver = newAgent(this, lifetime, this.clock.of(lifetime), parent);
    await this.driver.start();
  }

  protected override ended(isPowerCut: boolean): void {
    this.driver = null;
    this.host.processEnded(isPowerCut);
    super.ended(isPowerCut);
  }
}

type OwnComponents = Partial<AgentDriverComponents> & { readonly openArtifacts?: OpenArtifacts };

const noArtifacts = () => Promise.reject(new Error('no instance has an artifact here'));

/** The agent of a process on a machine that runs instances. `own` replaces default components. */
export function newAgent(
  machine: Machine & { readonly host: Host; readonly init: AgentInit },
  lifetime: ProcessLifetime,
  clock: Clock,
  parent: ParentLinkComponents,
  { openArtifacts = noArtifacts, featureHooks = [], ...own }: OwnComponents = {},
): AgentDriver {
  const { host, init } = machine;
  const store = own.store ?? new MemoryStore(machine.disk);
  const artifacts = new ArtifactLoader(openArtifacts);
  const openTasks = async (agent: WorkloadHost) => {
    const tasks: TaskDriver = new TaskDriver({
      clock,
      artifacts,
      host: agent,
      logger: silentLogger,
      featureHooks: [artifacts.createHook(() => tasks.assignments)],
      secrets: noSecrets,
      runtimes: [host.tasks.runtime(lifetime)],
    });
    return tasks;
  };
  const storedSpecs = () => driver.core.assignments.map(({ spec }) => spec);
  const driver: AgentDriver = new AgentDriver(
    {
      clock,
      loop: new MachineLoop({ clock, logger: silentLogger }),
      store,
      services: {
        connect: () => Promise.reject(new Error('simulated programs do not connect')),
        forget: () => undefined,
        readRemoteUsers: async () => new Map(),
        listen: async () => ({ port: 1, close: () => undefined }),
        join: () => undefined,
        abort: () => undefined,
      },
      networkRules: withoutRules('simulated'),
      runtimes: init.runtimes.map((name) => new SimulatedRuntime(host, name, lifetime)),
      meter: {
        load: () => 0.1,
        freeDiskBytes: () => (host.isDiskFull ? 0 : init.total.diskBytes),
        resourceUse: async () => host.use,
        nodeUse: () => ({ ...host.use }),
        inspect: () => host.findings,
      },
      countConnections: async ({ ports }) => host.usersOf(ports).connected.length,
      movedUsers: new MovedUsers(),
      loadUserSockets: () => Promise.reject(new Error('simulated nodes have no sockets')),
      openLatencyProbe: async () => new MemoryLatencyProbe(({ ports }) => host.usersOf(ports)),
      ...createMemoryFiles(host, clock),
      removedOutputs: { keep: async () => undefined, ids: () => [], read: () => null },
      hostPorts: new SimulatedHostPorts(host),
      secrets: noSecrets,
      volumes: noVolumeFolders,
      devices: noDevices,
      httpProbe: new SimulatedHttpProbe(host),
      parent: { ...parent, uplink: new PackingUplink(parent.uplink, storedSpecs) },
      featureHooks: [artifacts.createHook(() => driver.core.assignments), ...featureHooks],
      createWorkloadDriver: (agent) =>
        new TaskLoader({ hasTasks: () => host.tasks.isUsed, open: () => openTasks(agent) }, agent),
      contents: { store, files: host.files },
      logger: silentLogger,
      onStreamRequest: () => undefined,
      onImageRetention: () => undefined,
      onFailure: (error) => machine.failed(lifetime, error),
      ...own,
    },
    init,
    () => machine.name,
  );
  return driver;
}

/** The files on a tmpfs, which outlast a restart of tendril but not a power cut. */
function createMemoryFiles(
  host: Host,
  clock: Clock,
): Pick<AgentDriverComponents, 'startNotes' | 'leases'> {
  return {
    startNotes: {
      // Simulated programs do not make tendril crash, so no start has to be delayed.
      read: () => ({ crashes: new Map(), unready: host.unready }),
      write: ({ unready }) => {
        host.unready = new Set(unready);
      },
    },
    leases: {
      read: () => shiftLeases(host.leases, -clock.elapsedMs()),
      write: (leases) => {
        host.leases = shiftLeases(leases, clock.elapsedMs());
      },
    },
  };
}

export interface OrchestratorObserver extends LogObserver {
  readonly started: (driver: OrchestratorDriver) => void;
}

export class OrchestratorMachine extends TreeMachine {
  driver: OrchestratorDriver | null = null;
  /** Whether it answers requests. */
  isReady = false;
  readonly #init: OrchestratorInit;
  readonly #observer: OrchestratorObserver;

  constructor(
    name: string,
    parent: ParentAddress | null,
    components: TreeMachineComponents,
    init: OrchestratorInit,
    observer: OrchestratorObserver,
  ) {
    super(name, parent, components);
    this.#init = init;
    this.#observer = observer;
  }

  protected async run(lifetime: ProcessLifetime): Promise<void> {
    const clock = this.clock.of(lifetime);
    const core = new Orchestrator(this.#init);
    const parent = this.parentLink(lifetime);
    const driver = new OrchestratorDriver(
      {
        clock,
        policyModule: simulatedPolicyModule(clock, this.#init.random),
        log: observedLog(new MemoryLog(this.disk), this.#observer),
        downlink: this.network.downlink(this.name, lifetime),
        parent: parent && {
          ...parent,
          uplink: new PackingUplink(parent.uplink, () => specsFromParent(core.state)),
        },
        logger: silentLogger,
        onStreamRequest: () => undefined,
        onFailure: (error) => this.failed(lifetime, error),
      },
      core,
    );
    this.driver = driver;
    this.#observer.started(driver);
    await driver.start();
    if (!lifetime.isOver) this.isReady = true;
  }

  protected override ended(isPowerCut: boolean): void {
    this.driver = null;
    this.isReady = false;
    super.ended(isPowerCut);
  }
}
