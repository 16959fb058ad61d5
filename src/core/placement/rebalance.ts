/**
 * Plans the moves of `tendril rebalance` (ADR 0035). The planner takes one instance after another
 * off its child, and puts it on a different child if placement prefers that one, until no instance
 * moves.
 *
 * Measured load is ignored, because it changes with each move, so planning would never converge.
 * Packing policies move nothing, because they would chase the instances of spreading policies.
 *
 * Invariants:
 *  - rebalance/moves-fit: After all moves, each moved instance meets its constraints, and no child
 *    is overbooked.
 *  - rebalance/bounded-moves: A plan has at most `maxMoves` moves, and moves an instance at most
 *    once.
 *  - rebalance/stable-result: After a plan that ends `balanced`, a second plan is empty. With a
 *    policy module, this holds if its scores do not depend on loads or on other instances.
 *  - rebalance/respect-exclusions: No instance moves to a child that the policy module excludes.
 */
import { must } from '../base/assert.ts';
import { limits } from '../base/limits/limits.ts';
import { compareText } from '../capacity/groups.ts';
import { freeFraction } from '../capacity/load.ts';
import { release } from '../capacity/reserve.ts';
import { add } from '../capacity/vectors.ts';
import type { SummaryGroup } from '../model/messages/summary.ts';
import type { PolicyQuery, PolicyScores, PolicyService } from '../model/policy-module.ts';
import type { PlacementPolicyName } from '../model/spec/service.ts';
import type { RebalanceMove, RebalancePlan } from '../model/views/rebalance.ts';
import { evaluate } from './filter.ts';
import { POLICIES } from './policies.ts';
import { buildPolicyQuery } from './policy-query.ts';
import type { Candidate, Demand } from './requirement.ts';
import { reserveDemand } from './scoring.ts';

/** Instances of one service with the same demand. It does not matter which of them moves. */
export interface MovableInstances {
  readonly service: PolicyService;
  readonly demand: Demand;
  readonly policy: PlacementPolicyName;
  readonly instances: readonly { readonly id: string; readonly child: string }[];
}

export interface RebalanceInput {
  readonly candidates: readonly Candidate[];
  readonly movable: readonly MovableInstances[];
  readonly maxMoves: number;
  readonly hasModule: boolean;
}

/** Yields queries for the policy module, and resumes with its scores. */
type Asking<T> = Generator<PolicyQuery, T, PolicyScores>;

/** Smaller score differences are rounding errors. */
const LEAST_GAIN = 1e-9;

/**
 * Tracks how the instances of one `MovableInstances` are spread over the children during planning.
 */
interface Distribution extends MovableInstances {
  readonly before: ReadonlyMap<string, number>;
  readonly counts: Map<string, number>;
  /** For each child, the reason why an instance last left it. */
  readonly reasons: Map<string, string>;
}

/** One or more instances on a child. */
interface Stay {
  readonly distribution: Distribution;
  readonly child: string;
}

interface Contender {
  readonly candidate: Candidate;
  /** The score under the service's policy. */
  readonly score: number;
}

interface BetterPlace {
  readonly child: string;
  readonly reason: string;
}

export function planRebalance(input: RebalanceInput): Asking<Omit<RebalancePlan, 'skipped'>> {
  return new Rebalancer(input).plan();
}

class Rebalancer {
  readonly #input: RebalanceInput;
  readonly #candidates: Map<string, Candidate>;
  readonly #distributions: readonly Distribution[];
  #moves = 0;
  #comparisons = 0;

