/**
 * How an agent shares its node with workloads other than instances, such as tasks. They have their
 * own core and runtimes, but use the same capacity, devices and disk.
 */

import type { Scope } from '../../core/access/principal.ts';
import type { Agent } from '../../core/agent/agent.ts';
import type { AgentInput } from '../../core/agent/contract.ts';
import type { DiskVerdict } from '../../core/model/messages/disk-use.ts';
import type { Assignment, DesiredMessage } from '../../core/model/messages/messages.ts';
import type { ResourceVector } from '../../core/model/messages/summary.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { PlaceValues } from '../../core/model/spec/templates.ts';
import type { DataAccess, VolumeHold } from '../../data/core/holds.ts';
import type { NodeVolumes } from '../../data/node/node-volumes.ts';
import type { LogQuery, Runtime } from '../../ports/runtime.ts';
import type { InstanceNetworks } from '../../services/connections/node/instance-networks.ts';
import type { NodeDevices } from './node-devices.ts';

/** What the agent offers to a `WorkloadDriver`. */
export interface WorkloadHost {
  /** The name and the labels of the node, for templates. */
  readonly node: PlaceValues;
  readonly devices: Pick<NodeDevices, 'claim' | 'release' | 'variablesOf'>;
  readonly networks: Pick<
    InstanceNetworks,
    'exited' | 'open' | 'remove' | 'restoreTasks' | 'variablesOf'
  >;
  readonly volumes: Pick<NodeVolumes, 'lend' | 'programEnded'>;
  /** The node's instances, the running ones first. */
  readonly instances: () => readonly Assignment[];
  readonly holds: () => readonly VolumeHold[];
  readonly isRebooting: () => boolean;
  /** The capacity that instances leave free. */
  readonly free: () => ResourceVector;
  readonly instanceTenants: () => Agent['tenants'];
  readonly findGuardLack: Agent['guards']['findLack'];
  /** Sets what the workloads reserve, and what the node reports about them to its parent. */
  changed(change: Omit<Extract<AgentInput, { type: 'featureStatusChanged' }>, 'type'>): void;
  /** Makes the process exit. */
  failed(error: Error): void;
}

export interface RunningWorkload {
  readonly id: string;
  /** Selects the disk quota. */
  readonly scope: Scope;
  /** The disk space that its spec requests. */
  readonly declaredBytes: number;
  readonly runtime: Runtime;
  readonly isStarting: boolean;
  /** Undefined if it mounts no data, or has exited. */
  readonly access: DataAccess | undefined;
  readonly uses: ServiceSpec['uses'];
}

export interface WorkloadDriver {
  readonly running: readonly RunningWorkload[];
  /** Finds the workloads from before a restart. Called before the node connects to its parent. */
  start(): Promise<void>;
  /** Whether the workload has processes, and therefore still needs its devices. */
  isRunning(id: string): boolean;
  /** Called for each message from the parent, after the agent has handled it. */
  received(message: DesiredMessage): void;
  /** Called when instances may have freed capacity. */
  capacityChanged(): void;
  /** Called when `holds` or `isRebooting` has changed. */
  holdsChanged(): void;
  /** Adds to `running` the workloads of runtimes that did not respond at the start. */
  discover(): Promise<void>;
  /** Called repeatedly while the disk is full. */
  diskFull(): void;
  diskChecked(verdict: DiskVerdict): void;
  /** Returns null if this driver has no output under that id. */
  logs(id: string, query: LogQuery): AsyncIterable<Uint8Array> | null;
  /** The workloads keep running. */
  close(): Promise<void>;
}
