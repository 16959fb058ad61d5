/**
 * The responses of the API, which the command line shows. Times are milliseconds since the Unix
 * epoch, on the orchestrator's clock.
 */

import * as z from 'zod/mini';
import { scalingGroupViewSchema } from '../autoscale.ts';
import { INSTANCE_STATES } from '../instance-state.ts';
import { labelsSchema } from '../labels.ts';
import { linkViewFields } from '../messages/link-settings.ts';
import { migrationReportSchema } from '../messages/live-migration.ts';
import { endpointSchema, failureSchema } from '../messages/messages.ts';
import { nodeUseSchema } from '../messages/node-use.ts';
import { summarySchema } from '../messages/summary.ts';
import { backupStatusSchema, undoSnapshotSchema } from '../messages/volume-ids.ts';
import { openPortSchema } from '../spec/publish.ts';
import { nameSchema, serviceSpecSchema, variantsSpecSchema } from '../spec/service.ts';
import { TOKEN_ROLES } from '../token.ts';
import { historyRowSchema } from './history-row.ts';
import { identifierSchema } from './identifier.ts';
import { trafficSchema } from './link-traffic.ts';
import { groupViewSchema } from './replicas.ts';

/** The phases of a service (ADR 0029). */
export const SERVICE_PHASES = [
  'REQUESTED', // no instance has been placed
  'STARTING', // instances are starting, and none has failed
  'SCALING', // the number of instances is changing
  'MIGRATING',
  'UPDATING',
  'RUNNING',
  'COMPLETED', // every instance has completed
  'DEGRADED', // some instances or sites are down or offline, or the rollout has halted
  'FAILED', // an instance has failed, and none serves
  'STOPPING',
  'STOPPED', // an operator has stopped every instance
  'TERMINATED',
] as const;

const shownSpecSchema = z.discriminatedUnion('runtime', [serviceSpecSchema, variantsSpecSchema]);

export const serviceViewSchema = z.strictObject({
  name: identifierSchema,
  labels: labelsSchema,
  /**
   * Who owns the service: `user` if it was declared here, or `parent` if it was
   * declared above this cluster.
   */
  owner: z.enum(['user', 'parent']),
  /** With the owner `parent`: how many levels above this orchestrator the service was declared. */
  level: z.optional(z.int().check(z.minimum(1), z.maximum(99))),
  /** The application that owns the service. */
  application: z.optional(identifierSchema),
  /** The number of the release that the service should run. A rollback lowers it. */
  generation: z.int(),
  /** When a release, a setting or a restart last changed the service's program. */
  revisedAtMs: z.optional(z.number()),
  phase: z.enum(SERVICE_PHASES),
  /** Why the observed state differs from the desired state. Empty if they match. */
  reason: z.string(),
  wanted: z.int(),
  /** How many instances are ready. */
  running: z.int(),
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  spec: shownSpecSchema,
  /** The last update, if it failed and the service rolled back to an earlier version. */
  failedUpdate: z.nullable(z.strictObject({ generation: z.int(), reason: z.string() })),
  /** The child clusters at which an operator has stopped the service. Absent if there are none. */
  stoppedSites: z.optional(z.array(z.string())),
  /** Who has stopped the service and where, and where a `start` overrides that stop. */
  stop: z.optional(z.string()),
  /** Which sites went offline during their switch, and how to continue without them. */
  silence: z.optional(z.string()),
  /** What a person has to do: promote or resume the rollout, or decide about data. */
  awaits: z.optional(z.string()),
  /** Whether the service's update is waiting for `tendril rollout promote`. */
  isCanaryReady: z.boolean(),
  /** Set if the service was deleted, and is listed only until its instances have stopped. */
  isDeleted: z.optional(z.boolean()),
  /** Set if every instance has failed, and neither a restart nor a rollback will follow. */
  hasGivenUp: z.optional(z.boolean()),
  /** Why the rollout has halted: a site has rolled back, or `update.rollback` is `manual`. */
  halted: z.optional(z.string()),
  /** With `halted`: the earlier release to which a rollback can return, if there is one. */
  rollbackTo: z.optional(z.int()),
  /** At a site: the active release is ready, and a later one waits for its wave or window. */
  isHeld: z.optional(z.boolean()),
  /**
   * Present once the current version runs everywhere except at places that are offline or
   * cordoned: the number of instances there, and the reasons for the first few.
   */
  skipped: z.optional(z.strictObject({ count: z.int(), reasons: z.array(z.string()) })),
  /** With `spec.autoscale`: the scaling at each site, those that need attention first. */
  scaling: z.optional(z.array(scalingGroupViewSchema)),
  /** Where orchestrators have opened the service's published ports. Absent if it publishes none. */
  openPorts: z.optional(z.array(openPortSchema)),
});
export type ServiceView = z.output<typeof serviceViewSchema>;

