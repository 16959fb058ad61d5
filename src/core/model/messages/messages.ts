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
 */

import * as z from 'zod/mini';
import {
  formationReportSchema,
  formationSchema,
} from '../../../features/micro-clouds/core/formation.ts';
import {
  gossipAddressSchema,
  gossipSettingsSchema,
} from '../../../features/micro-clouds/core/gossip.ts';
import {
  taskOrdersSchema,
  taskReportSchema,
  withStoredPrograms,
} from '../../../features/tasks/core/task-messages.ts';
import { ID_PATTERN } from '../../base/ids.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { SERVER_ADDRESS_FORM } from '../../base/urls.ts';
import { accessOrdersSchema } from '../access.ts';
import { tolerant } from '../compatibility.ts';
import { INSTANCE_STATES } from '../instance-state.ts';
import { labelChangesSchema } from '../labels.ts';
import { fullNameSchema } from '../names.ts';
import { protocolVersionSchema } from '../protocol-version.ts';
import {
  closedPortSchema,
  publishedAddressesSchema,
  publishedPortSchema,
} from '../spec/publish.ts';
import { capacityGridSchema, instanceUsageSchema } from '../spec/self-organising.ts';
import type { PlainSpec, PortSpec } from '../spec/service.ts';
import { storedSpecSchema, writeSpec } from '../spec/stored-spec.ts';
import { variantNameSchema } from '../spec/variant-schema.ts';
import { diskQuotasSchema } from './disk-quotas.ts';
import { migrationOrderSchema, migrationReportSchema } from './live-migration.ts';
import { contentsOrdersSchema, contentsReportSchema } from './node-contents.ts';
import { nodeUseSchema } from './node-use.ts';
import { childReadingsSchema } from './readings.ts';
import { summarySchema } from './summary.ts';
import { knownVolumesSchema, volumeReportsSchema } from './volume-ids.ts';

const session = boundedString(64).check(z.minLength(1));
const version = z.int().check(z.minimum(0));
const copyCount = z.int().check(z.minimum(0));
const heartbeatMs = z.int().check(z.minimum(100), z.maximum(3_600_000));
const instanceId = z.string().check(z.regex(ID_PATTERN));

/**
 * Users read these texts in terminals, where control characters of a hostile node could overwrite
 * other output.
 */
const printable = z.regex(/^\P{Cc}*$/u, 'no control characters');

export const endpointSchema = z.strictObject({
  name: boundedString(63),
  address: boundedString(253).check(printable),
  port: z.int().check(z.minimum(1), z.maximum(65535)),
});
export type Endpoint = z.output<typeof endpointSchema>;

/** `address`: of the machine. Other machines do not reach each port. */
export function endpointOf(
  { name, reach }: Pick<PortSpec, 'name' | 'reach'>,
  { address, port }: Omit<Endpoint, 'name'>,
): Endpoint {
  return { name, address: reach === 'network' ? address : '127.0.0.1', port };
}

const reason = boundedString(limits.reasonLength).check(printable);

/** Why a run of an instance has ended or did not start, and when, on the clock of its node. */
export const failureSchema = z.strictObject({ reason, atMs: z.number().check(z.minimum(0)) });

/** The observed state of an instance, from the child that runs it. */
export const instanceReportSchema = z.strictObject({
  id: instanceId,
  state: z.enum(INSTANCE_STATES),
  /** The reason for the state, for a person to read; may be empty. */
  reason,
  /** The path from the child to the node that runs it: empty for a node, `n2` for a cluster. */
  node: boundedString(limits.nodePathLength).check(printable),
  endpoints: z.array(endpointSchema).check(maxItems(limits.ports)),
  restarts: z.int().check(z.minimum(0)),
  /** When this state began, on the child's clock. */
  sinceMs: z.number(),
  exitCode: z.nullable(z.int()),
  /** It stays in the report after a restart of the instance. */
  lastFailure: z.optional(failureSchema),
  /** The variant that the node has chosen. */
  variant: z.optional(variantNameSchema),
  /** Set while a RUNNING instance fails its readiness check. */
  ready: z.optional(z.literal(false)),
  /** Answers `isStaging`: its node has everything that the instance needs to start. */
  isStaged: z.optional(z.literal(true)),
  /**
   * Set by a cluster that has restarted, while the nodes with the instance have not connected. What
   * it has reported before is still true.
   */
  isUnheard: z.optional(z.literal(true)),
  /**
   * If a cluster runs several instances for it: the ids of the ready ones on their nodes. Services
   * at other sites choose among them.
   */
  readyCopies: z.optional(z.array(instanceId).check(maxItems(limits.listedCopies))),
  /** For a self-organising service. */
  usage: z.optional(instanceUsageSchema),
  /**
   * Set while a cluster replaces the copies of a self-organising service: how often a new one has
   * failed.
   */
  updateFailures: z.optional(z.int().check(z.minimum(0))),
  /**
   * With an instance for each place: the remaining work of the cluster waits for nodes that are
   * offline or cordoned, so a rollout skips the cluster.
   */
  isDeferred: z.optional(z.literal(true)),
  /** With an instance for each place: how many a cluster has, and would have without a quota. */
  copies: z.optional(z.strictObject({ present: copyCount, wanted: copyCount })),
  /** While its assignment has the order of a live migration. */
  migration: z.optional(migrationReportSchema),
});
export type InstanceReport = z.output<typeof instanceReportSchema>;

