/**
 * A histogram of the free resources of nodes. Each point stands for `count` nodes with at least
 * `free` each. If there are too many points, amounts are rounded down and equal points merged.
 *
 * Invariants:
 *  - capacity/points-keep-count: The sum of all counts is the number of nodes.
 *  - capacity/never-overstate: A point never promises more than each of its nodes has.
 *  - capacity/exact-largest-nodes: The nodes with the most CPU, memory and disk keep their exact
 *    points. So does a node that has at least as much of every resource as all others.
 *  - capacity/points-hide-no-fit: A requirement that fits any node fits a point that no other point
 *    dominates. If there are at most `limit / 2` of these, all are kept exactly, so rounding hides
 *    no fit.
 */

import { isEqual } from '../base/equal.ts';
import { SUMMARY_MAX } from '../model/messages/resource-vector.ts';
import type { FreePoint, ResourceVector } from '../model/messages/summary.ts';
import { sharesOf } from './device-counts.ts';
import { dominates, largestOf, withDevices, ZERO } from './vectors.ts';

/** Beyond this coarseness, every amount is rounded down to zero. */
const COARSEST = 7;

/** Merges equal points. The order of the result has no meaning. */
export function mergePoints(lists: Iterable<readonly FreePoint[]>): FreePoint[] {
  const merged = new Map<number | string, { free: ResourceVector; count: number }>();
  for (const list of lists)
    for (const { free, count } of list) {
      // Key the points by a numeric hash, because building string keys would take most of the
      // merge's time. Strings are used only after a collision.
      const hash = (free.cpuMilli * 8_191 + free.memoryBytes / 1_021 + free.diskBytes / 65_521) | 0;
      const first = merged.get(hash);
      const key = !first || isSameAmount(first.free, free) ? hash : textOf(free);
      const equal = merged.get(key);
      if (equal) equal.count = Math.min(equal.count + count, SUMMARY_MAX.nodes);
      else merged.set(key, { free, count });
    }
  return [...merged.values()];
}

function textOf({ cpuMilli, devices, diskBytes, memoryBytes }: ResourceVector): string {
  return `${cpuMilli}/${memoryBytes}/${diskBytes}${devices ? JSON.stringify(devices) : ''}`;
}

function isSameAmount(a: ResourceVector, b: ResourceVector): boolean {
  return lexicographic(a, b) === 0 && isEqual(a.devices, b.devices);
}

/** Returns at most `limit` points, the biggest first. `limit` is at least 8. */
export function limitPoints(points: readonly FreePoint[], limit: number): FreePoint[] {
  const sorted = biggestFirst(points);
  if (sorted.length <= limit) return sorted;
  const exact = keptExactly(sorted, Math.floor(limit / 2));
  const others = sorted.filter((point) => !exact.has(point));
  for (let coarseness = 0; ; coarseness += 1) {
    const rounded = mergePoints([
      [...exact],
      others.map(({ free, count }) => ({ free: roundDown(free, coarseness), count })),
    ]);
    if (rounded.length <= limit) return biggestFirst(rounded);
  }
}

function biggestFirst(points: readonly FreePoint[]): FreePoint[] {
  let most = ZERO;
  for (const { free } of points) most = largestOf(most, free);
  const sizeOf = ({ free }: FreePoint): number =>
    free.cpuMilli / (most.cpuMilli || 1) +
    free.memoryBytes / (most.memoryBytes || 1) +
    free.diskBytes / (most.diskBytes || 1) +
    (free.devices ? sharesOf(free.devices, most.devices).reduce((a, b) => a + b, 0) : 0);
  return points
    .map((point) => ({ point, size: sizeOf(point) }))
    .sort((a, b) => b.size - a.size || lexicographic(b.point.free, a.point.free))
    .map(({ point }) => point);
}

function lexicographic(a: ResourceVector, b: ResourceVector): number {
  return a.cpuMilli - b.cpuMilli || a.memoryBytes - b.memoryBytes || a.diskBytes - b.diskBytes;
}

/**
 * Selects up to `limit` points that must not be rounded: first those of the largest nodes
 * (capacity/exact-largest-nodes), then those that no other point dominates
 * (capacity/points-hide-no-fit).
 */
function keptExactly(sorted: readonly FreePoint[], limit: number): Set<FreePoint> {
  const kept = new Set<FreePoint>();
  for (const resource of ['cpuMilli', 'memoryBytes', 'diskBytes'] as const) {
    let largest: FreePoint | undefined;
    for (const point of sorted)
      if (!largest || point.free[resource] > largest.free[resource]) largest = point;
    if (largest) kept.add(largest);
  }
  // One pass is enough, because the points are sorted by size and then lexicographically, so a
  // point always comes before any point that it dominates.
  const undominated: FreePoint[] = [];
  for (const point of sorted) {
    if (kept.size >= limit) break;
    if (undominated.some((bigger) => dominates(bigger.free, point.free))) continue;
    undominated.push(point);
    kept.add(point);
  }
  return kept;
}

/**
 * Rounds each amount down to the given coarseness. Device counts are small, so they stay exact
 * until all other amounts have been rounded to zero.
 */
function roundDown(free: ResourceVector, coarseness: number): ResourceVector {
  const rounded = {
    cpuMilli: roundAmountDown(free.cpuMilli, coarseness),
    memoryBytes: roundAmountDown(free.memoryBytes, coarseness),
    diskBytes: roundAmountDown(free.diskBytes, coarseness),
  };
  return withDevices(rounded, coarseness > COARSEST ? undefined : free.devices);
}

/**
 * Rounds an amount down. As `coarseness` grows, the result keeps 4, 3, 2 or 1 significant bits,
 * then is a power of 4, 16, 256 or 65,536, and finally is 0.
 */
function roundAmountDown(amount: number, coarseness: number): number {
  if (amount < 1 || coarseness > COARSEST) return 0;
  let exponent = Math.floor(Math.log2(amount));
  if (powerOfTwo(exponent) > amount) exponent -= 1;
  if (coarseness <= 3) {
    const step = powerOfTwo(Math.max(0, exponent - 3 + coarseness));
    return Math.floor(amount / step) * step;
  }
  return powerOfTwo(exponent - (exponent % powerOfTwo(coarseness - 3)));
}

/**
 * A lookup table of the powers of two up to `SUMMARY_MAX.amount`, because the `**` operator is many
 * times slower.
 */
const POWERS_OF_TWO = Array.from({ length: 81 }, (_, exponent) => 2 ** exponent);

function powerOfTwo(exponent: number): number {
  return POWERS_OF_TWO[exponent] ?? 2 ** exponent;
}
