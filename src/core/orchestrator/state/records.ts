/**
 * The records of the replicated state. They are stored in snapshots, so their fields keep their
 * names.
 */

import type { LabelChanges } from '../../model/labels.ts';
import type { MigrationOrder, MigrationReport } from '../../model/messages/live-migration.ts';
import type { ChildRecord } from '../../model/messages/membership.ts';
import type { KnownVolume } from '../../model/messages/volume-ids.ts';
import type { RequestOutcome, RequestRefusal } from '../../model/requests.ts';
import type { Position, ServiceSpec } from '../../model/spec/service.ts';

/** Why a service has a new version. */
export type VersionCause = 'apply' | 'restart' | 'rollback' | 'failure';

/** A version of a service. Its spec is in `ServiceRecord.specs`. */
export interface VersionRecord {
  readonly generation: number;
  readonly createdAtMs: number;
  cause: VersionCause;
  /** For a rollback or a failure: the version whose spec it has. */
  readonly sameAs?: number | undefined;
  /** See `ServiceRecord.declared`. */
  declared?: ServiceSpec | undefined;
  /** `worked`: all instances had this version and were ready. */
  outcome: 'open' | 'worked' | 'failed';
  /** Why it has failed. */
  reason?: string | undefined;
}

export interface ServiceRecord {
  /** Unique in this orchestrator: the full name, or the `parentKey` of an assignment. */
  readonly key: string;
  /** The name that the user gave the service, at whatever level. */
  readonly service: string;
  readonly owner: 'user' | 'parent';
  /** For a service of the parent: the id of the parent's instance that it runs. */
  readonly assignment?: string | undefined;
  labels: Readonly<Record<string, string>>;
  generation: number;
  /** The desired number of instances. Not the replicas of the orchestrator. */
  replicas: number;
  /** The present spec, and older ones that instances still have, by generation. */
  readonly specs: Map<number, ServiceSpec>;
  /** What the user has declared, if the present spec contains the contents of configs. */
  declared?: ServiceSpec | undefined;
  readonly createdAtMs: number;
  updatedAtMs: number;
  deleting: boolean;
  /** It is deleted, and its instances may have clients until their node stops them. */
  isWithdrawn?: boolean | undefined;
  /** It is deleted for lack of users. */
  isUnused?: boolean | undefined;
  /** The idempotency key of the request that changed it last. */
  request?: string | undefined;
  /** The senders of the last requests that stop instances, for the events of these instances. */
  scaledBy?: string | undefined;
  updatedBy?: string | undefined;
  deletedBy?: string | undefined;
  /** The last versions, oldest first. Missing for a service of the parent, which keeps them. */
  versions?: VersionRecord[] | undefined;
  /** Instances of earlier generations are replaced even if they run the same program. */
  restartedAt?: number | undefined;
  /** For a service of the parent: the key of the service that it replaces here. */
  replaces?: string | undefined;
  /** For a service of the parent: its instances are staged until the parent activates it. */
  isStaging?: true | undefined;
  /** For a service of the parent: see `SentAssignment.allowedCopies`. */
  allowedCopies?: number | undefined;
  /** Places whose instance an update has stopped first. They keep their part of the quota. */
  reservedPlaces?: readonly string[] | undefined;
  /** For a service of the parent: the last restart in its assignment. */
  parentRestart?: number | undefined;
  /** For a service of the parent: its part in a live migration that the parent has decided. */
  migration?: MigrationOrder | undefined;
  /** For a service of the parent: see `SentAssignment.knownVolumes`. */
  knownVolumes?: readonly KnownVolume[] | undefined;
  /** It had a place in the restored backup, so the log knows where it kept data at that time. */
  isRestored?: true | undefined;
  /** With the strategy `canary`: the generation that may replace all instances. */
  promoted?: number | undefined;
  /** Users of a self-organising service that were moved to another instance, oldest first. */
  moves?: UserMove[] | undefined;
  /** Where instances were added for users, and how often in a row. */
  additions?: PlaceOfAdditions[] | undefined;
  /** A user has asked for the service while it had no instance. */
  awaited?: Addition | undefined;
}

/** Users do not return to an instance that could not serve them for this time. */
export const NOT_BACK_MS = 15 * 60_000;

/** The users of one network use another instance now. */
export interface UserMove {
  readonly network: string;
  readonly from: string;
  /** An instance of this orchestrator, or of its parent at a sibling. */
  readonly to: string;
  readonly atMs: number;
}

/** Why a self-organising service has got one more instance, and where it helps. */
export interface Addition {
  /** `demand`: the service had no instance, and a user has asked for it. */
  readonly cause: 'latency' | 'overload' | 'demand';
  readonly near: Position | null;
  /** Farther away it would not help. Null: it helps anywhere. */
  readonly withinKm: number | null;
}

export interface PlaceOfAdditions {
  readonly position: Position;
  readonly atMs: number;
  readonly count: number;
}

/** A resource of any kind but Service (core/kinds). */
export interface ResourceRecord {
  readonly kind: string;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly spec: unknown;
  /** Of an Artifact that is a folder: the size of its files. */
  readonly folderBytes?: number | undefined;
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
}

/** Why an instance has to stop. */
export const STOP_REASONS = [
  'scaling',
  'migrating',
  'updating',
  'deleting',
  'replaced',
  'surplus',
  'idle',
] as const;
export type StopReason = (typeof STOP_REASONS)[number];

/** Where a user wants to move an instance. If both are null, to any other place. */
export interface MigrationTarget {
  readonly cluster: string | null;
  readonly node: string | null;
}

