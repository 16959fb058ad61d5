/**
 * The placement policies. A policy gives each candidate that has passed the filter a score, and the
 * highest score wins. A new policy is a new line in the table below.
 */
import { distanceKm, HALF_WAY_ROUND_KM } from '../capacity/geo.ts';
import { busyFraction } from '../capacity/load.ts';
import { tightestPoint } from '../capacity/reserve.ts';
import { tightness } from '../capacity/vectors.ts';
import type { Summary, SummaryGroup } from '../model/messages/summary.ts';
import type { PlacementPolicyName } from '../model/spec/service.ts';
import type { Demand } from './requirement.ts';

/** What a policy knows of a candidate. */
export interface ScoringInput {
  readonly summary: Summary;
  /** The groups that can accept the demand. */
  readonly groups: readonly SummaryGroup[];
  readonly instancesOfService: number;
}

export interface Policy {
  readonly score: (demand: Demand, contender: ScoringInput) => number;
  /**
   * How candidates with the same score are ordered: by name, or by a hash that spreads equal ones.
   */
  readonly ties: 'name' | 'hash';
  /**
   * Whether the score depends on `instancesOfService`. If not, that number is left at 0, because
   * counting takes time.
   */
  readonly countsInstances?: true;
  /**
   * Whether the policy fills children instead of balancing them. Rebalancing moves nothing for such
   * a policy.
   */
  readonly packs?: true;
}

export const POLICIES: Readonly<Record<PlacementPolicyName, Policy>> = {
  /** Picks the first candidate with enough capacity, in name order (edgeIO, section 4.7). */
  'first-fit': { score: () => 0, ties: 'name', packs: true },
  /**
   * Prefers the candidate with the lowest load (Messina, section 4). Reserved resources count as
   * load.
   */
  'least-loaded': { score: idleness, ties: 'hash' },
  /**
   * Prefers the node with the least capacity left afterwards, so that large gaps stay free for
   * large services.
   */
  'best-fit': { score: bestTightness, ties: 'hash', packs: true },
  /**
   * Prefers the candidate with the fewest instances of the same service, so that losing a node
   * stops few of them. Ties go to the lowest load.
   */
  spread: {
    score: (demand, contender) => idleness(demand, contender) - contender.instancesOfService,
    ties: 'hash',
    countsInstances: true,
  },
  /**
   * Prefers the candidate closest to the location that the instance serves. Within 100 m, the
   * lowest load wins.
   */
  nearest: { score: nearness, ties: 'hash' },
};

function idleness(demand: Demand, { summary }: ScoringInput): number {
  return 1 - busyFraction(summary, demand.need);
}

function bestTightness(demand: Demand, { groups }: ScoringInput): number {
  let best = 0;
  for (const group of groups) {
    const point = group.points[tightestPoint(group, demand.need)];
    if (point) best = Math.max(best, tightness(demand.need, point.free));
  }
  return best;
}

const SAME_PLACE_KM = 0.1;

/**
 * Scores a candidate by the negated distance to its nearest group, in kilometres. Candidates
 * without a position rank last. If the demand has no position, all distances are equal.
 */
function nearness(demand: Demand, contender: ScoringInput): number {
  const { near } = demand;
  let nearestKm = near === null ? 0 : HALF_WAY_ROUND_KM;
  if (near !== null)
    for (const { position } of contender.groups)
      if (position) nearestKm = Math.min(nearestKm, distanceKm(near, position));
  return SAME_PLACE_KM * (idleness(demand, contender) - Math.round(nearestKm / SAME_PLACE_KM));
}
