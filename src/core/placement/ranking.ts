/**
 * All candidates in the order in which a demand chooses them. A ranking is kept between placements,
 * and scores a candidate again only when the candidate has changed.
 *
 * Invariants (`place` in testing/place.ts is the specification):
 *  - ranking/same-choice: The best candidate is the one that `place` chooses for the same demand
 *    and candidates.
 *  - ranking/same-facts: The decision facts are those of `place`: the same best candidates, and the
 *    same counts of the others.
 *  - ranking/each-candidate-once: The heap contains each candidate that fits once.
 */
import { Heap } from '../base/collections/heap.ts';
import { limits } from '../base/limits/limits.ts';
import { reserve } from '../capacity/reserve.ts';
import type { Summary } from '../model/messages/summary.ts';
import type { PlacementPolicyName } from '../model/spec/service.ts';
import type { PlacementFacts, RejectionReason } from '../model/views/decisions.ts';
import { rejectionReason } from './decision-facts.ts';
import { POLICIES } from './policies.ts';
import type { Candidate, Demand } from './requirement.ts';
import { before, type ScoredCandidate, scoreCandidate, seenOf } from './scoring.ts';

const NO_EXCLUSIONS: ReadonlyMap<string, string> = new Map();

export interface RankedChoice {
  readonly child: string;
  readonly facts: PlacementFacts;
  /** The summary of the child after this placement. */
  readonly left: Summary;
}

export class Ranking {
  readonly #demand: Demand;
  readonly #policy: PlacementPolicyName;
  /** All candidates, each with its score or with the reason why it does not fit. */
  readonly #entries: Map<string, ScoredCandidate | RejectionReason>;
  readonly #rejected: Partial<Record<RejectionReason, number>> = {};
  readonly #heap: Heap<ScoredCandidate>;

  /**
   * Ranks the candidates for a demand. `demand` must not exclude any child, because exclusions are
   * passed with each lookup.
   */
  static of(demand: Demand, policy: PlacementPolicyName, candidates: Iterable<Candidate>): Ranking {
    const entries = new Map<string, ScoredCandidate | RejectionReason>();
    for (const candidate of candidates)
      entries.set(candidate.name, judge(demand, policy, candidate));
    return new Ranking(demand, policy, entries);
  }

  /** The ranking takes ownership of `entries` and modifies it. */
  private constructor(
    demand: Demand,
    policy: PlacementPolicyName,
    entries: Map<string, ScoredCandidate | RejectionReason>,
  ) {
    this.#demand = demand;
    this.#policy = policy;
    this.#entries = entries;
    const scored: ScoredCandidate[] = [];
    for (const entry of entries.values())
      if (typeof entry === 'string') this.#countRejected(entry, 1);
      else scored.push(entry);
    this.#heap = new Heap(scored, (a, b) => before(demand, POLICIES[policy], a, b));
  }

  /** Scores a new or changed candidate. */
  update(candidate: Candidate): void {
    const { name } = candidate;
    const known = this.#entries.get(name);
    const entry = judge(this.#demand, this.#policy, candidate);
    this.#entries.set(name, entry);
    if (typeof known === 'string') this.#countRejected(known, -1);
    if (typeof entry === 'string') this.#countRejected(entry, 1);
    const [was, is] = [scoredOf(known), scoredOf(entry)];
    if (was && is) this.#heap.replace(was, is);
    else if (was) this.#heap.remove(was);
    else if (is) this.#heap.push(is);
  }

  remove(name: string): void {
    const entry = this.#entries.get(name);
    if (entry === undefined) return;
    this.#entries.delete(name);
    if (typeof entry === 'string') this.#countRejected(entry, -1);
    else this.#heap.remove(entry);
  }

  /** The best candidate, or null if none fits. For `exclude`, see `Requirement.exclude`. */
  best(exclude = NO_EXCLUSIONS): RankedChoice | null {
    return this.choiceOf(this.#top(exclude), exclude);
  }

  /** All candidates that fit, the best first. */
  fitting(exclude: ReadonlyMap<string, string>): ScoredCandidate[] {
    return [...this.#heap.inOrder()].filter(({ candidate }) => !exclude.has(candidate.name));
  }

  /** Chooses the first of these fitting candidates. The decision facts list all of them. */
  choiceOf(
    listed: readonly ScoredCandidate[],
    exclude: ReadonlyMap<string, string>,
  ): RankedChoice | null {
    const [first] = listed;
    if (!first) return null;
    const rejected = this.#rejectedBut(exclude);
    const facts: PlacementFacts = {
      policy: this.#policy,
      candidates: listed.map((scored) => seenOf(this.#demand, scored)),
      others: this.#heap.size - this.#fittingOf(exclude) - listed.length,
      rejected,
    };
    const { candidate, fit } = first;
    const left = reserve(candidate.summary, this.#demand.need, (group) =>
      fit.groups.includes(group),
    );
    return { child: candidate.name, facts, left };
  }

  #top(exclude: ReadonlyMap<string, string>): ScoredCandidate[] {
    const found: ScoredCandidate[] = [];
    for (const item of this.#heap.inOrder()) {
      if (exclude.has(item.candidate.name)) continue;
      found.push(item);
      if (found.length === limits.decisionCandidates) break;
    }
    return found;
  }

  #fittingOf(names: ReadonlyMap<string, string>): number {
    let count = 0;
    for (const name of names.keys()) {
      const entry = this.#entries.get(name);
      if (entry !== undefined && typeof entry !== 'string') count += 1;
    }
    return count;
  }

  /**
   * Counts the rejected candidates by reason. An excluded candidate is counted as excluded even if
   * it fails other constraints, unless it is disconnected or cordoned.
   */
  #rejectedBut(exclude: ReadonlyMap<string, string>): Partial<Record<RejectionReason, number>> {
    const counts = { ...this.#rejected };
    for (const name of exclude.keys()) {
      const entry = this.#entries.get(name);
      if (entry === undefined || entry === 'not_connected' || entry === 'cordoned') continue;
      if (typeof entry === 'string') counts[entry] = (counts[entry] ?? 0) - 1;
      counts.excluded = (counts.excluded ?? 0) + 1;
    }
    return Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));
  }

  #countRejected(reason: RejectionReason, change: 1 | -1): void {
    this.#rejected[reason] = (this.#rejected[reason] ?? 0) + change;
  }
}

function judge(
  demand: Demand,
  policy: PlacementPolicyName,
  candidate: Candidate,
): ScoredCandidate | RejectionReason {
  const scored = scoreCandidate(demand, candidate, POLICIES[policy]);
  return typeof scored === 'string' ? rejectionReason(scored) : scored;
}

function scoredOf(entry: ScoredCandidate | RejectionReason | undefined): ScoredCandidate | null {
  return entry === undefined || typeof entry === 'string' ? null : entry;
}
