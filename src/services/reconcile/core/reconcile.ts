/**
 * Compares the desired state of one service with what children report, and decides the next steps,
 * like Nomad's reconciler. It does not change the replicated state. It notes refusals, and reserves
 * places for this round. update-progress.ts has the steps of an update.
 *
 * Every replacement has the same form. A successor is created that `replaces` an instance, and once
 * the successor is ready, the old instance is stopped (edgeIO section 3.1.7, MIGRATE).
 *
 * Invariants:
 *  - reconcile/ready-before-stop: A ready instance is not stopped before its successor is ready.
 *    The exceptions are: updates with `order: stop-first` or `strategy: recreate`, scaling down,
 *    deletion, an update without an order whose successor only fits where the old instance is, and
 *    an instance that returns after it was replaced (reconcile/resolve-returning-instance). In
 *    those updates the successor is staged first (reconcile/stage-before-stop).
 *  - reconcile/one-successor: An instance has at most one successor.
 *  - reconcile/idempotent-decisions: Deciding again on the result of all decisions decides nothing.
 *  - reconcile/resolve-returning-instance: When an instance returns after it was replaced, it stops
 *    if its successor is ready or has its guest. Otherwise the successor stops.
 *  - reconcile/bounded-round: A full round ends. The remaining decisions are made in the next
 *    round, on what is true then.
 *  - reconcile/prove-version-first: No instance replaces a ready one before some instance of its
 *    version has been ready for `update.provenAfter`.
 *  - reconcile/unpublish-before-stop: A replaced instance loses its address first. Its node stops
 *    it a few seconds later.
 *  - reconcile/keep-unchanged-program: An instance that runs the program of the present version is
 *    not replaced, whatever version it was started for, unless the user has asked for a restart.
 *  - reconcile/deleted-stays-deleted: A service that is applied while a deleted one of the same
 *    name is still stopping inherits neither its instances nor its versions.
 *  - volumes/follow-own-data: While there are volumes that no instance has, a new instance gets
 *    those that were in use last. If necessary, it waits for their node.
 */

import { must } from '../../../core/base/assert.ts';
import { HEARTBEAT_MS } from '../../../core/model/messages/heartbeat.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import { hasState } from '../../../core/model/spec/volume.ts';
import { isSilent, lostAfterMs } from '../../../core/orchestrator/children/failure-detection.ts';
import { lossGraceMs } from '../../../core/orchestrator/children/outages.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import {
  assignedVersion,
  type InstanceRecord,
  isInVolumeMove,
  isOverdue,
  type RequestedMove,
  type ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import { replicaOf, unusedVolumes } from '../../../data/core/claims.ts';
import { hasVolumes, isStateful } from '../../../data/core/volumes.ts';
import { decideRelease } from '../../../releases/core/site-facts.ts';
import { refusePlacelessVersion } from '../../../releases/core/verdict.ts';
import { testAwayFromHome } from '../../applications/core/homes.ts';
import { awaitsRelease } from '../../applications/core/site-releases.ts';
import { isRegainingSiblings, stopRemovedMember } from '../../applications/core/switchover.ts';
import { scaleGroup } from '../../autoscaling/core/scale-group.ts';
import {
  isBlockedByFault,
  mayConfirmStop,
  replaceBlocked,
} from '../../conditions/core/steering.ts';
import { idleHeartbeatMs } from '../../links/core/heartbeats.ts';
import { advanceLiveMoves } from '../../live-migration/core/live-moves.ts';
import {
  dropOvertakenSuccessors,
  makeWayForRepairs,
  stageSuccessors,
} from '../../maintenance/core/held-updates.ts';
import { advancePreemptions } from '../../preemption/core/evictions.ts';
import { failureOf, pauseDeadlines } from '../../rollouts/core/failures.ts';
import { recordHalts } from '../../rollouts/core/halts.ts';
import { recordSwitches } from '../../rollouts/core/silent-sites.ts';
import { resumeWaiting } from '../../rollouts/core/site-versions.ts';
import { advanceStaging, placeInstance } from '../../rollouts/core/staging.ts';
import { stopOf } from '../../rollouts/core/stops.ts';
import { recordOpenPorts } from '../../rollouts/core/trial-ports.ts';
import {
  adoptSameProgram,
  finishReplacements,
  isRecreating,
  isUpdating,
  updateOutdated,
} from '../../rollouts/core/update-progress.ts';
import { organiseForUsers } from '../../self-organising/core/self-organisation.ts';
import { settleLocks } from '../../update-locks/core/handshake.ts';
import { markDeselected } from '../../waves/core/deselected-sites.ts';
import {
  needsPreviousVersion,
  supplyEmptySites,
  supplyRemovedMember,
} from '../../waves/core/held-sites.ts';
import { recordVerdicts } from '../../waves/core/site-verdicts.ts';
import { selfOrganisingRules } from './assignments.ts';
import { groupsOf } from './groups.ts';
import { matchPlaces } from './places.ts';
import type { ReconcileContext } from './reconcile-context.ts';
import { ServicePlan } from './service-plan.ts';

