/**
 * The messages between a child and its parent. They are the same between a node and its cluster,
 * and between a cluster and the root. They are JSON over MQTT; docs/reference/uplink.md documents
 * them for operators. The child always opens the connection.
 *
 *   child -> parent   hello    the first message of a session: the whole observed state, and the
 *                              version of the desired state that the child has; a large one
 *                              continues in reports
 *                     report   changes of the observed state; without any, it is a heartbeat
 *   parent -> child   desired  changes of the desired state since the version of the child
 *                     stream   asks the child to open a stream, for logs or API calls
 *
 * A session lasts as long as one connection. Its messages arrive in order, or the connection is
 * closed. Messages of another session are outdated and dropped.
 *
 * Features add further fields (`src/features/messages.ts`).
 */

import * as z from 'zod/mini';
import { FEATURE_FIELDS, MESSAGE_FEATURES } from '../../../features/messages.ts';
import { DIGEST_LENGTH } from '../../base/collections/shared-texts.ts';
import { ID_PATTERN } from '../../base/ids.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { SERVER_ADDRESS_FORM } from '../../base/urls.ts';
import { accessOrdersSchema } from '../access.ts';
import { groupReportsSchema, instanceLoadSchema } from '../autoscale.ts';
import { tolerant } from '../compatibility.ts';
import { INSTANCE_STATES } from '../instance-state.ts';
import { labelChangesSchema } from '../labels.ts';
import { fullNameSchema } from '../names.ts';
import { protocolVersionSchema } from '../protocol-version.ts';
import { commitSchema } from '../rollouts/commit.ts';
import { updateHoldSchema } from '../rollouts/maintenance.ts';
import { rolloutOrdersSchema, siteOutcomesSchema } from '../rollouts/orders.ts';
import { isRestricted } from '../spec/fields.ts';
import { publishedAddressesSchema } from '../spec/publish.ts';
import { capacityGridSchema, instanceUsageSchema } from '../spec/self-organising.ts';
import type { PlainSpec, PortSpec } from '../spec/service.ts';
import { nameSchema, positionSchema, prioritySchema } from '../spec/service.ts';
import { storedSpecSchema, writeSpec } from '../spec/stored-spec.ts';
import { variantNameSchema } from '../spec/variant-schema.ts';
import { traceContextSchema } from '../trace.ts';
import { identifierCheck } from '../views/identifier.ts';
import { backupOrdersSchema } from './backup-orders.ts';
import { diskQuotasSchema } from './disk-quotas.ts';
import { handoverOrderSchema } from './handover.ts';
import { inventoryPartSchema } from './inventory.ts';
import { migrationOrderSchema, migrationReportSchema } from './live-migration.ts';
import { contentsOrdersSchema, contentsReportSchema } from './node-contents.ts';
import { nodeUseSchema } from './node-use.ts';
import { closedPortSchema, publishedPortSchema } from './publication.ts';
import { childReadingsSchema } from './readings.ts';
import { summarySchema } from './summary.ts';
import { toPrintableLine } from './unprintable.ts';
import { closeLockSchema, lockReportSchema } from './update-locks.ts';
import { knownVolumesSchema, volumeReportsSchema } from './volume-ids.ts';

const session = boundedString(64).check(z.minLength(1));
const version = z.int().check(z.minimum(0));
const copyCount = z.int().check(z.minimum(0));
const heartbeatMs = z.int().check(z.minimum(100), z.maximum(3_600_000));
const instanceId = z.string().check(z.regex(ID_PATTERN));
const digest = boundedString(DIGEST_LENGTH);

/**
 * Rejects control characters, because users read these strings in terminals, where a hostile node
 * could use them to overwrite other output.
 */
const printable = z.regex(/^\P{Cc}*$/u, 'must not contain control characters');

export const endpointSchema = z.strictObject({
  name: boundedString(63),
  address: boundedString(253).check(printable),
  port: z.int().check(z.minimum(1), z.maximum(65535)),
});
export type Endpoint = z.output<typeof endpointSchema>;

/**
 * Returns the endpoint at which a port can be reached. `address` is the machine's address, which is
 * replaced by loopback unless the port is open to the network.
 */
