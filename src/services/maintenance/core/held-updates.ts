/**
 * The reconciler's steps for a version that awaits its switch.
 *
 * Invariants:
 *  - maintenance/stage-only: Until the switch begins, no instance starts, stops or is preempted for
 *    the new version.
 *  - maintenance/repair-with-serving: Meanwhile, every instance that has to be replaced or added
 *    gets the version that serves.
 */

import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import { testAwayFromHome } from '../../applications/core/homes.ts';
import { isColocated } from '../../applications/core/members.ts';
import { isLocalPlace } from '../../applications/core/switchover.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { canUpdateOn, isAvailable } from '../../rollouts/core/availability.ts';
import { isStaged } from '../../rollouts/core/staging.ts';
import { stopOf } from '../../rollouts/core/stops.ts';
import { hasToLeave, keepsProcess } from '../../rollouts/core/update-progress.ts';
import { awaitsLocks } from '../../update-locks/core/handshake.ts';
import { findHold } from './holds.ts';
import { ownInstancesOf, servingGenerationOf } from './switches.ts';

/** A staging instance is created unplaced, and gets its place a round later if there is one. */
const PLACEMENT_GRACE_MS = 5_000;

/** Whether all of these members could switch at once, apart from their locks. */
export function areStaged(members: readonly ServicePlan[]): boolean {
  return members.every((one) => !one.awaitsSwitch || canSwitch(one));
}

/** Closes the locks in the way of the member's switch. True once those of all members are. */
export function closeLocks(plan: ServicePlan): boolean {
  const isLocked = (one: ServicePlan) => one.awaitsSwitch && awaitsLocks(one, firstToSwitch(one));
  return !isLocked(plan) && plan.decisions.length === 0 && !plan.siblings.some(isLocked);
}

/** A site is not sent a change that concerns only other sites, whereas the root has them all. */
export function changesNothing(plan: ServicePlan): boolean {
  const isUntouched = (member: ServicePlan) =>
    ownInstancesOf(member.context.state, member.service).every(
      (one) => !one.isStaging && keepsProcess(member, one) && isSelected(member, one),
    );
  if (plan.service.owner === 'parent') return false;
  return [plan, ...plan.siblings].every((one) => !one.awaitsSwitch || isUntouched(one));
}

/** The instances that the switch begins by replacing, removing or adding. */
function firstToSwitch(plan: ServicePlan): readonly InstanceRecord[] {
  if (stopOf(plan.service)) return [];
  if (isAbsent(plan.spec)) return plan.kept;
  return plan.kept
    .filter((one) => plan.isHeld(one))
    .map((one) => plan.find(one.replaces ?? '') ?? one);
}

/** Whether the member could switch at once. A switch that had to wait could outlast the window. */
function canSwitch(plan: ServicePlan): boolean {
  const { context, service, spec } = plan;
  if (stopOf(service)) return true;
  const own = ownInstancesOf(context.state, service);
  const placed = own.filter(({ child }) => child !== null);
  const usable = placed.filter((one) => !one.lost && canUpdateOn(context, one, one.child ?? ''));
  const isAnyUsable =
    placed.length > 0
      ? usable.length > 0
      : [...context.state.children.keys()].some((name) => isAvailable(context, name));
  if (!isAnyUsable) return false;
  if (own.length === 0) return isAbsent(spec) || !hasOpenPlace(plan);
  const staging = own.filter((one) => plan.isHeld(one));
  if (staging.length === 0) return !usable.some((one) => needsSuccessor(plan, one));
  const isPrepared = (one: InstanceRecord) =>
    one.child === null ? canYieldCapacity(plan) : isStaged(plan, one);
  return isColocated(spec) ? staging.every(isPrepared) : staging.some(isPrepared);
}

function hasOpenPlace(plan: ServicePlan): boolean {
  const { context, servingSpec } = plan;
  if (!isForEachPlace(servingSpec)) return true;
  return [...context.placesOf(servingSpec)].some(
    ([place, need]) => need === 'open' && plan.covers(place),
  );
}

/** An autoscaled service gives up instances for its update, but only once the switch has begun. */
function canYieldCapacity({ kept, spec }: ServicePlan): boolean {
  return kept.filter(({ isStaging }) => !isStaging).length > (spec.autoscale?.min ?? Infinity);
}

