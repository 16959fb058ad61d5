/**
 * A new `placement` is part of a version, and may be the very mistake that the waves should catch.
 *
 * Invariant:
 *  - waves/deselect-last: A site that a version no longer selects keeps its instance, and is not
 *    sent that version, until the last wave has passed.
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
import { clusterOfInstance, ordersOf } from './orders.ts';

/** Cached for the round, because finding the places of a spec visits every site. */
const placesByPlan = new WeakMap<ServicePlan, Map<ServiceSpec, Places>>();

/** Whether the instance's own version selects its place, and the one in the waves does not. */
export function isDeselected(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { context, service, spec } = plan;
  const { state } = context;
  if (instance.child === null || instance.stays === 'pinned' || plan.hasCurrentVersion(instance))
    return false;
  if (ordersOf(state, service).waves !== 'running') return false;
  // A site applies a new placement to its own nodes when it switches.
  if (service.owner === 'parent' && clusterOfInstance(state, instance) === '') return false;
  const own = state.specOf(instance);
  if ([own, spec].some((one) => !isForEachPlace(one) || isAbsent(one))) return false;
  const known = placesByPlan.get(plan) ?? new Map<ServiceSpec, Places>();
  const selects = (one: ServiceSpec) => {
    const places = known.get(one) ?? context.placesOf(one);
    placesByPlan.set(plan, known.set(one, places));
    return places.has(plan.placeOf(instance) ?? OWN_NODES);
  };
  return !selects(spec) && selects(own);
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