export function endpointOf(
  { name, reach }: Pick<PortSpec, 'name' | 'reach'>,
  { address, port }: Omit<Endpoint, 'name'>,
): Endpoint {
  return { name, address: isRestricted({ reach }) ? '127.0.0.1' : address, port };
}

const reason = boundedString(limits.reasonLength).check(printable);

/** Why an instance exited or failed to start, and when, by the clock of its node. */
export const failureSchema = z.strictObject({ reason, atMs: z.number().check(z.minimum(0)) });

const stopId = z.int().check(z.minimum(0));
/** An operator's order to stop a service (ADR 0024). `by` names the operator. */
export const serviceStopSchema = z.strictObject({ id: stopId, by: reason });
export type ServiceStop = z.output<typeof serviceStopSchema>;

/** That an instance was preempted, and when, by the clock of the orchestrator that decided it. */
const preemptionSchema = z.strictObject({
  /** The urgent instance. Absent if its service was declared further down. */
  by: z.optional(instanceId),
  priority: prioritySchema,
  atMs: z.number().check(z.minimum(0)),
});
export type Preemption = z.output<typeof preemptionSchema>;

/** The observed state of an instance, from the child that runs it. */
/** TCP ports of a container, as `portKeyOf` names them. */
export const portKeysSchema = z
  .array(boundedString(63).check(printable))
  .check(maxItems(limits.ports));

export const instanceReportSchema = z.strictObject({
  id: instanceId,
  state: z.enum(INSTANCE_STATES),
  /** A human-readable reason for the state. May be empty. */
  reason,
  /**
   * The path from the child to the node that runs the instance: empty for a node, `n2` for a
   * cluster.
   */
  node: boundedString(limits.nodePathLength).check(identifierCheck),
  endpoints: z.array(endpointSchema).check(maxItems(limits.ports)),
  restarts: z.int().check(z.minimum(0)),
  /** When this state began, or when its staging download last advanced, on the child's clock. */
  sinceMs: z.number(),
  exitCode: z.nullable(z.int()),
  /**
   * The instance's most recent failure, which is still reported after the instance has restarted.
   */
  lastFailure: z.optional(failureSchema),
  /** Set by a cluster: the last release that has worked there, or at one of its sites. */
  goodRelease: z.optional(version),
  /** Set by a cluster: the oldest release that it runs for this assignment. */
  release: z.optional(version),
  /** The variant that the node has chosen. */
  variant: z.optional(variantNameSchema),
  /** Set while a RUNNING instance fails its readiness check. */
  ready: z.optional(z.literal(false)),
  /** Set by a node for `health.engine`: the ports that it has seen open (trial-ports.ts). */
  openPorts: z.optional(portKeysSchema),
  /** The reply to `isStaging`: the node has everything that the instance needs to start. */
  isStaged: z.optional(z.literal(true)),
  /** Set by a site while it may not activate the assigned version. No deadline runs meanwhile. */
  hold: z.optional(updateHoldSchema),
  /** Set by a cluster that has nothing to run, if the version is held or has a fallback. */
  needsPrevious: z.optional(z.literal(true)),
  /** Set by a region for a per-site service: its own nodes, and its failed and skipped sites. */
  outcomes: z.optional(siteOutcomesSchema),
  /** Set by a cluster from a preemption until the victim's replacement has a place. */
  preemption: z.optional(preemptionSchema),
  /** A node's reply to `closeLock`. */
  lock: z.optional(lockReportSchema),
  /** Set by a node while an instance is not ready, if its program has been started before. */
  hasRun: z.optional(z.literal(true)),
  /**
   * Set by a restarted cluster until the nodes that run the instance have reconnected. The parent
   * keeps using the previous report in the meantime.
   */
  isUnheard: z.optional(z.literal(true)),
  /**
   * If a cluster runs several copies for this assignment: the ids that the ready copies have on
   * their nodes. Services at other sites choose among them.
   */
  readyCopies: z.optional(z.array(instanceId).check(maxItems(limits.listedCopies))),
  /** The users and the load of the instance, if its service is self-organising. */
  usage: z.optional(instanceUsageSchema),
  /** Set by a node for a ready instance of an autoscaled service. */
  load: z.optional(instanceLoadSchema),
  /** Set by a cluster for an autoscaled service: the count and the state at each of its sites. */
  scaling: z.optional(groupReportsSchema),
  /**
   * Set while a cluster still runs an earlier version for this assignment: the number of times that
   * a new instance has failed.
   */
  updateFailures: z.optional(z.int().check(z.minimum(0))),
  /** Set while the instance is FAILED and its restart policy allows no further restart. */
  isFinal: z.optional(z.literal(true)),
  /**
   * The instance waits for its `dependsOn`, or its cluster updates other instances of the service
   * first, so no deadline runs for it.
   */
  isQueued: z.optional(z.literal(true)),
  /** The instance is queued only because its download is advancing. */
  isDownloading: z.optional(z.literal(true)),
  /**
   * The remaining work is waiting for offline, cordoned or faulty nodes, or for a missing volume.
   * That says nothing about the version, so a rollout skips the assignment.
   */
  isDeferred: z.optional(z.literal(true)),
  /** Set by a cluster: the path of a site or node that has gone offline during its switch. */
  silent: z.optional(boundedString(limits.nodePathLength).check(printable)),
  /** Set by a cluster if a node got a fault after the version on trial had started there. */
  isSuspect: z.optional(z.literal(true)),
  /**
   * Set with `REFUSED` by a cluster that has lost the instance together with a node. The parent
   * then treats the instance as lost, and so leaves it assigned until a successor is ready.
   */
  hasLostNode: z.optional(z.literal(true)),
  /**
   * Set if only offline children keep a cluster from stopping the instance: the path of one of
   * them.
   */
  awaitedChild: z.optional(boundedString(limits.nodePathLength).check(printable)),
  /**
   * For a `per-node` or `per-site` service: how many instances the cluster has, and how many it
   * would have without a quota.
   */
  copies: z.optional(z.strictObject({ present: copyCount, wanted: copyCount })),
  /**
   * Set while a site runs an earlier program, because this version of the assignment has failed.
   * `to` is the generation that runs instead, and `releases` has the numbers that users know.
   */
  rolledBack: z.optional(
    z.strictObject({
      version,
      to: z.optional(version),
      releases: z.optional(z.strictObject({ from: version, to: version })),
      /** A person has asked for the rollback. */
      isRequested: z.optional(z.literal(true)),
      reason,
    }),
  ),
  /**
   * Set by a cluster if an instance that it runs for this assignment does not serve. `isPartial`
   * means that another one does. A node sets it while a dependency is missing or has failed.
   */
  problem: z.optional(
    z.strictObject({
      kind: z.enum(['down', 'unplaced', 'offline']),
      reason,
      isPartial: z.boolean(),
    }),
  ),
  /** Set while a stop that was requested at this cluster or below it applies to all copies. */
  stoppedBy: z.optional(reason),
  /** The id of the parent's stop, if an operator has started the service here despite it. */
  overriddenStop: z.optional(stopId),
  /** Present while the instance's assignment orders a live migration. */
  migration: z.optional(migrationReportSchema),
});
export type InstanceReport = z.output<typeof instanceReportSchema>;

