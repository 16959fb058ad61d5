/**
 * A new `placement` is part of a version, and may be the very mistake that the waves should catch.
 *
 * Invariant:
 *  - waves/deselect-last: A site that a version no longer selects keeps its instance
 *    until the last wave has passed.
 */
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Places } from '../../reconcile/core/places.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { heldGenerationOf } from './last-good.ts';
import { clusterOfInstance, ordersOf, previousGenerationOf } from './orders.ts';

/** Cached for the round, because finding the places of a spec visits every site. */
const placesByPlan = new WeakMap<ServicePlan, Map<ServiceSpec, Places>>();

function findPlaces(plan: ServicePlan, spec: ServiceSpec): Places {
  const known = placesByPlan.get(plan) ?? new Map<ServiceSpec, Places>();
  const places = known.get(spec) ?? plan.context.placesOf(spec, plan.service.key);
  placesByPlan.set(plan, known.set(spec, places));
  return places;
}

/** Whether the version that serves selects the instance's place, and the new one does not. */
export function isDeselected(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { context, service, spec } = plan;
  const { state } = context;
  if (instance.child === null || instance.stays === 'pinned' || plan.isOwn) return false;
  if (ordersOf(state, service).waves !== 'running' || !isForEachPlace(spec)) return false;
  const isOwn = clusterOfInstance(state, instance) === '';
  // A site applies a new placement to its own nodes when it switches.
  if (isOwn && service.owner === 'parent') return false;
  const generation = isOwn ? instance.generation : heldGenerationOf(state, instance);
  const serving = generation !== plan.generation && service.specs.get(generation);
  if (!serving || isAbsent(serving) || !isForEachPlace(serving)) return false;
  const place = plan.placeOf(instance) ?? OWN_NODES;
  const excludes = (member: ServicePlan) => {
    const found = findPlaces(member, member.spec).get(place);
    // After a power cut, a site is unknown until its nodes have reconnected.
    return found === 'unknown' ? instance.stays === 'deselected' : found === undefined;
  };
  const members = isAbsent(spec) ? findReplacements(plan) : [plan];
  return members.length > 0 && members.every(excludes) && findPlaces(plan, serving).has(place);
}

/** The members that take over from a removed one: the added ones, or else all that remain. */
function findReplacements({ context, siblings }: ServicePlan): readonly ServicePlan[] {
  const remaining = siblings.filter(({ spec }) => !isAbsent(spec) && isForEachPlace(spec));
  const added = remaining.filter(({ service }) =>
    isAbsent(service.specs.get(previousGenerationOf(context.state, service))),
  );
  return added.length > 0 ? added : remaining;
}

/** Returns true if a mark has to be set or cleared, on which the other decisions depend. */
export function markDeselected(plan: ServicePlan): boolean {
  const due = plan.kept.filter((one) => isDeselected(plan, one) !== (one.stays === 'deselected'));
  for (const { id, stays } of due) {
    if (plan.isFull) break;
    plan.decisions.push({ do: 'setDeselected', instance: id, value: stays !== 'deselected' });
  }
  return due.length > 0;
}

export function setDeselected(
  state: OrchestratorState,
  { instance: id, value }: Extract<Decision, { do: 'setDeselected' }>,
  changes: Changes,
): void {
  const instance = state.instances.get(id);
  if (!instance) return;
  instance.stays = value ? 'deselected' : undefined;
  changes.changedInstances.add(id);
  changes.changedServices.add(instance.service);
}
