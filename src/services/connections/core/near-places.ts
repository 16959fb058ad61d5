/**
 * Where instances may run because their services use others with `near` (ADR 0040).
 *
 * Invariants:
 *  - connections/placed-near: An instance is only placed near an instance of each service that it
 *    uses with `near`.
 *  - connections/placed-together: Services that are joined by `near`, and run nowhere, get their
 *    places together, or none of them gets one. This holds for up to `limits.groupSize` services.
 */

import { must } from '../../../core/base/assert.ts';
import { assignmentIdOf } from '../../../core/base/ids.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { RefusalView } from '../../../core/model/views/views.ts';
import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import type { ChangeFeed } from '../../../core/orchestrator/state/change-feed.ts';
import type {
  InstanceRecord,
  MigrationTarget,
  ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import { nameWithOwner } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { StepBudget } from '../../../core/orchestrator/step-budget.ts';
import type { Candidate } from '../../../core/placement/requirement.ts';
import type { DemandCache } from '../../scheduling/core/demands.ts';
import {
  findGroupPlaces,
  type GroupPlaces,
  refuseGroup,
  type StartingService,
} from './near-groups.ts';
import { NearLinks } from './near-links.ts';
import { type DistantChildren, NearUses } from './near-uses.ts';

/** Where one instance may run. */
export interface NearPlace {
  /** The child that was chosen for the instance when its group was placed. */
  readonly child?: string | undefined;
  readonly distant: DistantChildren;
  /** The children on which the instance would be too far from the services that use it. */
  readonly distantFromUsers?: DistantChildren | undefined;
  /**
   * Whether the instance should wait for capacity near the services that use it, because its
   * predecessor may free some.
   */
  readonly waitsForCapacity?: boolean | undefined;
}

export interface NearRequest {
  readonly service: string;
  readonly instance: string;
  readonly target: MigrationTarget | null;
  readonly avoid: string | null;
  /** The instance that this one replaces. */
  readonly replaces?: string | null | undefined;
}

/**
 * After this time, a new version starts elsewhere, even though that is too far from the services
 * that use it.
 */
const CAPACITY_WAIT_MS = 30_000;

/**
 * The refusal given to instances that are deferred to the next round because their group is too
 * large.
 */
const IN_NEXT_ROUND: RefusalView = {
  child: 'it',
  kind: 'near',
  detail: 'starts after the first instances of its group',
};

const ANYWHERE: NearPlace = { distant: new Map() };

export class NearPlaces {
  readonly #state: OrchestratorState;
  readonly #observed: Observations;
  readonly #demands: DemandCache;
  readonly #uses: NearUses;
  readonly #links: NearLinks;
  readonly #budget: StepBudget;
  /**
   * The placements computed for each group in this round that have not been handed to an instance
   * yet.
   */
  readonly #places = new Map<ReadonlySet<string>, GroupPlaces>();
  /** The highest priority with which each group has searched again in this round. */
  readonly #retried = new Map<ReadonlySet<string>, number>();
  #nowMs = 0;

  constructor(
    state: OrchestratorState,
    observed: Observations,
    demands: DemandCache,
    budget: StepBudget,
  ) {
    this.#state = state;
    this.#observed = observed;
    this.#demands = demands;
    this.#budget = budget;
    this.#uses = new NearUses(state, observed);
    this.#links = new NearLinks(state, this.#uses);
  }

  subscribeTo(feed: ChangeFeed): void {
    feed.subscribe({
      serviceChanged: (key) => this.#links.update(key, this.#state.services.get(key)),
      serviceRemoved: (key) => this.#links.update(key, undefined),
      observationsReset: () => this.#links.reset(),
    });
  }

  beginRound(nowMs: number): void {
    this.#nowMs = nowMs;
    this.#links.beginRound();
    this.#places.clear();
    this.#retried.clear();
  }

  /** The keys of all services in the service's group. Empty if it starts alone. */
  partnersOf(key: string): readonly string[] {
    const names = [...(this.#groupOf(key) ?? [])];
    return names.flatMap((name) => this.#state.servicesAlike(name)).map((one) => one.key);
  }

  /**
   * Makes `find` search again if the service's group has found no places in this round. Only a
   * higher priority than last time can preempt more.
   */
  forgetRefusal(key: string, priority: number): void {
    const group = this.#groupOf(key);
    if (!group || this.#places.get(group)?.ok || priority <= (this.#retried.get(group) ?? 0))
      return;
    this.#retried.set(group, priority);
    this.#places.delete(group);
  }

  #groupOf(key: string): ReadonlySet<string> | null {
    const service = this.#links.isEmpty ? undefined : this.#state.services.get(key);
    return service ? this.#links.groupOf(nameWithOwner(service)) : null;
  }

  /** Where an instance of the service may run, or why it has to wait. */
  find(
    spec: ServiceSpec,
    request: NearRequest,
    candidates: Iterable<Candidate>,
  ): Result<NearPlace, readonly RefusalView[]> {
    if (this.#links.isEmpty) return ok(ANYWHERE);
    const service = must(this.#state.services.get(request.service), 'the service');
    const name = nameWithOwner(service);
    const group = this.#links.groupOf(name);
    if (!group) {
      const distant = this.#uses.distantFrom(this.#uses.of(service), candidates);
      if (!distant.ok) return distant;
      return ok({ distant: distant.value, ...this.#nearUsers(spec, service, request, candidates) });
    }
    const places = this.#places.get(group) ?? this.#placesOf(group, [...candidates]);
    this.#places.set(group, places);
    if (!places.ok) return refused(places.error.get(name) ?? []);
    const child = places.value.get(name)?.shift();
    return child === undefined ? refused([IN_NEXT_ROUND]) : ok({ ...ANYWHERE, child });
  }

  /** Whether the candidate satisfies the service's `near` constraints. */
  isNear(key: string, candidate: Candidate): boolean {
    const service = this.#links.isUser(key) && this.#state.services.get(key);
    if (!service) return true;
    const distant = this.#uses.distantFrom(this.#uses.of(service), [candidate]);
    return distant.ok && distant.value.size === 0;
  }

  /** Whether the service is on either end of a `near` constraint. */
  isBound(service: ServiceRecord): boolean {
    return (
      this.#links.isUser(service.key) || this.#links.usersOf(nameWithOwner(service)).length > 0
    );
  }

  /** Computes the constraints that keep a replacement instance near the services that use it. */
  #nearUsers(
    spec: ServiceSpec,
    service: ServiceRecord,
    { avoid, instance, replaces, target }: NearRequest,
    candidates: Iterable<Candidate>,
  ): Omit<NearPlace, 'child' | 'distant'> {
    const name = nameWithOwner(service);
    const users = avoid === null && target === null ? this.#links.usersOf(name) : [];
    if (users.length === 0) return {};
    const replaced = this.#state.assignmentOf({ id: instance, service: service.key })?.replaces;
    const isReplaced = ({ id }: InstanceRecord) =>
      id === replaces || (replaced !== undefined && assignmentIdOf(id) === replaced);
    const others = this.#uses.childrenWith(name, (one) => !isReplaced(one));
    const distantFromUsers = this.#uses.distantFromUsers(name, others, users, candidates);
    const isReplacement = (replaces ?? replaced) !== undefined;
    const isLost = this.#state.instancesOf(service.key).some((one) => isReplaced(one) && one.lost);
    const { createdAtMs = this.#nowMs } = this.#state.instances.get(instance) ?? {};
    const waitsForCapacity =
      isReplacement &&
      !isLost &&
      spec.update.order === undefined &&
      Math.abs(this.#nowMs - createdAtMs) < CAPACITY_WAIT_MS;
    return { distantFromUsers, waitsForCapacity };
  }

  #placesOf(names: ReadonlySet<string>, candidates: readonly Candidate[]): GroupPlaces {
    const group = new Map<string, StartingService>();
    for (const name of names) {
      const service = this.#startingService(name, names, candidates);
      if (!service.ok) return refuseGroup(names, name, service.error);
      group.set(name, service.value);
    }
    const places = findGroupPlaces(limitInstances(group), candidates, this.#uses);
    if (!places.ok) this.#budget.spend(names.size * candidates.length);
    return places;
  }

  #startingService(
    name: string,
    group: ReadonlySet<string>,
    candidates: readonly Candidate[],
  ): Result<StartingService, readonly RefusalView[]> {
    const services = this.#state.servicesAlike(name).filter(({ deleting }) => !deleting);
    const first = must(services[0], name);
    const uses = this.#uses.of(first);
    const isInGroup = ({ service }: { readonly service: string }) => group.has(service);
    const distant = this.#uses.distantFrom(
      uses.filter((use) => !isInGroup(use)),
      candidates,
    );
    if (!distant.ok) return distant;
    const exclude = new Map(distant.value);
    for (const { id } of services.flatMap(({ key }) => this.#state.instancesOf(key)))
      for (const { child, reason } of this.#observed.refusalsOf(id, this.#nowMs))
        exclude.set(child, `refused it: ${reason}`);
    const { demand, policy } = this.#demands.of(
      must(first.specs.get(first.generation), 'present spec'),
      { service: first.key },
    );
    return ok({
      service: name,
      demand: { ...demand, exclude },
      policy,
      count: Math.min(
        services.reduce((sum, { replicas }) => sum + replicas, 0),
        limits.groupInstances,
      ),
      uses: uses.filter(isInGroup),
    });
  }
}

/** Lowers the largest counts until the group has at most `limits.groupSize` instances. */
function limitInstances(
  group: ReadonlyMap<string, StartingService>,
): ReadonlyMap<string, StartingService> {
  const services = [...group.values()];
  const sizeWith = (most: number) =>
    services.reduce((sum, { count }) => sum + Math.min(count, most), 0);
  let most: number = limits.groupInstances;
  while (most > 1 && sizeWith(most) > limits.groupSize) most -= 1;
  return new Map(
    services.map((one) => [one.service, { ...one, count: Math.min(one.count, most) }]),
  );
}