/**
 * The prefix of the reason that a cluster gives when it refuses an instance only because its
 * suitable nodes lack capacity.
 */
export const NO_CAPACITY = 'no capacity';

/**
 * Makes a reason valid for a report: one line of limited length. Otherwise the parent would refuse
 * the message and close the link.
 */
export function reportedReason(reason: string): string {
  const line = toPrintableLine(reason);
  return line.length <= limits.reasonLength
    ? line
    : `${line.slice(0, limits.reasonLength - 4)} ...`;
}

/** The reason for a failure, with the program's last output. */
export function reasonWithOutput(reason: string, output: string): string {
  return output === '' ? reason : `${reason}: "${output}"`;
}

/** An instance in the desired state of a child. */
export const assignmentSchema = z.strictObject({
  id: instanceId,
  /** The name that the user gave the service, for containers, metrics and DNS. */
  service: fullNameSchema,
  spec: storedSpecSchema,
  /**
   * For a cluster: the number of the last restart that the user requested. When the number changes,
   * the cluster replaces the instances.
   */
  restart: z.optional(z.int()),
  /** For a cluster: the latest earlier version that had `update.rollback: manual`. */
  manualVersion: z.optional(version),
  /** For a cluster: no version of the application has changed the member since this version. */
  sameReleaseSince: z.optional(version),
  /** For a cluster: this version is the automatic rollback of a failed one. */
  isFallback: z.optional(z.literal(true)),
  /** The number of the release (releases/one-number). */
  release: z.optional(version),
  /** For a cluster: the commit from which the release was applied. */
  commit: z.optional(commitSchema),
  /** For a cluster: the sender's generation of the service. */
  version: z.optional(version),
  /**
   * For a cluster: with `held` it only stages the version, and with `now` it activates the version
   * without waiting for a maintenance window (ADR 0026). For a node, `held` means that no other
   * instance should wait for this one, and `now` that it is staged despite a broken dependency.
   */
  activation: z.optional(z.enum(['held', 'now'])),
  /** For a cluster: which of the sites below it are released or pinned. */
  orders: z.optional(rolloutOrdersSchema),
  /** For a cluster: when this number rises, it stops waiting for its `silent` sites and nodes. */
  skips: z.optional(z.int()),
  /** For a cluster: the node to which a user is moving the instance. */
  node: z.optional(nameSchema),
  /** For a cluster: where the users are for whom a self-organising service added the instance. */
  near: z.optional(positionSchema),
  /**
   * The instance on this child that the new one replaces. A cluster runs the successor near the
   * same users. With `isStaging`, the successor may also take over the place of that instance.
   */
  replaces: z.optional(instanceId),
  /** The node downloads the image and the artifacts, but does not start the instance yet. */
  isStaging: z.optional(z.literal(true)),
  /** With `isStaging`, for a node: the instances that stop before this one starts (ADR 0035). */
  displaces: z.optional(z.array(instanceId).check(maxItems(limits.preemptionVictims))),
  /** The program ran before a failed update, so it waits for no snapshot or failed dependency. */
  isRollback: z.optional(z.literal(true)),
  /**
   * How many instances the receiving cluster may run for this assignment: its share of the quota of
   * a `per-node` or `per-site` service, or of the `max` of a self-organising one.
   */
  allowedCopies: z.optional(copyCount),
  /** For a node: a container without a check is ready only while these ports are open. */
  requiredPorts: z.optional(portKeysSchema),
  /** For a node: it grants the program no new update lock (ADR 0026). */
  closeLock: z.optional(closeLockSchema),
  /** Set while the service is stopped: the child keeps the instance, but ends its program. */
  stop: z.optional(serviceStopSchema),
  /** The instance's role in a live migration. Present only while one is in progress. */
  migration: z.optional(migrationOrderSchema),
  /** The volumes of this service that the child has reported before. Absent if there are none. */
  knownVolumes: z.optional(knownVolumesSchema),
  /** The backup policy of the service's application. It takes precedence over `spec`. */
  backup: z.optional(backupOrdersSchema),
});
/** An assignment as the parent sends it, whose spec may still have variants. */
export type SentAssignment = z.output<typeof assignmentSchema>;
/** An assignment on a node, after the variant has been chosen. */
export interface Assignment extends Omit<SentAssignment, 'spec'> {
  readonly spec: PlainSpec;
}

