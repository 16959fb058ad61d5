/**
 * What the agent exchanges with its driver: inputs report what has happened, and effects say what
 * the driver must do. The driver carries out the effects of one input in order.
 */

import type { VolumeHold } from '../../data/core/holds.ts';
import type { FeatureStatus } from '../../features/messages.ts';
import type { LoadSample } from '../../services/autoscaling/core/load-monitor.ts';
import type { LockLease, LockRequest } from '../../services/update-locks/core/node-locks.ts';
import type { Tenant } from '../access/tenants.ts';
import type { Result } from '../base/result.ts';
import type { LackingGuards } from '../capacity/guards.ts';
import type { ConditionFindings } from '../model/conditions.ts';
import type { LabelChanges } from '../model/labels.ts';
import type { DataRelease } from '../model/messages/data-releases.ts';
import type { DiskVerdict } from '../model/messages/disk-use.ts';
import type { InstanceMoves } from '../model/messages/handover.ts';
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
   * Why it failed. `link` is an interrupted download and `volume` is missing data, and neither says
   * anything about the version. `node` means that this node lacks something that the instance
   * needs. `version` is any other cause, such as a misspelt image.
   */
  readonly cause: 'link' | 'volume' | 'node' | 'version';
}

export type AgentInput =
  /**
   * The first input, sent exactly once. `saved` is the desired state on disk, or null.
   * `startCrashes` counts, by instance id, how many times in a row tendril crashed while starting
   * that instance. `unready` lists the instances in `found` that had not yet become ready when
   * tendril exited.
   */
  | {
      readonly type: 'restored';
      readonly saved: StoredAssignments | null;
      readonly found: readonly RecoveredInstance[];
      readonly startCrashes?: ReadonlyMap<string, number>;
      readonly unready?: ReadonlySet<string>;
      readonly diskStops?: DiskVerdict['stops'];
      readonly leases?: readonly LockLease[] | undefined;
    }
  /** The result of `saveAssignments`. Saves finish in the order in which they were requested. */
  | { readonly type: 'assignmentsSaved'; readonly epoch: string; readonly version: number }
  | {
      readonly type: 'instanceStarted';
      readonly id: string;
      readonly endpoints: readonly Endpoint[];
      /** A warning about something that this node cannot provide for the instance. */
      readonly warning?: string | undefined;
    }
  /** The result of `stageInstance`, with the same `assignment`. `failure` is null on success. */
  | {
      readonly type: 'instanceStaged';
      readonly id: string;
      readonly assignment: Assignment;
      readonly failure: StagingFailure | null;
    }
  /** Progress of a slow start or download. `step`: the current step, such as `pulling busybox`. */
  | {
      readonly type: 'instanceStartProgressed';
      readonly id: string;
      readonly step: string;
      readonly isDownload?: true | undefined;
    }
  /**
   * `isNodeUnable` means that this node lacks something that the instance needs, so another node
   * might succeed.
   */
  | {
      readonly type: 'instanceStartFailed';
      readonly id: string;
      readonly reason: string;
      readonly isNodeUnable: boolean;
      readonly isVolumeMissing?: boolean;
      readonly isDownloadInterrupted?: boolean;
    }
  /**
   * The result of the `checkHealth` with this number. `unknown` means that the check could not be
   * run, which says nothing about the instance. `problem`: empty if the check passed. `output`: the
   * program's latest output, if the check failed and `withOutput` was set.
   */
  | {
      readonly type: 'healthChecked';
      readonly id: string;
      readonly request: number;
      readonly outcome: 'passed' | 'failed' | 'unknown';
      readonly problem: string;
      readonly output?: string | undefined;
      /** Set if the container has no check, so that the result is about `requiredPorts`. */
      readonly hasNoCheck?: true;
      /** The container's open ports, if the check has read them. */
      readonly openPorts?: readonly string[] | undefined;
    }
  /** `isInterrupted` means that something other than the program itself may have ended it. */
  | {
      readonly type: 'instanceExited';
      readonly id: string;
      readonly exitCode: number | null;
      readonly reason: string;
      readonly isInterrupted?: boolean | undefined;
    }
  | { readonly type: 'filesChanged'; readonly id: string; readonly needsRestart?: boolean }
  | { readonly type: 'migrationProgressed'; readonly id: string; readonly report: MigrationReport }
  /** The result of `endMigration`. */
  | { readonly type: 'migrationEnded'; readonly id: string; readonly isRunning: boolean }
  | { readonly type: 'instanceStopped'; readonly id: string }
  | { readonly type: 'instanceRemoved'; readonly id: string }
  /** The result of `sampleLoads`, by instance. */
  | { readonly type: 'loadsSampled'; readonly samples: ReadonlyMap<string, LoadSample> }
  /**
   * The result of `measureUsage`. `users`: the users by instance, or a human-readable reason why
   * they cannot be measured.
   */
  | {
      readonly type: 'usageMeasured';
      readonly resources: ResourceUse;
      readonly users: ReadonlyMap<string, Result<UserConnections, string>>;
    }
  /**
   * A feature's status has changed. `status` is that feature's part of the node's report to its
   * parent. `room` and `tenants` are the resources and namespaces that all workloads other than
   * instances occupy on the node, and are absent if the feature runs no workloads.
   */
  | {
      readonly type: 'featureStatusChanged';
      readonly status: FeatureStatus;
      readonly room?: ResourceVector;
      readonly tenants?: readonly Tenant[] | undefined;
    }
  /** All configs and secrets that the node has as files. */
  | { readonly type: 'contentsChanged'; readonly reports: readonly ContentsReport[] }
  | ({ readonly type: 'lockRequested' } & LockRequest)
  | { readonly type: 'rebootChanged'; readonly phase: RebootPhase }
  | { readonly type: 'holdsChanged'; readonly holds: readonly VolumeHold[] }
  /** A restore, an import or a move replaces the data. `releases` is the new data's record. */
  | {
      readonly type: 'dataReplaced';
      readonly application: string;
      readonly releases: readonly DataRelease[];
    }
  /** All volumes that the node has or is missing. */
  | { readonly type: 'volumesChanged'; readonly reports: readonly VolumeReport[] }
  /**
   * A new sample of the machine's load. `use` is set once a minute, and `position` only if the node
   * moves. `roundTripMs` is the round-trip time to the parent.
   */
  | {
      readonly type: 'loadMeasured';
      readonly load: number;
      readonly use?: NodeUse | undefined;
      readonly readings?: ChildReadings | undefined;
      readonly roundTripMs?: number | undefined;
      readonly position?: Position | undefined;
    }
  /**
   * A new measurement of the free disk space. `freeBytes` is 0 while writes fail because the disk
   * is full.
   */
  | { readonly type: 'diskMeasured'; readonly freeBytes: number }
  /** Another program removed or changed the node's firewall rules, and they have been restored. */
  | { readonly type: 'firewallRestored' }
  /** The address at which other machines reach this one. */
  | { readonly type: 'addressChanged'; readonly address: string }
  | { readonly type: 'conditionsChanged'; readonly findings: ConditionFindings }
  /**
   * The latest decision on which workloads are warned or stopped for their disk use. It replaces
   * the previous one.
   */
  | { readonly type: 'diskChecked'; readonly verdict: DiskVerdict }
  /** All devices of the node, each with the instance that holds it. */
  | { readonly type: 'devicesChanged'; readonly devices: readonly DeviceReport[] }
  /** A device of the instance has disappeared. */
  | { readonly type: 'deviceLost'; readonly id: string; readonly reason: string }
  /**
   * The running instance has an outdated copy of something on the machine, which only a restart
   * renews. Null withdraws the reason.
   */
  | { readonly type: 'restartNeeded'; readonly id: string; readonly reason: string | null }
  /** A runtime that was missing at the start is available now. */
  | {
      readonly type: 'runtimeAppeared';
      readonly runtime: RuntimeName;
      readonly found: readonly RecoveredInstance[];
    }
  | { readonly type: 'guardsChecked'; readonly lacking: LackingGuards }
  | { readonly type: 'uplinkOpened'; readonly session: string; readonly labels?: LabelChanges }
  | { readonly type: 'uplinkMessageReceived'; readonly message: DesiredMessage }
  /**
   * The link to the parent has closed. `silentMs` is how long the parent had been silent before
   * that.
   */
  | { readonly type: 'uplinkClosed'; readonly silentMs: number }
  | { readonly type: 'timePassed' };