export function reconcileService(service: ServiceRecord, context: ReconcileContext): Decision[] {
  const { generation, key, replicas } = service;
  const decisions: Decision[] = [];
  const instances = context.state.instancesOf(key);
  const all = new ServicePlan(service, context, { generation, replicas, instances }, decisions);
  forgetStopped(all);
  stopRemoved(all);
  if (service.deleting || needsPreviousVersion(context.state, service)) return decisions;
  const groups = groupsOf(service, context.state);
  if (service.owner === 'user' && groups.length === 1) reconcileGroup(all);
  else
    for (const group of groups) reconcileGroup(new ServicePlan(service, context, group, decisions));
  settleLocks(all);
  return decisions;
}

function reconcileGroup(plan: ServicePlan): void {
  endWaiting(plan);
  markLost(plan);
  unplaceRefused(plan);
  keepUsedVolumes(plan);
  recordOpenPorts(plan);
  pauseDeadlines(plan);
  if (isRegainingSiblings(plan) && isUpdating(plan.context.state, plan.service)) return;
  // Each of these changes what every instance should run, so all other decisions wait for it.
  if (decideRelease(plan) || refusePlacelessVersion(plan) || markDeselected(plan)) return;
  recordHalts(plan);
  recordSwitches(plan);
  if (recordVerdicts(plan)) return;
  adoptSameProgram(plan);
  supplyEmptySites(plan);
  makeWayForRepairs(plan);
  if (isAbsent(plan.servingSpec)) {
    if (plan.service.owner === 'user') finishReplacements(plan); // held own nodes still run it
    stopRemovedMember(plan);
    supplyRemovedMember(plan);
    updateOutdated(plan);
    advanceStaging(plan);
    return;
  }
  advanceLiveMoves(plan);
  dropSuccessorsWithoutData(plan);
  finishReplacements(plan);
  forgetTargets(plan);
  beginMoves(plan);
  const { parts } = plan;
  for (const part of parts) (isForEachPlace(plan.spec) ? matchPlaces : matchCount)(part);
  dropOvertakenSuccessors(plan);
  stageSuccessors(plan);
  updateOutdated(plan);
  advanceStaging(plan);
  for (const part of parts) resumeWaiting(part);
  placeWaiting(plan);
  advancePreemptions(plan);
  if (!stopOf(plan.service)) for (const part of parts) organiseForUsers(part);
  for (const part of parts) scaleGroup(part);
}

function forgetStopped(plan: ServicePlan): void {
  const { context, decisions, group } = plan;
  for (const instance of group.instances) {
    if (plan.isFull) return;
    if (instance.leaving !== null && context.observations.isGone(instance))
      decisions.push({ do: 'forget', instance: instance.id });
  }
}