/** Whether the switch replaces the instance, rather than keeping or removing it. */
function needsSuccessor(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (isAbsent(plan.spec) || plan.hasCurrentVersion(instance)) return false;
  return !keepsProcess(plan, instance) && isSelected(plan, instance);
}

function isSelected(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { context, spec } = plan;
  return !isForEachPlace(spec) || context.placesOf(spec).has(plan.placeOf(instance) ?? OWN_NODES);
}

function isSettled(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (instance.child === null || instance.displaces || !plan.isHere(instance)) return false;
  return !hasToLeave(plan, instance) && !testAwayFromHome(plan)(instance);
}

/**
 * Drops the new instances that are in the way of a repair, because an instance has only one
 * successor (maintenance/repair-with-serving). They are staged again afterwards.
 */
export function makeWayForRepairs(plan: ServicePlan): void {
  const { context, service } = plan;
  for (const instance of plan.awaitsSwitch ? plan.kept : []) {
    const isNew = instance.generation > (service.pendingSwitch?.from ?? 0);
    if (!isNew || !isLocalPlace(context.state, instance.child ?? instance.place)) continue;
    const old = plan.find(instance.replaces ?? '');
    const isUseful =
      instance.isStaging &&
      plan.hasCurrentVersion(instance) &&
      !plan.lost.has(instance.id) &&
      !plan.isDraining(instance) &&
      !testAwayFromHome(plan)(instance) &&
      (old ? isSettled(plan, old) : servingGenerationOf(service) === undefined);
    if (isUseful) continue;
    plan.stop(instance, 'surplus');
    if (old) plan.successors.delete(old.id);
  }
}

/**
 * Drops the successors of an interrupted switch that are not ready. They may never be, and the next
 * switch needs their place, because an instance has only one successor (ADR 0025).
 */
export function dropOvertakenSuccessors(plan: ServicePlan): void {
  const overtaken = findOvertaken(plan);
  if (overtaken.length === 0) return;
  const hold = findHold(plan.context, plan.service);
  // The interrupted switch may still succeed while the other members download.
  if ((hold && hold.cause !== 'lock') || plan.siblings.some(isPreparing)) return;
  for (const [old, successor] of overtaken)
    if (!awaitsLocks(plan, [successor])) plan.dropSuccessorOf(old);
}

function findOvertaken(plan: ServicePlan): [old: InstanceRecord, successor: InstanceRecord][] {
  return (plan.awaitsSwitch ? plan.kept : []).flatMap((old) => {
    const successor = plan.successors.get(old.id);
    if (!successor || !plan.isBeforeSwitch(old) || !isSettled(plan, old)) return [];
    if (successor.generation === old.generation || plan.hasCurrentVersion(successor)) return [];
    return plan.isReady(successor) ? [] : [[old, successor]];
  });
}

/** Whether the member has yet to stage, and needs no overtaken successor to make way for that. */
function isPreparing(plan: ServicePlan): boolean {
  if (!plan.awaitsSwitch || canSwitch(plan) || findOvertaken(plan).length > 0) return false;
  const lacksCapacity = (one: InstanceRecord) =>
    one.child === null && plan.context.clock.ageOf(one.createdAtMs) > PLACEMENT_GRACE_MS;
  return !plan.kept.some(lacksCapacity);
}

/** Creates the successors with which the switch will begin (maintenance/stage-only). */
export function stageSuccessors(plan: ServicePlan): void {
  if (!plan.awaitsSwitch) return;
  const { context, generation, replacedNow, service, spec, successors } = plan;
  const own = plan.kept.filter((one) => isLocalPlace(context.state, one.child ?? one.place));
  // A successor that is still stopping has the old instance's volumes and ports.
  const isStopping = (one: InstanceRecord) =>
    (one.leaving !== null || plan.stopped.has(one.id)) && plan.mayReport(one);
  if (context.state.instancesOf(service.key).some(isStopping)) return;
  const limit = spec.update.strategy === 'recreate' ? own.length : spec.update.maxParallel;
  let slots = limit - own.filter((one) => plan.isHeld(one) && plan.isUpdatable(one)).length;
  for (const old of own) {
    if (slots <= 0 || !plan.mayPlaceMore) return;
    if (old.isStaging || successors.has(old.id) || replacedNow.has(old.id)) continue;
    if (plan.isSuccessor(old) || !isSettled(plan, old) || !plan.isUpdatable(old)) continue;
    if (!needsSuccessor(plan, old)) continue;
    plan.create(old, { generation });
    slots -= 1;
  }
}
