/**
 * Scores one candidate for one demand. `Ranking` keeps the scores and chooses. The same facts
 * always lead to the same choice.
 *
 * Invariants (`testing/place.ts` is the specification):
 *  - scoring/passes-filter: A chosen candidate has passed the filter, after all earlier placements
 *    of the round.
 *  - scoring/certain-fit-first: A candidate that certainly fits comes before one that may refuse,
 *    whatever their scores.
 *  - scoring/order-independent: The order of the candidates does not matter.
 *  - scoring/batch-equals-sequence: Placing n instances at once chooses as placing one instance n
 *    times.
 */
import { assert, must } from '../base/assert.ts';
import type { HeapItem } from '../base/collections/heap.ts';
import { textHash } from '../base/text-hash.ts';
import { compareText } from '../capacity/groups.ts';
import { reserve } from '../capacity/reserve.ts';
import type { Summary } from '../model/messages/summary.ts';
import type { CandidateFacts } from '../model/views/decisions.ts';
import type { PlacementRefusalKind } from './constraints.ts';
import { candidateFacts } from './decision-facts.ts';
import { explain, type PlacementRefusal } from './explain.ts';
import { evaluate, type Fit } from './filter.ts';
import type { Policy } from './policies.ts';
import type { Candidate, Demand } from './requirement.ts';

/**
 * Returns the candidate's summary with the demand subtracted, to account for an assigned instance
 * that the child has not reported yet. Works even for a child that would not be chosen now.
 */
export function reserveDemand(demand: Demand, candidate: Candidate): Summary {
  const open: Candidate = {
    ...candidate,
    connected: true,
    cordoned: false,
    dedication: undefined,
    usedHostPorts: undefined,
  };
  const fit = evaluate({ ...demand, exclude: new Map() }, open);
  return reserve(
    candidate.summary,
    demand.need,
    (group) => typeof fit === 'string' || fit.groups.includes(group),
  );
}

/** The reason why each candidate was rejected, given that none of them fits. */
export function refusalsOf(demand: Demand, candidates: readonly Candidate[]): PlacementRefusal[] {
  return candidates.map((candidate) =>
    must(explain(demand, candidate), `why ${candidate.name} was refused`),
  );
}

/** A candidate that has passed the filter, with its score. */
export interface ScoredCandidate extends HeapItem {
  readonly candidate: Candidate;
  readonly fit: Fit;
  readonly score: number;
  /** A hash of `Demand.tieBreaker` and the name. -1 until there is a tie. */
  tieHash: number;
  /**
   * The facts for decision records. Null until a record needs them. Later records use the same
   * object.
   */
  seen: CandidateFacts | null;
}

/** The score of the candidate, or the first constraint that it does not meet. */
export function scoreCandidate(
  demand: Demand,
  candidate: Candidate,
  policy: Policy,
): ScoredCandidate | PlacementRefusalKind {
  const fit = evaluate(demand, candidate);
  if (typeof fit === 'string') return fit;
  const { summary, instancesOfService } = candidate;
  const score = policy.score(demand, { summary, groups: fit.groups, instancesOfService });
  assert(Number.isFinite(score), 'a score is a number');
  return { candidate, fit, score, tieHash: -1, seen: null, at: -1 };
}

export function before(
  demand: Demand,
  policy: Policy,
  a: ScoredCandidate,
  b: ScoredCandidate,
): boolean {
  if (a.fit.certain !== b.fit.certain) return a.fit.certain;
  if (a.score !== b.score) return a.score > b.score;
  if (policy.ties === 'hash') {
    const hashA = tieHash(demand, a);
    const hashB = tieHash(demand, b);
    if (hashA !== hashB) return hashA < hashB;
  }
  return compareText(a.candidate.name, b.candidate.name) < 0;
}

function tieHash(demand: Demand, scored: ScoredCandidate): number {
  if (scored.tieHash < 0)
    scored.tieHash = textHash([demand.tieBreaker, '/', scored.candidate.name]);
  return scored.tieHash;
}

export function seenOf(demand: Demand, scored: ScoredCandidate): CandidateFacts {
  scored.seen ??= candidateFacts(demand, scored.candidate, scored.score);
  return scored.seen;
}
