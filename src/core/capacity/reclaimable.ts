/**
 * The capacity that preemption could free in a group of nodes (ADR 0035).
 *
 * Invariant:
 *  - capacity/reclaimable-hides-nothing: If preemption can make an instance fit on a node, the
 *    merged levels of its group say so. They may promise more, because a cluster can refuse.
 */
import { must } from '../base/assert.ts';
import { limits } from '../base/limits/limits.ts';
import type { ReclaimableLevel, Summary, SummaryGroup } from '../model/messages/summary.ts';
import { fits, largestOf, ZERO } from './vectors.ts';

/** Merges levels into a short list in which both the priority and the capacity rise. */
export function mergeLevels(levels: readonly ReclaimableLevel[]): ReclaimableLevel[] {
  const merged: ReclaimableLevel[] = [];
  for (const { free, priority } of levels.toSorted((a, b) => a.priority - b.priority)) {
    const last = merged.at(-1);
    if (last && fits(free, last.free)) continue;
    const isJoined = last?.priority === priority || merged.length === limits.reclaimableLevels;
    const lowest = isJoined ? must(merged.pop(), 'a level').priority : priority;
    merged.push({ priority: lowest, free: largestOf(last?.free ?? ZERO, free) });
  }
  return merged;
}

/** The summary as if the instances with a priority below `priority` were gone. */
export function withReclaimed(summary: Summary, priority: number): Summary {
  let { free } = summary;
  const groups = summary.groups.map((group): SummaryGroup => {
    const level = group.reclaimable?.findLast((one) => one.priority < priority);
    if (!level) return group;
    free = largestOf(free, level.free);
    const nodes = group.points.reduce((sum, { count }) => sum + count, 0);
    // Unless the group is a single node, it is unknown which of its points the level belongs to.
    const others = nodes === 1 ? [] : group.points;
    return { ...group, points: [{ free: level.free, count: 1 }, ...others] };
  });
  return { ...summary, free, groups };
}
