/**
 * Subtracts the instances that a parent has just placed on a child from the child's summary, until
 * the child's own report includes them.
 */
import type {
  FreePoint,
  ResourceVector,
  Summary,
  SummaryGroup,
} from '../model/messages/summary.ts';
import { add, dominates, fits, subtract, tightness } from './vectors.ts';

/**
 * The index of the point with the fewest free resources that `need` fits into, or -1 if there is
 * none.
 */
export function tightestPoint(group: SummaryGroup, need: ResourceVector): number {
  let tightest = -1;
  let best = -1;
  for (const [index, { free }] of group.points.entries()) {
    if (!fits(need, free)) continue;
    const score = tightness(need, free);
    if (score > best) {
      best = score;
      tightest = index;
    }
  }
  return tightest;
}

/**
 * Subtracts `need` from one node of the summary: the one with the fewest free resources that `need`
 * fits into, in a group that `mayHold` accepts. If `mayHold` accepts no group, all groups are
 * considered. If `need` fits nowhere, the child has less than its summary promised, and `need` is
 * subtracted from the biggest node, down to zero.
 */
export function reserve(
  summary: Summary,
  need: ResourceVector,
  mayHold: (group: SummaryGroup) => boolean = () => true,
): Summary {
  const free = subtract(summary.free, need);
  const accepted = summary.groups.filter((group) => mayHold(group));
  const chosen = choosePoint(accepted.length > 0 ? accepted : summary.groups, need);
  if (!chosen) return { ...summary, free };
  const groups = summary.groups.map((group) =>
    group === chosen.group ? subtractFrom(group, chosen.point, need) : group,
  );
  return { ...summary, free, groups };
}

/** Returns a copy of a single node's summary with `freed` added back to its free resources. */
export function release(summary: Summary, freed: ResourceVector): Summary {
  const groups = summary.groups.map((group) => ({
    ...group,
    points: group.points.map(({ free, count }) => ({ free: add(free, freed), count })),
  }));
  return { ...summary, free: add(summary.free, freed), groups };
}

function choosePoint(
  groups: readonly SummaryGroup[],
  need: ResourceVector,
): { group: SummaryGroup; point: number } | null {
  let tightest: { group: SummaryGroup; point: number } | null = null;
  let best = -1;
  let biggest: { group: SummaryGroup; point: number; free: ResourceVector } | null = null;
  for (const group of groups) {
    const point = tightestPoint(group, need);
    const fitting = group.points[point];
    const score = fitting ? tightness(need, fitting.free) : -1;
    if (fitting && score > best) {
      best = score;
      tightest = { group, point };
    }
    const first = group.points[0];
    if (first && (!biggest || dominates(first.free, biggest.free)))
      biggest = { group, point: 0, free: first.free };
  }
  return tightest ?? biggest;
}

function subtractFrom(group: SummaryGroup, chosen: number, need: ResourceVector): SummaryGroup {
  const points: FreePoint[] = [];
  for (const [index, point] of group.points.entries()) {
    if (index !== chosen) {
      points.push(point);
      continue;
    }
    if (point.count > 1) points.push({ free: point.free, count: point.count - 1 });
    points.push({ free: subtract(point.free, need), count: 1 });
  }
  return { ...group, points };
}
