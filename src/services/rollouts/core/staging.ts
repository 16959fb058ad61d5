/**
 * Replacements in which the old instance has to stop before its successor starts (ADR 0024). The
 * successor gets its place and is staged there, then the old instance stops, and then the successor
 * is activated.
 *
 * Invariant:
 *  - reconcile/stage-before-stop: An update stops a placed instance only when its successor is
 *    ready or staged.
 */

import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import { isRestoredWithoutData } from '../../../data/core/shared-folders.ts';
import { findVolumeConflict } from '../../../data/core/volume-conflict.ts';
import { isStateful } from '../../../data/core/volumes.ts';
import { releaseSiblings } from '../../applications/core/site-releases.ts';
import { canOverlap } from '../../applications/core/switch-capacity.ts';
import {
  areSiblingsStaged,
  findOutdatedSibling,
  hasMissedUpdate,
  hasStoppingSibling,
  hasSwitchBegun,
} from '../../applications/core/switchover.ts';
import { findExcuse } from '../../conditions/core/excuses.ts';
import { isBlockedByFault, mayConfirmStop } from '../../conditions/core/steering.ts';
import { placementHintsOf } from '../../reconcile/core/assignments.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import type { PlacementResult } from '../../scheduling/core/placer.ts';
import { awaitsLocks } from '../../update-locks/core/handshake.ts';
import { mayStayAtCluster } from './site-updates.ts';
import { stopOf } from './stops.ts';
import { awaitsSuitableNode } from './unsuitable-nodes.ts';
import { isRecreating, recreatedInstances } from './update-progress.ts';
import { isFallback, replacedInstances, versionOf } from './versions.ts';

/**
 * Places an unplaced instance: if necessary on the child of the instance that it replaces, and as
 * a last resort by preempting others.
 */
export function placeInstance(plan: ServicePlan, instance: InstanceRecord): void {
  if (hasMissedUpdate(plan, instance)) {
    plan.stop(instance, 'surplus');
    return;
  }
  const { context, decisions } = plan;
  const { avoid, id, replaces, service } = instance;
  const { addition, target } = placementHintsOf(context.state, instance);
  const spec = context.state.specOf(instance);
  const old = replacedInstances(context.state, instance).find(
    (one) => one.child !== null && one.leaving === null && !plan.stopped.has(one.id),
  );
  const isBound =
    instance.isStaging &&
    old !== undefined &&
    plan.isBound(old) &&
    !isRestoredWithoutData(context.state, old) &&
    isStateful(context.state, service, spec);
  const place = plan.placeOf(instance);
  const request = { service, instance: id, replaces, target, avoid, place, addition };
  const take = ({ child, displaces, facts: seen }: ChosenChild, isStaging?: true) => {
    if (old?.child === child && leaveToCluster(plan, instance, old)) return;
    if (isStaging && awaitsVolumes(plan, instance, child)) return;
    decisions.push({ do: 'place', instance: id, child, seen, displaces, isStaging });
  };
  const free = isBound ? null : context.findPlace(spec, request);
  if (free) take(free, mustMakeWay(plan, instance, old, free.child) || undefined);
  if (free || (!isBound && !plan.mayPlaceMore)) return;
  if (!old && placeInsteadOfSibling(plan, instance)) return;
  const isStopFirst = instance.isStaging && !instance.startsBeside;
  const vacated = old && (isStopFirst || mayStopFirst(plan, instance, old)) ? old : undefined;
  const own = vacated && context.tryPlaceOf(instance, vacated, isBound === true);
  if (vacated?.child && own?.fits) take({ child: vacated.child, facts: own.facts }, true);
  if (own?.fits || instance.migration) return;
  // preemption/last-resort
  const instead = vacated && context.findPreemption(spec, request, vacated);
  const taken = instead ?? (isBound ? null : context.findPreemption(spec, request));
  if (taken) take(taken, instead ? true : undefined);
}

/** `tryPlaceOf` ignores the volumes at a cluster, but the log would reject such a placement. */
function awaitsVolumes({ context }: ServicePlan, instance: InstanceRecord, child: string): boolean {
  const record = context.state.children.get(child)?.record;
  if (record?.kind !== 'cluster') return false;
  return findVolumeConflict(context.state, { ...instance, isStaging: true }, record) !== null;
}

interface ChosenChild extends Omit<PlacementResult, 'facts'> {
  readonly facts: PlacementResult['facts'] | undefined;
}