/**
 * The beginning of a cluster's reason if it refuses an instance only because its suitable nodes
 * have too few free resources.
 */
export const NO_ROOM = 'no capacity';

/**
 * Makes a reason valid for a report: one line of limited length. Otherwise the parent would refuse
 * the message and close the link. It also removes invisible characters, which could reverse or hide
 * text in a terminal.
 */
export function reportedReason(reason: string): string {
  const line = reason.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, ' ');
  return line.length <= limits.reasonLength
    ? line
    : `${line.slice(0, limits.reasonLength - 4)} ...`;
}

/** The reason of a failure, with what the program has printed last. */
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
   * If it stands for several instances of a cluster: the number of the last restart that the user
   * has requested. With a new number, the cluster replaces them.
   */
  restart: z.optional(z.int()),
  /**
   * The instance at this child that it replaces. A cluster runs the successor near the same users.
   * With `isStaging`, the successor may also take over the place of that instance.
   */
  replaces: z.optional(instanceId),
  /** The node downloads the image and the artifacts, but does not start the instance yet. */
  isStaging: z.optional(z.literal(true)),
  /** For a cluster, with an instance for each place: how many a quota allows there. */
  allowedCopies: z.optional(copyCount),
  /** During a live migration. */
  migration: z.optional(migrationOrderSchema),
  /** The volumes of its service that the child has reported before. Missing: none. */
  knownVolumes: z.optional(knownVolumesSchema),
});
/** Its spec may have variants. */
export type SentAssignment = z.output<typeof assignmentSchema>;
/** On a node, which has chosen the variant. */
export interface Assignment extends Omit<SentAssignment, 'spec'> {
  readonly spec: PlainSpec;
}

export const helloSchema = z.strictObject({
  type: z.literal('hello'),
  /** A cluster announces the lowest version among its replicas. */
  protocol: protocolVersionSchema,
  session,
  kind: z.enum(['node', 'cluster']),
  software: boundedString(limits.softwareLength).check(printable),
  /** The epoch of the parent's state, and the version of the desired state, that the child has. */
  epoch: boundedString(64),
  version,
  /**
   * The key to which the parent seals secrets: SubjectPublicKeyInfo in DER, in base64.
   */
  publicKey: z.optional(boundedString(limits.pemBytes)),
  summary: summarySchema,
  instances: z.array(instanceReportSchema).check(maxItems(limits.instances)),
  /** Further instances follow in reports, each after the parent has asked with `nextPart`. */
  more: z.optional(z.literal(true)),
  /** From a cluster that was formed from free nodes. */
  formation: z.optional(formationReportSchema),
  /** The attempts that the child has leased, and whose results the parent may not have recorded. */
  tasks: z.optional(z.array(taskReportSchema)),
  /** The configs and secrets that it has as files. Missing: none. */
  contents: z.optional(z.array(contentsReportSchema)),
  /** Its volumes. A cluster lists only the volumes of services from above. Missing: none. */
  volumes: z.optional(volumeReportsSchema),
  /** From a cluster: the digest of the users and role bindings from above. Missing: none. */
  access: z.optional(boundedString(64)),
  /** Published ports that it could not open. Missing: none. */
  published: z.optional(z.array(closedPortSchema).check(maxItems(limits.closedPorts))),
  /** Where it opens published ports. Missing: nowhere. */
  publishedAt: z.optional(publishedAddressesSchema),
  /** From a member of a formed cluster: where others reach it over UDP. */
  gossipAddress: z.optional(gossipAddressSchema),
});
export type Hello = z.output<typeof helloSchema>;

