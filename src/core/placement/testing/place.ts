/**
 * Placement in its simplest form: every candidate is judged for every instance. Rankings are tested
 * against it (the `ranking/` and `scoring/` invariants).
 */

import { Heap } from '../../base/collections/heap.ts';
import { limits } from '../../base/limits/limits.ts';
import { ok, type Result, refused } from '../../base/result.ts';
import { reserve } from '../../capacity/reserve.ts';
import type { Summary } from '../../model/messages/summary.ts';
import type { PlacementPolicyName } from '../../model/spec/service.ts';
import type { PlacementFacts, RejectionReason } from '../../model/views/decisions.ts';
import { rejectionReason } from '../decision-facts.ts';
import type { PlacementRefusal } from '../explain.ts';
import { POLICIES, type Policy } from '../policies.ts';
import { type Candidate, type Demand, demandOf, type Requirement } from '../requirement.ts';
import {
  before,
  refusalsOf,
  reserveDemand,
  type ScoredCandidate,
  scoreCandidate,
  seenOf,
} from '../scoring.ts';

export interface PlacementChoice {
  readonly child: string;
  /** The policy's; only comparable within one decision. */
  readonly score: number;
  /** Whether the child's summary leaves no doubt that it can. */
  readonly certain: boolean;
}

export interface Placement extends PlacementChoice {
  /** Who would have been next, best first. */
  readonly runnersUp: readonly PlacementChoice[];
  readonly seen: PlacementFacts;
}

const RUNNERS_UP = 3;

/** Chooses a child for one instance; when none can take it, says why, for each of them. */
export function place(
  requirement: Requirement,
  candidates: readonly Candidate[],
  policy: PlacementPolicyName,
): Result<Placement, readonly PlacementRefusal[]> {
  const demand = demandOf(requirement);
  const rejected: Partial<Record<RejectionReason, number>> = {};
  const heap = contenders(demand, candidates, POLICIES[policy], (reason) => {
    rejected[reason] = (rejected[reason] ?? 0) + 1;
  });
  const fitting = heap.size;
  const best = heap.pop();
  if (!best) return refused(refusalsOf(demand, candidates));
  const runnersUp: ScoredCandidate[] = [];
  while (runnersUp.length < RUNNERS_UP) {
    const next = heap.pop();
    if (!next) break;
    runnersUp.push(next);
  }
  const listed = [best, ...runnersUp].slice(0, limits.decisionCandidates);
  const seen: PlacementFacts = {
    policy,
    candidates: listed.map((scored) => seenOf(demand, scored)),
    others: fitting - listed.length,
    rejected,
  };
  return ok({ ...choiceOf(best), runnersUp: runnersUp.map(choiceOf), seen });
}

export interface Batch {
  /** One child an instance, in the order of choosing; as many as found room. */
  readonly choices: readonly PlacementChoice[];
  /** Why no more than these found room; empty when all did. */
  readonly refusals: readonly PlacementRefusal[];
}

/**
 * Chooses children for `count` instances of one service: filters once, then takes off what is
 * chosen.
 */
export function placeMany(
  requirement: Requirement,
  count: number,
  candidates: readonly Candidate[],
  policy: PlacementPolicyName,
): Batch {
  const demand = demandOf(requirement);
  const rule = POLICIES[policy];
  const heap = contenders(demand, candidates, rule);
  const choices: PlacementChoice[] = [];
  const changed = new Map<string, Candidate>();
  while (choices.length < count) {
    const best = heap.pop();
    if (!best) {
      const now = candidates.map((candidate) => changed.get(candidate.name) ?? candidate);
      return { choices, refusals: refusalsOf(demand, now) };
    }
    choices.push(choiceOf(best));
    const candidate = withOneMore(demand, best);
    changed.set(candidate.name, candidate);
    const again = scoreCandidate(demand, candidate, rule);
    if (typeof again !== 'string') heap.push(again);
  }
  return { choices, refusals: [] };
}

export function reserveFor(requirement: Requirement, candidate: Candidate): Summary {
  return reserveDemand(demandOf(requirement), candidate);
}

function contenders(
  demand: Demand,
  candidates: readonly Candidate[],
  policy: Policy,
  rejected: (reason: RejectionReason) => void = () => {},
): Heap<ScoredCandidate> {
  const scored: ScoredCandidate[] = [];
  for (const candidate of candidates) {
    const one = scoreCandidate(demand, candidate, policy);
    if (typeof one === 'string') rejected(rejectionReason(one));
    else scored.push(one);
  }
  return new Heap(scored, (a, b) => before(demand, policy, a, b));
}

function choiceOf({ candidate, score, fit }: ScoredCandidate): PlacementChoice {
  return { child: candidate.name, score, certain: fit.certain };
}

function withOneMore(demand: Demand, { candidate, fit }: ScoredCandidate): Candidate {
  const summary = reserve(candidate.summary, demand.need, (group) => fit.groups.includes(group));
  const instancesOfService = candidate.instancesOfService + 1;
  if (demand.hostPorts.length === 0) return { ...candidate, summary, instancesOfService };
  const usedHostPorts = new Set([...(candidate.usedHostPorts ?? []), ...demand.hostPorts]);
  return { ...candidate, summary, instancesOfService, usedHostPorts };
}
