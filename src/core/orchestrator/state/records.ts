/**
 * The records of the replicated state. They are stored in snapshots, so their fields must not be
 * renamed.
 */

import type { MemberMachines } from '../../../services/enrolment/core/member-machines.ts';
import type { LockClosing } from '../../../services/update-locks/core/closings.ts';
import type { ClockHistory } from '../../base/clock-history.ts';
import type { CountChange } from '../../model/autoscale.ts';
import type { LabelChanges } from '../../model/labels.ts';
import type { BackupOrders } from '../../model/messages/backup-orders.ts';
import type { LabelClaims } from '../../model/messages/label-claims.ts';
import type { LinkSettings } from '../../model/messages/link-settings.ts';
import type { MigrationOrder, MigrationReport } from '../../model/messages/live-migration.ts';
import type { ChildRecord } from '../../model/messages/membership.ts';
import type { Preemption, SentAssignment, ServiceStop } from '../../model/messages/messages.ts';
import type { KnownVolume } from '../../model/messages/volume-ids.ts';
import type { RequestOutcome, RequestRefusal } from '../../model/requests.ts';
import type { RolloutOrders } from '../../model/rollouts/orders.ts';
import type { SiteStatus } from '../../model/sites/overview.ts';
import type { MoveFailureCause } from '../../model/spec/self-organising.ts';
import type { Position, ServiceSpec } from '../../model/spec/service.ts';
import type { TraceContext } from '../../model/trace.ts';
import type { LinkTraffic } from '../../model/views/link-traffic.ts';

/** Why a service has a new version. */
export type VersionCause = 'apply' | 'restart' | 'rollback' | 'failure';

/** A version of a service. Its spec is in `ServiceRecord.specs`. */
export interface VersionRecord {
  readonly generation: number;
  readonly createdAtMs: number;
  cause: VersionCause;
  /** For a rollback or a failure: the earlier version whose spec this version has. */
  readonly sameAs?: number | undefined;
  /**
   * The spec as the user declared it, before the contents of configs were filled in (see
   * `ServiceRecord.declared`).
   */
  declared?: ServiceSpec | undefined;
  /**
   * How the rollout of this version ended. `worked` means that all instances ran it and were ready.
   */
  outcome: 'open' | 'worked' | 'failed';
  /** A container of this version has worked on the own nodes, and its image has no `VOLUME`. */
  hasRunWithoutData?: true | undefined;
  /** The ports that its containers have opened on the own nodes (trial-ports.ts). */
  openPorts?: readonly string[] | undefined;
  /** For a service of the parent: the number that the parent has given this version. */
  parentVersion?: number | undefined;
  /** For a service of the parent: the parent has returned to this version after a failure. */
  isParentFallback?: true | undefined;
  /** Why the version failed. */
  reason?: string | undefined;
}

export interface WantedVersion
  extends Pick<SentAssignment, 'isFallback' | 'manualVersion' | 'restart' | 'sameReleaseSince'> {
  /** The parent's number. */
  readonly version?: number | undefined;
  /** The key of its spec in `ServiceRecord.specs`. */
  readonly generation: number;
}