/** Whether `old` has to stop first, because other members need the capacity that is free now. */
function mustMakeWay(
  plan: ServicePlan,
  successor: InstanceRecord,
  old: InstanceRecord | undefined,
  child: string,
): boolean {
  if (!successor.startsBeside || old?.child !== child) return false;
  return mayStopFirst(plan, successor, old) && !canOverlap(plan, old);
}

/** Stages a new member of an application where the update frees a port or capacity for it. */
function placeInsteadOfSibling(plan: ServicePlan, instance: InstanceRecord): boolean {
  const sibling = instance.startsBeside && findOutdatedSibling(plan);
  if (!sibling?.child) return false;
  const { facts: seen, fits } = plan.context.tryPlaceOf(instance, sibling, false);
  if (fits) plan.decisions.push({ do: 'place', instance: instance.id, child: sibling.child, seen });
  return fits;
}

/**
 * Drops a successor that would run at the same cluster as the instance that it updates, and lets
 * the cluster do the update, which then needs no uplink. Returns false if that is not possible.
 */
function leaveToCluster(
  plan: ServicePlan,
  successor: InstanceRecord,
  old: InstanceRecord,
): boolean {
  const isUpdate = old.id === successor.replaces && !plan.hasCurrentVersion(old);
  if (!isUpdate || old.lost || !plan.hasCurrentVersion(successor) || !mayStayAtCluster(plan, old))
    return false;
  if (!releaseSiblings(plan, old.child ?? '')) return true; // the successor waits for them
  plan.dropSuccessorOf(old);
  const together = plan.isCanaryWaiting
    ? []
    : plan.kept.filter((one) => isOutdatedBeside(plan, one, old));
  for (const one of [old, ...together]) plan.adopt(one);
  return true;
}

/** Whether the instance is at the cluster of `old`, and needs the same update. */
function isOutdatedBeside(plan: ServicePlan, one: InstanceRecord, old: InstanceRecord): boolean {
  return (
    one !== old &&
    one.child === old.child &&
    plan.isHere(one) &&
    !plan.hasCurrentVersion(one) &&
    !plan.isSuccessor(one) &&
    !plan.successors.has(one.id) &&
    !plan.replacedNow.has(one.id) &&
    mayStayAtCluster(plan, one)
  );
}

/**
 * Whether the old instance may be stopped before its successor starts. This is the exception to
 * reconcile/ready-before-stop for cases such as a fixed host port on the only node, or a node
 * without capacity for both.
 */
function mayStopFirst(plan: ServicePlan, successor: InstanceRecord, old: InstanceRecord): boolean {
  const { state, tryPlaceOf } = plan.context;
  const isUpdate = old.id === successor.replaces && old.generation !== successor.generation;
  // During a hold, a move may get the version that serves instead of the one that was sent.
  const isHeldMove = successor.avoid !== null && successor.generation !== plan.generation;
  if (!isUpdate || isHeldMove || old.lost) return false;
  // An automatic rollback has no deadline, so `start-first` would keep the failed version forever.
  const isOrdered = state.specOf(successor).update.order !== undefined;
  const isReturn =
    isFallback(versionOf(plan.service, successor.generation)) ||
    successor.generation < old.generation;
  if (isOrdered && !isReturn) return false;
  // Wait if another instance is already stopping and will free enough room, because the update then
  // needs no downtime.
  return !state.instancesOf(plan.service.key).some(
    (one) =>
      one.leaving !== null &&
      !(one.leaving === 'idle' && plan.hasCurrentVersion(one)) && // it may wait long for its users
      !state.successorOf(one.id)?.isStaging &&
      !isBlockedByFault(plan, one) &&
      tryPlaceOf(successor, one, false).fits,
  );
}

/**
 * Stops the instances whose successors are staged (reconcile/stage-before-stop), and activates
 * those that may start.
 */
