/**
 * Keeps the services of an application on one child, which is its home.
 *
 * Invariant:
 *  - applications/one-home: A member is placed only where its application has data or instances. An
 *    application that has neither gets a child on which all of its members fit. So does one without
 *    data that has to leave a faulty child.
 */
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { isSamePlace } from '../../../core/model/spec/spec-change.ts';
import { ownerOfVolume } from '../../../core/model/spec/volume.ts';
import type { RefusalView } from '../../../core/model/views/views.ts';
import { mayHaveWork } from '../../../core/orchestrator/children/children.ts';
import { isMisplaced } from '../../../core/orchestrator/children/dedication.ts';
import {
  type InstanceRecord,
  nameWithOwner,
  type ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Candidate } from '../../../core/placement/requirement.ts';
import { compareCopies, isConfirmed } from '../../../data/core/data-table.ts';
import { isBoundToData } from '../../../data/core/shared-folders.ts';
import { isStateful, ownerOfService } from '../../../data/core/volumes.ts';
import { type FaultContext, findFaultOn } from '../../conditions/core/steering.ts';
import { findGroupPlaces, type StartingService } from '../../connections/core/near-groups.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { stopOf } from '../../rollouts/core/stops.ts';
import type { DemandCache } from '../../scheduling/core/demands.ts';
import type { PlacementRequest } from '../../scheduling/core/placer.ts';
import { excludeLackingChildren } from '../../values/core/child-specs.ts';
import { currentSpecOf, isColocated, isRemoved, sharesSite, siblingsOf } from './members.ts';

type Exclusions = ReadonlyMap<string, string>;

/** The members that share a child with the service, including the service itself. */
function colocatedWith(state: OrchestratorState, service: ServiceRecord): ServiceRecord[] {
  const own = currentSpecOf(service);
  if (!isColocated(own)) return [];
  return state.servicesOfApplication(service.application ?? '').filter((one) => {
    const spec = currentSpecOf(one);
    return isColocated(spec) && isForEachPlace(spec) === isForEachPlace(own);
  });
}

/** Every site has a per-site application of its own, so only the own nodes can be its home. */
function canBeHome(state: OrchestratorState, spec: ServiceSpec, child: string | null): boolean {
  const kind = state.children.get(child ?? '')?.record.kind;
  return kind === 'node' || (kind === 'cluster' && !isForEachPlace(spec));
}

function placedInstancesOf(state: OrchestratorState, members: readonly ServiceRecord[]) {
  return members.flatMap((member) => {
    const spec = currentSpecOf(member);
    const instances = state.instancesOf(member.key).toReversed(); // a successor comes first
    return instances.flatMap((one) =>
      one.leaving === null && !one.awaitsData && canBeHome(state, spec, one.child)
        ? { instance: one, spec }
        : [],
    );
  });
}

function findData(state: OrchestratorState, members: readonly ServiceRecord[]): string | undefined {
  const placed = placedInstancesOf(state, members);
  return (
    placed.find(({ instance }) => isBoundToData(state, instance))?.instance.child ??
    members.map((one) => findRetainedData(state, one)).find((child) => child !== undefined)
  );
}

function findHome(context: FaultContext, members: readonly ServiceRecord[]): string | undefined {
  const { state } = context;
  const data = findData(state, members);
  if (data !== undefined) return data;
  const placed = placedInstancesOf(state, members);
  const stays = ({ instance, spec }: (typeof placed)[number]) => {
    const child = state.children.get(instance.child ?? '');
    const isLost = instance.lost && spec.disconnect.replace;
    const isLeaving = isLost || !child || !mayHaveWork(child) || isMisplaced(state, instance);
    return !isLeaving && isSamePlace(state.specOf(instance), spec);
  };
  const staying = placed.filter(stays).map(({ instance }) => instance);
  // Once one member has left a faulty child, the others follow it.
  const healthy = staying.find(({ child, service }) => !findFaultOn(context, child ?? '', service));
  return (healthy ?? staying[0])?.child ?? undefined;
}

/** Whether all members may be replaced on another child (conditions/move-only-stateless). */
function mayLeave(state: OrchestratorState, members: readonly ServiceRecord[]): boolean {
  const isReplaceable = (one: ServiceRecord) =>
    currentSpecOf(one).disconnect.replace && !stopOf(one);
  return members.every(isReplaceable) && findData(state, members) === undefined;
}