/** The instance that a user gets from DNS. */
export const chosenInstanceSchema = z.strictObject({
  instance: z.string(),
  address: z.string(),
  port: z.int(),
  /** A human-readable reason why this instance was chosen. */
  why: z.string(),
});
export type ChosenInstance = z.output<typeof chosenInstanceSchema>;

/** A row in the history of a service. */
export const versionViewSchema = z.strictObject({
  /** The number of the release. */
  generation: z.int(),
  /** At a site: the same number, if the site knows it. */
  parentVersion: z.optional(z.int()),
  ...historyRowSchema.shape,
  isPresent: z.boolean(),
  /** How the release differs from the previous one, or why the row was added. */
  change: z.string(),
  /** Why the change has failed. Empty if it has not. */
  reason: z.string(),
  /** Absent if the spec is no longer stored. */
  spec: z.optional(shownSpecSchema),
});

export type VersionView = z.output<typeof versionViewSchema>;

/** Why an instance was not placed on a child. */
export const refusalViewSchema = z.strictObject({
  child: z.string(),
  kind: z.string(),
  /** With the kind `volumes`: the kind of refusal by the child that has the data. */
  cause: z.optional(z.string()),
  detail: z.string(),
});
export type RefusalView = z.output<typeof refusalViewSchema>;

export const instanceViewSchema = z.strictObject({
  id: identifierSchema,
  service: identifierSchema,
  /**
   * If the instance's service belongs to the parent: the id of the corresponding instance at the
   * parent.
   */
  assignment: z.optional(z.string()),
  /** The number of the release that the instance runs. */
  generation: z.int(),
  state: z.enum(INSTANCE_STATES),
  reason: z.string(),
  /** The child to which the instance is assigned, or null if it has not been placed yet. */
  child: z.nullable(identifierSchema),
  /** The path to the instance's node, such as `n2` or `garching/n2`. Empty until it is known. */
  node: identifierSchema,
  /** The path of the offline site or node that keeps the instance from stopping, if any. */
  awaitedChild: z.optional(z.string()),
  /** Set if the instance is assigned to a cluster that runs several copies for it. */
  copies: z.optional(z.int()),
  /** Set if the instance cannot leave its node, because its data is there. */
  isBound: z.optional(z.boolean()),
  /**
   * The variant that the node has chosen. Absent if the service has no variants or the choice is
   * unknown.
   */
  variant: z.optional(z.string()),
  /** Whether the instance is running and passes its readiness check. */
  ready: z.boolean(),
  /** The addresses at which the instance can be reached. Empty unless it is ready. */
  endpoints: z.array(endpointSchema),
  restarts: z.int(),
  exitCode: z.nullable(z.int()),
  /**
   * The instance's most recent failure. Absent if it has not failed since tendril started on its
   * node.
   */
  lastFailure: z.optional(failureSchema),
  createdAtMs: z.number(),
  sinceMs: z.number(),
  /** The instance that this one replaces after an update, a migration or a loss. */
  replaces: z.nullable(z.string()),
  /**
   * The instance's live migration: its progress, why it failed, or how long the guest was paused.
   */
  migration: z.optional(migrationReportSchema),
  /** While the instance is waiting to be placed: why each child was rejected. */
  refusals: z.array(refusalViewSchema),
});
export type InstanceView = z.output<typeof instanceViewSchema>;

export const CHILD_STATES = [
  'ready',
  'cordoned',
  'draining',
  'silent',
  'lost',
  'expected',
  'free',
  'reserved',
  'used',
] as const;

