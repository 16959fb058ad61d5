/**
 * Decides whether a service should wait for a place. Only the machines count, not what is free,
 * connected or cordoned at the moment. A cluster reports the per-resource maximum over its nodes,
 * so a service that no single node can run may still pass.
 */
import { ok, type Result, refused } from '../base/result.ts';
import { explainPermanently, type PlacementRefusal } from './explain.ts';
import { type Candidate, demandOf, type Requirement } from './requirement.ts';

/** Refuses, with the reason for each candidate, if none could ever meet the requirement. */
export function checkSatisfiable(
  requirement: Requirement,
  candidates: readonly Candidate[],
): Result<null, readonly PlacementRefusal[]> {
  const demand = demandOf(requirement);
  const refusals: PlacementRefusal[] = [];
  for (const candidate of candidates) {
    const refusal = explainPermanently(demand, candidate);
    if (refusal === null || candidate.summary.unavailable?.hasUnknown) return ok(null);
    refusals.push(refusal);
  }
  return refused(refusals);
}
