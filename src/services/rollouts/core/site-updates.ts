/**
 * Updates that a cluster carries out for its parent (ADR 0025). The parent's instance keeps its id
 * and gets the new version, and the cluster replaces the copies that run it.
 */

import { type InstanceReport, reportedReason } from '../../../core/model/messages/messages.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import { isSamePlace } from '../../../core/model/spec/spec-change.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import { stateOf, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { needsNoMore } from '../../../core/placement/requirement.ts';
import { isColocated } from '../../applications/core/members.ts';
import { isDeferred } from '../../conditions/core/excuses.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { canProgress } from './availability.ts';
import { NOT_TRIED_YET } from './site-progress.ts';
import { currentVersion, isRollback } from './versions.ts';

export function isOnCluster({ context }: ServicePlan, { child }: InstanceRecord): boolean {
  return context.state.children.get(child ?? '')?.record.kind === 'cluster';
}

/** Cached for the round, because the release to each site asks. */
const placelessByPlan = new WeakMap<ServicePlan, boolean>();

/** Whether the version on trial has a new `placement` that selects no known place. */
export function isPlaceless(plan: ServicePlan): boolean {
  return placelessByPlan.getOrInsertComputed(plan, selectsNoPlace);
}

function selectsNoPlace(plan: ServicePlan): boolean {
  const { context, kept, service, spec } = plan;
  // A placement that selects no node at one site may well select nodes at the others.
  if (service.owner === 'parent' || plan.isOwn || isAbsent(spec)) return false;
  if (!isForEachPlace(spec) || currentVersion(service)?.outcome !== 'open') return false;
  const isMoved = (one: InstanceRecord) =>
    !plan.hasCurrentVersion(one) && !isSamePlace(context.state.specOf(one), spec);
  if (!kept.some(isMoved)) return false;
  const places = [...context.placesOf(spec).values()];
  return places.every((place) => place === 'unknown');
}

/** Whether all placed instances of the service are at the same child. */
export function runsAtOneChild({ whole }: ServicePlan): boolean {
  return new Set(whole.group.instances.flatMap(({ child }) => child ?? [])).size <= 1;
}

/**
 * Whether an update may leave the instance at its cluster, provided that the new version fits
 * there. Otherwise this orchestrator has to order the steps.
 */
export function mayStayAtCluster(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (!isOnCluster(plan, instance) || instance.move !== null || plan.isDraining(instance))
    return false;
  if (plan.isWithheldFrom(instance)) return false;
  // A canary starts beside the old instances, unless it needs their data.
  if (plan.isCanaryWaiting && !plan.isStopFirst) return false;
  // Only this orchestrator can tell when the old instances have stopped at all of its children.
  return plan.spec.update.strategy !== 'recreate' || runsAtOneChild(plan);
}

/** Whether the instance's cluster should update it, without a search for a better place. */
export function canClusterUpdate(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { context, generation, replacedNow, spec, successors } = plan;
  if (isForEachPlace(spec) || isAbsent(spec)) return true;
  // The rest of its application is there, so there is no better place.
  const isAtHome = isColocated(spec) && isSamePlace(context.state.specOf(instance), spec);
  if (isAtHome && plan.hasSiblings) return mayStayAtCluster(plan, instance);
  const isInReplacement =
    successors.has(instance.id) || replacedNow.has(instance.id) || plan.isSuccessor(instance);
  if (isInReplacement || !mayStayAtCluster(plan, instance)) return false;
  const { facts, fits } = context.tryPlaceOf({ ...instance, generation }, instance, false);
  if (!fits || facts !== undefined) return fits;
  // The cluster only has room once an old copy has stopped, so another child may avoid downtime.
  const { scaling, usage } = context.observations.reportOf(instance) ?? {};
  const copies = usage?.copies ?? scaling?.[0]?.count ?? 1;
  return (plan.isStopFirst || copies > 1) && needsNoMore(spec, context.state.specOf(instance));
}

/**
 * Whether a rollback must go to the cluster that the instance is leaving, because the move has no
 * destination. The cluster would otherwise keep or stage the withdrawn version indefinitely.
 */
export function mustReturnInPlace(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { context, generation, service, spec } = plan;
  const successor = plan.successors.get(instance.id);
  if (instance.updatedSince === undefined || successor?.child !== null) return false;
  if (successor.avoid !== instance.child || context.refusalsOf(successor).length === 0)
    return false;
  if (spec.update.strategy === 'recreate' && !runsAtOneChild(plan)) return false;
  return isOnCluster(plan, instance) && isRollback(service, generation);
}

type UpdateReport = Partial<
  Pick<InstanceReport, 'updateFailures' | 'reason' | 'isQueued' | 'isDeferred' | 'isFinal'>
>;

/** What a cluster adds to its report until all copies for an assignment have `generation`. */
export function progressOfCopies(
  copies: readonly InstanceRecord[],
  generation: number,
  context: ViewContext,
): UpdateReport {
  const { observations, state } = context;
  const kept = copies.filter(({ leaving }) => leaving === null);
  const isCurrent = (one: InstanceRecord) => one.generation === generation;
  const pending = kept.filter((one) => {
    const successor = state.successorOf(one.id);
    if (isCurrent(one) || (one.lost && successor)) return false;
    return !(successor && isCurrent(successor) && observations.isReady(successor));
  });
  if (pending.length === 0) return {};
  const first = kept.find((one) => isCurrent(one) && !observations.isReady(one));
  if (!first) {
    if (pending.some((one) => !one.lost && canProgress(context, one, false))) return NOT_TRIED_YET;
    return { updateFailures: 0, isDeferred: true };
  }
  const report = observations.reportOf(first);
  const { restarts = 0, updateFailures } = report ?? {};
  const { reason } = stateOf(first, context);
  if (isDeferred(context, first))
    return { updateFailures: 0, isDeferred: true, reason: reportedReason(reason) };
  return {
    updateFailures: updateFailures ?? (report?.state === 'FAILED' ? restarts + 1 : restarts),
    isFinal: report?.isFinal,
    isQueued: report?.isQueued,
    reason: reportedReason(reason),
  };
}
