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
import { deviceReportSchema } from '../spec/devices.ts';
import { nameSchema, positionSchema, prioritySchema } from '../spec/service.ts';
import { resourceVectorSchema, SUMMARY_MAX, wholeAmount } from './resource-vector.ts';

/**
 * A placeholder for a property that differs between the nodes of a group. It is not a valid label,
 * architecture or runtime.
 */
export const UNCLEAR = '*';

const nodeCount = z.int().check(z.maximum(SUMMARY_MAX.nodes));

export type ResourceVector = z.output<typeof resourceVectorSchema>;

/**
 * A point in the histogram of free resources: `count` nodes that each have at least `free`
 * available.
 */
const pointSchema = z.strictObject({
  free: resourceVectorSchema,
  count: nodeCount.check(z.minimum(1)),
});
export type FreePoint = z.output<typeof pointSchema>;

/**
 * For each resource, the most that one node would have free if its instances with at most this
 * priority were preempted (ADR 0035).
 */
const reclaimableLevelSchema = z.strictObject({
  priority: prioritySchema,
  free: resourceVectorSchema,
});
export type ReclaimableLevel = z.output<typeof reclaimableLevelSchema>;

/** A guard that nodes lack (guards.ts). */
const guardLackSchema = z.strictObject({
  /** Not an enum, so that a newer node can report a guard that its parent does not know yet. */
  guard: z.string().check(z.regex(/^[a-z]{1,32}$/)),
  /** What to install or change on the node. */
  remedy: boundedString(limits.conditionLength).check(z.regex(/^\P{Cc}*$/u)),
  /** Hashes of the services that may run there nevertheless. Null if there are too many. */
  exempt: z.nullable(z.array(z.int()).check(maxItems(limits.summaryExemptions))),
});
export type GuardLack = z.output<typeof guardLackSchema>;

/**
 * Nodes with equal properties, and a histogram of their free resources. In a large cluster, some
 * properties can differ between the nodes of a group: they are `UNCLEAR`.
 */
const groupSchema = z.strictObject({
  /** The CPU architecture of the nodes, or `UNCLEAR` if they differ. */
  architecture: boundedString(32),
  /** The runtimes of the nodes. If the list contains `UNCLEAR`, not every node has all of them. */
  runtimes: z.array(boundedString(32)).check(maxItems(16)),
  /** Set if all nodes have the built-in container backend instead of an engine. */
  lacksEngine: z.optional(z.literal(true)),
  /** The guards that all nodes lack. Absent if there are none. */
  lacksGuards: z.optional(z.array(guardLackSchema).check(maxItems(8))),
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
  /** Reported by a cluster, lowest priority first. Absent if nothing can be preempted. */
  reclaimable: z.optional(
    z.array(reclaimableLevelSchema).check(maxItems(limits.reclaimableLevels)),
  ),
});
export type SummaryGroup = z.output<typeof groupSchema>;

/**
 * The nodes of a cluster that are offline or cordoned. They offer no free resources, but still
 * count when the parent decides which services belong in the cluster (ADR 0006).
 */
const unavailableNodesSchema = z.strictObject({
  groups: z.array(groupSchema).check(maxItems(limits.summaryGroups)),
  nodeNames: z.array(nameSchema).check(maxItems(limits.summaryNodes)),
  namesComplete: z.boolean(),
  /** Some nodes have not connected since their orchestrator started, so `groups` lacks them. */
  hasUnknown: z.optional(z.literal(true)),
});
export type UnavailableNodes = z.output<typeof unavailableNodesSchema>;

/** A fault or a warning that a node reports about itself (ADR 0039). */
const conditionSchema = z.strictObject({
  /** Not an enum, so that a newer node can report a type that its parent does not know yet. */
  type: z.string().check(z.regex(/^[A-Za-z]{1,32}$/)),
  node: nameSchema,
  detail: boundedString(limits.conditionLength).check(z.regex(/^\P{Cc}*$/u)),
});
export type NodeCondition = z.output<typeof conditionSchema>;

/**
 * The summary of a node's or a cluster's resources. All fields except `unavailable` describe the
 * nodes that can start instances now.
 */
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
  roundTripMs: z.optional(wholeAmount),
  /** For a node: a human-readable list of its devices. Absent if it has none. */
  devices: z.optional(z.array(deviceReportSchema).check(maxItems(limits.nodeDevices))),
  /** The names of the nodes, up to `limits.summaryNodes`. */
  nodeNames: z.array(nameSchema).check(maxItems(limits.summaryNodes)),
  /** Whether `nodeNames` contains all nodes. */
  namesComplete: z.boolean(),
  /** What is wrong with the nodes, most important first. Absent if nothing is. */
  conditions: z.optional(z.array(conditionSchema).check(maxItems(limits.summaryConditions))),
  /** When a node last had to restore its firewall rules, by its own clock. */
  firewallRestoredAtMs: z.optional(z.number().check(z.minimum(0))),
  /** The cluster has restarted, and some of its nodes have not connected yet. */
  isIncomplete: z.optional(z.literal(true)),
  unavailable: z.optional(unavailableNodesSchema),
});
export type Summary = z.output<typeof summarySchema>;

/** Whether two summaries are equal apart from the measured load. */
export function isSameExceptLoad(a: Summary, b: Summary): boolean {
  return a === b || isEqual({ ...a, load: 0 }, { ...b, load: 0 });
}
