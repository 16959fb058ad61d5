/**
 * The steps of an update: which instances are replaced now.
 * reconcile/ready-before-stop to reconcile/keep-unchanged-program are explained in reconcile.ts.
 */

import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import { isSamePlace, isSameProcess, isSameProgram } from '../../../core/model/spec/spec-change.ts';
import type {
  InstanceRecord,
  ServiceRecord,
  StopReason,
} from '../../../core/orchestrator/state/records.ts';
import { isInVolumeMove } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isQueued } from '../../../releases/core/site-record.ts';
import { isColocated } from '../../applications/core/members.ts';
import { releaseSiblings } from '../../applications/core/site-releases.ts';
import { hasSwitched } from '../../applications/core/switchover.ts';
import { areSiblingsProven, haltsOnFailure } from '../../applications/core/trials.ts';
import { isDeferred } from '../../conditions/core/excuses.ts';
import { isBlockedByFault, mayConfirmStop } from '../../conditions/core/steering.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { awaitsLocks } from '../../update-locks/core/handshake.ts';
import { specForPlacement } from '../../values/core/child-specs.ts';
import { keepsProgramAtSite } from '../../values/core/rollouts.ts';
import { awaitsOwnMoment, isSentToAll } from '../../waves/core/held-sites.ts';
import { ownGenerationFor } from '../../waves/core/own-release.ts';
import { awaitsOwnSiblings } from '../../waves/core/own-verdicts.ts';
import { keepsRollback, withoutHalted } from './halts.ts';
import { isHeldBySilence } from './silent-sites.ts';
import {
  canClusterUpdate,
  isOnCluster,
  mustReturnInPlace,
  runsAtOneChild,
} from './site-updates.ts';
import { currentVersion, isOnTrial, lastWorking, versionOf } from './versions.ts';

/**
 * Whether the instance has stayed ready for long enough. Sites differ in their data and settings,
 * so while a rollback is possible, every place must stay ready for `provenAfter`. Otherwise, a
 * version that crashes a second after starting at the last site would count as working.
 */
export function hasStayedReady(
  { context, service, spec }: ServicePlan,
  instance: InstanceRecord,
): boolean {
  if (!isForEachPlace(spec) || !lastWorking(service)) return true;
  return context.observations.isProven(instance, spec.update.provenAfter);
}

/** Whether the service's next step may depend on the time, or on its application. */
export function isUpdating(state: OrchestratorState, service: ServiceRecord): boolean {
  const isPending = (one: InstanceRecord) =>
    (one.generation !== (ownGenerationFor(state, one) ?? service.generation) && !one.stays) ||
    one.stays === 'restoring' ||
    ((one.isStaging || one.displaces) && service.application !== undefined);
  return (
    currentVersion(service)?.outcome === 'open' ||
    isQueued(state, service) ||
    state.instancesOf(service.key).some(isPending)
  );
}

/**
 * Adopts the instances that already run the current version's program, instead of replacing them
 * (reconcile/keep-unchanged-program).
 */
export function adoptSameProgram(plan: ServicePlan): void {
  const { context, service, spec } = plan;
  const isSameByGeneration = new Map<number, boolean>();
  for (const instance of plan.kept) {
    if (instance.stays) continue;
    const { generation } = instance;
    if (generation === plan.generation || generation < (service.restartedAt ?? 0)) continue;
    if (plan.isBeforeSwitch(instance)) continue;
    const isSame = isSameByGeneration.get(generation) ?? runsCurrentProgram(plan, instance);
    isSameByGeneration.set(generation, isSame);
    if (keepsRollback(plan, instance)) plan.adopt(instance, { isUnsent: true });
    else if (isSame || keepsProgramAtSite(context.state, instance, spec)) plan.adopt(instance);
    else if (changesOnlyDependencies(plan, instance)) plan.adopt(instance);
  }
  for (const id of plan.adopted) {
    const successor = plan.successors.get(id);
    const instance = plan.find(id);
    if (instance && successor && !plan.hasCurrentVersion(successor)) plan.dropSuccessorOf(instance);
  }
}