export interface ServiceRecord {
  /**
   * The service's unique key in this orchestrator: its full name or, if it was declared above,
   * its `parentKey`.
   */
  readonly key: string;
  /** The name that the user gave the service, at whatever level. */
  readonly service: string;
  readonly owner: 'user' | 'parent';
  /** For a service of the parent: the parent's instances that this cluster runs, by id. */
  readonly assignments?: Map<string, AssignmentRecord> | undefined;
  /** The key of the service's application, in the same form as `key`. */
  application?: string | undefined;
  /** Set from the version that adds the service to its application until an instance starts. */
  isArriving?: true | undefined;
  labels: Readonly<Record<string, string>>;
  generation: number;
  /**
   * Set if the service was created while a deleted one of the same name was still stopping. Earlier
   * generations belong to the deleted service.
   */
  readonly firstGeneration?: number | undefined;
  /** The desired number of instances, unrelated to the replicas of the orchestrator. */
  replicas: number;
  /** For an autoscaled `per-site` service that was declared here: the count on the own nodes. */
  copies?: number | undefined;
  /** For an autoscaled service that was declared here: the last change of its count. */
  lastCountChange?: CountChange | undefined;
  /** The current spec, and older ones that instances still use, by generation. */
  readonly specs: Map<number, ServiceSpec>;
  /**
   * The spec as the user declared it, if the current spec has the contents of configs filled in.
   */
  declared?: ServiceSpec | undefined;
  readonly createdAtMs: number;
  updatedAtMs: number;
  deleting: boolean;
  /** The idempotency key of the request that last changed the service. */
  request?: string | undefined;
  /**
   * Who last scaled, updated or deleted the service, so that the events of stopped instances can
   * name them.
   */
  scaledBy?: string | undefined;
  updatedBy?: string | undefined;
  deletedBy?: string | undefined;
  /** The latest versions, oldest first. A cluster numbers the versions of its parent itself. */
  versions?: VersionRecord[] | undefined;
  /**
   * The generation of the last restart. Instances of earlier generations are replaced even if they
   * run the same program.
   */
  restartedAt?: number | undefined;
  /**
   * The latest generation, apart from the current one, that may have migrated data because it had
   * `update.rollback: manual`. At a site, the generation that has skipped such a version.
   */
  manualGeneration?: number | undefined;
  /** Only restarts and changes of values, secrets or configs have followed this generation. */
  sameReleaseSince?: number | undefined;
  /** The Secrets, ValueSets and Sites whose last change a rollback has undone for this service. */
  revertedSources?: readonly string[] | undefined;
  /**
   * For a service of the parent: how many instances the quota allows in this cluster (see
   * `SentAssignment.allowedCopies`).
   */
  allowedCopies?: number | undefined;
  /**
   * The nodes or clusters whose instance a stop-first update has stopped. They keep their share of
   * the quota for the replacement.
   */
  reservedPlaces?: readonly string[] | undefined;
  /** Set while an operator has stopped the service at this orchestrator (stops.ts). */
  stop?: ServiceStop | undefined;
  /** For a service of the parent: the stop in its latest assignment. */
  parentStop?: ServiceStop | undefined;
  /** For a service of the parent: the orders in its latest assignment. */
  parentOrders?: RolloutOrders | undefined;
  /** The id of `parentStop`, once an operator has started the service here despite it. */
  overriddenStop?: number | undefined;
  /** For a service of the parent: the number of the last restart that it has passed on. */
  parentRestart?: number | undefined;
  /** For a service of the parent: the highest version among its assignments. */
  wanted?: WantedVersion | undefined;
  /** Set until the own nodes begin to activate the version that they should run. */
  pendingSwitch?:
    | {
        /** The generation that serves meanwhile, or 0 if there is none. */
        readonly from: number;
        /** The parent is rolling that generation back. */
        readonly isRollback?: true;
      }
    | undefined;
  /** The parent has used waves or a pause, so it may hold a version that is still downloading. */
  mayBeHeld?: true | undefined;
  /** The version that passed this site's last trial, if its waves were still running. */
  soaking?: Pick<VersionRecord, 'generation' | 'parentVersion'> | undefined;
  /**
   * For a service of the parent: the volumes that the parent has recorded for this cluster (see
   * `SentAssignment.knownVolumes`).
   */
  knownVolumes?: readonly KnownVolume[] | undefined;
  /** The backup policy of its application, as last declared here or sent by the parent. */
  backup?: BackupOrders | undefined;
  /**
   * The oldest generation that had a placed instance in the backup that was restored. The log knows
   * where the data of that program is, but a later one may have created data anywhere.
   */
  restoredGeneration?: number | undefined;
  /**
   * With the strategy `canary`: the generation that has been promoted, and may therefore replace
   * all instances.
   */
  promoted?: number | undefined;
  /** Users of a self-organising service that were moved to another instance, oldest first. */
  moves?: UserMove[] | undefined;
  /** The last failed move of each network, oldest first. It outlasts the target of the move. */
  failedMoves?: FailedMove[] | undefined;
  /**
   * The positions at which instances were added for users, each with the number of consecutive
   * additions.
   */
  additions?: PlaceOfAdditions[] | undefined;
  /** Set if a user has requested the service while it had no instance. */
  awaited?: Addition | undefined;
  /** Set from the preemption of an instance until all instances have places again. */
  preemption?: Preemption | undefined;
}