/** Stops the instances of a deleted service, and of assignments that the parent has removed. */
function stopRemoved(plan: ServicePlan): void {
  const { context, group, service } = plan;
  if (service.owner === 'user' && !service.deleting) return;
  for (const instance of group.instances) {
    if (plan.isFull) return;
    const { leaving } = instance;
    const { removal } = context.state.assignmentOf(instance) ?? { removal: 'deleted' };
    if (removal === undefined) continue;
    if (leaving === null && removal !== 'deleted')
      plan.withdraw(instance, removal === 'unused' ? 'idle' : 'migrating');
    else if (leaving === null || (leaving === 'idle' && removal !== 'unused'))
      plan.stop(instance, 'deleting');
    else if (leaving === 'idle' && plan.isDraining(instance)) plan.stop(instance, 'migrating');
  }
}

/**
 * Stops instances that are waiting for their last user to leave, if their node requires it or they
 * run an outdated program.
 */
function endWaiting(plan: ServicePlan): void {
  for (const instance of plan.waitingForUsers) {
    if (plan.isDraining(instance)) plan.stop(instance, 'migrating');
    else if (!plan.hasCurrentVersion(instance) && !plan.awaitsSwitch)
      plan.stop(instance, 'updating');
  }
}

function markLost(plan: ServicePlan): void {
  const { observations, nowMs, state, unseenLostAfterMs } = plan.context;
  for (const instance of plan.kept) {
    if (instance.child === null) continue;
    const link = observations.children.get(instance.child);
    if (!link) continue;
    // Between two heartbeats a child is not silent, even if the service has a very short
    // `lostAfter`. Until the next tick ends its session, the placer would choose the child again.
    const heard = link.session !== null && (link.via === null || !isSilent(link, nowMs));
    const hasLostNode = observations.reportOf(instance)?.hasLostNode === true;
    if (heard && !instance.lost && !hasLostNode) continue;
    const kind = must(state.children.get(instance.child), 'child').record.kind;
    const spec = state.specOf(instance);
    const lostMs =
      spec.disconnect.lostAfter ?? lostAfterMs(kind, link) + lossGraceMs(link, spec, nowMs);
    // A child notices that the previous leader has crashed only with its next heartbeat.
    const patienceMs = link.hasConnected
      ? lostMs
      : Math.max(
          lostMs,
          unseenLostAfterMs + idleHeartbeatMs(state, instance.child, HEARTBEAT_MS) - HEARTBEAT_MS,
        );
    const isGone = hasLostNode || (!heard && nowMs - link.lastHeardMs > patienceMs);
    if (isGone && !instance.lost && !observations.isRestarting(instance.child, nowMs)) {
      plan.decisions.push({
        do: 'lose',
        instance: instance.id,
        ...(hasLostNode && { hasLostNode }),
      });
      plan.lost.add(instance.id);
    }
    if (instance.lost && !isGone && link.session !== null) regainReturned(plan, instance);
  }
  // Drop a lost successor if the instance that it was meant to replace is still there, so that a
  // new successor can be created.
  for (const [oldId, successor] of plan.successors) {
    const old = plan.find(oldId);
    const isNeeded = old && !successor.awaitsData && (plan.isHere(old) || successor.isStaging);
    if (old && isNeeded && plan.lost.has(successor.id)) plan.dropSuccessorOf(old);
  }
}

/**
 * Handles an instance that returns after it was replaced (reconcile/resolve-returning-instance).
 */
function regainReturned(plan: ServicePlan, instance: InstanceRecord): void {
  const successor = plan.successors.get(instance.id);
  // After a live migration, only the successor has the guest.
  if (successor && (plan.isReady(successor) || instance.move?.live === 'switched')) {
    plan.stop(instance, 'replaced');
    return;
  }
  plan.decisions.push({ do: 'regain', instance: instance.id });
  plan.lost.delete(instance.id);
  if (!isInVolumeMove(instance)) plan.dropSuccessorOf(instance);
}

