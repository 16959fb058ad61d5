/**
 * The responses of the API, which the command line shows. Times are milliseconds since the Unix
 * epoch, on the orchestrator's clock.
 */

import * as z from 'zod/mini';
import { INSTANCE_STATES } from '../instance-state.ts';
import { labelsSchema } from '../labels.ts';
import { migrationReportSchema } from '../messages/live-migration.ts';
import { endpointSchema, failureSchema } from '../messages/messages.ts';
import { nodeUseSchema } from '../messages/node-use.ts';
import { summarySchema } from '../messages/summary.ts';
import { openPortSchema } from '../spec/publish.ts';
import { nameSchema, serviceSpecSchema, variantsSpecSchema } from '../spec/service.ts';
import { TOKEN_ROLES } from '../token.ts';
import { groupViewSchema } from './replicas.ts';

/**
 * The phase of a service follows from the states of its instances: the least stable one decides.
 */
export const SERVICE_PHASES = [
  'REQUESTED',
  'SCALING',
  'MIGRATING',
  'UPDATING',
  'RUNNING',
  'FAILED',
  'STOPPING',
  'TERMINATED',
] as const;
export type ServicePhase = (typeof SERVICE_PHASES)[number];

const shownSpecSchema = z.discriminatedUnion('runtime', [serviceSpecSchema, variantsSpecSchema]);

export const serviceViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  /** `user`: declared here. `parent`: an instance that the parent has assigned to this cluster. */
  owner: z.enum(['user', 'parent']),
  /** With the owner `parent`: the id of that instance at the parent. */
  assignment: z.optional(z.string()),
  /** Counts the changes of the spec. */
  generation: z.int(),
  phase: z.enum(SERVICE_PHASES),
  /** Why the observed state differs from the desired state; empty: it does not. */
  reason: z.string(),
  wanted: z.int(),
  /** How many instances are ready. */
  running: z.int(),
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  spec: shownSpecSchema,
  /** The last update, if it has failed and the service has returned to an earlier version. */
  failedUpdate: z.nullable(z.strictObject({ generation: z.int(), reason: z.string() })),
  /** Its update waits for `tendril promote`. */
  isCanaryReady: z.boolean(),
  /** Where orchestrators have opened its published ports. Missing: it publishes none. */
  openPorts: z.optional(z.array(openPortSchema)),
});
export type ServiceView = z.output<typeof serviceViewSchema>;

/** The instance that a user gets from DNS. */
export const chosenInstanceSchema = z.strictObject({
  instance: z.string(),
  address: z.string(),
  port: z.int(),
  /** Why this one, for a person to read. */
  why: z.string(),
});
export type ChosenInstance = z.output<typeof chosenInstanceSchema>;

/** One of the last versions of a service. */
export const versionViewSchema = z.strictObject({
  generation: z.int(),
  createdAtMs: z.number(),
  /** `open`: its update goes on, or was replaced by a newer one before it was complete. */
  outcome: z.enum(['open', 'worked', 'failed']),
  isPresent: z.boolean(),
  /** How it differs from the version before, or why it exists. */
  change: z.string(),
  /** Why it has failed; empty: it has not. */
  reason: z.string(),
  spec: shownSpecSchema,
});
export type VersionView = z.output<typeof versionViewSchema>;

/** Why an instance was not placed on a child. */
export const refusalViewSchema = z.strictObject({
  child: z.string(),
  kind: z.string(),
  detail: z.string(),
});
export type RefusalView = z.output<typeof refusalViewSchema>;

