/**
 * The steps of an update: which instances are replaced now, and whether the new version works.
 * reconcile/ready-before-stop to reconcile/keep-unchanged-program are explained in reconcile.ts.
 */

import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import { isSamePlace, isSameProcess, isSameProgram } from '../../../core/model/spec/spec-change.ts';
import { keepsImageVolumes } from '../../../core/model/spec/volume.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import type {
  InstanceRecord,
  ServiceRecord,
  StopReason,
} from '../../../core/orchestrator/state/records.ts';
import { isInVolumeMove } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { hasData } from '../../../data/core/reported-data.ts';
import { isQueued } from '../../../releases/core/site-record.ts';
import { judgeSoak } from '../../../releases/core/soak.ts';
import { isColocated } from '../../applications/core/members.ts';
import { releaseSiblings } from '../../applications/core/site-releases.ts';
import { hasSwitched } from '../../applications/core/switchover.ts';
import {
  areSiblingsProven,
  haltsOnFailure,
  hasReleasedMigration,
} from '../../applications/core/trials.ts';
import { isDeferred } from '../../conditions/core/excuses.ts';
import { isBlockedByFault, mayConfirmStop } from '../../conditions/core/steering.ts';
import { isNode } from '../../connections/core/site-scope.ts';
import { awaitsOwnSwitch } from '../../maintenance/core/own-switches.ts';
import { hasInterruptedSwitch } from '../../maintenance/core/switches.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { awaitsLocks } from '../../update-locks/core/handshake.ts';
import { specForPlacement } from '../../values/core/child-specs.ts';
import { isUnaffected, keepsProgramAtSite } from '../../values/core/rollouts.ts';
import {
  awaitsOwnMoment,
  isFailureAccepted,
  isJudgedByWaves,
  isSentToAll,
} from '../../waves/core/held-sites.ts';
import { isInWaves, ordersOf } from '../../waves/core/orders.ts';
import { ownGenerationFor, ownHaltOf } from '../../waves/core/own-release.ts';
import { awaitsOwnSiblings } from '../../waves/core/own-verdicts.ts';
import { rolloutOf, wavePolicyOf } from '../../waves/core/records.ts';
import { explainCausedFaults, failureOf, pauseDeadlines, rollbackAtSite } from './failures.ts';
import { keepsRollback, withoutHalted } from './halts.ts';
import { hasSilentSite, isHeldBySilence } from './silent-sites.ts';
import {
  canClusterUpdate,
  isOnCluster,
  isPlaceless,
  mustReturnInPlace,
  runsAtOneChild,
} from './site-updates.ts';
import { isJudgedAtSite } from './site-versions.ts';
import { isStoppedEverywhere } from './stops.ts';
import { currentVersion, isOnTrial, lastWorking, versionOf } from './versions.ts';

export type VersionVerdict = Extract<Decision, { do: 'completeVersion' | 'failVersion' }>;

/**
 * One failure, or else the members that have worked. Those on trial work only together. Without an
 * earlier working version, a member keeps trying.
 */
export function judgeMembers(members: readonly ServicePlan[]): VersionVerdict[] {
  const open = members.filter(({ service }) => currentVersion(service)?.outcome === 'open');
  const proven = new Set(open.filter(hasProvedItself));
  for (const member of members) {
    const failure = open.includes(member)
      ? !proven.has(member) && findFailure(member)
      : judgeSoak(member);
    if (failure) return [failure];
  }
  const trial = open.filter(({ service }) => isOnTrial(service));
  const first = [...proven].filter(({ service }) => !isOnTrial(service));
  const [witness, ...others] = findProvenTrial(trial, proven).map(versionIn);
  const siblings = others.length > 0 ? others : undefined;
  return [...first.map(versionIn), ...(witness ? [{ ...witness, siblings }] : [])].map(
    (version) => ({ do: 'completeVersion', ...version }),
  );
}