/** Assignments that name their specs by digest, with the specs and texts that the child lacks. */
const packedSchema = z.strictObject({
  set: z
    .array(
      z.extend(assignmentSchema, {
        spec: digest,
        ciphertexts: z.optional(z.array(z.array(z.string()))),
      }),
    )
    .check(maxItems(limits.instances)),
  specs: z.array(z.unknown()).check(maxItems(limits.instances)),
  texts: z.array(z.string()),
  /** The child first forgets all specs and texts of the session. */
  isReset: z.optional(z.literal(true)),
});

export const helloSchema = z.strictObject({
  type: z.literal('hello'),
  /** The child's protocol version. A cluster announces the lowest version among its replicas. */
  protocol: protocolVersionSchema,
  session,
  kind: z.enum(['node', 'cluster']),
  software: boundedString(limits.softwareLength).check(printable),
  /**
   * The epoch and the version identify the desired state that the child last received from its
   * parent.
   */
  epoch: boundedString(64),
  version,
  /** How far a cluster has received a change that it has not applied, because the link broke. */
  received: z.optional(z.strictObject({ epoch: boundedString(64), version })),
  /**
   * The key to which the parent seals secrets: SubjectPublicKeyInfo in DER, in base64.
   */
  publicKey: z.optional(boundedString(limits.pemBytes)),
  /** The specs and texts that the child has. Without this field, it is never sent `packed`. */
  digests: z.optional(z.array(digest).check(maxItems(limits.helloDigests))),
  summary: summarySchema,
  instances: z.array(instanceReportSchema).check(maxItems(limits.instances)),
  /** More instances follow in reports, each sent after the parent requests it with `nextPart`. */
  more: z.optional(z.literal(true)),
  /** The configs and secrets that the child has as files. Absent if there are none. */
  contents: z.optional(z.array(contentsReportSchema)),
  /**
   * The child's volumes, if it has any. A cluster lists only the volumes of services declared above
   * it.
   */
  volumes: z.optional(volumeReportsSchema),
  /**
   * Set by a node that only fetches its damaged assignments again. It has not looked at its volumes
   * and tasks yet, so their absence from this session means nothing.
   */
  isRecovering: z.optional(z.literal(true)),
  /**
   * Sent by a cluster: the digest of the users and role bindings that it received from above, if
   * any.
   */
  access: z.optional(boundedString(64)),
  /** The published ports that the child could not open. Absent if there are none. */
  published: z.optional(z.array(closedPortSchema).check(maxItems(limits.closedPorts))),
  /** The addresses at which the child opens published ports. Absent if there are none. */
  publishedAt: z.optional(publishedAddressesSchema),
  ...FEATURE_FIELDS.hello,
});
export type Hello = z.output<typeof helloSchema>;