/** One of the parent's instances that this cluster runs (ADR 0006). */
export interface AssignmentRecord {
  readonly id: string;
  /** The version of the service that the parent has assigned. */
  version: number;
  /**
   * The generation that the assignment stays on because the parent has not released the current one
   * to it, for example during a canary. Undefined if it follows the service.
   */
  generation?: number | undefined;
  /** See `SentAssignment.activation`. */
  activation?: 'held' | 'now' | undefined;
  /** See `SentAssignment.skips`. */
  skips?: number | undefined;
  /** The generation with which an instance was last started for it. */
  startedGeneration?: number | undefined;
  /** How many instances run it. Only a service that scales itself has more than one. */
  copies: number;
  /** For an autoscaled service: the last change of `copies`. */
  lastCountChange?: CountChange | undefined;
  /** For a self-organising service: the most that `copies` may be. */
  allowedCopies?: number | undefined;
  /** The node to which a user of the parent is moving the instance. */
  node?: string | undefined;
  /** For a self-organising service: where the users are for whom the parent added the instance. */
  near?: Position | undefined;
  /** The id of the assignment that this one replaces here. */
  replaces?: string | undefined;
  /** Its instances are staged until the parent activates it. */
  isStaging?: true | undefined;
  /** Its role in a live migration that the parent has ordered. */
  migration?: MigrationOrder | undefined;
  /**
   * Set once the parent has removed it. With `withdrawn` its instances may still have clients, and
   * with `unused` they stop because they have no users.
   */
  removal?: 'deleted' | 'withdrawn' | 'unused' | undefined;
  /** As `ServiceRecord.preemption`, for the instances of this assignment. */
  preemption?: Preemption | undefined;
  /** The span of the parent's last traced change of the assignment (open-traces.ts). */
  parentSpan?: string | undefined;
}

/** For this long, users are not moved back to an instance that could not serve them. */
export const NOT_BACK_MS = 15 * 60_000;

/** Records that the users of one network were moved to another instance. */
export interface UserMove {
  readonly network: string;
  readonly from: string;
  /**
   * An instance of this orchestrator, or an instance of its parent that runs in a sibling cluster.
   */
  readonly to: string;
  readonly atMs: number;
  /** Absent until the reports of the two instances show what the users did. */
  readonly outcome?: 'arrived' | 'failed' | undefined;
}

/** Records that moved users stayed with their old instance. `atMs` is when that was decided. */
export interface FailedMove extends Omit<UserMove, 'outcome'> {
  readonly cause: MoveFailureCause;
  /** Whether other users of the network have arrived. */
  readonly isPartial: boolean;
  /** How many moves of this network have failed in a row. */
  readonly count: number;
}

/** Why an instance was added to a self-organising service, and where it is useful. */
export interface Addition {
  /** `demand` means that a user requested the service while it had no instance. */
  readonly cause: 'latency' | 'overload' | 'demand';
  readonly near: Position | null;
  /** The distance beyond which the instance would not help, or null if it helps anywhere. */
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
  /** For a folder Artifact: the size of its files. */
  readonly folderBytes?: number | undefined;
  /** For a resource of a custom kind: the number of specs that it has had. */
  readonly generation?: number;
  /** For a resource of a custom kind: what its controller has reported, and for which spec. */
  readonly observed?: { readonly generation: number; readonly status: Record<string, unknown> };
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
  'preempted',
] as const;
export type StopReason = (typeof STOP_REASONS)[number];

/** Where a user wants to move an instance. If both fields are null, any other place will do. */
export interface MigrationTarget {
  readonly cluster: string | null;
  readonly node: string | null;
}

export function describeTarget(target: MigrationTarget): string {
  if (target.cluster !== null && target.node !== null) return `${target.cluster}/${target.node}`;
  return target.node ?? target.cluster ?? 'another place';
}

/**
 * How long a requested move may wait for its successor to be placed. `update.deadline` limits the
 * rest of the move.
 */
export const MOVE_TIMEOUT_MS = 120_000;

export interface RequestedMove {
  readonly target: MigrationTarget;
  readonly deadlineMs: number;
  readonly request?: string | undefined;
  readonly actor?: string | undefined;
  /**
   * The stage of a live migration (live-moves.ts). Undefined if the successor starts from scratch.
   */
  readonly live?: 'requested' | 'preparing' | 'transferring' | 'switched' | undefined;
  /** The instance moves with its data, and the reconciler leaves that to the coordinator. */
  readonly isWithData?: true | undefined;
}

export function isOverdue({ deadlineMs }: RequestedMove, clock: ClockHistory): boolean {
  return clock.ageOf(deadlineMs - MOVE_TIMEOUT_MS) > MOVE_TIMEOUT_MS;
}