export function describeTarget(target: MigrationTarget): string {
  if (target.cluster !== null && target.node !== null) return `${target.cluster}/${target.node}`;
  return target.node ?? target.cluster ?? 'another place';
}

/** How long a requested move may wait for a new place. `update.deadline` limits the rest. */
export const MOVE_TIMEOUT_MS = 120_000;

export interface RequestedMove {
  readonly target: MigrationTarget;
  readonly deadlineMs: number;
  readonly request?: string | undefined;
  readonly actor?: string | undefined;
  /** The stage of a live migration, see live-moves.ts. Undefined: the successor starts anew. */
  readonly live?: 'requested' | 'preparing' | 'transferring' | 'switched' | undefined;
}

export function isOverdue({ deadlineMs }: RequestedMove, nowMs: number): boolean {
  const leftMs = deadlineMs - nowMs;
  // If more time is left than a move ever has, the clock was set back.
  return leftMs < 0 || leftMs > MOVE_TIMEOUT_MS;
}

export interface InstanceRecord {
  readonly id: string;
  /** The key of its service. */
  readonly service: string;
  generation: number;
  readonly createdAtMs: number;
  /** The instance that this one replaces. */
  readonly replaces: string | null;
  /** It starts only after the instance that it replaces has stopped (staging.ts). */
  isStaging?: true | undefined;
  target: MigrationTarget | null;
  /** The child that the instance moves away from, and must not be placed on. */
  avoid: string | null;
  /** The only place where it may run, see places.ts. Undefined: any child. */
  readonly place?: string | undefined;
  /** Undefined: the operator has asked for this instance. */
  readonly addition?: Addition | undefined;
  /** On a cluster: how many copies it may run, if `max` or a quota limits them. */
  share?: number | undefined;
  /** The earlier share, which counts until the cluster has confirmed a smaller one. */
  unconfirmedShare?: number | undefined;
  /** When `share` became smaller last, and when larger. */
  reducedAtMs?: number | undefined;
  raisedAtMs?: number | undefined;
  child: string | null;
  /** The version of the child's desired state that assigned or removed it last. */
  since: number;
  /** The version that changed its settings last, if any has. */
  revised?: number | undefined;
  /** The version with which its cluster began to replace the copies (copy-updates.ts). */
  updatedSince?: number | undefined;
  leaving: StopReason | null;
  /** Its child has been silent for too long. A successor may be running. */
  lost: boolean;
  /** A move that a user has requested and that is not complete. */
  move: RequestedMove | null;
  /** Its part in a live migration, as its child is told. */
  migration?: MigrationOrder | undefined;
  /** How the last live migration from it has failed, or how that to it has ended. */
  lastMigration?: MigrationReport | undefined;
  changedAtMs: number;
}

/** The version of the child's desired state that contains its newest spec. */
export function assignedVersion({ since, revised = 0 }: InstanceRecord): number {
  return Math.max(since, revised);
}

/** A child, and the version of the desired state that it should have. */
export interface ChildState {
  record: ChildRecord;
  cordoned: boolean;
  draining: boolean;
  /** The sender of the last request to drain it. */
  drainedBy?: string | undefined;
  /** See node-labels.ts. */
  labels?: LabelChanges | undefined;
  /** Set by a restore: the child may have volumes that this log has not recorded. */
  awaitsVolumeReport?: true | undefined;
  /** Grows with each change of the child's desired state. */
  version: number;
  /**
   * The instances that the child was last told to stop, oldest first. A child whose version is
   * below `forgottenVersion` gets its whole desired state.
   */
  unset: {
    readonly id: string;
    readonly version: number;
    /** See `Decision`. */
    readonly isWithdrawn?: true | undefined;
    /** It ends for lack of users, so it waits for those that it may have got meanwhile. */
    readonly isUnused?: true | undefined;
  }[];
  forgottenVersion: number;
  /** The last version that each recent log entry created, oldest first (version-stamps.ts). */
  stamps?: readonly { readonly version: number; readonly atMs: number }[] | undefined;
}

/** The volumes of one instance. They stay at their child when the instance ends. */
export interface VolumeSet {
  /** See `volumeOwner`. */
  readonly owner: string;
  readonly child: string;
  names: readonly string[];
  /** The host folders that its instances could write to. `names` then has `HOST_FOLDERS`. */
  folders?: readonly string[] | undefined;
  /** Those of `names` that a deleted service of a Compose project has left behind. */
  leftBy?: readonly { readonly name: string; readonly project: string }[] | undefined;
  /** Those of `names` whose deletion has begun. A part of their data may be gone. */
  deleting?: readonly string[] | undefined;
  readonly createdAtMs: number;
  /** Whether an instance has run with them. Until then, they have no data to wait for. */
  isUsed: boolean;
  /** The child has reported them, and no instance of this orchestrator has had them since. */
  isUnknown?: boolean | undefined;
  /** With `isUnknown`: the report is implausible, so placement ignores them (R13). */
  isUnconfirmed?: boolean | undefined;
}

/** The epoch and version of the last desired state from the parent. */
export interface ParentVersion {
  readonly epoch: string;
  readonly version: number;
}

export interface RememberedRequest {
  readonly key: string;
  readonly answer:
    | { readonly ok: true; readonly value: RequestOutcome }
    | { readonly ok: false; readonly error: RequestRefusal };
}

/** In a cluster, its own service `web` and the parent's `web` are different services. */
export function nameWithOwner(service: ServiceRecord): string {
  return `${service.owner}/${service.service}`;
}
