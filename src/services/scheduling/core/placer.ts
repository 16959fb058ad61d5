/**
 * Finds places for instances.
 *
 * Invariants:
 *  - placer/deterministic-choice: The same facts lead to the same choice. Ties are settled by a
 *    hash of the demand, and not by what was ranked before.
 */

import { must } from '../../../core/base/assert.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { hasFullDisk } from '../../../core/model/conditions.ts';
import { NO_CAPACITY } from '../../../core/model/messages/messages.ts';
import { OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { PlacementPolicyName, ServiceSpec } from '../../../core/model/spec/service.ts';
import type { PlacementFacts } from '../../../core/model/views/decisions.ts';
import type { RefusalView } from '../../../core/model/views/views.ts';
import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import type { ChangeFeed } from '../../../core/orchestrator/state/change-feed.ts';
import type {
  Addition,
  InstanceRecord,
  ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { StepBudget } from '../../../core/orchestrator/step-budget.ts';
import { admits } from '../../../core/placement/dedication.ts';
import { isLackOfCapacity, suitsAvailableNode } from '../../../core/placement/explain.ts';
import { POLICIES } from '../../../core/placement/policies.ts';
import { type RankedChoice, Ranking } from '../../../core/placement/ranking.ts';
import type { Candidate } from '../../../core/placement/requirement.ts';
import { checkSatisfiable } from '../../../core/placement/satisfiable.ts';
import { reserveDemand } from '../../../core/placement/scoring.ts';
import { excludeClosedChildren } from '../../../data/core/closed-children.ts';
import { findVolumeConflict } from '../../../data/core/volume-conflict.ts';
import { VolumePlacer } from '../../../data/core/volume-placer.ts';
import { ApplicationHomes } from '../../applications/core/homes.ts';
import { findReplacedChildren } from '../../applications/core/members.ts';
import { vacate } from '../../applications/core/switch-capacity.ts';
import { isReturning } from '../../conditions/core/excuses.ts';
import { findImpaired } from '../../conditions/core/steering.ts';
import {
  type NearPlace,
  NearPlaces,
  type NearRequest,
} from '../../connections/core/near-places.ts';
import type { DistantChildren } from '../../connections/core/near-uses.ts';
import { Preemptor, type UrgentInstance } from '../../preemption/core/preemptor.ts';
import { placementHintsOf } from '../../reconcile/core/assignments.ts';
import { PlaceFinder, type Places } from '../../reconcile/core/places.ts';
import { RollbackCapacity } from '../../rollouts/core/rollback-capacity.ts';
import { isOnTrial } from '../../rollouts/core/versions.ts';
import { addOccupiedClusters } from '../../self-organising/core/spare-nodes.ts';
import {
  excludeLackingChildren,
  pathOfChild,
  specForPlacement,
} from '../../values/core/child-specs.ts';
import { excludeOmittingChildren } from '../../waves/core/orders.ts';
import { AssignmentSizes } from './assignment-sizes.ts';
import { Candidates } from './candidates.ts';
import { DemandCache, type PlacementDemand, waiveDisk } from './demands.ts';
import { EXCLUDED_BY_MODULE, type ModulePlacer } from './module-placer.ts';
import { chooseByPolicy, counted, RankingCache } from './ranking-cache.ts';

/**
 * After this many steps, a single step does all the remaining work. Otherwise a service with more
 * demands than there are cached rankings would never be ready.
 */
const PREPARING_STEPS_MAX = 64;

const NO_CHILDREN: DistantChildren = new Map();

export interface PlacementRequest extends NearRequest {
  /** The place that the instance is bound to (see places.ts), or undefined if any child will do. */
  readonly place?: string | undefined;
  readonly addition?: Addition | undefined;
  /** The service can do without the instance, so a faulty child is not worth an attempt. */
  readonly isOptional?: true;
}

export interface PlacementResult {
  readonly child: string;
  readonly facts: PlacementFacts;
  /** The instances on the child that have to stop before the instance fits. */
  readonly displaces?: readonly string[] | undefined;
}

type FindAmong = Parameters<VolumePlacer['find']>[3];
type Found = Result<PlacementResult, readonly RefusalView[]>;

/** What the search for one instance has in common with its second pass, which may preempt. */
interface Search {
  readonly spec: ServiceSpec;
  readonly request: PlacementRequest;
  readonly near: NearPlace;
  /** Set in the second pass: the children that the policy module has excluded in the first. */
  readonly preemptsExcept?: readonly RefusalView[] | undefined;
}

export class Placer {
  /** Null if the operator has no policy module. */
  readonly module: ModulePlacer | null;
  readonly #state: OrchestratorState;
  readonly #observed: Observations;
  readonly #demands: DemandCache;
  readonly #candidates: Candidates;
  readonly #near: NearPlaces;
  readonly #rankings: RankingCache;
  /** Instance counts per child, keyed by service, for policies that depend on them. */
  readonly #counts = new Map<string, Map<string, number>>();
  readonly #places = new PlaceFinder();
  readonly #volumes: VolumePlacer;
  readonly #homes: ApplicationHomes;
  readonly #preemptor: Preemptor;
  readonly #rollbacks: RollbackCapacity;
  readonly #sizes: AssignmentSizes;
  /** The last search, if it has failed. Its second pass has to use the same `near` place. */
  #failed: Search | null = null;
  /** The services and places for which preemption has found nothing in this round. */
  readonly #hopeless = new Set<string>();
  readonly #budget: StepBudget;
  #isPreparing = false;
  /** For how many rounds in a row this service has waited. */
  #prepared = { service: '', steps: 0 };
  #isRefreshed = false;
  #nowMs = 0;

  constructor(
    state: OrchestratorState,
    observed: Observations,
    init: { readonly policy: PlacementPolicyName },
    module: ModulePlacer | null = null,
    budget = new StepBudget(Number.POSITIVE_INFINITY),
  ) {
    this.#budget = budget;
    this.module = module;
    this.#state = state;
    this.#volumes = new VolumePlacer(state);
    this.#observed = observed;
    this.#demands = new DemandCache(state, init.policy);
    this.#homes = new ApplicationHomes({ observations: observed, state }, this.#demands);
    this.#candidates = new Candidates(state, observed, this.#demands);
    this.#preemptor = new Preemptor(state, observed, this.#candidates);
    this.#rollbacks = new RollbackCapacity({ observations: observed, state }, this.#candidates);
    this.#sizes = new AssignmentSizes(state);
    this.#rankings = new RankingCache(this.#candidates);
    this.#near = new NearPlaces(state, observed, this.#demands, budget);
  }

  subscribeTo(feed: ChangeFeed): void {
    this.#near.subscribeTo(feed);
    this.#rollbacks.subscribeTo(feed);
    feed.subscribe({
      childChanged: (name) => this.touch(name),
      childrenChanged: (nowMs) => this.touchAll(nowMs),
      observationsReset: () => this.#reset(),
    });
  }

  #reset(): void {
    this.#candidates.reset();
    this.#rankings.reset();
    this.beginRound(0);
  }

  /** Marks the child as possibly changed. */
  touch(child: string): void {
    this.#candidates.touch(child);
  }

  /** Marks all children as possibly changed. */
  touchAll(nowMs: number): void {
    this.#candidates.touchAll(nowMs);
  }

  timePassed(nowMs: number): void {
    this.#candidates.timePassed(nowMs);
    this.#rankings.timePassed(nowMs);
    this.module?.scores.timePassed();
  }

  beginRound(nowMs: number): void {
    this.#nowMs = nowMs;
    if (!this.#isPreparing) this.#prepared.steps = 0;
    this.#isRefreshed = this.#isPreparing = false;
    this.#counts.clear();
    this.#hopeless.clear();
    this.#rankings.beginRound(nowMs);
    this.#volumes.beginRound();
    this.#homes.beginRound();
    this.#rollbacks.beginRound();
    this.#sizes.beginRound();
    this.module?.scores.beginRound();
    this.#near.beginRound(nowMs);
  }

  /**
   * Whether this round cannot find any more places, because the candidates or a ranking need
   * another step.
   */
  get isPreparing(): boolean {
    return this.#isPreparing;
  }

  #continueLater(service: string): Result<never, readonly RefusalView[]> {
    const steps = this.#prepared.service === service ? this.#prepared.steps + 1 : 1;
    this.#prepared = { service, steps };
    this.#isPreparing = true;
    this.#budget.continueLater();
    return refused([]);
  }

  /** The keys of the services that must be placed together with this one, including its own. */
  partnersOf(service: string): readonly string[] {
    return this.#near.partnersOf(service);
  }

  /**
   * Finds a child for the instance, or the reasons why there is none. Each placement of a round
   * takes into account those before it.
   */
  findPlace(spec: ServiceSpec, request: PlacementRequest): Found {
    this.#failed = null;
    if (this.#isPreparing) return refused([]);
    const limit = this.#limitFor(request.service);
    if (!this.#refresh(limit)) return this.#continueLater(request.service);
    const near = this.#near.find(spec, request, this.#candidates.all());
    if (!near.ok) return near;
    const search = { spec, request, near: near.value };
    const found = this.#search(search);
    if (!found.ok) this.#failed = search;
    return found;
  }

  /**
   * Searches again after `findPlace` has failed with `refusals`, as if the instances with a lower
   * priority were gone. With `vacated`, searches only the node of that instance, which stops first.
   */
  findPreemption(
    spec: ServiceSpec,
    request: PlacementRequest,
    refusals: readonly RefusalView[],
    vacated?: InstanceRecord,
  ): PlacementResult | null {
    const { priority = 0 } = spec;
    if (priority === 0 || this.#isPreparing) return null;
    const preemptsExcept = refusals.filter(({ detail }) => detail === EXCLUDED_BY_MODULE);
    if (vacated) return this.#preemptInstead(spec, request, vacated, preemptsExcept);
    const { addition, instance, place, service, target } = request;
    const isTypical = !addition && !target && this.#excludedFor(request, NO_CHILDREN).size === 0;
    const key = `${service} ${place}`;
    if (isTypical && this.#hopeless.has(key)) return null;
    let near = this.#failed?.request.instance === instance ? this.#failed.near : undefined;
    if (!near) {
      this.#near.forgetRefusal(service, priority);
      const found = this.#near.find(spec, request, this.#preemptor.candidatesFor(priority));
      if (found.ok) near = found.value;
    }
    const found = near && this.#search({ spec, request, near, preemptsExcept });
    if (found?.ok) return found.value;
    if (isTypical) this.#hopeless.add(key);
    return null;
  }

  #preemptInstead(
    spec: ServiceSpec,
    request: PlacementRequest,
    vacated: InstanceRecord,
    excluded: readonly RefusalView[],
  ): PlacementResult | null {
    const own = this.findPlaceOf(
      must(this.#state.instances.get(request.instance), 'a successor'),
      vacated,
    );
    const node = this.#candidates.get(vacated.child ?? '');
    if (own.ok || own.error.length === 0 || !own.error.every(isLackOfCapacity)) return null;
    if (node?.kind !== 'node' || excluded.some(({ child }) => child === node.name)) return null;
    const onNode = specForPlacement(spec, '');
    const demanded = this.#demands.of(onNode, request);
    const found = this.#preempt({ spec: onNode, vacated }, demanded, request, [node]);
    return found.ok ? found.value : null;
  }

  #limitFor(key: string): number {
    const { service, steps } = this.#prepared;
    const isOverdue = service === key && steps >= PREPARING_STEPS_MAX;
    return isOverdue ? Number.POSITIVE_INFINITY : this.#budget.records;
  }

  #search(search: Search): Found {
    const { request, spec } = search;
    const warned = findImpaired(this.#candidates.unhealthy(), spec, 'faults-and-warnings');
    const demandOf = (own: ServiceSpec) => this.demandOf(request.service, own).demand;
    const context = { observations: this.#observed, state: this.#state, demandOf };
    const impaired = addOccupiedClusters(context, spec, request, warned);
    const faulty = findImpaired(this.#candidates.unhealthy(), spec, 'faults');
    let found = this.#find(search, impaired);
    if (!found.ok && impaired.size > faulty.size && !this.#isPreparing)
      found = this.#find(search, faulty);
    if (!found.ok && faulty.size > 0 && !this.#isPreparing && this.#mayUseFaulty(search, faulty))
      found = this.#find(search, this.#fullChildrenFor(request, faulty));
    if (found.ok && this.#volumes.handles(spec, request))
      this.#volumes.notePlace(spec, request, found.value.child);
    if (found.ok) this.#sizes.notePlace(request.service, found.value.child);
    return found;
  }

  /**
   * conditions/attempt-anyway comes last. A move would gain nothing, an update can take the place
   * of its predecessor, and an urgent instance first tries to preempt on a healthy child.
   */
  #mayUseFaulty({ preemptsExcept, request, spec }: Search, faulty: DistantChildren): boolean {
    if (request.avoid !== null || request.isOptional) return false;
    const current = this.#findPredecessorChild(request);
    if (current !== null) return faulty.has(current);
    return !spec.priority || preemptsExcept !== undefined;
  }

  /** The child that still runs the instance to be replaced. */
  #findPredecessorChild({ replaces }: PlacementRequest): string | null {
    const old = this.#state.instances.get(replaces ?? '');
    return old && old.leaving === null && !old.lost ? old.child : null;
  }

  /**
   * A new program on trial would be blamed for the full disk (conditions/stop-harmful-versions). A
   * successor takes the place of its predecessor instead, whose removal may free space.
   */
  #fullChildrenFor(request: PlacementRequest, faulty: DistantChildren): DistantChildren {
    const service = this.#state.services.get(request.service);
    const isUntried = service && isOnTrial(service) && !isReturning(this.#state, service.key);
    if (!isUntried && this.#findPredecessorChild(request) === null) return NO_CHILDREN;
    // A site holds back the instances that are bound to it by itself.
    const full = [...this.#candidates.unhealthy()].filter(
      ({ kind, name, summary }) =>
        faulty.has(name) && hasFullDisk(summary) && (kind === 'node' || name !== request.place),
    );
    return new Map(full.map(({ name }) => [name, 'has a full disk']));
  }

  #find({ near, preemptsExcept, request, spec }: Search, impaired: DistantChildren): Found {
    const { child: place = request.place, distant, distantFromUsers } = near;
    const all = () =>
      preemptsExcept ? this.#preemptor.candidatesFor(spec.priority ?? 0) : this.#candidates.all();
    const lacking = excludeLackingChildren(
      this.#state,
      spec,
      place,
      this.#excludedFor(request, impaired.size > 0 ? new Map([...impaired, ...distant]) : distant),
    );
    const allowed = this.#homes.restrict(request, lacking, all());
    if (!allowed.ok) return allowed;
    const unpinned = excludeOmittingChildren(this.#state, request.service, allowed.value);
    const open = excludeClosedChildren(this.#state, request.service, spec, unpinned);
    const fitting = this.#sizes.restrict(
      request.service,
      open,
      this.#findPredecessorChild(request),
    );
    const exclude = this.#rollbacks.restrict(request.service, spec, fitting);
    const own = specForPlacement(spec, pathOfChild(this.#state, place));
    const demanded = this.#demands.of(own, request);
    const findOnce: FindAmong = (asked, excluded, among) => {
      const candidates = this.#candidatesFor(asked, among);
      const isBound = among.length > 0 || asked.place !== undefined;
      const needed = isBound
        ? waiveDisk(this.#state, demanded, request.service, candidates)
        : demanded;
      if (!preemptsExcept) return this.#findOnce(needed, asked, excluded, candidates, among);
      const isAllowed = ({ name }: Candidate) =>
        !excluded.has(name) && !preemptsExcept.some(({ child }) => child === name);
      return this.#preempt({ spec: own }, needed, asked, candidates.filter(isAllowed));
    };
    if (this.#volumes.handles(spec, request)) {
      const asked = { ...request, exclude, nearPlace: place, demand: demanded.demand };
      const found = this.#volumes.find(spec, asked, all(), findOnce);
      if (found) return found;
    }
    if (distantFromUsers && distantFromUsers.size > 0) {
      const found = findOnce(request, new Map([...distantFromUsers, ...exclude]), []);
      if (found.ok || near.waitsForCapacity) return found;
    }
    if (place !== undefined || request.addition?.near || this.module || preemptsExcept)
      return findOnce({ ...request, place }, exclude, []);
    const counts = POLICIES[demanded.policy].countsInstances
      ? this.#countsOf(request.service)
      : undefined;
    const ranking = this.#rankings.rankingFor(demanded, this.#limitFor(request.service), counts);
    if (!ranking) return this.#continueLater(request.service);
    const found = ranking.best(exclude);
    if (!found)
      return refused(this.#rankings.whyNot(demanded.text, { ...demanded.demand, exclude }));
    this.#candidates.give(found.child, { instance: request.instance, demanded }, found.left);
    counts?.set(found.child, (counts.get(found.child) ?? 0) + 1);
    return ok({ child: found.child, facts: found.facts });
  }

  /** The children at the instance's place. If `among` is not empty, only those. */
  #candidatesFor({ place }: PlacementRequest, among: readonly string[]): Candidate[] {
    const isAnywhere = place === undefined || place === OWN_NODES;
    const all = isAnywhere
      ? [...this.#candidates.all()]
      : [this.#candidates.get(place) ?? []].flat();
    return all.filter(
      ({ kind, name }) =>
        (place !== OWN_NODES || kind === 'node') && (among.length === 0 || among.includes(name)),
    );
  }

  /** Takes the cheapest preemption. Its refusals are empty, because the first pass has them. */
  #preempt(
    urgent: Pick<UrgentInstance, 'spec' | 'vacated'>,
    demanded: PlacementDemand,
    { instance, service }: PlacementRequest,
    candidates: readonly Candidate[],
  ): Found {
    const { demand } = demanded;
    const offers = this.#preemptor.findCheapest({ ...urgent, service, demand }, candidates);
    const counts = this.#countsOf(service);
    const cheapest = offers.map(({ candidate }) => counted(candidate, counts));
    const { child, facts } = Ranking.of(demand, demanded.policy, cheapest).best() ?? {};
    const offer = offers.find(({ candidate }) => candidate.name === child);
    if (child === undefined || !facts || !offer) return refused([]);
    const displaces = offer.displaces.length > 0 ? offer.displaces : undefined;
    const left = reserveDemand(demand, must(this.#candidates.get(child), 'a candidate'));
    this.#candidates.give(child, { instance, demanded, displaces }, left);
    counts.set(child, (counts.get(child) ?? 0) + 1);
    return ok({ child, facts, displaces });
  }

  /** Places an instance without a cached ranking, for a demand that no other instance shares. */
  #findOnce(
    demanded: PlacementDemand,
    { instance, place, service }: PlacementRequest,
    exclude: ReadonlyMap<string, string>,
    candidates: readonly Candidate[],
    among: readonly string[],
  ): Found {
    // The policy module is not consulted if volumes, a `near` group or `per-node` already determine
    // the placement.
    const isOpen = (place === undefined || place === OWN_NODES) && among.length === 0;
    const found =
      this.module && isOpen
        ? this.#chooseByModule(this.module, service, demanded, candidates, exclude)
        : chooseByPolicy(demanded, candidates, exclude);
    if (!found.ok) return found;
    const { child, facts, left } = found.value;
    this.#candidates.give(child, { instance, demanded }, left);
    return ok({ child, facts });
  }

  #chooseByModule(
    module: ModulePlacer,
    service: string,
    demanded: PlacementDemand,
    candidates: readonly Candidate[],
    exclude: ReadonlyMap<string, string>,
  ): Result<RankedChoice, readonly RefusalView[]> {
    const counts = this.#countsOf(service);
    const withCounts = candidates.map((candidate) => counted(candidate, counts));
    const found = module.choose(service, demanded, withCounts, exclude);
    if (found.ok) counts.set(found.value.child, (counts.get(found.value.child) ?? 0) + 1);
    return found;
  }

  /**
   * Returns the places of a per-node or per-site service. `without` names a child to exclude, as
   * if it were drained.
   */
  placesOf(service: string, spec: ServiceSpec, without?: string): Places {
    this.#refresh();
    const all = this.#state.children.values();
    const children = without ? [...all].filter(({ record }) => record.name !== without) : all;
    const demanded = this.#demands.of(spec, { service });
    const replaced = findReplacedChildren(this.#state, service);
    const candidateOf = (child: string) => this.#candidates.get(child);
    return this.#places.placesOf(spec, demanded, children, candidateOf, new Set(replaced));
  }

  /**
   * Checks whether the successor fits on the child of `old` once `old` has stopped. A summary does
   * not say which of a cluster's nodes runs `old`, so a cluster that only lacks capacity is asked
   * to check for itself. Returns the facts for the decision record, if there are any.
   */
  findPlaceOf(
    successor: InstanceRecord,
    old: InstanceRecord,
  ): Result<PlacementFacts | undefined, readonly RefusalView[]> {
    this.#refresh();
    const candidate = this.#candidates.get(old.child ?? '');
    if (!candidate || old.displaces) return refused([]);
    const { kind, name } = candidate;
    const exclude = new Map<string, string>();
    if (!this.#near.isNear(successor.service, candidate))
      exclude.set(name, 'is not near the services that it uses');
    for (const { child, reason } of this.#observed.refusalsOf(successor.id, this.#nowMs)) {
      const wasBesideOld =
        kind === 'cluster' && reason.startsWith(NO_CAPACITY) && !successor.isStaging;
      if (!wasBesideOld) exclude.set(child, `refused it: ${reason}`);
    }
    // A cluster that updates the instance itself hands the volumes over, too.
    const staged = { ...successor, isStaging: true } as const;
    const conflict = kind === 'node' && findVolumeConflict(this.#state, staged, candidate);
    if (conflict) exclude.set(name, conflict);
    const vacated = vacate(this.#state, candidate, successor, old);
    const spec = this.#state.specOf(successor);
    const demanded = this.#demands.of(specForPlacement(spec, pathOfChild(this.#state, name)), {
      ...placementHintsOf(this.#state, successor),
      service: successor.service,
    });
    const elsewhere = this.#volumes.findDataElsewhere(successor, old, demanded.demand);
    if (elsewhere.length > 0) return refused(elsewhere);
    const restricted = this.#rollbacks.restrict(successor.service, spec, exclude, vacated);
    const found = chooseByPolicy(demanded, [vacated], restricted);
    if (found.ok) return ok(found.value.facts);
    const mayFit =
      found.error.every(isLackOfCapacity) && suitsAvailableNode(demanded.demand, candidate);
    return kind === 'cluster' && mayFit ? ok(undefined) : found;
  }

  /**
   * Whether any child could run the service if it were otherwise empty. If not, returns the
   * reasons.
   */
  checkSatisfiable(
    service: string,
    spec: ServiceSpec,
    nowMs: number,
  ): Result<null, readonly RefusalView[]> {
    return checkSatisfiable(
      this.#demands.requirementOf(spec, { service }),
      this.candidatesAt(nowMs),
    );
  }

  /** The current candidates with their reclaimable capacity, for the summary of this cluster. */
  reportedCandidatesAt(nowMs: number): readonly Candidate[] {
    return this.candidatesAt(nowMs).map((candidate) => {
      // A dedicated cluster has no capacity for the work of this orchestrator's parent.
      if (!admits(candidate.dedication, null)) return { ...candidate, cordoned: true };
      const summary = this.#preemptor.summaryOf(candidate);
      return summary === candidate.summary ? candidate : { ...candidate, summary };
    });
  }

  /** The current candidates, for use outside a round. */
  candidatesAt(nowMs: number): readonly Candidate[] {
    this.beginRound(nowMs);
    this.#refresh();
    return [...this.#candidates.all()];
  }

  demandOf(service: string, spec: ServiceSpec): PlacementDemand {
    return this.#demands.of(spec, { service });
  }

  isBoundByNear(service: ServiceRecord): boolean {
    return this.#near.isBound(service);
  }

  /** Checks placer/fresh-candidates, for simulation and tests. */
  assertFresh(): void {
    this.#candidates.assertFresh();
  }

  /** Updates the candidates. Returns false if more than `limit` children have changed. */
  #refresh(limit?: number): boolean {
    if (this.#isRefreshed) return true;
    this.#isRefreshed = this.#candidates.refresh(limit);
    this.#rankings.forgetOldChanges();
    return this.#isRefreshed;
  }

  #excludedFor(
    { instance, avoid }: PlacementRequest,
    distant: DistantChildren,
  ): ReadonlyMap<string, string> {
    const refusals = this.#observed.refusalsOf(instance, this.#nowMs);
    if (refusals.length === 0 && avoid === null) return distant;
    const exclude = new Map(distant);
    for (const { child, reason } of refusals) exclude.set(child, `refused it: ${reason}`);
    if (avoid !== null) exclude.set(avoid, 'is being vacated');
    return exclude;
  }

  #countsOf(serviceKey: string): Map<string, number> {
    const ready = this.#counts.get(serviceKey);
    if (ready) return ready;
    const counts = new Map<string, number>();
    for (const instance of this.#state.instancesOf(serviceKey)) {
      if (instance.leaving === null && instance.child !== null)
        counts.set(instance.child, (counts.get(instance.child) ?? 0) + 1);
    }
    this.#counts.set(serviceKey, counts);
    return counts;
  }
}
