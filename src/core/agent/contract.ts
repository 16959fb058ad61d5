/**
 * What the agent exchanges with its driver: inputs report what has happened, effects say what the
 * driver shall do. The driver carries out the effects of one input in their order.
 */

import type { TaskReport } from '../../features/tasks/core/task-messages.ts';
import type { Tenant } from '../access/tenants.ts';
import type { Result } from '../base/result.ts';
import type { DiskVerdict } from '../model/messages/disk-use.ts';
import type { MigrationOrder, MigrationReport } from '../model/messages/live-migration.ts';
import type {
  Assignment,
  DesiredMessage,
  Endpoint,
  UpMessage,
} from '../model/messages/messages.ts';
import type { ContentsReport } from '../model/messages/node-contents.ts';
import type { NodeUse } from '../model/messages/node-use.ts';
import type { ChildReadings } from '../model/messages/readings.ts';
import type { ResourceVector } from '../model/messages/summary.ts';
import type { VolumeReport } from '../model/messages/volume-ids.ts';
import type { DeviceReport } from '../model/spec/devices.ts';
import type { CheckKind } from '../model/spec/health.ts';
import type { ResourceUse, UserConnections } from '../model/spec/self-organising.ts';
import type { Position, RuntimeName } from '../model/spec/service.ts';
import type { StoredAssignments } from './stored-assignments.ts';

/** An instance that a runtime still has from before tendril started. */
export interface RecoveredInstance {
  readonly id: string;
  readonly runtime: RuntimeName;
  readonly running: boolean;
  readonly exitCode: number | null;
  readonly endpoints: readonly Endpoint[];
}

export interface StagingFailure {
  readonly reason: string;
  /**
   * `link`: a download was interrupted, which says nothing about the version. `node`: this node
   * lacks something that the instance needs. `version`: any other cause, such as a misspelt image.
   */
  readonly cause: 'link' | 'node' | 'version';
}

export type AgentInput =
  /**
   * The first input, exactly once. `saved`: the desired state on disk; null: none. `startCrashes`:
   * how often in a row tendril crashed while it started an instance, by id. `unready`: which of
   * `found` had not been ready since their start when tendril ended.
   */
  | {
      readonly type: 'restored';
      readonly saved: StoredAssignments | null;
      readonly found: readonly RecoveredInstance[];
      readonly startCrashes?: ReadonlyMap<string, number>;
      readonly unready?: ReadonlySet<string>;
      readonly diskStops?: DiskVerdict['stops'];
    }
  /** Saves finish in the order of their `saveAssignments`. */
  | { readonly type: 'assignmentsSaved'; readonly epoch: string; readonly version: number }
  | {
      readonly type: 'instanceStarted';
      readonly id: string;
      readonly endpoints: readonly Endpoint[];
      /** What this node cannot do for it. */
      readonly warning?: string | undefined;
    }
  /** Answers `stageInstance`, with the same `assignment`. `failure` is null on success. */
  | {
      readonly type: 'instanceStaged';
      readonly id: string;
      readonly assignment: Assignment;
      readonly failure: StagingFailure | null;
    }
  /** A start or a download takes longer. `step`: the current step, such as `pulling busybox`. */
  | { readonly type: 'instanceStartProgressed'; readonly id: string; readonly step: string }
  /** `isNodeUnable`: this node lacks something that the instance needs. Another may have it. */
  | {
      readonly type: 'instanceStartFailed';
      readonly id: string;
      readonly reason: string;
      readonly isNodeUnable: boolean;
      readonly isVolumeMissing?: boolean;
    }
  /**
   * Answers the `checkHealth` of this number. `unknown`: the check could not be carried out, which
   * says nothing about the instance. `problem`: empty if it has passed. `output`: what the program
   * has printed last, if the check has failed and `withOutput` was set.
   */
  | {
      readonly type: 'healthChecked';
      readonly id: string;
      readonly request: number;
      readonly outcome: 'passed' | 'failed' | 'unknown';
      readonly problem: string;
      readonly output?: string | undefined;
    }
  | {
      readonly type: 'instanceExited';
      readonly id: string;
      readonly exitCode: number | null;
      readonly reason: string;
    }
  | { readonly type: 'filesChanged'; readonly id: string }
  | { readonly type: 'migrationProgressed'; readonly id: string; readonly report: MigrationReport }
  /** Answers `endMigration`. */
  | { readonly type: 'migrationEnded'; readonly id: string; readonly isRunning: boolean }
  | { readonly type: 'instanceStopped'; readonly id: string }
  | { readonly type: 'instanceRemoved'; readonly id: string }
  /**
   * Answers `measureUsage`. `users`: by instance, or why they cannot be measured, for a person to
   * read.
   */
  | {
      readonly type: 'usageMeasured';
      readonly resources: ResourceUse;
      readonly users: ReadonlyMap<string, Result<UserConnections, string>>;
    }
  /** `room`: what tasks reserve. `reports`: all attempts that the parent has leased to the node. */
  | {
      readonly type: 'tasksChanged';
      readonly room: ResourceVector;
      readonly reports: ReadonlyMap<string, TaskReport>;
      readonly tenants?: readonly Tenant[];
    }
  /** All configs and secrets that the node has as files. */
  | { readonly type: 'contentsChanged'; readonly reports: readonly ContentsReport[] }
  /** All volumes that the node has or misses. */
  | { readonly type: 'volumesChanged'; readonly reports: readonly VolumeReport[] }
  /** `use`: once a minute. `roundTripMs`: to the parent. `position`: if the node moves. */
  | {
      readonly type: 'loadMeasured';
      readonly load: number;
      readonly use?: NodeUse | undefined;
      readonly readings?: ChildReadings | undefined;
      readonly roundTripMs?: number | undefined;
      readonly position?: Position | undefined;
    }
  /** `freeBytes`: 0 while writes fail because the disk is full. */
  | { readonly type: 'diskMeasured'; readonly freeBytes: number }
  /** Another program had removed or changed the firewall rules of the node, and they are back. */
  | { readonly type: 'firewallRestored' }
  | { readonly type: 'dockerRulesChecked'; readonly areMissing: boolean }
  /** Replaces the verdict before it. */
  | { readonly type: 'diskChecked'; readonly verdict: DiskVerdict }
  /** All devices of the node, with their users. */
  | { readonly type: 'devicesChanged'; readonly devices: readonly DeviceReport[] }
  /** A device of the instance has disappeared. */
  | { readonly type: 'deviceLost'; readonly id: string; readonly reason: string }
  /** A runtime that was missing at the start is available now. */
  | {
      readonly type: 'runtimeAppeared';
      readonly runtime: RuntimeName;
      readonly found: readonly RecoveredInstance[];
    }
  | { readonly type: 'uplinkOpened'; readonly session: string }
  | { readonly type: 'uplinkMessageReceived'; readonly message: DesiredMessage }
  /** `silentMs`: the time between the last sign of the parent and the end of the link. */
  | { readonly type: 'uplinkClosed'; readonly silentMs: number }
  | { readonly type: 'timePassed' };