/** A node or a cluster. */
export const childViewSchema = z.strictObject({
  /** The child's path: `n2`, or `garching/n2` in a recursive list. */
  name: identifierSchema,
  kind: z.enum(['node', 'cluster']),
  /**
   * - `silent`: disconnected.
   * - `lost`: disconnected for so long that its instances are replaced.
   * - `expected`: not connected since this orchestrator started.
   * - `free`: in the pool.
   * - `reserved`: reserved for a cluster that is being formed.
   * - `used`: in a formed cluster.
   */
  state: z.enum(CHILD_STATES),
  software: z.string(),
  registeredAtMs: z.number(),
  lastHeardMs: z.nullable(z.number()),
  /** The time between the child's heartbeats, if an operator has set one. */
  reportIntervalMs: z.optional(z.number()),
  /** The current time between the child's heartbeats, while it is connected. */
  heartbeatMs: z.optional(z.number()),
  ...linkViewFields,
  /** What the link has carried this month. As with `use`, changes are not sent to watches. */
  traffic: z.optional(trafficSchema),
  /** The silence after which its instances are replaced. It is longer on a flaky link. */
  lostAfterMs: z.optional(z.number()),
  /** The number of instances assigned to the child. */
  instances: z.int(),
  summary: z.nullable(summarySchema),
  /**
   * The claims that draw no secret, config or private image until they are confirmed: `KEY=VALUE`,
   * `KEY-` for a label that a node has dropped, `KEY` for any value and `*` for any label.
   */
  pendingLabels: z.optional(z.array(z.string())),
  /**
   * The resource usage of a connected node in the last minute. As with `lastHeardMs`, a change of
   * only this field is not sent to watches.
   */
  use: z.optional(nodeUseSchema),
});
export type ChildView = z.output<typeof childViewSchema>;

/** A free node that a query has found. */
export const freeNodeViewSchema = z.strictObject({
  /** The node's path, as in `ChildView`. */
  name: identifierSchema,
  /**
   * The node's labels, including the machine's properties: os, arch, cores, memory, disk and gpu.
   */
  labels: z.record(z.string(), z.string()),
  /** The node's distance from the position in the query, or null if either has no position. */
  distanceKm: z.nullable(z.number()),
});
export type FreeNodeView = z.output<typeof freeNodeViewSchema>;

export const eventViewSchema = z.strictObject({
  sequence: z.int(),
  atMs: z.number(),
  level: z.enum(['info', 'warning']),
  /**
   * What the event is about, such as `service/web`, `instance/web-3`, `node/n2`, `cluster/garching`
   * or `orchestrator`.
   */
  subject: z.string(),
  message: z.string(),
});
export type EventView = z.output<typeof eventViewSchema>;

/** The prefix of the event that says why an instance has to stop. */
export const STOP_EVENT = 'stops: ';

const tokenUseSchema = z.strictObject({ address: z.string(), atMs: z.number() });
export type TokenUse = z.output<typeof tokenUseSchema>;

export const tokenViewSchema = z.strictObject({
  id: identifierSchema,
  role: z.enum(TOKEN_ROLES),
  /** The user of a token with the role `user`: `alice`, or `alice of the parent`. */
  user: z.optional(z.string()),
  /** The only name under which a site can join with the token. */
  name: z.optional(z.string()),
  /**
   * The token and the users whose revocation ends this token. Null if none is recorded, and absent
   * for a token that belongs to an orchestrator above.
   */
  issuer: z.optional(
    z.nullable(z.strictObject({ token: z.optional(z.string()), users: z.array(z.string()) })),
  ),
  /** The token's last use from each address since this replica started, newest first. */
  lastUses: z.optional(z.array(tokenUseSchema)),
  createdAtMs: z.number(),
  /** Null if the token does not expire. */
  expiresAtMs: z.nullable(z.number()),
  /** Null if the number of uses is unlimited. */
  usesLeft: z.nullable(z.int()),
});
export type TokenView = z.output<typeof tokenViewSchema>;

const protectionSchema = z.strictObject({
  /**
   * - `backed-up`: the data can be restored from another machine.
   * - `pending`: its first backup is not due yet.
   * - `unprotected`: it has no current copy on another machine, for the `reason`.
   * - `none` and `cache`: a person has declared that it needs no copy.
   */
  state: z.enum(['unprotected', 'pending', 'backed-up', 'none', 'cache']),
  reason: z.optional(z.string()),
});
export type DataProtection = z.output<typeof protectionSchema>;

const schedulesSchema = z.array(z.strictObject({ cron: z.string(), timeZone: z.string() }));