  constructor(input: RebalanceInput) {
    this.#input = input;
    const sorted = input.candidates.toSorted((a, b) => compareText(a.name, b.name));
    this.#candidates = new Map(sorted.map((candidate) => [candidate.name, candidate]));
    this.#distributions = input.movable.map((movable) => {
      const counts = new Map<string, number>();
      for (const { child } of movable.instances) counts.set(child, (counts.get(child) ?? 0) + 1);
      return { ...movable, before: new Map(counts), counts, reasons: new Map() };
    });
  }

  *plan(): Asking<Omit<RebalancePlan, 'skipped'>> {
    const end = yield* this.#search();
    return { moves: this.#distributions.flatMap((one) => this.#movesOf(one)), end };
  }

  /**
   * rebalance/stable-result: the search ends `balanced` only after a pass over all instances
   * without a move.
   */
  *#search(): Asking<RebalancePlan['end']> {
    for (let hasMoved = true; hasMoved;) {
      hasMoved = false;
      const open = this.#mostCrowdedLast(this.#stays());
      for (let stay = open.pop(); stay; stay = open.pop()) {
        this.#comparisons += this.#candidates.size;
        if (this.#comparisons > limits.rebalanceComparisons) return 'effort';
        const better = yield* this.#findBetterPlace(stay);
        if (!better) continue;
        if (!this.#move(stay, better)) return 'budget';
        hasMoved = true;
        if (countOf(stay) > 0) open.push(stay);
        this.#mostCrowdedLast(open);
      }
    }
    return 'balanced';
  }

  /**
   * Lists where the movable instances currently run. Cordoned and disconnected children are
   * skipped, so their instances stay put.
   */
  #stays(): Stay[] {
    return this.#distributions.flatMap((distribution) =>
      [...distribution.counts].flatMap(([child, count]) => {
        const candidate = this.#candidates.get(child);
        return count > 0 && candidate?.connected && !candidate.cordoned
          ? { distribution, child }
          : [];
      }),
    );
  }

  /** Sorts by how crowded each child is, so that a small budget is spent where it helps most. */
  #mostCrowdedLast(stays: Stay[]): Stay[] {
    this.#comparisons += stays.length;
    const freeOf = ({ child }: Stay) => freeFraction(this.#candidate(child).summary);
    return stays.sort((a, b) => countOf(a) - countOf(b) || freeOf(b) - freeOf(a));
  }

  *#findBetterPlace({ child, distribution }: Stay): Asking<BetterPlace | null> {
    const { counts, demand, service } = distribution;
    const left = withoutInstance(this.#candidate(child), demand);
    const present = contenderOf(
      distribution,
      left,
      left.summary.groups,
      (counts.get(child) ?? 1) - 1,
    );
    const others = [...this.#candidates.values()].flatMap((candidate) => {
      const fit = evaluate(demand, candidate);
      if (candidate.name === child || typeof fit === 'string' || !fit.certain) return [];
      return contenderOf(distribution, candidate, fit.groups, counts.get(candidate.name) ?? 0);
    });
    if (others.length === 0) return null;
    const all = [present, ...others].map(({ candidate }) => candidate);
    const scores = this.#input.hasModule ? yield buildPolicyQuery(service, all) : null;
    const rankOf = ({ candidate }: Contender): number => {
      const score = scores ? scores.get(candidate.name) : 0;
      if (score === undefined) return Number.NEGATIVE_INFINITY;
      return service.policy === null ? score : 0;
    };
    const isBetter = (one: Contender, other: Contender): boolean =>
      rankOf(one) === rankOf(other)
        ? one.score > other.score + LEAST_GAIN
        : rankOf(one) > rankOf(other);
    let best = present;
    // Enforces rebalance/respect-exclusions.
    for (const other of others)
      if (Number.isFinite(rankOf(other)) && isBetter(other, best)) best = other;
    if (best === present) return null;
    const { name } = best.candidate;
    if (!Number.isFinite(rankOf(present)))
      return { child: name, reason: `the policy module excludes ${child}` };
    if (rankOf(best) > rankOf(present))
      return { child: name, reason: 'better by the policy module' };
    return { child: name, reason: `better by policy ${distribution.policy}` };
  }

  /**
   * Moves one instance, or returns false if that would exceed the budget (rebalance/bounded-moves).
   */
  #move({ child: from, distribution }: Stay, { child: to, reason }: BetterPlace): boolean {
    const { before, counts, demand, reasons } = distribution;
    const changeAt = (child: string) => (counts.get(child) ?? 0) - (before.get(child) ?? 0);
    // Moving the same instance again costs no further move, and moving it back cancels its move.
    const cost = Number(changeAt(from) <= 0) - Number(changeAt(to) < 0);
    if (this.#moves + cost > this.#input.maxMoves) return false;
    this.#moves += cost;
    counts.set(from, (counts.get(from) ?? 0) - 1);
    counts.set(to, (counts.get(to) ?? 0) + 1);
    reasons.set(from, reason);
    this.#candidates.set(from, withoutInstance(this.#candidate(from), demand));
    this.#candidates.set(to, withInstance(this.#candidate(to), demand));
    return true;
  }

  /** The moves from the children that have fewer instances than before to those that have more. */
  #movesOf({ before, counts, instances, reasons, service }: Distribution): RebalanceMove[] {
    const targets = [...counts].flatMap(([child, count]) =>
      Array.from({ length: Math.max(0, count - (before.get(child) ?? 0)) }, () => child),
    );
    const staying = new Map(counts);
    return instances.flatMap(({ id, child: from }) => {
      const room = staying.get(from) ?? 0;
      staying.set(from, room - 1);
      if (room > 0) return [];
      const { kind, name: to } = this.#candidate(must(targets.shift(), 'a target'));
      const reason = must(reasons.get(from), 'a reason');
      return { instance: id, service: service.name, from, to, kind, reason };
    });
  }

  #candidate(child: string): Candidate {
    return must(this.#candidates.get(child), `candidate ${child}`);
  }
}

function countOf({ child, distribution }: Stay): number {
  return distribution.counts.get(child) ?? 0;
}

function contenderOf(
  { demand, policy }: Distribution,
  candidate: Candidate,
  groups: readonly SummaryGroup[],
  instancesOfService: number,
): Contender {
  const { packs, score } = POLICIES[policy];
  const summary = { ...candidate.summary, load: 0 };
  return {
    candidate: { ...candidate, instancesOfService },
    score: packs ? 0 : score(demand, { summary, groups, instancesOfService }),
  };
}

function withInstance(candidate: Candidate, demand: Demand): Candidate {
  const usedHostPorts = new Set([...(candidate.usedHostPorts ?? []), ...demand.hostPorts]);
  return { ...candidate, summary: reserveDemand(demand, candidate), usedHostPorts };
}

/**
 * Returns the candidate as it would be with one instance removed. For a cluster only the total of
 * free resources grows, because it is unknown on which node the capacity is freed.
 */
function withoutInstance(candidate: Candidate, { hostPorts, need }: Demand): Candidate {
  const { kind, summary, usedHostPorts = [] } = candidate;
  return {
    ...candidate,
    summary:
      kind === 'node' ? release(summary, need) : { ...summary, free: add(summary.free, need) },
    usedHostPorts: new Set([...usedHostPorts].filter((port) => !hostPorts.includes(port))),
  };
}