function unplaceRefused(plan: ServicePlan): void {
  const { observations, nowMs } = plan.context;
  for (const instance of plan.kept) {
    if (instance.child === null || !plan.isHere(instance)) continue;
    const report = observations.reportOf(instance);
    if (report?.state !== 'REFUSED') continue;
    // Ignore the refusal if the child has been sent a newer assignment since.
    const { version = 0 } = observations.children.get(instance.child) ?? {};
    if (version < assignedVersion(instance)) continue;
    observations.refused(instance, instance.child, report.reason, nowMs);
    plan.decisions.push({ do: 'unplace', instance: instance.id, preemption: report.preemption });
    plan.unplaced.add(instance.id);
  }
}

function keepUsedVolumes(plan: ServicePlan): void {
  const { observations, state } = plan.context;
  const { key, specs } = plan.service;
  if (![...specs.values()].some((spec) => isStateful(state, key, spec))) return;
  for (const instance of plan.kept) {
    if (unusedVolumes(state, instance).length === 0) continue;
    if (observations.reportOf(instance)?.state === 'RUNNING' || observations.isCompleted(instance))
      plan.decisions.push({ do: 'keepVolumes', instance: instance.id });
  }
}

/**
 * A successor may have started alongside the old instance before any node reported the image's
 * `VOLUME`s. Its volumes are empty, so it is stopped. The old instance is only replaced afterwards,
 * because the copy of the only instance becomes the first (volumes/copies-keep-their-order).
 */
function dropSuccessorsWithoutData(plan: ServicePlan): void {
  if (hasState(plan.spec) || !plan.isStateful) return;
  const { state } = plan.context;
  for (const instance of plan.group.instances) {
    const old = plan.find(instance.replaces ?? '');
    if (!old || instance.isStaging || !plan.isHere(old) || !hasVolumes(state, old)) continue;
    if (instance.leaving === null) {
      plan.stop(instance, 'surplus');
      plan.successors.delete(old.id);
    }
    if (plan.mayReport(instance)) plan.replacedNow.add(old.id);
  }
}

/**
 * Clears the target node from a cluster's assignment once a user's move has finished. Otherwise,
 * the target would prevent the cluster from draining that node or replacing the instance.
 */
function forgetTargets(plan: ServicePlan): void {
  const { state } = plan.context;
  for (const { child, id, replaces, target } of plan.kept) {
    if (!target?.node || plan.find(replaces ?? '')) continue;
    if (state.children.get(child ?? '')?.record.kind === 'cluster')
      plan.decisions.push({ do: 'forgetTarget', instance: id });
  }
}

function beginMoves(plan: ServicePlan): void {
  const { generation } = plan;
  const isAway = testAwayFromHome(plan);
  for (const instance of plan.kept) {
    if (!plan.isHere(instance) || instance.move?.live || isInVolumeMove(instance)) continue;
    const successor = plan.successors.get(instance.id);
    const givesUp = instance.move !== null && hasMoveFailed(plan, instance.move, successor);
    const move = givesUp ? null : instance.move;
    if (givesUp) plan.decisions.push({ do: 'giveUpMove', instance: instance.id });
    const hasToLeave = plan.isDraining(instance) || isAway(instance);
    const moves = (move !== null || hasToLeave) && canMove(plan, instance);
    if (moves && !successor && plan.mayPlaceMore)
      plan.create(instance, { target: move?.target ?? null, avoid: instance.child });
    const isBlocked = !moves && isBlockedByFault(plan, instance) && canMove(plan, instance);
    if (isBlocked && !successor && plan.mayPlaceMore) replaceBlocked(plan, instance);
    if (isBlocked) continue;
    // The move was abandoned, or the node is no longer being drained, so a successor that was
    // created for it and is not ready yet is unnecessary. An update creates its own successor, for
    // any place.
    const updates =
      instance.generation !== generation && successor?.target === null && successor.avoid === null;
    if (!moves && !updates && successor && !plan.isReady(successor)) plan.dropSuccessorOf(instance);
  }
}

