/**
 * Creates the summary of a node, and merges the summaries of children into one, so that a cluster
 * looks like a node to its parent.
 *
 * The order and the nesting of merges do not matter for `nodes`, `total`, `free` and `nodeNames`.
 * They can change the last bits of `load` and of positions, and make a radius larger than needed.
 * Above the limits of groups or points, they can also change which details are removed. The
 * guarantees of a summary hold in any order (the `capacity/` invariants in groups.ts and
 * points.ts).
 *
 * A cordoned or offline child has no free resources to offer, so callers pass its summary through
 * `markUnavailable` before they merge it.
 */

import { limits } from '../base/limits/limits.ts';
import { sortConditions } from '../model/conditions.ts';
import { SUMMARY_MAX } from '../model/messages/resource-vector.ts';
import type {
  NodeCondition,
  ResourceVector,
  Summary,
  SummaryGroup,
  UnavailableNodes,
} from '../model/messages/summary.ts';
import type { DeviceReport } from '../model/spec/devices.ts';
import type { Position } from '../model/spec/service.ts';
import { canonicalArchitecture } from './architecture.ts';
import { limitCounts } from './device-counts.ts';
import { compareText, gather } from './groups.ts';
import { limitPoints, mergePoints } from './points.ts';
import { add, fits, withDevices, ZERO } from './vectors.ts';

/** The resources and properties of a node. */
export interface NodeCapacity {
  readonly name: string;
  readonly total: ResourceVector;
  /** The part of `total` that is not reserved. */
  readonly free: ResourceVector;
  /** The resources that tasks have reserved, which `free` does not include. */
  readonly taskRoom?: ResourceVector | undefined;
  /** The used fraction of the CPU, 0 to 1. */
  readonly load: number;
  /** The round-trip time to the node's parent. Undefined if it is not known. */
  readonly roundTripMs?: number | undefined;
  readonly architecture: string;
  readonly runtimes: readonly string[];
  readonly lacksEngine?: boolean | undefined;
  readonly lacksGuards?: SummaryGroup['lacksGuards'];
  readonly labels: Readonly<Record<string, string>>;
  readonly position?: Position | undefined;
  readonly conditions?: Summary['conditions'];
  readonly firewallRestoredAtMs?: number | undefined;
  readonly devices?: readonly DeviceReport[];
}

export function summaryOfNode(node: NodeCapacity): Summary {
  return {
    nodes: 1,
    total: node.total,
    free: node.free,
    load: node.load,
    ...(node.roundTripMs === undefined ? {} : { roundTripMs: node.roundTripMs }),
    groups: [
      {
        architecture: canonicalArchitecture(node.architecture),
        runtimes: [...new Set(node.runtimes)].sort(),
        ...(node.lacksEngine ? { lacksEngine: true } : {}),
        ...(node.lacksGuards?.length ? { lacksGuards: node.lacksGuards } : {}),
        labels: { ...node.labels },
        unclearLabels: [],
        ...(node.position ? { position: node.position } : {}),
        radiusKm: 0,
        largest: node.total,
        points: [{ free: node.free, count: 1 }],
      },
    ],
    ...(node.devices?.length ? { devices: [...node.devices] } : {}),
    nodeNames: [node.name],
    namesComplete: true,
    ...listConditions(node.conditions ?? []),
    ...(node.firewallRestoredAtMs ? { firewallRestoredAtMs: node.firewallRestoredAtMs } : {}),
    ...(node.taskRoom && !fits(node.taskRoom, ZERO) ? { taskRoom: node.taskRoom } : {}),
  };
}

