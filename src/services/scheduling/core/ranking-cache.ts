/**
 * Instances with the same demand share one ranking of the candidates, which is cached between
 * rounds and updated incrementally. With the policy `spread`, the ranking reflects the instances of
 * the service that used it last. For the next service, only the children of those two services are
 * rescored.
 */

import { must } from '../../../core/base/assert.ts';
import { remember } from '../../../core/base/collections/remember.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { RefusalView } from '../../../core/model/views/views.ts';
import { type RankedChoice, Ranking } from '../../../core/placement/ranking.ts';
import type { Candidate, Demand } from '../../../core/placement/requirement.ts';
import { refusalsOf } from '../../../core/placement/scoring.ts';
import type { Candidates } from './candidates.ts';
import type { PlacementDemand } from './demands.ts';

/** The number of instances of one service on each child. Children without any are missing. */
type InstanceCounts = ReadonlyMap<string, number>;

interface CachedRanking {
  readonly ranking: Ranking;
  /** How many of the candidate changes the ranking has processed. */
  changes: number;
  /** The instance counts that the ranking reflects. */
  counts: InstanceCounts;
  /**
   * Children that the ranking must process before the changes. A new ranking starts with all of
   * them.
   */
  readonly outdated: string[];
  usedMs: number;
}

const NO_COUNTS: InstanceCounts = new Map();

/** A ranking that was not used for this long is deleted. */
const RANKING_KEPT_MS = 30_000;

export class RankingCache {
  readonly #candidates: Candidates;
  /** By demand and policy. The last used ranking comes last. */
  readonly #rankings = new Map<string, CachedRanking>();
  /** The reasons why no candidate can satisfy a demand, cached until a candidate changes. */
  readonly #refusals = new Map<
    string,
    { readonly changes: number; readonly refusals: readonly RefusalView[] }
  >();
  #nowMs = 0;

  constructor(candidates: Candidates) {
    this.#candidates = candidates;
  }

  reset(): void {
    this.#rankings.clear();
    this.#refusals.clear();
  }

  timePassed(nowMs: number): void {
    for (const [key, { usedMs }] of this.#rankings)
      if (Math.abs(nowMs - usedMs) > RANKING_KEPT_MS) this.#rankings.delete(key);
  }

  beginRound(nowMs: number): void {
    this.#nowMs = nowMs;
  }

  /**
   * The ranking for the service with these counts. Returns null if more than `limit` candidates
   * needed processing, in which case the next call continues.
   */
  rankingFor(demanded: PlacementDemand, limit: number, counts = NO_COUNTS): Ranking | null {
    const ranked = this.#use(demanded);
    const { changes } = this.#candidates;
    const { outdated, ranking } = ranked;
    if (ranked.counts !== counts) {
      for (const name of ranked.counts.keys()) if (!counts.has(name)) outdated.push(name);
      for (const [name, count] of counts)
        if (ranked.counts.get(name) !== count) outdated.push(name);
      ranked.counts = counts;
    }
    const behind = outdated.length + changes.length - ranked.changes;
    for (let left = Math.min(behind, limit); left > 0; left -= 1) {
      const child = outdated.pop() ?? must(changes[ranked.changes++], 'a change');
      const candidate = this.#candidates.get(child);
      if (candidate) ranking.update(counted(candidate, counts));
      else ranking.remove(child);
    }
    return behind > limit ? null : ranking;
  }

  /**
   * Deletes rankings that would have to score most candidates again. A new ranking costs no more.
   */
  forgetOldChanges(): void {
    const { length } = this.#candidates.changes;
    if (length <= this.#candidates.size) return;
    for (const [key, { changes }] of this.#rankings)
      if (changes < length) this.#rankings.delete(key);
    for (const ranked of this.#rankings.values()) ranked.changes = 0;
    this.#refusals.clear();
    this.#candidates.forgetChanges();
  }

  #use({ text, demand, policy }: PlacementDemand): CachedRanking {
    const ranked = this.#rankings.get(text) ?? {
      ranking: Ranking.of(demand, policy, []),
      changes: this.#candidates.changes.length,
      counts: NO_COUNTS,
      outdated: this.#candidates.names(),
      usedMs: 0,
    };
    ranked.usedMs = this.#nowMs;
    remember(this.#rankings, text, ranked, limits.placementRankings);
    return ranked;
  }

  whyNot(key: string, demand: Demand): readonly RefusalView[] {
    const known = this.#refusals.get(key);
    const changes = this.#candidates.changes.length;
    if (demand.exclude.size === 0 && known?.changes === changes) return known.refusals;
    const refusals = refusalsOf(demand, [...this.#candidates.all()]);
    if (demand.exclude.size > 0) return refusals;
    remember(this.#refusals, key, { changes, refusals }, limits.placementRankings);
    return refusals;
  }
}

export function counted(candidate: Candidate, counts: InstanceCounts): Candidate {
  const instancesOfService = counts.get(candidate.name) ?? 0;
  return instancesOfService === 0 ? candidate : { ...candidate, instancesOfService };
}

/** Ranks the candidates once, without the cache. */
export function chooseByPolicy(
  { demand, policy }: PlacementDemand,
  candidates: readonly Candidate[],
  exclude: ReadonlyMap<string, string>,
): Result<RankedChoice, readonly RefusalView[]> {
  const found = Ranking.of(demand, policy, candidates).best(exclude);
  return found ? ok(found) : refused(refusalsOf({ ...demand, exclude }, candidates));
}
