/**
 * The queue of services that need reconciling. reconcile.ts decides what one service needs. A round
 * ends when it is full or its step budget is spent, so services may have to wait for the next
 * round.
 */

import { must } from '../../../core/base/assert.ts';
import type { ClockHistory } from '../../../core/base/clock-history.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { RefusalView } from '../../../core/model/views/views.ts';
import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import type { ChangeFeed } from '../../../core/orchestrator/state/change-feed.ts';
import { type Decision, isVersionDecision } from '../../../core/orchestrator/state/commands.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { StepBudget } from '../../../core/orchestrator/step-budget.ts';
import { stateOf } from '../../../core/orchestrator/views/views.ts';
import { waitingPlacesKey } from '../../../core/quotas/allowed-copies.ts';
import { explainNoRoom } from '../../../core/quotas/instance-limit.ts';
import { describeVolumes, refusalsOfKeepers } from '../../../data/core/volumes.ts';
import { isSoaking } from '../../../releases/core/soak.ts';
import type { Autoscaler } from '../../autoscaling/core/autoscaler.ts';
import { keepInGroup } from '../../autoscaling/core/scaling-groups.ts';
import { findHold } from '../../maintenance/core/holds.ts';
import { hasInterruptedSwitch } from '../../maintenance/core/switches.ts';
import { stopOf } from '../../rollouts/core/stops.ts';
import { isUpdating } from '../../rollouts/core/update-progress.ts';
import { EXCLUDED_BY_MODULE } from '../../scheduling/core/module-placer.ts';
import type { ModuleScores } from '../../scheduling/core/module-scores.ts';
import type { PlacementRequest, PlacementResult, Placer } from '../../scheduling/core/placer.ts';
import type { UserContext } from '../../self-organising/core/user-context.ts';
import { hasClosedLocks } from '../../update-locks/core/handshake.ts';
import { FailedSearches } from './failed-searches.ts';
import { LoopBackOff } from './loop-back-off.ts';
import { reconcileService } from './reconcile.ts';
import type { ReconcileContext } from './reconcile-context.ts';

/**
 * Debounces the reconciliation of large services, because each instance report causes a scan of all
 * their instances. A large service that needed no decision waits for a time that grows with its
 * size. Under overload the scan itself can use up that time, so the wait lasts until the next tick.
 */
const LARGE_SERVICE_INSTANCES = 256;
const PAUSE_MS_PER_INSTANCE = 0.05;

export interface ReconcileQueueComponents {
  readonly state: OrchestratorState;
  readonly observations: Observations;
  readonly init: Pick<ReconcileContext, 'minParallel'>;
  readonly feed: ChangeFeed;
  readonly clock: ClockHistory;
  readonly local: ReconcileContext['local'];
  readonly budget: StepBudget;
  readonly users: UserContext;
  readonly autoscaler: Autoscaler;
  /** Unlike the other fields, these two change over time. */
  readonly isParentConnected: boolean;
  readonly isOverloaded: boolean;
}

type RoundContext = Pick<
  ReconcileContext,
  'nowMs' | 'unseenLostAfterMs' | 'placementBudget' | 'nextNumber'
>;

export class ReconcileQueue {
  readonly #components: ReconcileQueueComponents;
  readonly #state: OrchestratorState;
  readonly #observed: Observations;
  readonly #placer: Placer;
  readonly #scores: ModuleScores | undefined;
  readonly #feed: ChangeFeed;
  /** Services that have to be reconciled. */
  readonly #dirty = new Set<string>();
  /** Dirty services whose `near` partners have been added, and that wait for a later step. */
  readonly #postponed = new Set<string>();
  readonly #searches: FailedSearches;
  readonly #backOff: LoopBackOff;
  /** Services that may be in the middle of an update. */
  readonly #updating = new Set<string>();
  /** Services with `replicas: per-node` or `per-site`. */
  readonly #forEachPlace = new Set<string>();
  /** Self-organising services, whose shares grow with the nodes of their clusters. */
  readonly #organising = new Set<string>();
  /** Services with an unplaced instance. */
  readonly #waiting = new Set<string>();
  /** The priorities of the services that have one. */
  readonly #priorities = new Map<string, number>();
  /** When each large service last needed no decision. */
  readonly #settledAtMs = new Map<string, number>();
  /**
   * Set when a child may have gained room for an unplaced instance. Those instances are retried on
   * the next tick.
   */
  #hasCapacityFreed = false;
  /** Each candidate's reason for refusing, by unplaced instance. */
  readonly #refusals = new Map<string, readonly RefusalView[]>();
  readonly #refusalTexts = new WeakMap<readonly RefusalView[], string>();