/** Ignores the placement of per-node and per-site services, because `matchPlaces` checks it. */
function runsCurrentProgram({ context, spec }: ServicePlan, instance: InstanceRecord): boolean {
  const own = context.state.specOf(instance);
  return isSameProgram(own, spec) && (isForEachPlace(spec) || isSamePlace(own, spec));
}

/** Whether an instance on an own node can take the current version without a restart. */
export function keepsProcess(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (instance.generation < (plan.service.restartedAt ?? 0)) return false;
  return (
    runsCurrentProgram(plan, instance) ||
    keepsProgramAtSite(plan.context.state, instance, plan.spec) ||
    changesOnlyDependencies(plan, instance)
  );
}

/**
 * Whether a member on the application's node needs only the new `dependsOn`, for which Compose does
 * not restart a container either. A site gets that change with its release, and then decides here.
 */
function changesOnlyDependencies(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { context, spec } = plan;
  if (!isColocated(spec) || isOnCluster(plan, instance) || !plan.isReady(instance)) return false;
  const own = context.state.specOf(instance);
  const [before, after] = [specForPlacement(own, ''), specForPlacement(spec, '')];
  return !isSameProgram(before, after) && isSameProcess(before, after) && isSamePlace(own, spec);
}

export function finishReplacements(plan: ServicePlan): void {
  for (const [oldId, successor] of plan.successors) {
    const old = plan.find(oldId);
    if (!old || plan.stopped.has(oldId) || successor.awaitsData) continue;
    // A stopped service has nothing to hand over, so a drain need not wait for its start.
    const isIdleMove =
      old.generation === successor.generation &&
      successor.child !== null &&
      plan.isStoppedByOperator(old) &&
      plan.isStoppedByOperator(successor);
    if (!isIdleMove && !plan.isReady(successor)) continue;
    // Skip a lost instance. If it returns, reconcile/resolve-returning-instance decides which of
    // the two stays.
    if (plan.lost.has(oldId)) continue;
    const isUpdate = old.generation !== successor.generation;
    // A newer version has been applied in the meantime, or the service was rolled back.
    if (isUpdate && !plan.hasCurrentVersion(successor) && !hasSwitched(plan, successor)) continue;
    if (isUpdate && plan.isCanaryWaiting && !hasToLeave(plan, old)) continue;
    // reconcile/prove-version-first
    if (!isIdleMove && plan.isReady(old) && !plan.isProven(successor)) continue;
    if (isUpdate && awaitsLocks(plan, [old])) continue;
    plan.withdraw(old, stopReasonOf(plan, old));
  }
}

export function hasToLeave(plan: ServicePlan, old: InstanceRecord): boolean {
  return old.move !== null || plan.isDraining(old) || isBlockedByFault(plan, old);
}

function stopReasonOf(plan: ServicePlan, old: InstanceRecord): StopReason {
  if (!plan.hasCurrentVersion(old) && !plan.isBeforeSwitch(old)) return 'updating';
  return hasToLeave(plan, old) ? 'migrating' : 'replaced';
}

/** With `recreate`, no new instance starts while an old one is still there. */
export function isRecreating(plan: ServicePlan): boolean {
  return recreatedInstances(plan).length > 0;
}

/**
 * The old instances that `recreate` stops together. A cluster recreates its own, unless a counted
 * service also runs elsewhere.
 */
export function recreatedInstances(plan: ServicePlan): readonly InstanceRecord[] {
  if (plan.spec.update.strategy !== 'recreate' || plan.awaitsSwitch) return [];
  const { instances } = plan.whole.group;
  const isAtOneChild = runsAtOneChild(plan);
  return instances
    .filter(
      (one) =>
        !plan.hasCurrentVersion(one) && mayConfirmStop(plan, one) && !plan.isStoppedByOperator(one),
    )
    .filter((one) => !awaitsConfirmation(plan, one))
    .filter(
      (one) =>
        !one.isStaging && !(isOnCluster(plan, one) && (isAtOneChild || isForEachPlace(plan.spec))),
    );
}