function versionIn(member: ServicePlan) {
  const hasRunWithoutData = runsWithoutData(member) || undefined;
  return { service: member.service.key, generation: member.generation, hasRunWithoutData };
}

function findFailure(plan: ServicePlan): VersionVerdict | null {
  const { context, generation, kept, service } = plan;
  const to = returnTarget(plan);
  if (to === undefined || haltsOnFailure(context, service)) return null;
  pauseDeadlines(plan);
  let reason = explainFailedWaves(plan) ?? explainCausedFaults(plan);
  for (const instance of kept)
    if (reason === null && isJudged(plan, instance))
      reason = rollbackAtSite(plan, instance) ?? failureOf(plan, instance);
  return reason === null
    ? null
    : { do: 'failVersion', service: service.key, generation, reason, to };
}

function isJudged(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (instance.generation !== plan.generation || !plan.isUpdatable(instance)) return false;
  // The replacement for an offline site may have no place, which says nothing about the version.
  if (instance.child === null && plan.lost.has(instance.replaces ?? '')) return false;
  if (isJudgedByWaves(plan, instance)) return false;
  return plan.service.owner === 'user' || isJudgedAtSite(plan, instance);
}

/** Why the waves have failed, if their policy asks for a rollback. */
function explainFailedWaves({ context, service }: ServicePlan): string | null {
  const rollout = isOnTrial(service) ? rolloutOf(context.state, service) : undefined;
  if (!rollout || wavePolicyOf(rollout)?.onFailure !== 'rollback') return null;
  return rollout.progress.halt?.reason ?? null;
}

/**
 * The members whose trial ends, beginning with one that has proved itself. A member that stayed on
 * trial would later roll back alone, or take all others back with it.
 */
function findProvenTrial(all: readonly ServicePlan[], proven: ReadonlySet<ServicePlan>) {
  // A newer version has overtaken that member's part of this trial, which can still fail.
  const isOvertaken = ({ awaitsSwitch, context, service }: ServicePlan) =>
    awaitsSwitch && hasInterruptedSwitch(context.state, service);
  if (all.some(isOvertaken)) return [];
  const trial = all.filter((one) => !one.awaitsSwitch);
  const unproven = trial.filter((one) => !proven.has(one));
  // A removal proves nothing, so it is complete only together with the other changes.
  const isRemovalOnly = !trial.some(wantsInstances);
  const witness = trial.find(
    (one) =>
      proven.has(one) &&
      (isRemovalOnly || !isAbsent(one.spec)) &&
      !unproven.some((other) => isAwaitedByTrial(other, one)),
  );
  return witness ? [witness, ...trial.filter((one) => one !== witness)] : [];
}

/** Whether a container is ready on an own node, which would have reported its `VOLUME` by now. */
function runsWithoutData(plan: ServicePlan): boolean {
  const { context, generation, kept, spec } = plan;
  if (!keepsImageVolumes(spec) || kept.some((one) => hasData(context, one))) return false;
  return kept.some(
    (one) => one.generation === generation && isNode(context.state, one.child) && plan.isReady(one),
  );
}

function hasProvedItself(plan: ServicePlan): boolean {
  if (plan.awaitsSwitch) return false;
  const { context, service } = plan;
  if (!isInWaves(context.state, service)) return hasWorkedEverywhere(plan);
  return ordersOf(context.state, service).waves === 'complete';
}