export type AgentEffect =
  | { readonly type: 'saveAssignments'; readonly stored: StoredAssignments }
  /** Replaces the contents of the `LeaseStore`. */
  | { readonly type: 'saveLeases'; readonly leases: readonly LockLease[] }
  /** Downloads the artifacts and the image, and starts nothing. */
  | { readonly type: 'stageInstance'; readonly assignment: Assignment }
  /**
   * Starts an instance. `endpoints` are those from before a restart, so that the instance keeps its
   * ports.
   */
  | {
      readonly type: 'startInstance';
      readonly assignment: Assignment;
      readonly endpoints: readonly Endpoint[];
    }
  /**
   * Runs one health check. If the spec has no readiness check, `readiness` reads the result
   * of `health.engine`, or else tests whether the program listens on all of its TCP ports. `ports`
   * only reads which ports of a container are open.
   */
  | {
      readonly type: 'checkHealth';
      readonly assignment: Assignment;
      readonly endpoints: readonly Endpoint[];
      readonly kind: CheckKind | 'ports';
      readonly request: number;
      readonly withOutput: boolean;
    }
  /** Measures the machine, and the users of exactly these instances. */
  | { readonly type: 'measureUsage'; readonly assignments: readonly Assignment[] }
  /** Reads the metrics by which these instances are autoscaled. */
  | { readonly type: 'sampleLoads'; readonly assignments: readonly Assignment[] }
  /** Replaces the list of the instance's users who should go to another instance. */
  | {
      readonly type: 'redirectUsers';
      readonly id: string;
      readonly moves: InstanceMoves;
    }
  /**
   * Records that the instance has become ready for the first time since it started, so that
   * `restored` can report this after a restart.
   */
  | { readonly type: 'noteReady'; readonly id: string }
  /**
   * Writes the changed files of a running instance, and signals its process if a file asks for
   * that.
   */
  | { readonly type: 'changeFiles'; readonly assignment: Assignment }
  | {
      readonly type: 'stopInstance';
      readonly id: string;
      readonly runtime: RuntimeName;
      readonly graceMs: number;
    }
  /** Begins or cancels this node's part in a live migration. */
  | { readonly type: 'migrateInstance'; readonly id: string; readonly order: MigrationOrder }
  /** Resumes the guest if it is paused. Terminates a QEMU that is still waiting for its guest. */
  | { readonly type: 'endMigration'; readonly id: string }
  /** Stops the instance if it is running, then removes its files, logs and container. */
  | {
      readonly type: 'removeInstance';
      readonly id: string;
      readonly runtime: RuntimeName;
      readonly graceMs: number;
    }
  | { readonly type: 'sendToParent'; readonly message: UpMessage }
  | { readonly type: 'restartUplink'; readonly reason: string };

/** Adds an effect for the current input. */
export type EmitEffect = (effect: AgentEffect) => void;

/** `announced`: the node reports the condition `Rebooting`. `stopping`: its instances stop too. */
export type RebootPhase = 'idle' | 'announced' | 'stopping';

/** An instance whose process is running. */
export interface RunningInstance {
  readonly assignment: Assignment;
  readonly endpoints: readonly Endpoint[];
  /** Whether it takes new connections: it is ready, and is neither withdrawn nor being stopped. */
  readonly isServing: boolean;
}