const backupPolicyViewSchema = z.strictObject({
  schedules: z.strictObject({ snapshot: schedulesSchema, verify: schedulesSchema }),
  keep: z.int(),
  copyTo: z.array(z.string()),
  /** No schedule or destination was chosen, so the limits of the default apply. */
  isDefault: z.boolean(),
  /** Set if missing data is restored automatically, from a backup up to this age. */
  restoreMaxAgeMs: z.optional(z.number()),
});
export type BackupPolicyView = z.output<typeof backupPolicyViewSchema>;

export const volumeViewSchema = z.strictObject({
  /**
   * The volume's name, such as `db/data`. In a cluster, a volume of the parent's service `db` is
   * called `db.1/data`.
   */
  name: identifierSchema,
  /** The node or cluster that stores the volume. */
  child: nameSchema,
  /** The instance that is using the volume, or null if there is none. */
  instance: z.nullable(z.string()),
  /** The instances of other services that are using a shared volume, too. */
  otherInstances: z.optional(z.array(z.string())),
  createdAtMs: z.number(),
  /**
   * The id stored beside the volume's data. Absent until the volume has been used. A cluster shows
   * one of its ids.
   */
  id: z.optional(z.string()),
  /**
   * - `missing`: the volume's data is no longer where it was.
   * - `loss-accepted`: the next instance starts without that data.
   * - `unknown`: a child has reported the volume, but no service here has used it.
   */
  problem: z.optional(z.enum(['missing', 'loss-accepted', 'unknown'])),
  /** Absent until it has been measured. If several nodes of a cluster have one, the largest. */
  sizeBytes: z.optional(z.number()),
  /** The application, or else the service, that mounts the volume. Absent if there is none. */
  application: z.optional(identifierSchema),
  /** The declared policy at its site, with the defaults. Absent if it needs no backup. */
  policy: z.optional(backupPolicyViewSchema),
  /** If several nodes of a cluster have the volume, the worst. */
  protection: z.optional(protectionSchema),
  /** Absent until the node has reported it. If several nodes of a cluster have one, the worst. */
  backup: z.optional(backupStatusSchema),
  /** Present if a node has a snapshot from before an update of this application or service. */
  beforeUpdate: z.optional(
    z.strictObject({
      application: identifierSchema,
      /** For each node that has rolled back: the data from when its current version last ran. */
      undo: z.array(z.strictObject({ node: identifierSchema, snapshot: undoSnapshotSchema })),
    }),
  ),
});
export type VolumeView = z.output<typeof volumeViewSchema>;

export const statusViewSchema = z.strictObject({
  /** The name of the orchestrator; for a cluster, its name at its parent. */
  name: nameSchema,
  /** `cluster` if the orchestrator has a parent. */
  level: z.enum(['root', 'cluster']),
  epoch: z.string(),
  software: z.string(),
  startedAtMs: z.number(),
  parent: z.nullable(
    z.strictObject({
      url: z.string(),
      connected: z.boolean(),
      sinceMs: z.number(),
      problem: z.string(),
    }),
  ),
  nodes: z.strictObject({ known: z.int(), connected: z.int() }),
  clusters: z.strictObject({ known: z.int(), connected: z.int() }),
  services: z.int(),
  instances: z.strictObject({ wanted: z.int(), running: z.int(), waiting: z.int() }),
  /** The services whose release waits for a silent site, and those that an operator has stopped. */
  notices: z.optional(z.array(z.strictObject({ service: z.string(), text: z.string() }))),
  log: z.strictObject({ index: z.int(), snapshotIndex: z.int() }),
  /**
   * The state of the replica group, or null if the orchestrator does not replicate the log itself.
   */
  group: z.nullable(groupViewSchema),
});
export type StatusView = z.output<typeof statusViewSchema>;

/** The fields that the views of all kinds of resources share. */
export interface ResourceView {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
  readonly spec: unknown;
}

/** A change that a watch sends: the new view, or null if the resource was removed. */
export type ViewChange =
  | { readonly kind: 'service'; readonly name: string; readonly view: ServiceView | null }
  | { readonly kind: 'instance'; readonly name: string; readonly view: InstanceView | null }
  | { readonly kind: 'child'; readonly name: string; readonly view: ChildView | null }
  | { readonly kind: 'event'; readonly name: string; readonly view: EventView }
  | {
      readonly kind: 'resource';
      /** The kind of the resource, as paths and commands name it: `config`. */
      readonly resource: string;
      readonly name: string;
      readonly view: ResourceView | null;
    };