export function advanceStaging(plan: ServicePlan): void {
  const staging = plan.kept.filter(({ awaitsData, isStaging }) => isStaging && !awaitsData);
  if (staging.length === 0) return;
  const recreated = recreatedInstances(plan);
  const areAllStaged = recreated.every(
    ({ id, leaving }) => leaving !== null || isStaged(plan, plan.successors.get(id)),
  );
  const isRecreateDue =
    recreated.length === 0 ||
    (areAllStaged && areSiblingsStaged(plan) && !awaitsLocks(plan, recreated));
  const mayActivate = !isRecreating(plan);
  for (const instance of staging) {
    if (plan.stopped.has(instance.id) || plan.isHeld(instance)) continue;
    const old = plan.find(instance.replaces ?? '');
    if (old && plan.isHere(old) && old.generation !== instance.generation) {
      if (!plan.hasCurrentVersion(instance)) plan.dropSuccessorOf(old);
      else if (isRecreateDue && isStaged(plan, instance)) takeOver(plan, instance, old);
    } else if (instance.startsBeside && instance.replaces === null) startArrival(plan, instance);
    else if (mayActivate && !mustWait(plan, instance) && !hasStoppingSibling(plan, instance))
      plan.decisions.push({ do: 'activate', instance: instance.id });
  }
}

function takeOver(plan: ServicePlan, staged: InstanceRecord, old: InstanceRecord): void {
  // A later release may have enlarged another member since this instance was placed.
  const lacksRoom = () => plan.hasSiblings && mustMakeWay(plan, staged, old, staged.child ?? '');
  if (!staged.startsBeside || plan.isStopFirst || lacksRoom()) {
    if (areSiblingsStaged(plan)) stopPredecessor(plan, old);
  } else startInSwitch(plan, staged);
}

/** Starts a staged instance that has no predecessor to stop (applications/finish-switch). */
function startInSwitch(plan: ServicePlan, staged: InstanceRecord): void {
  const { id: instance, isCommitted } = staged;
  const old = plan.find(staged.replaces ?? '');
  if (!isCommitted && areSiblingsStaged(plan) && awaitsLocks(plan, [old ?? staged])) return;
  if (!isCommitted && !hasSwitchBegun(plan, staged)) return;
  if (!hasStoppingSibling(plan, staged)) plan.decisions.push({ do: 'activate', instance });
  else if (!isCommitted) plan.decisions.push({ do: 'commitStart', instance });
}

/** Starts the first instance of a service that was added to its application. */
function startArrival(plan: ServicePlan, instance: InstanceRecord): void {
  if (!plan.hasCurrentVersion(instance)) plan.stop(instance, 'surplus');
  else if (isStaged(plan, instance)) startInSwitch(plan, instance);
}

export function isStaged(plan: ServicePlan, instance: InstanceRecord | undefined): boolean {
  if (!instance || !plan.hasCurrentVersion(instance) || !plan.mayReport(instance)) return false;
  // The report may predate a stop, during which no member waits for another (stops/keep-place).
  if (stopOf(plan.service)) return false;
  // The old instance may still serve on a faulty node, where this one could not start. On a full
  // disk, only a rollback or a restart has an excuse, and removing the old instance may free space.
  const excuse = findExcuse(plan.context, instance);
  if (excuse && excuse.type !== 'DiskFull') return false;
  if (awaitsSuitableNode(plan.context, instance)) return false;
  return plan.context.observations.reportOf(instance)?.isStaged === true;
}

function stopPredecessor(plan: ServicePlan, old: InstanceRecord): void {
  const others = plan.kept.filter(
    (one) => one.id !== old.id && one.child !== null && plan.isHere(one) && !plan.isSuccessor(one),
  );
  const isServing = (one: InstanceRecord) => plan.isReady(one) && plan.mayReport(one);
  const isAtOnce = plan.isStopFirst || others.length === 0;
  // The old instance's clients can use another instance, so its address may be withdrawn first. If
  // the others are still starting or their children are not connected, it waits for them.
  if (!isAtOnce && !others.some(isServing) && plan.isReady(old)) return;
  if (awaitsLocks(plan, [old])) return;
  if (isAtOnce) plan.stop(old, 'updating');
  else plan.withdraw(old, 'updating');
}

/**
 * Whether the instance must wait for the parent, or for its predecessors to stop. A predecessor on
 * another child that is offline is ignored, because it cannot confirm that it has stopped.
 */
function mustWait(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { observations, state } = plan.context;
  if (state.assignmentOf(instance)?.isStaging) return true;
  return replacedInstances(state, instance).some((old) => {
    if (old.child === null || (old.leaving !== null && observations.isGone(old))) return false;
    if (old.child === instance.child || plan.isBound(old)) return true;
    const isStopping = old.leaving !== null || plan.stopped.has(old.id);
    return isStopping && mayConfirmStop(plan, old);
  });
}