/** An instance keeps its version unless it can move first (labels/pending-stops-nothing). */
function awaitsConfirmation(plan: ServicePlan, instance: InstanceRecord): boolean {
  const canMoveFirst = !isForEachPlace(plan.spec) && plan.spec.update.strategy !== 'recreate';
  return !canMoveFirst && plan.isWithheldFrom(instance);
}

export function updateOutdated(plan: ServicePlan): void {
  const { spec, successors } = plan;
  // Instances without users come first, for example those left by an incomplete update. A successor
  // is replaced together with its predecessor.
  const turnOf = (one: InstanceRecord) =>
    one.replaces !== null && plan.find(one.replaces) ? 2 : Number(plan.isReady(one));
  const outdated = plan.kept
    .filter((one) => !plan.hasCurrentVersion(one) && plan.isUpdatable(one))
    .filter((one) => !one.isStaging && !mustAwaitMove(plan, one) && !plan.isBeforeSwitch(one))
    .filter((one) => !(plan.isSuccessor(one) && hasSwitched(plan, one)))
    .filter((one) => !awaitsConfirmation(plan, one))
    .toSorted((a, b) => turnOf(a) - turnOf(b));
  if (outdated.length === 0) return;
  const released = new Set(
    withoutHalted(plan, outdated).filter((one) => !isHeldBySilence(plan, one)),
  );
  const isToAll = isSentToAll(plan);
  const isUnproven = isOnTrial(plan.service) && !hasProof(plan);
  let slots = released.size > 0 ? slotsOf(plan) : 0;
  for (const instance of outdated) {
    if (released.size > 0 && !released.has(instance)) continue;
    // It was the successor of an earlier instance in this list, or is at the same cluster.
    if (plan.stopped.has(instance.id) || plan.adopted.has(instance.id)) continue;
    if (isToAll && isOnCluster(plan, instance)) {
      if (!plan.isFull && released.has(instance)) releaseToCluster(plan, instance, outdated, 1);
      continue;
    }
    // A stopped site takes no slot, and would try the version at its start (stops/same-spread).
    if (isUnproven && plan.isStoppedByOperator(instance)) continue;
    if (mustReturnInPlace(plan, instance)) {
      plan.dropSuccessorOf(instance);
      plan.adopt(instance);
      continue;
    }
    if (
      isOnCluster(plan, instance) &&
      (slots > 0 || isForEachPlace(spec)) &&
      canClusterUpdate(plan, instance)
    ) {
      slots -= releaseToCluster(plan, instance, outdated, slots);
      continue;
    }
    if (isAbsent(spec)) continue; // it has no successor
    // An instance that waits for its victims has no place yet that a successor could take over.
    if ((instance.child === null || instance.displaces) && !plan.isCanaryWaiting) {
      plan.stop(instance, 'updating'); // a new one is created for the place that is free then
      slots -= 1;
      continue;
    }
    const successor = successors.get(instance.id);
    const keepsSuccessor = successor !== undefined && isWantedSuccessor(plan, instance, successor);
    if (successor && !keepsSuccessor) {
      if (plan.isReady(successor) && awaitsLocks(plan, [successor])) {
        plan.replacedNow.add(successor.id); // it gets no successor of its own meanwhile
        continue;
      }
      plan.withdraw(successor, 'surplus');
    }
    if (keepsSuccessor || plan.replacedNow.has(instance.id)) continue;
    if (slots <= 0 && (spec.update.strategy !== 'recreate' || released.size === 0)) continue;
    if (!plan.mayPlaceMore) return;
    plan.create(instance, { generation: plan.generation });
    slots -= 1;
  }
}

function hasProof(plan: ServicePlan): boolean {
  return plan.kept.some((one) => one.generation === plan.generation && plan.isProven(one));
}