export const instanceViewSchema = z.strictObject({
  id: z.string(),
  service: z.string(),
  /** If the parent owns its service: the id of the parent's instance that it runs. */
  assignment: z.optional(z.string()),
  generation: z.int(),
  state: z.enum(INSTANCE_STATES),
  reason: z.string(),
  /** The child to which it is assigned; null: none yet. */
  child: z.nullable(z.string()),
  /** The path to its node, such as `n2` or `garching/n2`; empty: not known yet. */
  node: z.string(),
  /** Set if it cannot leave its node, because its data is there. */
  isBound: z.optional(z.boolean()),
  /** The variant that its node has chosen. Missing: the service has none, or it is unknown. */
  variant: z.optional(z.string()),
  /** Whether it runs and passes its readiness check. */
  ready: z.boolean(),
  /** Only while it is ready. */
  endpoints: z.array(endpointSchema),
  restarts: z.int(),
  exitCode: z.nullable(z.int()),
  /** Missing: it has not failed since tendril started on its node. */
  lastFailure: z.optional(failureSchema),
  createdAtMs: z.number(),
  sinceMs: z.number(),
  /** The instance that it replaces after an update, a migration or a loss. */
  replaces: z.nullable(z.string()),
  /** Its live migration: the progress, why it has failed, or the pause with which it arrived. */
  migration: z.optional(migrationReportSchema),
  /** While it waits: why each child was not possible. */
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
  /** Its path: `n2`, or `garching/n2` in a recursive list. */
  name: z.string(),
  kind: z.enum(['node', 'cluster']),
  /**
   * silent: disconnected. lost: disconnected for so long that its instances are replaced. expected:
   * not connected since this orchestrator started. free: in the pool. reserved: for a cluster that
   * is being formed. used: in a formed cluster.
   */
  state: z.enum(CHILD_STATES),
  software: z.string(),
  registeredAtMs: z.number(),
  lastHeardMs: z.nullable(z.number()),
  /** The number of instances that are assigned to it. */
  instances: z.int(),
  summary: z.nullable(summarySchema),
  /**
   * Of a connected node: the use of its resources in the last minute. Like `lastHeardMs`, it alone
   * makes no change for a watch.
   */
  use: z.optional(nodeUseSchema),
});
export type ChildView = z.output<typeof childViewSchema>;

/** A free node that a query has found. */
export const freeNodeViewSchema = z.strictObject({
  /** Its path, as in `ChildView`. */
  name: z.string(),
  /** With what the machine has: os, arch, cores, memory, disk and gpu. */
  labels: z.record(z.string(), z.string()),
  /** null: the query or the node has no position. */
  distanceKm: z.nullable(z.number()),
});
export type FreeNodeView = z.output<typeof freeNodeViewSchema>;

export const eventViewSchema = z.strictObject({
  sequence: z.int(),
  atMs: z.number(),
  level: z.enum(['info', 'warning']),
  /** `service/web`, `instance/web-3`, `node/n2`, `cluster/garching`, `orchestrator`. */
  subject: z.string(),
  message: z.string(),
});
export type EventView = z.output<typeof eventViewSchema>;

/** The beginning of the event that says why an instance has to stop. */
export const STOP_EVENT = 'stops: ';

const tokenUseSchema = z.strictObject({ address: z.string(), atMs: z.number() });
export type TokenUse = z.output<typeof tokenUseSchema>;

export const tokenViewSchema = z.strictObject({
  id: z.string(),
  role: z.enum(TOKEN_ROLES),
  /** With the role `user`: `alice`, or `alice of the parent`. */
  user: z.optional(z.string()),
  /** Its last use from each address since this replica has started, newest first. */
  lastUses: z.optional(z.array(tokenUseSchema)),
  createdAtMs: z.number(),
  /** null: it does not expire. */
  expiresAtMs: z.nullable(z.number()),
  /** null: any number. */
  usesLeft: z.nullable(z.int()),
});
export type TokenView = z.output<typeof tokenViewSchema>;

export const volumeViewSchema = z.strictObject({
  /** `db/data`. In a cluster, a volume of the parent's service `db` is `db.1/data`. */
  name: z.string(),
  /** The node or cluster that keeps it. */
  child: nameSchema,
  /** null: no instance has it now. */
  instance: z.nullable(z.string()),
  createdAtMs: z.number(),
  /** The id beside its data. Missing until it has been used; a cluster shows one of its ids. */
  id: z.optional(z.string()),
  /**
   * `missing`: its data is not where it was. `loss-accepted`: its next instance starts without that
   * data. `unknown`: a child has reported it, and no service here has used it.
   */
  problem: z.optional(z.enum(['missing', 'loss-accepted', 'unknown'])),
});
export type VolumeView = z.output<typeof volumeViewSchema>;

export const statusViewSchema = z.strictObject({
  /** The name of the orchestrator; for a cluster, its name at its parent. */
  name: nameSchema,
  /** `cluster`: it has a parent. */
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
  log: z.strictObject({ index: z.int(), snapshotIndex: z.int() }),
  /** null: the orchestrator does not replicate the log itself. */
  group: z.nullable(groupViewSchema),
});
export type StatusView = z.output<typeof statusViewSchema>;

/** The part of its view that every kind of resource has. */
export interface ResourceView {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
  readonly spec: unknown;
}

/** A change that a watch sends: the new view, or null when it is gone. */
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