/**
 * Whether the instance can move to another child. One that is bound to its child cannot, and
 * matchPlaces stops it instead.
 */
function canMove(plan: ServicePlan, instance: InstanceRecord): boolean {
  const hasOwnPlace = (plan.placeOf(instance) ?? OWN_NODES) !== OWN_NODES;
  return instance.child !== null && !hasOwnPlace && !plan.isBound(instance);
}

/** Whether no place was found in time, or the successor fails where it was placed. */
function hasMoveFailed(
  plan: ServicePlan,
  move: RequestedMove,
  successor: InstanceRecord | undefined,
): boolean {
  if (successor && successor.child !== null) return failureOf(plan, successor) !== null;
  return isOverdue(move, plan.context.clock);
}

function matchCount(plan: ServicePlan): void {
  const wanted = plan.group.replicas;
  const counted = plan.kept.filter((instance) => doesCount(plan, instance));
  const have = counted.length;
  if (have < wanted && (isRecreating(plan) || awaitsRelease(plan))) return;
  enforceMaximum(plan, wanted);
  for (
    let missing = wanted - have - stillStopping(plan);
    missing > 0 && plan.mayPlaceMore;
    missing--
  )
    plan.createMissing(plan.lostWithoutSuccessor(), { addition: plan.service.awaited });
  if (have <= wanted) return;
  const countedSet = new Set(counted);
  const ranked = plan.byUsefulness().filter((one) => countedSet.has(one));
  // volumes/copies-keep-their-order. The difference of two instances without data is not a number.
  const numbers = new Map(ranked.map((one) => [one, replicaOf(plan.context.state, one)]));
  ranked.sort((a, b) => (numbers.get(a) ?? 0) - (numbers.get(b) ?? 0) || 0);
  for (const instance of ranked.slice(wanted).reverse()) {
    if (plan.isFull) return;
    plan.withdraw(instance, 'scaling');
    const successor = plan.successors.get(instance.id);
    if (successor) plan.stop(successor, 'surplus');
  }
}

/**
 * Stops instances that are waiting for their last user, if they would push the instance count above
 * `max` (self-organising/at-most-max).
 */
function enforceMaximum(plan: ServicePlan, wanted: number): void {
  const { max = Number.POSITIVE_INFINITY } =
    selfOrganisingRules(plan.service, plan.assignment) ?? {};
  while (wanted + plan.waitingForUsers.length > max) if (!plan.endWaiting('surplus')) return;
}

/**
 * Counts the old instances that are still stopping during a stop-first update. Their replacements
 * must wait until they are gone.
 */
function stillStopping(plan: ServicePlan): number {
  if (!plan.isStopFirst) return 0;
  return plan.group.instances.filter(
    (one) => one.leaving === 'updating' && mayConfirmStop(plan, one),
  ).length;
}

/**
 * Whether the instance counts towards the desired number of instances. An instance and its
 * successor count as one: the old instance counts until it is stopped, or lost and replaced.
 */
function doesCount(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (plan.stopped.has(instance.id)) return false;
  return !plan.isBeingReplaced(instance) && !plan.isSuccessor(instance);
}

function placeWaiting(plan: ServicePlan): void {
  const { context, decisions } = plan;
  for (const instance of plan.kept) {
    const { awaitsData, child, id } = instance;
    if (child !== null || awaitsData || plan.stopped.has(id) || plan.unplaced.has(id)) continue;
    if (!plan.mayPlaceMore) return;
    if (!context.searches.mayTry(id)) continue;
    const decided = decisions.length;
    placeInstance(plan, instance);
    if (decisions.length === decided && plan.mayPlaceMore) context.searches.noteFailure(id);
  }
}