/** The summary of all nodes in `summaries`, which may be empty. */
export function mergeSummaries(summaries: readonly Summary[]): Summary {
  let nodes = 0;
  let total = ZERO;
  let free = ZERO;
  let taskRoom = ZERO;
  let load = 0;
  let firewallRestoredAtMs = 0;
  for (const summary of summaries) {
    nodes = Math.min(nodes + summary.nodes, SUMMARY_MAX.nodes);
    total = limited(add(total, summary.total));
    free = limited(add(free, summary.free));
    if (summary.taskRoom) taskRoom = limited(add(taskRoom, summary.taskRoom));
    load += summary.load * summary.nodes;
    firewallRestoredAtMs = Math.max(firewallRestoredAtMs, summary.firewallRestoredAtMs ?? 0);
  }
  const unavailable = summaries.flatMap((summary) => summary.unavailable ?? []);
  const groups = gather(
    summaries.flatMap((summary) => summary.groups),
    limits.summaryGroups,
  );
  const pointsPerGroup = Math.min(
    limits.summaryPoints,
    Math.floor(limits.summaryPointsInAll / groups.length),
  );
  return {
    nodes,
    total,
    free,
    load: nodes > 0 ? Math.min(load / nodes, SUMMARY_MAX.load) : 0,
    groups: groups.map((group) => ({
      ...group,
      largest: limited(group.largest),
      ...(group.reclaimable && {
        reclaimable: group.reclaimable.map((level) => ({ ...level, free: limited(level.free) })),
      }),
      points: limitPoints(mergePoints([group.points]), pointsPerGroup),
    })),
    ...mergeNames(summaries),
    ...listConditions(summaries.flatMap(({ conditions }) => conditions ?? [])),
    ...(summaries.some(({ isIncomplete }) => isIncomplete) ? { isIncomplete: true } : {}),
    ...(firewallRestoredAtMs ? { firewallRestoredAtMs } : {}),
    ...(fits(taskRoom, ZERO) ? {} : { taskRoom }),
    ...(unavailable.length > 0 ? { unavailable: mergeUnavailable(unavailable) } : {}),
  };
}

function listConditions(all: readonly NodeCondition[]): Pick<Summary, 'conditions'> {
  if (all.length === 0) return {};
  return { conditions: sortConditions(all).slice(0, limits.summaryConditions) };
}

const NO_NODES = mergeSummaries([]);

/**
 * A placeholder summary for a child that has not reported its nodes since its orchestrator started.
 */
export const UNKNOWN_NODES: Summary = {
  ...NO_NODES,
  unavailable: { groups: [], nodeNames: [], namesComplete: false, hasUnknown: true },
};

/** The summary of a child that is offline or cordoned: the same nodes, without any capacity. */
export function markUnavailable(summary: Summary): Summary {
  const parts = summary.unavailable ? [summary, summary.unavailable] : [summary];
  const merged = mergeUnavailable(parts);
  const unavailable = summary.isIncomplete ? { ...merged, hasUnknown: true as const } : merged;
  return { ...NO_NODES, unavailable };
}

/**
 * Adds the offline and cordoned nodes to the groups and names. Lasting decisions, such as whether a
 * service belongs at a site, have to use this view. Its capacity is not meaningful.
 */
export function includeUnavailable(summary: Summary): Summary {
  const { unavailable } = summary;
  if (!unavailable) return summary;
  const groups = [...summary.groups, ...unavailable.groups];
  return { ...summary, groups, ...mergeNames([summary, unavailable]) };
}

/** Whether the child may have more nodes than its summary describes. */
export function hasUnknownNodes({ isIncomplete, unavailable }: Summary): boolean {
  return (isIncomplete ?? unavailable?.hasUnknown) === true;
}

function mergeUnavailable(parts: readonly UnavailableNodes[]): UnavailableNodes {
  const groups = gather(
    parts.flatMap((part) => part.groups),
    limits.summaryGroups,
  );
  return {
    groups: groups.map(withoutCapacity),
    ...mergeNames(parts),
    ...(parts.some(({ hasUnknown }) => hasUnknown) ? { hasUnknown: true } : {}),
  };
}

function withoutCapacity({ reclaimable: _, ...group }: SummaryGroup): SummaryGroup {
  const nodes = group.points.reduce((sum, { count }) => sum + count, 0);
  const points = [{ free: ZERO, count: Math.min(nodes, SUMMARY_MAX.nodes) }];
  return { ...group, largest: limited(group.largest), points };
}

type NodeNames = Pick<Summary, 'nodeNames' | 'namesComplete'>;

/**
 * Merges lists of node names. Above the limit, it keeps the alphabetically first ones, so that the
 * result does not depend on how merges are nested.
 */
function mergeNames(parts: readonly NodeNames[]): NodeNames {
  const names = new Set(parts.flatMap(({ nodeNames }) => nodeNames));
  return {
    nodeNames: [...names].sort(compareText).slice(0, limits.summaryNodes),
    namesComplete: names.size <= limits.summaryNodes && parts.every((part) => part.namesComplete),
  };
}

function limited({ cpuMilli, memoryBytes, diskBytes, devices }: ResourceVector): ResourceVector {
  const { amount, nodes } = SUMMARY_MAX;
  const amounts = {
    cpuMilli: Math.min(cpuMilli, amount),
    memoryBytes: Math.min(memoryBytes, amount),
    diskBytes: Math.min(diskBytes, amount),
  };
  return devices ? withDevices(amounts, limitCounts(devices, nodes)) : amounts;
}
