/**
 * The summary of a child's resources, from which its parent places instances. The summary of a
 * cluster is the merge of its children's summaries (core/capacity). It has the same form as that of
 * a node, so placement is the same at every level.
 */

import * as z from 'zod/mini';
import { isEqual } from '../../base/equal.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { labelsSchema } from '../labels.ts';
import { deviceCountsSchema, deviceReportSchema } from '../spec/devices.ts';
import { nameSchema, positionSchema } from '../spec/service.ts';

/**
 * Replaces details that differ between the nodes of a group. No label, architecture or runtime has
 * this name.
 */
export const UNCLEAR = '*';

/**
 * Limits far above all real values, but low enough that sums cannot overflow. A merged summary is
 * therefore valid even if a child reports false values.
 */
export const SUMMARY_MAX = { amount: 1e24, nodes: 1e9, load: 1e6, radiusKm: 20_040 } as const;

const whole = z.number().check(z.minimum(0), z.maximum(SUMMARY_MAX.amount));
const nodeCount = z.int().check(z.maximum(SUMMARY_MAX.nodes));

/** Amounts of the resources that instances reserve. `cpuMilli` is in thousandths of a core. */
export const resourceVectorSchema = z.strictObject({
  cpuMilli: whole,
  memoryBytes: whole,
  diskBytes: whole,
  /** Device counts by kind. Absent if there are no devices. */
  devices: z.optional(deviceCountsSchema(SUMMARY_MAX.nodes)),
});
export type ResourceVector = z.output<typeof resourceVectorSchema>;

/** Stands for `count` nodes that each have at least `free`. */
const pointSchema = z.strictObject({
  free: resourceVectorSchema,
  count: nodeCount.check(z.minimum(1)),
});
export type FreePoint = z.output<typeof pointSchema>;

/**
 * Nodes with equal properties, and a histogram of their free resources. In a large cluster, some
 * properties can differ between the nodes of a group: they are `UNCLEAR`.
 */
const groupSchema = z.strictObject({
  /** `UNCLEAR` if the nodes differ. */
  architecture: boundedString(32),
  /** If the list contains `UNCLEAR`, some nodes have only some of these runtimes. */
  runtimes: z.array(boundedString(32)).check(maxItems(16)),
  /** The labels that all nodes have. */
  labels: labelsSchema,
  /**
   * The keys of labels in which the nodes differ. `UNCLEAR` stands for all keys that `labels`
   * lacks.
   */
  unclearLabels: z.array(boundedString(128)).check(maxItems(limits.labels)),
  /** The mean position of the nodes. */
  position: z.optional(positionSchema),
  /** The distance from `position` to the farthest node. */
  radiusKm: z.number().check(z.minimum(0), z.maximum(SUMMARY_MAX.radiusKm)),
  /** For each resource, the largest total amount of any node. */
  largest: resourceVectorSchema,
  points: z.array(pointSchema).check(z.minLength(1), maxItems(limits.summaryPoints)),
});
export type SummaryGroup = z.output<typeof groupSchema>;

/**
 * The nodes of a cluster that are offline or cordoned. They offer no capacity, so their points are
 * empty, but they still decide which services belong in the cluster (ADR 0048).
 */
const unavailableNodesSchema = z.strictObject({
  groups: z.array(groupSchema).check(maxItems(limits.summaryGroups)),
  nodeNames: z.array(nameSchema).check(maxItems(limits.summaryNodes)),
  namesComplete: z.boolean(),
  /** Some nodes have not connected since their orchestrator started, so `groups` lacks them. */
  hasUnknown: z.optional(z.literal(true)),
});
export type UnavailableNodes = z.output<typeof unavailableNodesSchema>;

/** All fields except `unavailable` describe the nodes that can start instances now. */
export const summarySchema = z.strictObject({
  nodes: nodeCount.check(z.minimum(0)),
  total: resourceVectorSchema,
  free: resourceVectorSchema,
  /** The resources that the parent's tasks have reserved, which `free` does not include. */
  taskRoom: z.optional(resourceVectorSchema),
  /** The mean measured CPU load of the nodes, 0 to 1. It serves only to rank candidates. */
  load: z.number().check(z.minimum(0), z.maximum(SUMMARY_MAX.load)),
  groups: z.array(groupSchema).check(maxItems(limits.summaryGroups)),
  /** For a node: the round-trip time to its parent, in milliseconds. Absent until it is known. */
  roundTripMs: z.optional(whole),
  /** For a node: a human-readable list of its devices. Absent if it has none. */
  devices: z.optional(z.array(deviceReportSchema).check(maxItems(limits.nodeDevices))),
  /** The names of the nodes, up to `limits.summaryNodes`. */
  nodeNames: z.array(nameSchema).check(maxItems(limits.summaryNodes)),
  /** Whether `nodeNames` contains all nodes. */
  namesComplete: z.boolean(),
  /**
   * Whether the disk of any node is full. The point of such a node has no free resources, because
   * the node could not save an assignment.
   */
  isDiskFull: z.optional(z.literal(true)),
  /** Whether Docker has lost its firewall rules on any node, so containers are cut off there. */
  lacksDockerRules: z.optional(z.literal(true)),
  /** When a node last had to restore its firewall rules, by its own clock. */
  firewallRestoredAtMs: z.optional(z.number().check(z.minimum(0))),
  /** The cluster has restarted, and some of its nodes have not connected yet. */
  isIncomplete: z.optional(z.literal(true)),
  unavailable: z.optional(unavailableNodesSchema),
});
export type Summary = z.output<typeof summarySchema>;

/** What `lacksDockerRules` means, and what to do. */
export const DOCKER_RULES_ADVICE =
  "Docker's firewall rules are missing, so containers cannot reach the network; run `systemctl restart docker` on the node";

/** Whether both are equal apart from the measured load. */
export function isSameExceptLoad(a: Summary, b: Summary): boolean {
  return a === b || isEqual({ ...a, load: 0 }, { ...b, load: 0 });
}