export type AgentEffect =
  | { readonly type: 'saveAssignments'; readonly stored: StoredAssignments }
  /** Downloads the artifacts and the image, and starts nothing. */
  | { readonly type: 'stageInstance'; readonly assignment: Assignment }
  /** `endpoints`: those before a restart, so that the instance keeps its ports. */
  | {
      readonly type: 'startInstance';
      readonly assignment: Assignment;
      readonly endpoints: readonly Endpoint[];
    }
  /**
   * Without a readiness check in the spec, `readiness` asks whether the program listens on all TCP
   * ports of the service.
   */
  | {
      readonly type: 'checkHealth';
      readonly assignment: Assignment;
      readonly endpoints: readonly Endpoint[];
      readonly kind: CheckKind;
      readonly request: number;
      readonly withOutput: boolean;
    }
  /** Measures the users of these instances, and of no others, and the machine. */
  | { readonly type: 'measureUsage'; readonly assignments: readonly Assignment[] }
  /** The instance is ready for the first time since its start. See `restored`. */
  | { readonly type: 'noteReady'; readonly id: string }
  /** Writes the changed files of a running instance, and signals its process if a file asks so. */
  | { readonly type: 'changeFiles'; readonly assignment: Assignment }
  | {
      readonly type: 'stopInstance';
      readonly id: string;
      readonly runtime: RuntimeName;
      readonly graceMs: number;
    }
  /** Begins the part of this node in a live migration, or cancels it. */
  | { readonly type: 'migrateInstance'; readonly id: string; readonly order: MigrationOrder }
  /** Continues the guest if it is paused. Ends a QEMU that still waits for its guest. */
  | { readonly type: 'endMigration'; readonly id: string }
  /** Stops it if it runs, then removes its files, logs and container. */
  | {
      readonly type: 'removeInstance';
      readonly id: string;
      readonly runtime: RuntimeName;
      readonly graceMs: number;
    }
  | { readonly type: 'sendToParent'; readonly message: UpMessage }
  | { readonly type: 'restartUplink'; readonly reason: string };

/** Adds an effect to those of the present input. */
export type EmitEffect = (effect: AgentEffect) => void;
