/**
 * Finds places for instances. Instances with the same demand share one ranking of the candidates,
 * which is kept between rounds and only takes in what has changed.
 *
 * Invariants:
 *  B2. The same facts lead to the same choice. Ties are settled by a hash of the demand, and not by
 *      what was ranked before.
 */

import { must } from '../base/assert.ts';
import { limits } from '../base/limits.ts';
import { ok, type Result, refused } from '../base/result.ts';
import { release } from '../capacity/reserve.ts';
import { mergeSummaries } from '../capacity/summaries.ts';
import { requirementOf } from '../capacity/vectors.ts';
import type { PlacementFacts } from '../model/decisions.ts';
import { NO_ROOM } from '../model/messages.ts';
import type { PlacementPolicyName, ServiceSpec } from '../model/service.ts';
import type { Summary } from '../model/summary.ts';
import type { RefusalView } from '../model/views.ts';
import { lacksRoom } from '../placement/explain.ts';
import { evaluate } from '../placement/filter.ts';
import { POLICIES } from '../placement/policies.ts';
import { Ranking } from '../placement/ranking.ts';
import { type Candidate, type Demand, needsNoMore } from '../placement/requirement.ts';
import { checkSatisfiable } from '../placement/satisfiable.ts';
import { refusalsOf } from '../placement/scoring.ts';
import { Candidates } from './candidates.ts';
import type { ChangeFeed } from './change-feed.ts';
import { DemandCache, type PlacementDemand } from './demands.ts';
import { NearPlaces, type NearRequest } from './near-places.ts';
import type { DistantChildren } from './near-uses.ts';
import type { Observations } from './observations.ts';
import { OWN_NODES, PlaceFinder, type Places } from './places.ts';
import type { Addition, InstanceRecord } from './records.ts';
import { nameWithOwner, type OrchestratorState } from './state.ts';
import { VolumePlacer } from './volume-placer.ts';

export interface PlacementRequest extends NearRequest {
  /** See places.ts. Undefined: any child. */
  readonly place?: string | undefined;
  readonly addition?: Addition | undefined;
}

export interface PlacementResult {
  readonly child: string;
  readonly facts: PlacementFacts;
}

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

export class Placer {
  readonly #state: OrchestratorState;
  readonly #observed: Observations;
  readonly #demands: DemandCache;
  readonly #candidates: Candidates;
  readonly #near: NearPlaces;
  /**
   * By demand and policy. Services with a ranking of their own are part of the key. The last used
   * ranking comes last.
   */
  readonly #rankings = new Map<string, CachedRanking>();
  /** By `nameWithOwner`, for policies that depend on the number of instances. */
  readonly #counts = new Map<string, Map<string, number>>();
  /** How many candidates were scored one by one in this round, by `nameWithOwner`. */
  readonly #spent = new Map<string, number>();
  /** The reasons why no candidate can take a demand, until a candidate changes. */
  readonly #refusals = new Map<
    string,
    { readonly changes: number; readonly refusals: readonly RefusalView[] }
  >();
  readonly #places = new PlaceFinder();
  readonly #volumes: VolumePlacer;
  #isRefreshed = false;
  #nowMs = 0;

  constructor(
    state: OrchestratorState,
    observed: Observations,
    init: { readonly policy: PlacementPolicyName },
  ) {
    this.#state = state;
    this.#volumes = new VolumePlacer(state);
    this.#observed = observed;
    this.#demands = new DemandCache(state, init.policy);
    this.#candidates = new Candidates(state, observed, this.#demands);
    this.#near = new NearPlaces(state, observed, this.#demands);
  }

  subscribeTo(feed: ChangeFeed): void {
    this.#near.subscribeTo(feed);
    feed.subscribe({
      childChanged: (name) => this.touch(name),
      childrenChanged: (nowMs) => this.touchAll(nowMs),
      observationsReset: () => this.#reset(),
    });
  }

