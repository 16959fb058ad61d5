/**
 * Decides whether a destination promises a group of users better service than their current
 * instance, and which destination is best (VineIO, section 3.1.2). VineIO gives no rule for
 * "promising". The rule used here reproduces the results of both of its experiments (sections 4.1.2
 * and 4.2.2).
 */
import { minBy } from '../../../core/base/collections/min-by.ts';
import { distanceKm, type Point } from '../../../core/capacity/geo.ts';
import type { UserGroup } from './groups.ts';

/**
 * A destination only counts as clearly nearer if it is at most this fraction of the current
 * distance away.
 */
const NEARER_SHARE = 0.8;
/** A destination must also reduce the distance by at least this much to count as clearly nearer. */
const NEARER_KM = 1;
/** If users are this close to their instance, distance is not their problem. */
const BESIDE_KM = 25;
/** The distance for which a round trip in fibre takes one millisecond. */
const KM_PER_MS = 100;

export interface LocatedDestination {
  readonly position: Point;
  /** The round trip that was measured between the destination and users of the same network. */
  readonly measuredMs?: number | undefined;
}

/**
 * Returns the best destination that promises better service than `from`, the group's current
 * instance, or null if there is none.
 */
export function findBetterDestination<P extends LocatedDestination>(
  group: Pick<UserGroup, 'position' | 'latencyMs'>,
  from: Point,
  destinations: readonly P[],
): P | null {
  const isFaster = ({ measuredMs = Number.POSITIVE_INFINITY }: P) =>
    measuredMs <= group.latencyMs * NEARER_SHARE;
  const measured = destinations.filter(isFaster);
  if (measured.length > 0) return minBy(measured, ({ measuredMs = 0 }) => measuredMs);
  const distanceOf = ({ position }: LocatedDestination) => distanceKm(group.position, position);
  const presentKm = distanceKm(group.position, from);
  const possible = destinations.filter(
    (destination) =>
      destination.measuredMs === undefined && distanceOf(destination) / KM_PER_MS < group.latencyMs,
  );
  const nearerKm = nearerRadiusKm(group.position, from);
  const nearer = possible.filter((destination) => distanceOf(destination) <= nearerKm);
  if (nearer.length > 0) return minBy(nearer, distanceOf);
  return presentKm <= BESIDE_KM ? minBy(possible, distanceOf) : null;
}

/**
 * The distance from the users within which a destination is clearly nearer. Negative if none can
 * be.
 */
export function nearerRadiusKm(position: Point, from: Point): number {
  const presentKm = distanceKm(position, from);
  return Math.min(presentKm * NEARER_SHARE, presentKm - NEARER_KM);
}

/** The distance from the users within which a new instance would be a better destination. */
export function searchRadiusKm(
  { latencyMs, position }: Pick<UserGroup, 'position' | 'latencyMs'>,
  from: Point,
): number {
  const presentKm = distanceKm(position, from);
  const possibleKm = latencyMs * KM_PER_MS;
  return presentKm <= BESIDE_KM ? possibleKm : Math.min(possibleKm, nearerRadiusKm(position, from));
}
