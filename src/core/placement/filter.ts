/**
 * The filter decides which candidates can accept a demand. A single group of similar nodes has to
 * meet the whole demand: a cluster with the architecture on one node and the memory on another
 * cannot run anything that needs both.
 */
import { fits } from '../capacity/vectors.ts';
import type { SummaryGroup } from '../model/messages/summary.ts';
import {
  CANDIDATE_CONSTRAINTS,
  type Certainty,
  hasNode,
  MAYBE,
  NO,
  type PlacementRefusalKind,
  YES,
} from './constraints.ts';
import type { Candidate, Demand } from './requirement.ts';

export interface Fit {
  /**
   * Whether the child's report confirms everything that the filter checks. The child may still
   * refuse, for example if a program is missing.
   */
  readonly certain: boolean;
  /**
   * The groups with enough capacity. If some of them certainly meet the demand, only those are
   * listed.
   */
  readonly groups: readonly SummaryGroup[];
}

/**
 * Returns the candidate's groups that can accept the demand, or else the first unmet constraint.
 * Any failure of the group constraints is reported as `combination`, and `explain` works out which
 * of them failed.
 */
export function evaluate(demand: Demand, candidate: Candidate): Fit | PlacementRefusalKind {
  for (const constraint of CANDIDATE_CONSTRAINTS)
    if (!constraint.isMet(demand, candidate)) return constraint.kind;
  const certain: SummaryGroup[] = [];
  const possible: SummaryGroup[] = [];
  let isAnyFree = false;
  for (const group of candidate.summary.groups) {
    if (!hasCapacity(demand, group)) continue;
    isAnyFree = true;
    const answer = groupCertainty(demand, group, candidate);
    if (answer === YES) certain.push(group);
    else if (answer === MAYBE) possible.push(group);
  }
  if (certain.length > 0) return { certain: hasNode(demand, candidate) === YES, groups: certain };
  if (possible.length > 0) return { certain: false, groups: possible };
  return isAnyFree ? 'combination' : 'resources';
}

function hasCapacity(demand: Demand, group: SummaryGroup): boolean {
  for (const point of group.points) if (fits(demand.need, point.free)) return true;
  return false;
}

function groupCertainty(demand: Demand, group: SummaryGroup, candidate: Candidate): Certainty {
  let least: Certainty = YES;
  for (const constraint of demand.constraints) {
    const answer = constraint.check(group, candidate);
    if (answer === NO) return NO;
    if (answer === MAYBE) least = MAYBE;
  }
  return least;
}