  #reset(): void {
    this.#candidates.reset();
    this.#rankings.clear();
    this.#refusals.clear();
    this.beginRound(0);
  }

  /** The child may have changed. */
  touch(child: string): void {
    this.#candidates.touch(child);
  }

  /** Any child may have changed. */
  touchAll(nowMs: number): void {
    this.#candidates.touchAll(nowMs);
  }

  timePassed(nowMs: number): void {
    this.#candidates.timePassed(nowMs);
    for (const [key, { usedMs }] of this.#rankings)
      if (Math.abs(nowMs - usedMs) > RANKING_KEPT_MS) this.#rankings.delete(key);
  }

  beginRound(nowMs: number): void {
    this.#nowMs = nowMs;
    this.#isRefreshed = false;
    this.#counts.clear();
    this.#spent.clear();
    this.#volumes.beginRound();
    this.#near.beginRound(nowMs);
  }

  /** Adds the services that get their places together with one of these. */
  addPartners(services: Set<string>): void {
    this.#near.addPartners(services);
  }

  /**
   * Finds a child for the instance, or the reasons why there is none. Each placement of a round
   * takes into account those before it.
   */
  findPlace(
    spec: ServiceSpec,
    request: PlacementRequest,
  ): Result<PlacementResult, readonly RefusalView[]> {
    this.#refresh();
    const near = this.#near.find(spec, request, this.#candidates.all());
    if (!near.ok) return near;
    const { child: place = request.place, distant, distantFromUsers } = near.value;
    const exclude = this.#excludedFor(request, distant);
    const demanded = this.#demands.of(spec, request);
    if (spec.volumes.length > 0) {
      const asked = { ...request, exclude, nearPlace: place };
      return this.#volumes.find(spec, asked, this.#candidates.all(), (...among) =>
        this.#findOnce(demanded, ...among),
      );
    }
    if (distantFromUsers && distantFromUsers.size > 0) {
      const found = this.#findOnce(demanded, request, new Map([...distantFromUsers, ...exclude]));
      if (found.ok || near.value.waitsForRoom) return found;
    }
    if (place !== undefined || request.addition?.near)
      return this.#findOnce(demanded, { ...request, place }, exclude);
    const counts = POLICIES[demanded.policy].countsInstances
      ? this.#countsOf(request.service)
      : undefined;
    const own = counts && this.#ownRanking(request.service, demanded, counts);
    const found = (own ?? this.#sharedRanking(demanded)).best({
      counts: own ? undefined : counts,
      exclude,
    });
    if (!found) return refused(this.#whyNot(demanded.text, { ...demanded.demand, exclude }));
    this.#candidates.give(found.child, { instance: request.instance, demanded }, found.left);
    counts?.set(found.child, (counts.get(found.child) ?? 0) + 1);
    return ok({ child: found.child, facts: found.facts });
  }

  /** For a demand that no other instance has. `among`: only these children. Empty: all. */
  #findOnce(
    demanded: PlacementDemand,
    { instance, place }: PlacementRequest,
    exclude: ReadonlyMap<string, string>,
    among: readonly string[] = [],
  ): Result<PlacementResult, readonly RefusalView[]> {
    const { demand, policy } = demanded;
    const candidates = [...this.#candidates.all()].filter(
      ({ kind, name }) =>
        (place === undefined || (place === OWN_NODES ? kind === 'node' : name === place)) &&
        (among.length === 0 || among.includes(name)),
    );
    const found = Ranking.of(demand, policy, candidates).best({ exclude });
    if (!found) return refused(refusalsOf({ ...demand, exclude }, candidates));
    this.#candidates.give(found.child, { instance, demanded }, found.left);
    return ok({ child: found.child, facts: found.facts });
  }

  placesOf(spec: ServiceSpec): Places {
    this.#refresh();
    const { children } = this.#state;
    return this.#places.placesOf(spec, this.#demands.of(spec), children.values(), (child) =>
      this.#candidates.get(child),
    );
  }

  /**
   * Whether the successor would fit on the child of `old` if `old` were stopped. A node is only
   * assigned what fits its report. If it has refused the successor, stopping `old` would not help.
   * A cluster does not say on which node `old` runs, so there the successor must not need more.
   */
  fitsInPlaceOf(successor: InstanceRecord, old: InstanceRecord): boolean {
    const candidate = old.child === null ? undefined : this.#candidates.get(old.child);
    if (!candidate || !this.#near.isNear(successor.service, candidate)) return false;
    const refusal = this.#observed
      .refusalsOf(successor.id, this.#nowMs)
      .find(({ child }) => child === old.child);
    if (refusal && (candidate.kind === 'node' || !refusal.reason.startsWith(NO_ROOM))) return false;
    const spec = this.#state.specOf(successor);
    const oldSpec = this.#state.specOf(old);
    const { demand } = this.#demands.of(spec);
    if (candidate.kind === 'cluster')
      return needsNoMore(spec, oldSpec) && (refusal !== undefined || lacksRoom(demand, candidate));
    const { hostPorts } = this.#demands.of(oldSpec).demand;
    const usedHostPorts = new Set(
      [...(candidate.usedHostPorts ?? [])].filter((port) => !hostPorts.includes(port)),
    );
    const summary = release(candidate.summary, requirementOf(oldSpec));
    return typeof evaluate(demand, { ...candidate, usedHostPorts, summary }) !== 'string';
  }

  /** Whether any child could run the service with nothing else on it. If not, the reasons. */
  checkSatisfiable(spec: ServiceSpec, nowMs: number): Result<null, readonly RefusalView[]> {
    this.beginRound(nowMs);
    this.#refresh();
    return checkSatisfiable(this.#demands.requirementOf(spec), [...this.#candidates.all()]);
  }

  /** The merged summary of all children that accept work, for the parent. */
  summary(nowMs: number): Summary {
    this.beginRound(nowMs);
    this.#refresh();
    const able = [...this.#candidates.all()].filter(
      ({ connected, cordoned }) => connected && !cordoned,
    );
    return mergeSummaries(able.map(({ summary }) => summary));
  }

  /** B1, for simulation and tests. */
  assertFresh(): void {
    this.#candidates.assertFresh();
  }

  #refresh(): void {
    if (this.#isRefreshed) return;
    this.#isRefreshed = true;
    this.#candidates.refresh();
    this.#forgetOldChanges();
  }

  #excludedFor(
    { instance, avoid }: PlacementRequest,
    distant: DistantChildren,
  ): ReadonlyMap<string, string> {
    const refusals = this.#observed.refusalsOf(instance, this.#nowMs);
    if (refusals.length === 0 && avoid === null) return distant;
    const exclude = new Map(distant);
    for (const { child, reason } of refusals) exclude.set(child, `refused it: ${reason}`);
    if (avoid !== null) exclude.set(avoid, 'is the place that it leaves');
    return exclude;
  }

  /**
   * Deletes rankings that would have to score most candidates again. A new ranking costs no more.
   */
  #forgetOldChanges(): void {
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
  #ownRanking(
    serviceKey: string,
    demanded: PlacementDemand,
    counts: InstanceCounts,
  ): Ranking | null {
    const alike = this.#alike(serviceKey);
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

  #whyNot(key: string, demand: Demand): readonly RefusalView[] {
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

  #alike(serviceKey: string): string {
    const service = this.#state.services.get(serviceKey);
    return service ? nameWithOwner(service) : '';
  }

  #countsOf(serviceKey: string): Map<string, number> {
    const alike = this.#alike(serviceKey);
    const ready = this.#counts.get(alike);
    if (ready) return ready;
    const counts = new Map<string, number>();
    for (const instance of this.#state.instancesAlike(serviceKey)) {
      if (instance.leaving === null && instance.child !== null)
        counts.set(instance.child, (counts.get(instance.child) ?? 0) + 1);
    }
    this.#counts.set(alike, counts);
    return counts;
  }
}

function counted(candidate: Candidate, counts: InstanceCounts): Candidate {
  const instancesOfService = counts.get(candidate.name) ?? 0;
  return instancesOfService === 0 ? candidate : { ...candidate, instancesOfService };
}
