/**
 * Decides whether a service could ever be placed, and is therefore worth waiting for. It considers
 * only what the machines offer, and ignores whether they are currently free, connected or cordoned.
 * A cluster reports the per-resource maximum over its nodes, so a service that no single node can
 * run may still pass.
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