  constructor(components: ReconcileQueueComponents, placer: Placer) {
    const { feed, observations, state } = components;
    this.#components = components;
    this.#state = state;
    this.#observed = observations;
    this.#placer = placer;
    this.#scores = placer.module?.scores;
    this.#feed = feed;
    this.#searches = new FailedSearches(components, placer);
    this.#backOff = new LoopBackOff(state);
    feed.subscribe({
      serviceChanged: (key) => {
        this.#dirty.add(key);
        this.#postponed.delete(key);
        this.#updating.add(key);
        this.#notePriority(key);
      },
      serviceDue: (key) => this.#dirty.add(key),
      serviceRemoved: (key) => this.#forget(key),
      instanceRemoved: (id) => this.#refusals.delete(id),
      // A fault decides whether a waiting instance counts as skipped, even if its refusals stay.
      faultsChanged: () => {
        for (const key of this.#waiting) if (this.#forEachPlace.has(key)) feed.refusalsChanged(key);
      },
      capacityFreed: () => {
        this.#hasCapacityFreed = true;
      },
      observationsReset: () => this.#reset(),
    });
  }

  #notePriority(key: string): void {
    const service = this.#state.services.get(key);
    const { priority = 0 } = service?.specs.get(service.generation) ?? {};
    if (priority > 0) this.#priorities.set(key, priority);
    else this.#priorities.delete(key);
  }

