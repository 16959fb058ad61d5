import type { MachineLoop } from '../../async/machine-loop.ts';
import type { AgentEffect, AgentInput } from '../../core/agent/contract.ts';
import type { Clock } from '../../ports/clock.ts';
import type { MachineDevices } from '../../ports/devices.ts';
import type { HostPorts, ReservedPort } from '../../ports/host-ports.ts';
import type { HttpProbe } from '../../ports/http-probe.ts';
import type { LatencyProbe } from '../../ports/latency-probe.ts';
import type { Logger } from '../../ports/logger.ts';
import type { Meter } from '../../ports/meter.ts';
import type { DockerRules, Flows, NetworkRules } from '../../ports/network-rules.ts';
import type { RemovedOutputs } from '../../ports/removed-outputs.ts';
import type { Runtime } from '../../ports/runtime.ts';
import type { StartNotes } from '../../ports/start-notes.ts';
import type { Store } from '../../ports/store.ts';
import type { UserSockets } from '../../ports/user-sockets.ts';
import type { VolumeFolders } from '../../ports/volume-folders.ts';
import type { LoadSamplerComponents } from '../../services/autoscaling/node/sample-loads.ts';
import type { ServiceProxySupport } from '../../services/connections/node/service-proxy.ts';
import type { MovedUsers } from '../../services/self-organising/node/moved-users.ts';
import type { LeaseStore } from '../../services/update-locks/core/node-locks.ts';
import type { ParentLinkComponents } from '../parent-link.ts';
import type { SecretOpenerComponents } from '../secrets/secret-opener.ts';
import type { InstanceHook } from './instance-hooks.ts';
import type { NodeContentsSupport } from './node-contents.ts';
import type { WorkloadDriver, WorkloadHost } from './workload-driver.ts';

export type MigrationEffect = Extract<AgentEffect, { type: 'migrateInstance' | 'endMigration' }>;

export interface AgentDriverComponents {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly store: Store;
  /** All runtimes that this node supports, available or not. This driver opens and closes them. */
  readonly runtimes: readonly Runtime[];
  readonly meter: Omit<Meter, 'inventory'>;
  /** The names of the runtimes whose memory limits the kernel does not enforce. */
  readonly unlimitedRuntimes?: readonly string[];
  /**
   * Opens the latency probe when the first self-organising service needs it. Rejects if this
   * machine cannot measure the latency to users.
   */
  readonly openLatencyProbe: () => Promise<LatencyProbe>;
  /** Called when an instance has UDP ports, or its users' connections have to be closed. */
  readonly loadUserSockets: () => Promise<UserSockets>;
  readonly countConnections: LoadSamplerComponents['countConnections'];
  readonly movedUsers: MovedUsers;
  readonly leases?: LeaseStore;
  readonly startNotes: StartNotes;
  readonly removedOutputs: RemovedOutputs;
  readonly secrets: SecretOpenerComponents;
  readonly hostPorts: HostPorts;
  readonly reservedPorts?: () => readonly ReservedPort[];
  readonly httpProbe: HttpProbe;
  readonly parent: ParentLinkComponents;
  readonly featureHooks: readonly InstanceHook[];
  /** Missing on a node that runs only instances. */
  readonly createWorkloadDriver?: (host: WorkloadHost) => WorkloadDriver | undefined;
  readonly contents: NodeContentsSupport;
  readonly services: ServiceProxySupport;
  readonly networkRules: NetworkRules;
  /**
   * What to upgrade so that the runtime confines developers' containers, or null. Absent on
   * simulated nodes, which report no guards.
   */
  readonly findConfinementRemedy?: (runtime: Runtime) => Promise<string | null>;
  readonly loadFlows?: () => Promise<Flows>;
  /** What is wrong with the address that the node announces, or null. */
  readonly findAddressProblem?: (address: string) => string | null;
  readonly loadDockerRules?: () => Promise<DockerRules>;
  readonly volumes: VolumeFolders;
  /**
   * Carries out a live migration effect. Absent on simulated nodes, which have no virtual machines.
   */
  readonly migrate?: (effect: MigrationEffect, take: (input: AgentInput) => void) => Promise<void>;
  readonly devices: MachineDevices;
  readonly logger: Logger;
  readonly onStreamRequest: (id: string) => void;
  /** Receives the parent's retention time for unused images. Null means indefinitely. */
  readonly onImageRetention: (retentionMs: number | null) => void;
  /** Called when the agent cannot continue and the process should exit. Instances keep running. */
  readonly onFailure: (error: Error) => void;
}