export const reportSchema = z.strictObject({
  type: z.literal('report'),
  session,
  /** Counts from 1 in each session. */
  sequence: z.int().check(z.minimum(1)),
  /** The version of the desired state that the child has saved and applied. */
  version,
  /** The interval of its heartbeats, once after each change. */
  heartbeatMs: z.optional(heartbeatMs),
  summary: z.optional(summarySchema),
  changed: z.array(instanceReportSchema).check(maxItems(limits.instances)),
  /** Instances that the child has removed completely. */
  gone: z.array(instanceId).check(maxItems(limits.instances)),
  /** It is a part of the hello, and not the last one. */
  more: z.optional(z.literal(true)),
  /** See `Hello`. Sent when it changes. */
  formation: z.optional(formationReportSchema),
  /** Attempts that have ended. */
  tasks: z.optional(z.array(taskReportSchema)),
  /** All of them, when one has changed. */
  contents: z.optional(z.array(contentsReportSchema)),
  /** See `Hello`. All of them, when one has changed. */
  published: z.optional(z.array(closedPortSchema).check(maxItems(limits.closedPorts))),
  publishedAt: z.optional(publishedAddressesSchema),
  volumes: z.optional(volumeReportsSchema),
  /** From a node, with its first heartbeat after each measurement. */
  use: z.optional(nodeUseSchema),
  /** What its instances use, and a cluster as a whole. As with `use`. */
  readings: z.optional(childReadingsSchema),
});
export type Report = z.output<typeof reportSchema>;

export const desiredSchema = z.strictObject({
  type: z.literal('desired'),
  session,
  epoch: boundedString(64).check(z.minLength(1)),
  /** The version to which the changes apply; 0: they replace the whole desired state. */
  from: version,
  to: version,
  /**
   * Whether further messages belong to the same change, because it did not fit into one. The child
   * applies them together.
   */
  more: z._default(z.boolean(), false),
  set: z.array(assignmentSchema).check(maxItems(limits.instances)),
  unset: z.array(instanceId).check(maxItems(limits.instances)),
  /**
   * Those of `unset` that may have clients. Their node stops them a few seconds later.
   */
  withdrawn: z.optional(z.array(instanceId).check(maxItems(limits.instances))),
  /**
   * By assignment of a self-organising service: where its instances outside this cluster are. Sent
   * to clusters when it changes.
   */
  siblings: z.optional(
    z
      .record(instanceId, capacityGridSchema)
      .check(z.refine((grids) => Object.keys(grids).length <= limits.siblingGrids)),
  ),
  /**
   * Those of `withdrawn` that end for lack of users. If one has users again, its node stops it only
   * after they have left.
   */
  unused: z.optional(z.array(instanceId).check(maxItems(limits.instances))),
  /**
   * The cluster to which a free node belongs, or what the receiving cluster consists of. Sent in
   * each session, and when it changes.
   */
  formation: z.optional(formationSchema),
  /** Attempts to start or cancel. Such a message changes nothing else. */
  tasks: z.optional(taskOrdersSchema),
  /** Changes of the configs and secrets that nodes get as files. Sent as `tasks` is. */
  contents: z.optional(contentsOrdersSchema),
  /** Changes of users and role bindings. Sent to clusters . */
  access: z.optional(accessOrdersSchema),
  /** All ports of its services that a cluster has to open. Sent as `tasks` is. */
  published: z.optional(z.array(publishedPortSchema).check(maxItems(limits.publishedPorts))),
  /**
   * The labels that operators have changed, for the templates of services. Sent to nodes with
   * the answer to a hello, and after changes.
   */
  labels: z.optional(labelChangesSchema),
  /**
   * How long nodes keep images that no instance uses. Null: for ever. Sent with
   * the answer to a hello, and after changes.
   */
  imageRetentionMs: z.optional(
    z.nullable(z.int().check(z.minimum(0), z.maximum(limits.cleanupMs))),
  ),
  /** Changed `disk` quotas of the namespaces that run there. Sent again in each session. */
  diskQuotas: z.optional(diskQuotasSchema),
  /** Asks for the next part of the hello. Such a message changes nothing else. */
  nextPart: z.optional(z.literal(true)),
  /** The time between the child's heartbeats. */
  heartbeatMs,
  /** Sent to members of a formed cluster, when it changes. */
  gossip: z.optional(gossipSettingsSchema),
  /**
   * The addresses of the parent's replicas, the leader first. Sent with the answer to a hello, and
   * after changes.
   */
  orchestrators: z.optional(
    z
      .array(boundedString(limits.addressLength).check(z.regex(SERVER_ADDRESS_FORM)))
      .check(z.minLength(1), maxItems(limits.orchestratorAddresses)),
  ),
});
export type DesiredMessage = z.output<typeof desiredSchema>;

export const streamRequestSchema = z.strictObject({
  type: z.literal('stream'),
  /** The child opens the stream at `/v1/streams/<id>` of its parent. */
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
  const set = message.set.map(
    ({
      allowedCopies,
      id,
      isStaging,
      knownVolumes,
      migration,
      replaces,
      restart,
      service,
      spec,
    }) => ({
      id,
      service,
      spec: writeSpec(spec),
      allowedCopies,
      isStaging,
      knownVolumes,
      migration,
      replaces,
      restart,
    }),
  );
  const tasks = message.tasks && withStoredPrograms(message.tasks);
  return JSON.stringify({ ...message, set, tasks });
}
