/**
 * Instances with the same demand share one ranking of the candidates, which is kept between rounds
 * and only takes in what has changed.
 */
import { must } from '../base/assert.ts';
import { limits } from '../base/limits.ts';
import type { RefusalView } from '../model/views.ts';
import { type RankedChoice, Ranking } from '../placement/ranking.ts';
import type { Candidate, Demand } from '../placement/requirement.ts';
import { refusalsOf } from '../placement/scoring.ts';
import type { Candidates } from './candidates.ts';
import type { PlacementDemand } from './demands.ts';

/** The number of instances of one service on each child. Children without any are missing. */
type InstanceCounts = ReadonlyMap<string, number>;

interface CachedRanking {
  readonly ranking: Ranking;
  /** How many of the changed candidates the ranking has taken in. */
  changes: number;
  /** The counts that the ranking has taken in. */
  counts: InstanceCounts;
  usedMs: number;
}

const NO_COUNTS: InstanceCounts = new Map();

/** Copying this many candidates takes as long as scoring one. */
const FORK_ADVANTAGE = 8;

/** A ranking that was not used for this long is deleted. */
const RANKING_KEPT_MS = 30_000;

export class RankingCache {
  readonly #candidates: Candidates;
  /**
   * By demand and policy. Services with a ranking of their own are part of the key. The last used
   * ranking comes last.
   */
  readonly #rankings = new Map<string, CachedRanking>();
  /** How many candidates were scored one by one in this round, by `nameWithOwner`. */
  readonly #spent = new Map<string, number>();
  /** The reasons why no candidate can take a demand, until a candidate changes. */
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
    this.#spent.clear();
  }

  /** `alike`: the `nameWithOwner` of the service. `counts`: only if its policy needs them. */
  best(
    alike: string,
    demanded: PlacementDemand,
    counts: InstanceCounts | undefined,
    exclude: ReadonlyMap<string, string>,
  ): RankedChoice | null {
    const own = counts && this.#ownRanking(alike, demanded, counts);
    const ranking = own ?? this.#sharedRanking(demanded);
    return ranking.best({ counts: own ? undefined : counts, exclude });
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

  /** For all services with the same demand. It does not count their instances. */
  #sharedRanking({ text, demand, policy }: PlacementDemand): Ranking {
    const ranked =
      this.#rankings.get(text) ?? this.#ranked(Ranking.of(demand, policy, this.#candidates.all()));
    return this.#upToDate(text, ranked, NO_COUNTS);
  }

  /**
   * Services with equal demands share one ranking, and score the children that already run them one
   * by one. When this has cost as much as a private copy of the ranking, the service gets its own.
   */
  #ownRanking(alike: string, demanded: PlacementDemand, counts: InstanceCounts): Ranking | null {
    const key = `${demanded.text} ${alike}`;
    const kept = this.#rankings.get(key);
    const isFar =
      kept &&
      FORK_ADVANTAGE * (this.#candidates.changes.length - kept.changes) > this.#candidates.size;
    if (kept && !isFar) return this.#upToDate(key, kept, counts);
    this.#rankings.delete(key);
    const spent = (this.#spent.get(alike) ?? 0) + counts.size;
    this.#spent.set(alike, spent);
    if (FORK_ADVANTAGE * spent < this.#candidates.size) return null;
    return this.#upToDate(key, this.#ranked(this.#sharedRanking(demanded).fork()), counts);
  }

  #ranked(ranking: Ranking): CachedRanking {
    return {
      ranking,
      changes: this.#candidates.changes.length,
      counts: NO_COUNTS,
      usedMs: this.#nowMs,
    };
  }

  #upToDate(key: string, ranked: CachedRanking, counts: InstanceCounts): Ranking {
    const { changes } = this.#candidates;
    if (ranked.counts !== counts) {
      for (const name of ranked.counts.keys())
        if (!counts.has(name)) this.#bringUpToDate(ranked.ranking, name, counts);
      for (const [name, count] of counts)
        if (ranked.counts.get(name) !== count) this.#bringUpToDate(ranked.ranking, name, counts);
      ranked.counts = counts;
    }
    for (; ranked.changes < changes.length; ranked.changes += 1)
      this.#bringUpToDate(ranked.ranking, must(changes[ranked.changes], 'a change'), counts);
    ranked.usedMs = this.#nowMs;
    this.#rankings.delete(key);
    this.#rankings.set(key, ranked);
    const [oldest] = this.#rankings.keys();
    if (oldest !== undefined && this.#rankings.size > limits.placementRankings)
      this.#rankings.delete(oldest);
    return ranked.ranking;
  }

  #bringUpToDate(ranking: Ranking, child: string, counts: InstanceCounts): void {
    const candidate = this.#candidates.get(child);
    if (candidate) ranking.update(counted(candidate, counts));
    else ranking.remove(child);
  }

  whyNot(key: string, demand: Demand): readonly RefusalView[] {
    const known = this.#refusals.get(key);
    const changes = this.#candidates.changes.length;
    if (demand.exclude.size === 0 && known?.changes === changes) return known.refusals;
    const refusals = refusalsOf(demand, [...this.#candidates.all()]);
    if (demand.exclude.size > 0) return refusals;
    this.#refusals.set(key, { changes, refusals });
    const [oldest] = this.#refusals.keys();
    if (oldest !== undefined && this.#refusals.size > limits.placementRankings)
      this.#refusals.delete(oldest);
    return refusals;
  }
}

export function counted(candidate: Candidate, counts: InstanceCounts): Candidate {
  const instancesOfService = counts.get(candidate.name) ?? 0;
  return instancesOfService === 0 ? candidate : { ...candidate, instancesOfService };
}