export interface InstanceRecord {
  readonly id: string;
  /** The key of the instance's service. */
  readonly service: string;
  generation: number;
  readonly createdAtMs: number;
  /** The instance that this one replaces. */
  readonly replaces: string | null;
  /** The instance starts only after the one that it replaces has stopped (staging.ts). */
  isStaging?: true | undefined;
  /** With `isStaging`: it has no volumes until the move of its predecessor is committed. */
  awaitsData?: true | undefined;
  /** With `isStaging`: it waits only for its application, and starts beside its predecessor. */
  startsBeside?: true | undefined;
  /** With `startsBeside`: the switch has begun, so it waits only for the stopping members. */
  isCommitted?: true | undefined;
  /** The instances on its node that have to be gone before it starts (evictions.ts). */
  displaces?: readonly string[] | undefined;
  /** Set while the instance's update lock is closed. Never empty. */
  lockClosings?: readonly LockClosing[] | undefined;
  /** Set if another instance may list this one in `displaces`. */
  isAwaited?: true | undefined;
  target: MigrationTarget | null;
  /** The child that the instance moves away from, and must not be placed on. */
  avoid: string | null;
  /**
   * For a `per-node` or `per-site` service: the only node or cluster where the instance may run
   * (places.ts). Undefined if any child may run it.
   */
  readonly place?: string | undefined;
  /**
   * Why the instance was added to a self-organising service. Undefined if the operator requested
   * it.
   */
  readonly addition?: Addition | undefined;
  /**
   * For an instance that is assigned to a cluster: how many instances the cluster may run for it,
   * if `max` or a quota sets a limit.
   */
  share?: number | undefined;
  /**
   * The previous, larger `share`, which stays reserved until the cluster has confirmed the smaller
   * one.
   */
  unconfirmedShare?: number | undefined;
  /** When `share` was last reduced. */
  reducedAtMs?: number | undefined;
  /** When `share` was last raised. Only earlier versions read it. */
  raisedAtMs?: number | undefined;
  child: string | null;
  /** The version of the child's desired state that last assigned or removed the instance. */
  since: number;
  /** The version that last changed the instance's settings, if any. */
  revised?: number | undefined;
  /**
   * The version of the desired state with which the instance's cluster began to update its own
   * instances (site-updates.ts).
   */
  updatedSince?: number | undefined;
  /**
   * The generation that the child was last sent, if the later ones have changed only the values of
   * other sites (values/affected-sites-only) or returned to it (halts/outlast-a-failure).
   */
  sentGeneration?: number | undefined;
  /** For an instance on a cluster: the release that the cluster is sent. */
  release?: number | undefined;
  /** The recent generations that the instance has skipped, because its site was unavailable. */
  skippedGenerations?: readonly number[] | undefined;
  /** Why the instance's version has failed here, while that halts the rollout (halts.ts). */
  haltReason?: string | undefined;
  /** Set from the switch to a release until its child reports the outcome (silent-sites.ts). */
  switching?: SwitchRecord | undefined;
  /** How often an operator has skipped a silent site at or below the instance's child. */
  skips?: number | undefined;
  /** What the instance's cluster may do with the version (site-assignments.ts). */
  orders?: RolloutOrders | undefined;
  /** The last release that has worked at the instance's cluster, by its own verdict. */
  goodRelease?: number | undefined;
  /** A later generation, with which the cluster may have migrated its data (last-good.ts). */
  migratedGeneration?: number | undefined;
  /** Set on all members at a cluster that has rolled back the release of the instance. */
  rollback?: RecordedRollback | undefined;
  /**
   * Why the instance keeps its generation: a pin, the wait for a release, a version in waves that
   * no longer selects its place, waves/last-good-first or waves/rollback-is-wanted.
   */
  stays?: 'pinned' | 'behind' | 'deselected' | 'restoring' | 'rolledBack' | undefined;
  leaving: StopReason | null;
  /**
   * Whether the instance counts as lost, because its child has been silent for too long. A
   * successor may already be running.
   */
  lost: boolean;
  /** A move that a user has requested and that is not complete. */
  move: RequestedMove | null;
  /** The instance's role in a live migration, as sent to its child. */
  migration?: MigrationOrder | undefined;
  /**
   * How the last live migration away from this instance failed, or how the migration to it ended.
   */
  lastMigration?: MigrationReport | undefined;
  /** For an instance that is assigned to a cluster: its last traced change (open-traces.ts). */
  trace?: TraceContext | undefined;
  changedAtMs: number;
}

