/**
 * Where instances may run because their services use others with `near` (ADR 0031).
 *
 * Invariants:
 *  - connections/placed-near: An instance is only placed near an instance of each service that it
 *    uses with `near`.
 *  - connections/placed-together: Services that are joined by `near`, and run nowhere, get their
 *    places together, or none of them gets one.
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
import type { Candidate } from '../../../core/placement/requirement.ts';
import type { DemandCache } from '../../scheduling/core/demands.ts';
import {
  findGroupPlaces,
  type GroupPlaces,
  joinGroups,
  refuseGroup,
  type StartingService,
} from './near-groups.ts';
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
  /** The keys of services that declare `near`. If there are none, placement has no extra cost. */
  readonly #users = new Set<string>();
  /** The services that others use with `near`. Computed lazily in each round, like `#groups`. */
  #used: ReadonlySet<string> | null = null;
  /** Maps each service to the group of services that start together with it. */
  #groups: ReadonlyMap<string, ReadonlySet<string>> | null = null;
  /**
   * The placements computed for each group in this round that have not been handed to an instance
   * yet.
   */
  readonly #places = new Map<ReadonlySet<string>, GroupPlaces>();
  #nowMs = 0;

  constructor(state: OrchestratorState, observed: Observations, demands: DemandCache) {
    this.#state = state;
    this.#observed = observed;
    this.#demands = demands;
    this.#uses = new NearUses(state, observed);
  }

  subscribeTo(feed: ChangeFeed): void {
    feed.subscribe({
      serviceChanged: (key) => {
        const service = this.#state.services.get(key);
        if (service && this.#uses.of(service).length > 0) this.#users.add(key);
        else this.#users.delete(key);
      },
      serviceRemoved: (key) => this.#users.delete(key),
      observationsReset: () => this.#users.clear(),
    });
  }

  beginRound(nowMs: number): void {
    this.#nowMs = nowMs;
    this.#used = this.#groups = null;
    this.#places.clear();
  }

  /** Extends `keys` with every service that must start together with one already in the set. */
  addPartners(keys: Set<string>): void {
    if (this.#users.size === 0) return;
    for (const group of new Set(this.#startingGroups().values())) {
      const partners = [...group].flatMap((name) => this.#state.servicesAlike(name));
      if (partners.some(({ key }) => keys.has(key))) for (const { key } of partners) keys.add(key);
    }
  }

  /** Makes `find` search again for the groups that have found no places in this round. */
  forgetRefusals(): void {
    for (const [group, places] of this.#places) if (!places.ok) this.#places.delete(group);
  }

  /** Where an instance of the service may run, or why it has to wait. */
  find(
    spec: ServiceSpec,
    request: NearRequest,
    candidates: Iterable<Candidate>,
  ): Result<NearPlace, readonly RefusalView[]> {
    if (this.#users.size === 0) return ok(ANYWHERE);
    const service = must(this.#state.services.get(request.service), 'the service');
    const name = nameWithOwner(service);
    const group = this.#startingGroups().get(name);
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
    const service = this.#users.has(key) && this.#state.services.get(key);
    if (!service) return true;
    const distant = this.#uses.distantFrom(this.#uses.of(service), [candidate]);
    return distant.ok && distant.value.size === 0;
  }

  /** Whether the service is on either end of a `near` constraint. */
  isBound(service: ServiceRecord): boolean {
    return this.#users.has(service.key) || this.#usedServices().has(nameWithOwner(service));
  }

  /** Computes the constraints that keep a replacement instance near the services that use it. */
  #nearUsers(
    spec: ServiceSpec,
    service: ServiceRecord,
    { avoid, instance, replaces, target }: NearRequest,
    candidates: Iterable<Candidate>,
  ): Omit<NearPlace, 'child' | 'distant'> {
    const name = nameWithOwner(service);
    if (avoid !== null || target !== null || !this.#usedServices().has(name)) return {};
    const replaced = this.#state.assignmentOf({ id: instance, service: service.key })?.replaces;
    const isReplaced = ({ id }: InstanceRecord) =>
      id === replaces || (replaced !== undefined && assignmentIdOf(id) === replaced);
    const others = this.#uses.childrenWith(name, (one) => !isReplaced(one));
    const distantFromUsers = this.#uses.distantFromUsers(
      name,
      others,
      this.#usingServices(),
      candidates,
    );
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

  #usingServices(): readonly ServiceRecord[] {
    return [...this.#users].flatMap((key) => this.#state.services.get(key) ?? []);
  }

  #usedServices(): ReadonlySet<string> {
    this.#used ??= new Set(
      this.#usingServices().flatMap((user) => this.#uses.of(user).map(({ service }) => service)),
    );
    return this.#used;
  }

  #placesOf(names: ReadonlySet<string>, candidates: readonly Candidate[]): GroupPlaces {
    const group = new Map<string, StartingService>();
    for (const name of names) {
      const service = this.#startingService(name, names, candidates);
      if (!service.ok) return refuseGroup(names, name, service.error);
      group.set(name, service.value);
    }
    return findGroupPlaces(group, candidates, this.#uses);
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

  #startingGroups(): ReadonlyMap<string, ReadonlySet<string>> {
    if (this.#groups) return this.#groups;
    const groups = new Map<string, Set<string>>();
    const starting = new Map<string, boolean>();
    const isStarting = (name: string) => {
      const known = starting.get(name) ?? this.#isStarting(name);
      starting.set(name, known);
      return known;
    };
    for (const service of this.#usingServices()) {
      if (!isStarting(nameWithOwner(service))) continue;
      for (const { service: used } of this.#uses.of(service))
        if (isStarting(used)) joinGroups(groups, nameWithOwner(service), used);
    }
    this.#groups = groups;
    return groups;
  }

  /** Whether the service wants instances, and none is running where it may stay. */
  #isStarting(name: string): boolean {
    const services = this.#state.servicesAlike(name);
    return (
      services.some(({ deleting, replicas }) => replicas > 0 && !deleting) &&
      this.#uses.childrenWith(name).size === 0
    );
  }
}