  #reset(): void {
    this.#dirty.clear();
    this.#postponed.clear();
    this.#searches.reset();
    this.#backOff.reset();
    this.#updating.clear();
    this.#forEachPlace.clear();
    this.#organising.clear();
    this.#waiting.clear();
    this.#priorities.clear();
    this.#settledAtMs.clear();
    this.#refusals.clear();
    this.#hasCapacityFreed = false;
  }

  #forget(service: string): void {
    this.#dirty.delete(service);
    this.#postponed.delete(service);
    this.#searches.forget(service);
    this.#backOff.forget(service);
    this.#updating.delete(service);
    this.#forEachPlace.delete(service);
    this.#organising.delete(service);
    this.#waiting.delete(service);
    this.#priorities.delete(service);
    this.#refusals.delete(waitingPlacesKey(service));
    this.#settledAtMs.delete(service);
  }

  get refusals(): ReadonlyMap<string, readonly RefusalView[]> {
    return this.#refusals;
  }

  get isAnyWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  touchAll(): void {
    for (const key of this.#state.services.keys()) this.#dirty.add(key);
  }

  touchWaiting(): void {
    for (const key of this.#waiting) this.#dirty.add(key);
  }

  /** Adds the services whose next step depends on the time. */
  timePassed(nowMs: number): void {
    if (this.#components.isOverloaded) this.#settledAtMs.clear();
    for (const instance of this.#state.moving) this.#dirty.add(instance.service);
    for (const instance of this.#state.instancesAwaitingProof()) this.#dirty.add(instance.service);
    for (const key of this.#components.users.servicesWithNeeds) this.#dirty.add(key);
    for (const key of this.#updating) {
      const service = this.#state.services.get(key);
      // A hold may last for days, and `HoldWatch` announces its end.
      // The root's hold concerns only its own nodes, and its sites continue.
      const isHeld = service?.owner === 'parent' && findHold(this.#components, service);
      if (service && !isHeld && isUpdating(this.#state, service)) this.#dirty.add(key);
      else if (service && (isSoaking(service) || hasClosedLocks(this.#state, service)))
        this.#dirty.add(key);
      else if (service && hasInterruptedSwitch(this.#state, service)) this.#dirty.add(key);
      else this.#updating.delete(key);
    }
    if (this.#hasCapacityFreed || this.#observed.refusalsExpired(nowMs)) {
      this.touchWaiting();
      // A child may have become suitable, or unsuitable.
      for (const key of [...this.#forEachPlace, ...this.#organising]) this.#dirty.add(key);
    }
    this.#hasCapacityFreed = false;
  }

  /**
   * Computes the next round of decisions. `unseenLostAfterMs` is how long a child that has not
   * connected yet may stay offline before it counts as lost.
   */
  next(nowMs: number, unseenLostAfterMs: number): Decision[] {
    const isIdle = this.#dirty.size === 0 && !this.#scores?.due.length;
    if ((isIdle && !this.#searches.isAnyUnfinished) || this.#state.epoch === '') return [];
    return this.#state.cache.during(() => this.#decideRound(nowMs, unseenLostAfterMs));
  }

  #decideRound(nowMs: number, unseenLostAfterMs: number): Decision[] {
    const { budget, clock } = this.#components;
    let number = this.#state.nextNumber;
    this.#placer.beginRound(nowMs);
    this.#searches.beginRound(nowMs);
    this.#backOff.beginRound(clock.steadyMs);
    this.#addPartners();
    this.#addSiblings();
    for (const key of this.#dirty) this.#postponed.add(key);
    const nextNumber = () => number++;
    const partners = new Set<string>();
    const decided = new Set<string | undefined>();
    const begun = new Set<string | undefined>();
    const decisions: Decision[] = [];
    for (const key of this.#turns()) {
      const placementBudget = limits.decisionsPerRound - decisions.length;
      if (placementBudget <= 0) break; // the others follow when this round is committed
      const service = this.#state.services.get(key);
      if (!service) {
        this.#dirty.delete(key);
        this.#postponed.delete(key);
        this.#searches.forget(key);
        continue;
      }
      if (this.#isPausing(service, nowMs) || decided.has(service.application)) {
        this.#postponed.delete(key);
        continue;
      }
      // A member that was left for the next step would bring its siblings back, without end. A
      // `near` group is not split either (connections/placed-together).
      if (budget.isSpent && !begun.has(service.application) && !partners.has(key)) {
        budget.continueLater();
        if (begun.size === 0 && partners.size === 0) break;
        continue;
      }
      if (service.application !== undefined) begun.add(service.application);
      if (!partners.has(key)) for (const one of this.#placer.partnersOf(key)) partners.add(one);
      const round = { nowMs, unseenLostAfterMs, placementBudget, nextNumber };
      const steps = this.#takeTurn(service, round, partners.has(key));
      // The other members would decide on outdated facts, so they wait for the next round.
      if (service.application !== undefined && steps.some(concernsSiblings))
        decided.add(service.application);
      for (const step of steps) decisions.push(step);
      if (this.#placer.isPreparing) break;
    }
    this.#searches.endRound();
    if (decisions.length > 0) this.#postponed.clear(); // the decisions may change the groups
    return decisions;
  }

  /**
   * A round for one service that is not committed yet (first-placement.ts). The service may never
   * exist, so the round leaves no trace of it, and decides nothing unless every instance fits.
   */
  placeNew(service: ServiceRecord, nowMs: number, unseenLostAfterMs: number): Decision[] {
    // Other services go first, and the policy module responds too late.
    if (this.#dirty.size > 0 || this.#searches.isAnyUnfinished || this.#scores) return [];
    let number = this.#state.nextNumber;
    this.#placer.beginRound(nowMs);
    this.#backOff.beginRound(this.#components.clock.steadyMs);
    this.#searches.beginRound(nowMs);
    this.#searches.beginTurn(service.key, { isTouched: true, isInGroup: false });
    const context = this.#contextFor(service.key, {
      nowMs,
      unseenLostAfterMs,
      placementBudget: limits.decisionsPerRound,
      nextNumber: () => number++,
    });
    const steps = this.#state.cache.during(() =>
      reconcileService(service, {
        ...context,
        findPlace: context.tryPlace,
        findPreemption: () => null,
        mayAddInstance: () => explainNoRoom(this.#state, service) === null,
      }),
    );
    this.#searches.endRound();
    return steps.every((step) => step.do === 'create' && step.child !== null) ? steps : [];
  }

  /** Returns the services that the committed round has shown to be in a loop. */
  roundCommitted(): ServiceRecord[] {
    return this.#backOff.roundCommitted(this.#components.clock.steadyMs);
  }

  #takeTurn(service: ServiceRecord, round: RoundContext, isInGroup: boolean): Decision[] {
    const { key } = service;
    this.#postponed.delete(key);
    const isResumed = this.#searches.beginTurn(key, { isTouched: this.#dirty.has(key), isInGroup });
    if (!isResumed) this.#waiting.delete(key);
    const spec = must(service.specs.get(service.generation), 'present spec');
    if (isForEachPlace(spec)) this.#forEachPlace.add(key);
    else this.#forEachPlace.delete(key);
    if (spec.selfOrganising) this.#organising.add(key);
    else this.#organising.delete(key);
    const places = this.#forEachPlace.has(key) ? this.#state.children.size : 0;
    const members = this.#state.servicesOfApplication(service.application ?? '').length;
    this.#components.budget.spend(Math.max(this.#state.countOf(key), places, members));
    const steps = reconcileService(service, this.#contextFor(key, round));
    this.#backOff.noteTurn(service, steps.length);
    const isFull = steps.length >= round.placementBudget;
    const isUnfinished = this.#searches.endTurn(key, isFull || this.#isAwaitingScores(key));
    const { isPreparing } = this.#placer;
    // An unfinished service gets its next turn anyway. If it stayed dirty, its pass would repeat.
    if (isUnfinished || !(isFull || isPreparing)) this.#dirty.delete(key);
    if (steps.length === 0 && !isUnfinished && !isPreparing && this.#isLarge(key))
      this.#settledAtMs.set(key, round.nowMs);
    return steps;
  }

  #contextFor(key: string, round: RoundContext): ReconcileContext {
    const { nowMs } = round;
    const [state, observations] = [this.#state, this.#observed];
    const viewed = { state, observations, nowMs, refusals: this.#refusals };
    let hasRoom: boolean | undefined;
    return {
      state,
      observations,
      clock: this.#components.clock,
      local: this.#components.local,
      nowMs,
      unseenLostAfterMs: round.unseenLostAfterMs,
      minParallel: this.#components.init.minParallel,
      nextNumber: round.nextNumber,
      placementBudget: round.placementBudget,
      searches: this.#searches,
      findPreemption: (...asked) => this.#findPreemption(...asked),
      findPlace: (spec, request) => this.#findPlace(key, spec, keepInGroup(state, request)),
      tryPlace: (spec, request) => {
        const found = this.#searches.findPlace(spec, keepInGroup(state, request));
        return found.ok ? found.value : null;
      },
      neededLocks: new Set(),
      users: this.#components.users,
      autoscaler: this.#components.autoscaler,
      isParentConnected: this.#components.isParentConnected,
      tryPlaceOf: (...pair) => this.#tryPlaceOf(...pair),
      isAwaitingScores: () => this.#isAwaitingScores(key),
      placesOf: (spec, service = key) => this.#placer.placesOf(service, spec),
      demandOf: (spec) => this.#placer.demandOf(key, spec).demand,
      mayAddInstance: () => (hasRoom ??= this.#mayAddInstance(key)),
      waitForQuota: (places) => this.#waitForQuota(key, places),
      refusalsOf: ({ id }) => this.#refusals.get(id) ?? [],
      problemOf: (instance) => stateOf(instance, viewed).reason,
    };
  }

  /**
   * The services of a `near` group start in the same round. A postponed service does not add its
   * partners again, because two services could otherwise bring each other back without end.
   */
  #addPartners(): void {
    const added = new Set<string>();
    for (const key of this.#dirty)
      if (!this.#postponed.has(key) && !added.has(key))
        for (const partner of this.#placer.partnersOf(key)) added.add(partner);
    for (const key of added) this.#dirty.add(key);
  }

  /** The members of an application switch in the same round (applications/stage-all-first). */
  #addSiblings(): void {
    const state = this.#state;
    const updating = [...this.#dirty].filter((key) => this.#updating.has(key));
    for (const application of new Set(updating.map((key) => state.services.get(key)?.application)))
      for (const { isArriving, key } of state.servicesOfApplication(application ?? ''))
        if (this.#updating.has(key) || isArriving || state.missingOf(key) > 0) this.#dirty.add(key);
  }

  /**
   * Whether the service is large enough to be debounced. The threshold is lower for per-node and
   * per-site services, because all children report on them at about the same time.
   */
  #isLarge(key: string): boolean {
    const count = this.#state.countOf(key);
    return this.#forEachPlace.has(key)
      ? count > limits.smallClusterNodes
      : count >= LARGE_SERVICE_INSTANCES;
  }

  #isPausing(service: ServiceRecord, nowMs: number): boolean {
    const { key } = service;
    if (this.#backOff.isWaiting(service)) return true;
    if (this.#components.isOverloaded) return this.#settledAtMs.has(key);
    const agoMs = nowMs - (this.#settledAtMs.get(key) ?? Number.NEGATIVE_INFINITY);
    return agoMs >= 0 && agoMs < PAUSE_MS_PER_INSTANCE * this.#state.countOf(key);
  }

  #isAwaitingScores(key: string): boolean {
    return this.#placer.isPreparing || (this.#scores?.isWaiting(key) ?? false);
  }

  /**
   * Whether any service needs a decision, determined by a dry run of a round. Services with nothing
   * to decide are removed from the queue.
   */
  isAnyDue(nowMs: number, unseenLostAfterMs: number): boolean {
    const touched = [
      ...this.#dirty,
      ...(this.#scores?.due ?? []),
      ...this.#searches.listUnfinished(),
    ];
    if (this.next(nowMs, unseenLostAfterMs).length === 0) return false;
    for (const key of touched) this.#dirty.add(key);
    return true;
  }

  /**
   * Yields the services in processing order: those that waited for the policy module, then those
   * with a priority, then those missing only a few instances, then the large ones by increasing
   * shortfall. Each is completed before the next, so that its cached ranking is reused.
   * Unfinished searches come last, so that they delay no other service.
   */
  *#turns(): Iterable<string> {
    for (const key of this.#scores?.turns() ?? []) {
      this.#dirty.add(key); // it stays there only if the round is full
      yield key;
    }
    const large: { readonly key: string; readonly missing: number }[] = [];
    // Otherwise a lower priority would take free capacity, only to be preempted in the next round.
    const urgent = [...this.#priorities].filter(([key]) => this.#dirty.has(key));
    for (const [key] of urgent.sort(([, a], [, b]) => b - a)) yield key;
    for (const key of this.#dirty) {
      if (this.#priorities.has(key)) continue;
      const missing = this.#state.missingOf(key);
      if (missing < limits.decisionsPerRound) yield key;
      else large.push({ key, missing });
    }
    for (const { key } of large.sort((a, b) => a.missing - b.missing)) yield key;
    yield* this.#searches.listUnfinished();
  }

  #findPlace(
    service: string,
    spec: ServiceSpec,
    request: PlacementRequest,
  ): PlacementResult | null {
    const found = this.#searches.findPlace(spec, request);
    if (found.ok) {
      this.#refusals.delete(request.instance);
      return found.value;
    }
    if (!this.#isAwaitingScores(service)) this.#wait(service, request.instance, found.error);
    return null;
  }

  #findPreemption(
    spec: ServiceSpec,
    request: PlacementRequest,
    vacated?: InstanceRecord,
  ): PlacementResult | null {
    const service = must(this.#state.services.get(request.service), 'a service');
    if (this.#isAwaitingScores(service.key) || stopOf(service)) return null;
    const refusals = this.#refusals.get(request.instance) ?? [];
    const found = this.#placer.findPreemption(
      spec,
      keepInGroup(this.#state, request),
      refusals,
      vacated,
    );
    if (found) this.#refusals.delete(request.instance);
    if (found) this.#searches.notePlacement();
    return found;
  }

  #wait(service: string, instance: string, refusals: readonly RefusalView[]): void {
    this.#waiting.add(service);
    if (this.#sameRefusals(refusals, this.#refusals.get(instance))) return;
    this.#refusals.set(instance, refusals);
    this.#feed.refusalsChanged(service, instance);
  }

  #mayAddInstance(key: string): boolean {
    const service = must(this.#state.services.get(key), 'a service');
    if (explainNoRoom(this.#state, service) === null) return true;
    this.#waiting.add(key);
    return false;
  }

  #waitForQuota(service: string, places: readonly string[]): void {
    const key = waitingPlacesKey(service);
    const refusals = places.map((child) => ({ child, kind: 'quota', detail: '' }));
    if (this.#sameRefusals(refusals, this.#refusals.get(key) ?? [])) return;
    this.#refusals.set(key, refusals);
    this.#feed.refusalsChanged(service);
  }

  #tryPlaceOf(successor: InstanceRecord, old: InstanceRecord, isOnlyPlace: boolean) {
    // Stopping the old instance does not help if the policy module excludes its child.
    const isExcluded = this.#refusals
      .get(successor.id)
      ?.some(({ child, detail }) => child === old.child && detail === EXCLUDED_BY_MODULE);
    if (isExcluded || old.child === null) return { fits: false };
    const found = this.#placer.findPlaceOf(successor, old);
    if (found.ok && successor.isStaging) this.#refusals.delete(successor.id);
    if (found.ok) return { fits: true, facts: found.value };
    const what = `its ${describeVolumes(this.#state.specOf(old))}`;
    if (isOnlyPlace)
      this.#wait(
        successor.service,
        successor.id,
        refusalsOfKeepers(this.#state, [old.child], found.error, what),
      );
    return { fits: false };
  }

  /**
   * Compares two lists of refusals by their text. The text is cached, because many instances share
   * one list, which has an entry for every child.
   */
  #sameRefusals(a: readonly RefusalView[], b: readonly RefusalView[] | undefined): boolean {
    if (a === b || b === undefined) return a === b;
    return a.length === b.length && this.#textOf(a) === this.#textOf(b);
  }

  #textOf(refusals: readonly RefusalView[]): string {
    const text = this.#refusalTexts.get(refusals) ?? JSON.stringify(refusals);
    this.#refusalTexts.set(refusals, text);
    return text;
  }
}

function concernsSiblings(decision: Decision): boolean {
  return decision.do === 'adopt' || isVersionDecision(decision);
}