export interface RecordedRollback {
  /** The release to which the site has returned, and the member's generation in it. */
  readonly release: number;
  readonly generation: number;
  readonly reason: string;
  readonly isRequested?: true | undefined;
  /** The site is sent that generation. Otherwise it keeps the rollback by itself. */
  readonly isSent?: true | undefined;
}

export interface SwitchRecord {
  /** Tells the release from a later one of the same application. Users never see this number. */
  readonly release: number;
  /** The path of the child, or of a site or node below it, that has gone offline meanwhile. */
  readonly silent?: string | undefined;
}

/** Whether the instance is on either side of a move with data (ADR 0032). */
export function isInVolumeMove({ awaitsData, move }: InstanceRecord): boolean {
  return (awaitsData ?? move?.isWithData) === true;
}

/** The version of the child's desired state that contains the instance's newest spec. */
export function assignedVersion({ since, revised = 0 }: InstanceRecord): number {
  return Math.max(since, revised);
}

/** The generation under which the child knows the instance's spec. */
export function sentGenerationOf({ generation, sentGeneration }: InstanceRecord): number {
  return sentGeneration ?? generation;
}

/** The instance as its child knows it, which differs while the child is sent a rollback. */
export function asAssigned(instance: InstanceRecord): InstanceRecord {
  if (!instance.rollback?.isSent) return instance;
  const { generation, release } = instance.rollback;
  return { ...instance, generation, sentGeneration: undefined, release };
}

export interface SentSecret {
  readonly name: string;
  /** How many levels above this orchestrator the secret was declared. */
  readonly level: number;
}

/** A child, and the version of the desired state that it should have. */
export interface ChildState {
  record: ChildRecord;
  cordoned: boolean;
  draining: boolean;
  /** The sender of the last request to drain the child. */
  drainedBy?: string | undefined;
  /** The time between the child's heartbeats, if an operator has set one. */
  reportIntervalMs?: number | undefined;
  /** The settings of a node's link. A site has them in its Site. */
  link?: LinkSettings | undefined;
  /** The stored part of the link's traffic, if the link has had a budget. */
  traffic?: LinkTraffic | undefined;
  /** The label changes that operators have made for this child (see node-labels.ts). */
  labels?: LabelChanges | undefined;
  /** Absent until the child's first report (see confirmed-labels.ts). */
  confirmedLabels?: LabelClaims | undefined;
  /**
   * The last stored status of this cluster and of the clusters below it, by their path relative to
   * it (site-store.ts).
   */
  sites?: Record<string, SiteStatus> | undefined;
  /** For a cluster, the most recent first (sites/secrets-are-recorded). */
  sentSecrets?: readonly SentSecret[] | undefined;
  /** The tokens that the child's machine has presented, besides `joinedWith`. */
  card?: { readonly tokens: readonly string[]; readonly hasEnrolled: boolean } | undefined;
  /** The ids of the join tokens that the cluster's last revocation has deleted. */
  revokedTokens?: readonly string[] | undefined;
  /** The ids of the enrolment tokens that the same revocation has disarmed. */
  disarmedTokens?: readonly string[] | undefined;
  /** The hardware that the child runs on, and its copies (ADR 0015). */
  machines?: MemberMachines | undefined;
  /** Set by a restore: the child may have volumes that this log has not recorded. */
  awaitsVolumeReport?: true | undefined;
  /** The volumes that an operator has restored to the child, which may then attract services. */
  expectedVolumes?: readonly string[] | undefined;
  /** The version of the child's desired state, which increases with each change. */
  version: number;
  /**
   * The instances that were most recently removed from the child's desired state, oldest first. A
   * child whose version is below `forgottenVersion` gets its whole desired state.
   */
  unset: {
    readonly id: string;
    readonly version: number;
    /**
     * Set if the instance may still have clients, so that its node stops it only after a short
     * delay (see `Decision`).
     */
    readonly isWithdrawn?: true | undefined;
    /**
     * The instance stops because it has no users, so it waits for any that have connected in the
     * meantime.
     */
    readonly isUnused?: true | undefined;
  }[];
  forgottenVersion: number;
  /** The last version that each recent log entry created, oldest first (version-stamps.ts). */
  stamps?: readonly { readonly version: number; readonly atMs: number }[] | undefined;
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

/**
 * Returns the service's name prefixed with its owner, because a cluster's own `web` and its
 * parent's `web` are different services.
 */
export function nameWithOwner(service: ServiceRecord): string {
  return `${service.owner}/${service.service}`;
}