function findRetainedData(state: OrchestratorState, service: ServiceRecord): string | undefined {
  const spec = currentSpecOf(service);
  if (!isStateful(state, service.key, spec)) return undefined;
  const own = ownerOfService(service);
  const owners = [own, ...spec.volumes.map((volume) => ownerOfVolume(own, volume))];
  // The shared volumes come first, because they tie the other members too.
  return owners
    .reverse()
    .flatMap((owner) => state.volumes.of(owner).toSorted(compareCopies))
    .find((one) => one.state !== 'planned' && isConfirmed(one) && canBeHome(state, spec, one.child))
    ?.child;
}

/**
 * Returns a test of whether an instance has to follow its application to another child. That
 * happens if a member has left a faulty child, or if a lost node returns when only some of the
 * members have moved.
 */
export function testAwayFromHome({ context, service, spec }: ServicePlan) {
  const { state } = context;
  let home: string | null | undefined;
  return ({ child }: InstanceRecord): boolean => {
    if (!spec.application || state.children.size < 2 || !canBeHome(state, spec, child))
      return false;
    if (home === undefined) {
      const members = colocatedWith(state, service);
      home = members.length > 1 ? (findHome(context, members) ?? null) : null;
    }
    return home !== null && home !== child;
  };
}

export class ApplicationHomes {
  readonly #context: FaultContext;
  readonly #demands: DemandCache;
  /** The homes that were chosen in this round, by the key of the first member. */
  readonly #chosen = new Map<string, string>();

  constructor(context: FaultContext, demands: DemandCache) {
    this.#context = context;
    this.#demands = demands;
  }

  beginRound(): void {
    this.#chosen.clear();
  }

  /** Adds the children that the instance's application rules out to `excluded`. */
  restrict(
    { avoid, place, service: key, target }: PlacementRequest,
    excluded: Exclusions,
    all: Iterable<Candidate>,
  ): Result<Exclusions, readonly RefusalView[]> {
    const { state } = this.#context;
    const service = state.services.get(key);
    if (service?.application === undefined) return ok(excluded);
    // A site runs an application completely or not at all.
    let lacking = excluded;
    for (const sibling of siblingsOf(state, service))
      if (sharesSite(state, service, sibling))
        lacking = excludeLackingChildren(state, currentSpecOf(sibling), place, lacking);
    const members = colocatedWith(state, service);
    const [first] = members;
    const isAlone = members.length < 2 && service.replicas < 2;
    if (!first || isAlone || (place ?? OWN_NODES) !== OWN_NODES) return ok(lacking);
    const spec = currentSpecOf(service);
    const candidates = [...all].filter(({ name }) => canBeHome(state, spec, name));
    const known = this.#chosen.get(first.key) ?? findHome(this.#context, members);
    const isFaulty = (child: string) => findFaultOn(this.#context, child, key) !== undefined;
    const isLeaving = known === avoid && isFaulty(known) && mayLeave(state, members);
    const choices = isLeaving ? candidates.filter(({ name }) => !isFaulty(name)) : candidates;
    const isOpen = known === undefined || isLeaving;
    const home = isOpen
      ? this.#choose(service, members, choices, { exclude: lacking, target })
      : ok(known);
    if (!home.ok) return home;
    this.#chosen.set(first.key, home.value);
    const others = candidates.filter(({ name }) => name !== home.value);
    const reason = `is not ${home.value}, which has application ${spec.application?.name}`;
    return ok(new Map([...lacking, ...others.map(({ name }) => [name, reason] as const)]));
  }

  #choose(
    service: ServiceRecord,
    members: readonly ServiceRecord[],
    candidates: readonly Candidate[],
    { exclude, target }: Pick<PlacementRequest, 'target'> & { readonly exclude: Exclusions },
  ): Result<string, readonly RefusalView[]> {
    const own = nameWithOwner(service);
    const group = new Map<string, StartingService>();
    for (const member of members) {
      const spec = currentSpecOf(member);
      if (member !== service && (isRemoved(member) || spec.replicas === 0)) continue;
      const { demand, policy } = this.#demands.of(spec, { service: member.key, target });
      const name = nameWithOwner(member);
      const uses = name === own ? [] : [{ service: own, near: 'node' } as const];
      group.set(name, { service: name, demand: { ...demand, exclude }, policy, count: 1, uses });
    }
    const places = findGroupPlaces(group, candidates, { isNear: () => true });
    const [home] = places.ok ? (places.value.get(own) ?? []) : [];
    if (home !== undefined) return ok(home);
    return refused(places.ok ? [] : (places.error.get(own) ?? []));
  }
}
