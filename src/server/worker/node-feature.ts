/** What a feature runs on a node (`src/features/node.ts`), whether in a worker or in a replica. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { createWasmRuntime } from '../../adapters/native/module-runtimes.ts';
import type { MachineLoop } from '../../async/machine-loop.ts';
import { assert, must } from '../../core/base/assert.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { AgentDriver } from '../../drivers/agent/agent-driver.ts';
import type { InstanceHook } from '../../drivers/agent/instance-hooks.ts';
import type { WorkloadDriver, WorkloadHost } from '../../drivers/agent/workload-driver.ts';
import { closeAll } from '../../drivers/close-all.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import type { NodeCallHandler } from '../../io/node-server.ts';
import type { Clock } from '../../ports/clock.ts';
import type { UnpackedImages } from '../../ports/local-image.ts';
import type { Logger } from '../../ports/logger.ts';
import type { Runtime } from '../../ports/runtime.ts';
import type { Uplink } from '../../ports/uplink.ts';
import type { StreamHandler } from '../../services/connections/node/node-connections.ts';
import type { ParentEndpoint, ParentMembership, RequestParent } from '../membership.ts';
import type { ReplicaEvents } from '../orchestrator/replica-events.ts';
import type { ReplicaFeatures } from '../orchestrator/replica-feature.ts';
import type { Subsystem } from '../subsystem.ts';
import type { NodeSettings } from '../up/run-node.ts';
import type { InstanceHome } from './agent.ts';

export interface NodeFeature<Hooks extends NodeHooks = NodeHooks> {
  /** Creates the feature's parts, without any I/O. The agent does not exist yet. */
  create(components: NodeFeatureComponents, settings: NodeSettings): Hooks;
}

export interface NodeFeatureComponents {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The private key of this node. */
  readonly keyPem: () => string;
  /** Sends an HTTP request to the node's orchestrator. */
  readonly request: RequestParent;
  readonly endpoint: () => ParentEndpoint;
  readonly role:
    | { readonly type: 'worker'; readonly membership: ParentMembership }
    | {
        readonly type: 'replica';
        readonly driver: OrchestratorDriver;
        readonly events: ReplicaEvents;
        readonly features: Pick<ReplicaFeatures, 'get'>;
      };
  /** During `create`, it has only the features that come earlier in the list. */
  readonly features: Pick<NodeFeatures, 'createInstanceHooks' | 'get'>;
}

export interface NodeHooks {
  /** Called before the agent starts. */
  agentCreated?(agent: AgentDriver, images: UnpackedImages): void;
  /** Called once the agent knows the instances and the workloads from before a restart. */
  agentStarted?(): void;
  /** Called once for the node's instances, and once for the workloads of a `WorkloadDriver`. */
  createInstanceHooks?(owner: InstanceOwner): readonly InstanceHook[];
  /** Runs work other than instances. At most one feature may have this hook. */
  createWorkloadDriver?(host: WorkloadHost, createRuntimes: CreateRuntimes): WorkloadDriver;
  /** Called for the first call from the parent. */
  loadCallHandlers?(agent: AgentDriver): Promise<readonly NodeCallHandler[]>;
  /** Called for each tunnel from the parent. */
  loadStreamHandler?(agent: AgentDriver): Promise<StreamHandler>;
  /** Called when the node creates its uplink. Returns the uplink to use instead. */
  wrapUplink?(uplink: Uplink): Uplink;
  /** Called after the agent has stopped. */
  stop?(): Promise<void>;
}

/** The agent or a `WorkloadDriver`. */
export interface InstanceOwner {
  readonly home: InstanceHome;
  /** The assignments that still have files on this machine. Some keep only part of their spec. */
  readonly assignments: () => Iterable<{ readonly spec: Partial<ServiceSpec> }>;
  readonly socketRoutes?: readonly SocketRoutes[];
}

/** What an owner offers its programs on `TENDRIL_SOCKET`, besides their objects. */
export interface SocketRoutes {
  /** Whether the program gets a socket even if it uses no objects. */
  isWantedBy(spec: Partial<ServiceSpec>): boolean;
  /** Whether such a program must not run on a node that cannot give it a socket. */
  readonly isEssential?: true;
  /** Returns false if the request is for another route. May throw a `CodedError`. */
  respond(id: string, request: IncomingMessage, response: ServerResponse): boolean;
}

/** Creates a set of runtimes whose instances are separate from those of any other home. */
export type CreateRuntimes = (
  home: InstanceHome,
  createWasm?: typeof createWasmRuntime,
) => readonly Runtime[];

/** The features of one node. Each method calls the hook of that name in all features. */
export class NodeFeatures implements Subsystem {
  readonly #hooks = new Map<NodeFeature, NodeHooks>();

  constructor(
    components: Omit<NodeFeatureComponents, 'features'>,
    list: readonly NodeFeature[],
    settings: NodeSettings,
  ) {
    for (const feature of list)
      this.#hooks.set(feature, feature.create({ ...components, features: this }, settings));
  }

  /** Returns what `feature.create` has returned, so that one feature can build on another. */
  get<Hooks extends NodeHooks>(feature: NodeFeature<Hooks>): Hooks {
    return must(this.#hooks.get(feature), 'a feature that is earlier in the list') as Hooks;
  }

  agentCreated(agent: AgentDriver, images: UnpackedImages): void {
    for (const hooks of this.#all) hooks.agentCreated?.(agent, images);
  }

  agentStarted(): void {
    for (const hooks of this.#hooks.values()) hooks.agentStarted?.();
  }

  createInstanceHooks(owner: InstanceOwner): readonly InstanceHook[] {
    return this.#all.flatMap((hooks) => hooks.createInstanceHooks?.(owner) ?? []);
  }

  createWorkloadDriver(host: WorkloadHost, runtimes: CreateRuntimes): WorkloadDriver | undefined {
    const drivers = this.#all.flatMap((one) => one.createWorkloadDriver?.(host, runtimes) ?? []);
    // The agent keeps a single reservation for all work other than instances.
    assert(drivers.length <= 1, 'at most one feature runs workloads');
    return drivers[0];
  }

  async loadCallHandlers(agent: AgentDriver): Promise<readonly NodeCallHandler[]> {
    const loading = this.#all.flatMap((hooks) => hooks.loadCallHandlers?.(agent) ?? []);
    return (await Promise.all(loading)).flat();
  }

  loadStreamHandlers(agent: AgentDriver): Promise<readonly StreamHandler[]> {
    return Promise.all(this.#all.flatMap((hooks) => hooks.loadStreamHandler?.(agent) ?? []));
  }

  wrapUplink(uplink: Uplink): Uplink {
    return this.#all.reduce((inner, hooks) => hooks.wrapUplink?.(inner) ?? inner, uplink);
  }

  stop(): Promise<void> {
    return closeAll(this.#all.reverse().map((hooks) => () => hooks.stop?.()));
  }

  get #all(): NodeHooks[] {
    return [...this.#hooks.values()];
  }
}