/** While an update is held, instances still move, with the version that `create` gives them. */
function isWantedSuccessor(
  plan: ServicePlan,
  old: InstanceRecord,
  successor: InstanceRecord,
): boolean {
  if (successor.generation === plan.generationFor(old, plan.placeOf(old))) return true;
  return plan.isCanaryWaiting || plan.hasCurrentVersion(successor) || hasSwitched(plan, successor);
}

/**
 * Whether the instance is part of a live migration, which an update must wait for. The guest may
 * already be at the successor, so stopping the successor would leave the service without a running
 * machine (reconcile/ready-before-stop).
 */
function mustAwaitMove(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { move, replaces } = instance;
  if (isInVolumeMove(instance)) return true; // its coordinator cancels it for the update
  return (move?.live ?? plan.find(replaces ?? '')?.move?.live) !== undefined;
}

/**
 * Releases the current version to the instance's cluster, for all of the outdated instances there
 * at once, so that the cluster can finish without its uplink. Returns how many slots that uses up.
 */
function releaseToCluster(
  plan: ServicePlan,
  instance: InstanceRecord,
  outdated: readonly InstanceRecord[],
  slots: number,
): number {
  const isAlone = plan.isCanaryWaiting || isForEachPlace(plan.spec);
  const together = isAlone
    ? [instance]
    : outdated.filter(
        (one) => one.child === instance.child && plan.isHere(one) && canClusterUpdate(plan, one),
      );
  // The cluster keeps to `maxParallel` among its own instances.
  if (slots < Math.min(together.length, plan.spec.update.maxParallel)) return together.length;
  if (!releaseSiblings(plan, instance.child ?? '')) return 0;
  for (const one of together) plan.adopt(one);
  return together.length;
}

/** How many more instances may be replaced now. */
function slotsOf(plan: ServicePlan): number {
  // An instance that can move away from a faulty node keeps its slot, as on an offline one.
  const isMoving = (one: InstanceRecord) =>
    !isForEachPlace(plan.spec) &&
    plan.isHere(one) &&
    isDeferred(plan.context, one) &&
    plan.isReplaceable(one);
  const present = plan.kept.filter(
    (one) => plan.hasCurrentVersion(one) && (plan.isUpdatable(one) || isMoving(one)),
  );
  if (plan.isCanaryWaiting) return 1 - present.length - plan.created;
  // Without a rollback, a program that is ready between two crashes must not free its slot.
  const isDone = (one: InstanceRecord) =>
    plan.isProven(one) &&
    !awaitsOwnSiblings(plan, one) &&
    (!haltsOnFailure(plan.context, plan.service) ||
      (hasStayedReady(plan, one) && areSiblingsProven(plan, one)));
  // A rollback has no deadline, and may free the very capacity that an additional instance lacks.
  const isRollback = versionOf(plan.service, plan.generation)?.sameAs !== undefined;
  const isSkipped = (one: InstanceRecord) => isRollback && !one.child && one.replaces === null;
  // The first sites prove the version in their windows. The others then all get it before theirs.
  const hasWorked =
    versionOf(plan.service, plan.generation)?.outcome === 'worked' || present.some(isDone);
  const isToAll = isSentToAll(plan);
  const needsNoSlot = (one: InstanceRecord) =>
    isOnCluster(plan, one)
      ? isToAll || (hasWorked && awaitsOwnMoment(plan, one))
      : plan.service.owner === 'user' && plan.isHeld(one);
  const underWay = present.filter(
    (one) => !isDone(one) && !isSkipped(one) && !needsNoSlot(one),
  ).length;
  // Count the staging instances from an earlier update whose predecessors have stopped, because
  // nothing is running in their place.
  const { length: gaps } = plan.kept.filter(
    (one) =>
      one.isStaging &&
      !plan.hasCurrentVersion(one) &&
      plan.isUpdatable(one) &&
      !plan.isSuccessor(one),
  );
  const minParallel = isForEachPlace(plan.spec) ? (plan.context.minParallel ?? 0) : 0;
  return Math.max(plan.spec.update.maxParallel, minParallel) - underWay - gaps - plan.created;
}