export const reportSchema = z.strictObject({
  type: z.literal('report'),
  session,
  /** The report's sequence number, which starts at 1 in each session. */
  sequence: z.int().check(z.minimum(1)),
  /** The version of the desired state that the child has saved and applied. */
  version,
  /** The child's heartbeat interval, sent once after each change to confirm it. */
  heartbeatMs: z.optional(heartbeatMs),
  summary: z.optional(summarySchema),
  /** Sent instead of `summary` if only its load has changed. */
  load: z.optional(summarySchema.shape.load),
  changed: z.array(instanceReportSchema).check(maxItems(limits.instances)),
  /** Instances that the child has removed completely. */
  gone: z.array(instanceId).check(maxItems(limits.instances)),
  /** This report is part of the hello, and more parts follow. */
  more: z.optional(z.literal(true)),
  /**
   * The configs and secrets that the child has as files. The complete list is sent whenever an
   * entry changes.
   */
  contents: z.optional(z.array(contentsReportSchema)),
  /**
   * The published ports that the child could not open. The complete list is sent whenever an entry
   * changes.
   */
  published: z.optional(z.array(closedPortSchema).check(maxItems(limits.closedPorts))),
  publishedAt: z.optional(publishedAddressesSchema),
  volumes: z.optional(volumeReportsSchema),
  /** A node's resource usage, sent with its first heartbeat after each measurement. */
  use: z.optional(nodeUseSchema),
  /** The resource usage of the child's instances, and of a cluster as a whole. Sent like `use`. */
  readings: z.optional(childReadingsSchema),
  /** The response to `inventoryFrom`. A report with this field says nothing else. */
  inventory: z.optional(inventoryPartSchema),
  ...FEATURE_FIELDS.report,
});
export type Report = z.output<typeof reportSchema>;