function hasWorkedEverywhere(plan: ServicePlan): boolean {
  const { context, generation, group, kept } = plan;
  const isRemoval = isAbsent(plan.spec);
  const hasRun = (one: InstanceRecord) =>
    one.generation === generation && plan.isProven(one) && !isDeferred(context, one);
  // The cheap checks come first, because every round of a service that is being placed gets here.
  if (!isRemoval && (kept.length < group.replicas || !kept.some(hasRun))) return false;
  const present = kept.filter((one) => one.generation === generation && plan.isUpdatable(one));
  // The last report of an offline site may be about an earlier version.
  const hasFailed = (one: InstanceRecord) => {
    if (one.stays || isFailureAccepted(context.state, one)) return false;
    if (plan.isUpdatable(one)) return context.observations.reportOf(one)?.rolledBack;
    if (one.generation !== generation || isUnaffected(context.state, one)) return false;
    return one.haltReason ?? rollbackAtSite(plan, one);
  };
  return (
    (isRemoval || present.length >= group.replicas) &&
    present.every((one) => plan.isProven(one) && hasStayedReady(plan, one)) &&
    !kept.some(hasFailed) &&
    !hasSilentSite(plan) &&
    !ownHaltOf(context.state, plan.service) &&
    !awaitsOwnSwitch(plan) &&
    !kept.some((one) => one.generation !== generation && plan.isUpdatable(one))
  );
}

function wantsInstances({ group, spec }: ServicePlan): boolean {
  return !isAbsent(spec) && (group.replicas > 0 || isForEachPlace(spec));
}

/**
 * Whether the member `proven` waits for this one to prove itself. It does not wait for a member
 * that runs nowhere or was stopped before their switch, nor for an unavailable node unless they all
 * share it.
 */
function isAwaitedByTrial(plan: ServicePlan, proven: ServicePlan): boolean {
  const { generation, kept, service, spec } = plan;
  if (!wantsInstances(plan) && !isAbsent(spec)) return false;
  if (isStoppedEverywhere(plan.context, service)) {
    // The operator may have stopped the program because it hangs.
    const releasedAtMs = (one: ServicePlan) => currentVersion(one.service)?.createdAtMs ?? 0;
    const hasTakenOver = kept.some((one) => one.generation === generation && !one.isStaging);
    return hasTakenOver && releasedAtMs(plan) >= releasedAtMs(proven);
  }
  const isAwaited = (one: InstanceRecord) =>
    plan.isUpdatable(one) || (isColocated(spec) && !plan.isStoppedByOperator(one));
  if (kept.length > 0) return kept.some(isAwaited) || hasSilentSite(plan);
  return !isForEachPlace(spec) || [...plan.context.placesOf(spec).values()].includes('open');
}

/**
 * A new `placement` that selects no place at all is a mistake, such as a misspelt label. It would
 * remove the service from every site, so the version fails instead. Returns whether the instances
 * have to stay as they are.
 */
export function refusePlacelessVersion(plan: ServicePlan): boolean {
  const { context, decisions, service, spec } = plan;
  if (!isPlaceless(plan)) return false;
  const to = returnTarget(plan);
  if (to === undefined) return false;
  const { generation, key } = service;
  const reason = 'no node matches its placement';
  if (context.placesOf(spec).size === 0 && !hasReleasedMigration(context, service))
    decisions.push({ do: 'failVersion', service: key, generation, reason, to });
  return true;
}

/**
 * Whether the instance has stayed ready for long enough. Sites differ in their data and settings,
 * so while a rollback is possible, every place must stay ready for `provenAfter`. Otherwise, a
 * version that crashes a second after starting at the last site would count as working.
 */
function hasStayedReady(
  { context, service, spec }: ServicePlan,
  instance: InstanceRecord,
): boolean {
  if (!isForEachPlace(spec) || !lastWorking(service)) return true;
  return context.observations.isProven(instance, spec.update.provenAfter);
}

/**
 * Returns the version to roll back to: the last one that worked, or else one that has a ready
 * instance.
 */
function returnTarget(plan: ServicePlan): number | undefined {
  const { kept, service } = plan;
  const isOfEarlier = (instance: InstanceRecord) =>
    instance.orders?.released === undefined &&
    !plan.hasCurrentVersion(instance) &&
    plan.isReady(instance) &&
    versionOf(service, instance.generation)?.outcome === 'open';
  return lastWorking(service)?.generation ?? kept.findLast(isOfEarlier)?.generation;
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
    .filter(
      (one) =>
        !one.isStaging && !(isOnCluster(plan, one) && (isAtOneChild || isForEachPlace(plan.spec))),
    );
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