export const desiredSchema = z.strictObject({
  type: z.literal('desired'),
  session,
  epoch: boundedString(64).check(z.minLength(1)),
  /** The version to which the changes apply, or 0 if they replace the whole desired state. */
  from: version,
  to: version,
  /**
   * Whether further messages belong to the same change, because it did not fit into one. The child
   * applies them together.
   */
  more: z._default(z.boolean(), false),
  set: z.array(assignmentSchema).check(maxItems(limits.instances)),
  /** Replaces `set` on the link. No core sees this field (drivers/packing). */
  packed: z.optional(packedSchema),
  unset: z.array(instanceId).check(maxItems(limits.instances)),
  /** The instances in `unset` that may have clients. Their node stops them a few seconds later. */
  withdrawn: z.optional(z.array(instanceId).check(maxItems(limits.instances))),
  /**
   * For each assignment of a self-organising service: where the service's instances outside this
   * cluster are. Sent to clusters when it changes.
   */
  siblings: z.optional(
    z
      .record(instanceId, capacityGridSchema)
      .check(z.refine((grids) => Object.keys(grids).length <= limits.siblingGrids)),
  ),
  /**
   * The moved users of one instance of a self-organising service. A message with this field changes
   * nothing else.
   */
  handover: z.optional(z.strictObject({ instance: instanceId, order: handoverOrderSchema })),
  /**
   * The instances in `withdrawn` that are stopped because they have no users. If one has users
   * again, its node stops it only after they have left.
   */
  unused: z.optional(z.array(instanceId).check(maxItems(limits.instances))),
  /** For a cluster: the requests that have changed instances in `set` and `unset`, if traced. */
  traces: z.optional(z.record(instanceId, traceContextSchema)),
  /**
   * Changes of the configs and secrets that nodes get as files. A message with this field changes
   * nothing else.
   */
  contents: z.optional(contentsOrdersSchema),
  /** Changes of users and role bindings. Sent to clusters. */
  access: z.optional(accessOrdersSchema),
  /**
   * All published ports that the receiving cluster has to open. A message with this field changes
   * nothing else.
   */
  published: z.optional(z.array(publishedPortSchema).check(maxItems(limits.publishedPorts))),
  /**
   * The labels that operators have changed, for the templates of services. Sent to nodes in
   * response to a hello, and after changes.
   */
  labels: z.optional(labelChangesSchema),
  /**
   * How long nodes keep unused images, or null to keep them indefinitely. Sent in response to a
   * hello, and after changes.
   */
  imageRetentionMs: z.optional(
    z.nullable(z.int().check(z.minimum(0), z.maximum(limits.cleanupMs))),
  ),
  /** The root's time, as the parent knows it. Sent in response to a hello, and after steps. */
  clockMs: z.optional(z.int()),
  /** Changed `disk` quotas of the namespaces that run on the child. Sent again in each session. */
  diskQuotas: z.optional(diskQuotasSchema),
  /** Requests the next part of the hello. A message with this field changes nothing else. */
  nextPart: z.optional(z.literal(true)),
  /**
   * Requests the child's assignments, starting at this position. A message with this field changes
   * nothing.
   */
  inventoryFrom: z.optional(z.int().check(z.minimum(0))),
  /** The time between the child's heartbeats. */
  heartbeatMs,
  /** Set in every message on a metered link, where both ends compress what they send. */
  isMetered: z.optional(z.literal(true)),
  /** The message only changes `heartbeatMs` or `isMetered`. */
  isTimingOnly: z.optional(z.literal(true)),
  /**
   * The addresses of the parent's replicas, the leader first. Sent in response to a hello, and
   * after changes.
   */
  orchestrators: z.optional(
    z
      .array(boundedString(limits.addressLength).check(z.regex(SERVER_ADDRESS_FORM)))
      .check(z.minLength(1), maxItems(limits.orchestratorAddresses)),
  ),
  ...FEATURE_FIELDS.desired,
});
export type DesiredMessage = z.output<typeof desiredSchema>;

export const streamRequestSchema = z.strictObject({
  type: z.literal('stream'),
  /**
   * The id of the stream, which the child opens by connecting to `/v1/streams/<id>` on its parent.
   */
  id: z.string().check(z.regex(/^[A-Za-z0-9_-]{16,64}$/)),
});

export const upMessageSchema = tolerant(z.discriminatedUnion('type', [helloSchema, reportSchema]));
export type UpMessage = z.output<typeof upMessageSchema>;
export const downMessageSchema = tolerant(
  z.discriminatedUnion('type', [desiredSchema, streamRequestSchema]),
);
export type DownMessage = z.output<typeof downMessageSchema>;

/**
 * The message as JSON. Fields with their default value are omitted, which keeps messages
 * small.
 */
export function encodeMessage(message: UpMessage | DownMessage): string {
  if (message.type !== 'desired') return JSON.stringify(message);
  const set = message.set.map((assignment) => ({
    ...assignment,
    spec: writeSpec(assignment.spec),
  }));
  const encoded = { ...message, set };
  for (const feature of MESSAGE_FEATURES) Object.assign(encoded, feature.encode?.(message));
  return JSON.stringify(encoded);
}
