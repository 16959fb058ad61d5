/**
 * How a parent releases the version of an application to a site, and how the site reports on it.
 *
 * Invariant:
 *  - applications/release-together: A site is sent the changes of all members by one log entry, so
 *    it can finish the update, or roll it back, without its uplink.
 */

import { addTo } from '../../../core/base/collections/set-index.ts';
import { type InstanceReport, reportedReason } from '../../../core/model/messages/messages.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type {
  AssignmentRecord,
  InstanceRecord,
  ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import { stateOf, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { isDeferred } from '../../conditions/core/excuses.ts';
import { ownInstancesOf } from '../../maintenance/core/switches.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { canProgress } from '../../rollouts/core/availability.ts';
import { withoutHalted } from '../../rollouts/core/halts.ts';
import { isHeldBySilence } from '../../rollouts/core/silent-sites.ts';
import { isUpdatingCopies } from '../../rollouts/core/site-progress.ts';
import { canClusterUpdate, isPlaceless } from '../../rollouts/core/site-updates.ts';
import { isStoppedEverywhere, stopOf } from '../../rollouts/core/stops.ts';
import { awaitsSuitableNode } from '../../rollouts/core/unsuitable-nodes.ts';
import { currentVersion, isOnTrial, lastWorking } from '../../rollouts/core/versions.ts';
import { isDeselected } from '../../waves/core/deselected-sites.ts';
import { isOmittedAt, pinOfChild } from '../../waves/core/orders.ts';
import {
  filterMembers,
  isColocated,
  isOutdatedInstance,
  isRemoved,
  siblingInstancesOn,
  siblingsOf,
  someSibling,
} from './members.ts';
import { isLocalPlace } from './switchover.ts';

/**
 * Releases the current versions of the other members to the site. Returns false, and decides
 * nothing, if a halt, a silent site, a canary, a pending label or an empty placement stops one.
 */
export function releaseSiblings(plan: ServicePlan, site: string): boolean {
  const { state } = plan.context;
  const there = new Map<string, Set<InstanceRecord>>();
  for (const one of siblingInstancesOn(state, plan.service, site))
    if (one.leaving === null) addTo(there, one.service, one);
  const releases = plan.siblings.map((sibling) => {
    const own = [...(there.get(sibling.service.key) ?? [])];
    return { sibling, own, due: own.filter((one) => isDue(sibling, one)) };
  });
  if (releases.some(({ own, sibling }) => own.some((one) => isWithheld(sibling, one))))
    return false;
  if (releases.some(({ due, sibling }) => due.length > 0 && isHeldBack(sibling, due))) return false;
  for (const { due, own, sibling } of releases) {
    for (const instance of due) {
      sibling.dropSuccessorOf(instance);
      sibling.adopt(instance);
    }
    if (own.length === 0 && belongsAt(sibling, site))
      for (const part of sibling.parts) part.createAt(site);
  }
  return true;
}

function isWithheld(plan: ServicePlan, instance: InstanceRecord): boolean {
  return !plan.hasCurrentVersion(instance) && plan.isWithheldFrom(instance);
}

function isDue(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (plan.hasCurrentVersion(instance) || instance.isStaging) return false;
  if (!isOutdatedInstance(plan.context.state, instance) || isDeselected(plan, instance))
    return false;
  return plan.isUpdatable(instance) && canClusterUpdate(plan, instance);
}

/** Cached for the round, because a halted rollout asks about each of its remaining sites. */
const unhaltedByPlan = new WeakMap<ServicePlan, ReadonlySet<InstanceRecord>>();

function isHeldBack(plan: ServicePlan, due: readonly InstanceRecord[]): boolean {
  // That version is about to fail, and the site would stop the member meanwhile.
  if (isPlaceless(plan) && lastWorking(plan.service)) return true;
  if (plan.isCanaryWaiting && plan.kept.some((one) => plan.hasCurrentVersion(one))) return true;
  const unhalted = unhaltedByPlan.get(plan) ?? new Set(withoutHalted(plan, plan.kept));
  unhaltedByPlan.set(plan, unhalted);
  return due.some((one) => !unhalted.has(one) || isHeldBySilence(plan, one));
}

/** Whether a member without an instance at the site should get one with this release. */
function belongsAt(plan: ServicePlan, site: string): boolean {
  const { context, group, kept, service, spec } = plan;
  if (isRemoved(service)) return false;
  if (!isForEachPlace(spec)) return isColocated(spec) && kept.length === 0 && group.replicas > 0;
  return !isOmittedAt(context.state, service, site) && freePlacesOf(plan).has(site);
}

/** Cached for the round, because waves send a version to all sites at once. */
const freePlacesByPlan = new WeakMap<ServicePlan, ReadonlySet<string>>();

function freePlacesOf(plan: ServicePlan): ReadonlySet<string> {
  const known = freePlacesByPlan.get(plan);
  if (known) return known;
  const taken = new Set(plan.kept.map(({ place }) => place));
  const free = new Set<string>();
  for (const [place, need] of plan.context.placesOf(plan.spec, plan.service.key))
    if (need === 'open' && !taken.has(place)) free.add(place);
  freePlacesByPlan.set(plan, free);
  return free;
}

/**
 * Whether a missing instance must wait for `releaseSiblings`, because its site still has an earlier
 * version of another member. `place` is undefined for a service with a fixed count.
 */
export function awaitsRelease(plan: ServicePlan, place?: string): boolean {
  const { state } = plan.context;
  const { kept, service, spec } = plan;
  if (place === undefined && (!isColocated(spec) || kept.length > 0)) return false;
  if (place !== undefined && pinOfChild(state, service, place)) return false;
  const instances =
    place === undefined
      ? siblingsOf(state, service).flatMap(({ key }) => state.instancesOf(key))
      : siblingInstancesOn(state, service, place);
  return instances.some((one) => {
    if (one.stays === 'deselected') return false;
    const sibling = state.services.get(one.service);
    const isAtSite = one.leaving === null && !isLocalPlace(state, one.child);
    // Without data, a service with a fixed count moves away from a lost site.
    const isMoving = place === undefined && one.lost && state.successorOf(one.id) !== null;
    // A stopped member is released at its start, for which only another stopped one waits.
    const isAwaited =
      !!sibling && (!isStoppedEverywhere(plan.context, sibling) || !!stopOf(service));
    return isAtSite && !isMoving && isOutdatedInstance(state, one) && isAwaited;
  });
}

type MemberReport = Partial<Omit<InstanceReport, 'sinceMs'>>;

/**
 * What a site adds to the report `own` of a member. A member that only waits for another one is
 * queued, so that the parent neither fails it nor goes on to the next site.
 */
export function reportTrial(
  service: ServiceRecord,
  assignment: AssignmentRecord,
  own: MemberReport,
  context: ViewContext,
): MemberReport {
  const { observations, state } = context;
  if (service.application === undefined || assignment.removal || assignment.generation) return {};
  const copies = state.instancesOfAssignment(assignment.id);
  const isAwaited = someSibling(context, service, isAwaitedMember);
  if (isRemoved(service)) return reportRemoved(service, copies, isAwaited, context);
  const isUp = own.state === 'RUNNING' || own.state === 'COMPLETED';
  // Whether it waits for that member or crashes without it, that says nothing about its version.
  if (!isUp && !own.rolledBack && someSibling(context, service, lacksData))
    return { isDeferred: true };
  if (!isOnTrial(service)) return {};
  // A refusal would make the parent take this one member away, so the site judges it instead.
  if (own.state === 'REFUSED') return { state: 'SCHEDULED_CLUSTER' };
  const isStaged = copies.some((one) => one.isStaging && observations.reportOf(one)?.isStaged);
  // The other nodes still switch after a rollback has skipped one, and the parent waits for them.
  const isSkipped = (one: InstanceRecord) =>
    awaitsSuitableNode(context, one) && (isAwaited || isUnderWay(context, service));
  const deferred = (isStaged ? filterMembers(context, service, hasDeferredInstance) : [])
    .flatMap((one) => (one === service ? [] : findDeferredInstances(context, one)))
    .find((one) => !isSkipped(one));
  if (deferred) {
    const reason = reportedReason(stateOf(deferred, context).reason);
    return { updateFailures: 0, isDeferred: true, reason };
  }
  const isDone = isUp && own.updateFailures === undefined;
  return isAwaited && (isStaged || isDone) ? { updateFailures: 0, isQueued: true } : {};
}

/** Whether the member cannot start on an own node, as on a new box, until its data is restored. */
function lacksData({ observations, state }: ViewContext, service: ServiceRecord): boolean {
  return ownInstancesOf(state, service).some(
    (one) => !one.isStaging && observations.reportOf(one)?.isDeferred,
  );
}

function findDeferredInstances(context: ViewContext, service: ServiceRecord): InstanceRecord[] {
  const instances = stopOf(service) ? [] : context.state.instancesOf(service.key);
  return instances.filter((one) => one.isStaging && isDeferred(context, one));
}

function hasDeferredInstance(context: ViewContext, service: ServiceRecord): boolean {
  return findDeferredInstances(context, service).length > 0;
}

function hasUnsettledInstance(
  { observations, state }: ViewContext,
  service: ServiceRecord,
): boolean {
  const isUp = (one: InstanceRecord) => observations.isReady(one) || observations.isCompleted(one);
  return state
    .instancesOf(service.key)
    .some((one) => one.leaving === null && (!isUp(one) || isOutdatedInstance(state, one)));
}

function isAwaitedMember(context: ViewContext, service: ServiceRecord): boolean {
  return !isStoppedEverywhere(context, service) && isUnderWay(context, service);
}

/** Whether the service is being updated, and the parent's deadline limits how long that takes. */
function isUnderWay(context: ViewContext, service: ServiceRecord): boolean {
  const { observations, state } = context;
  if (!isOnTrial(service) || isRemoved(service)) return false;
  const kept = state.instancesOf(service.key).filter(({ leaving }) => leaving === null);
  const isPending = (one: InstanceRecord) => {
    const isCurrent = !isOutdatedInstance(state, one);
    if (one.lost || !canProgress(context, one, isCurrent)) return false;
    return !isCurrent || !observations.isReady(one) || isUpdatingCopies(one, observations);
  };
  return kept.length === 0 ? service.isArriving === true : kept.some(isPending);
}

function reportRemoved(
  service: ServiceRecord,
  copies: readonly InstanceRecord[],
  isAwaited: boolean,
  context: ViewContext,
): MemberReport {
  const reason = 'is not part of the current version of its application';
  const blank = { reason, isQueued: undefined, isDeferred: undefined, updateFailures: undefined };
  if (copies.length === 0 && currentVersion(service)?.outcome === 'worked')
    return { ...blank, state: 'COMPLETED' };
  const isStopping = copies.some(
    (one) =>
      !one.lost &&
      (one.leaving === null
        ? canProgress(context, one, false)
        : context.observations.hasSession(one.child ?? '')),
  );
  // Once it has stopped and the others are ready, the verdict is only a matter of time.
  const isProving =
    copies.length === 0 &&
    isOnTrial(service) &&
    !someSibling(context, service, hasUnsettledInstance);
  const state = copies.some((one) => context.observations.isReady(one)) ? 'RUNNING' : 'STARTING';
  const report = { ...blank, state, updateFailures: 0 } as const;
  return isAwaited || isStopping || isProving
    ? { ...report, isQueued: true }
    : { ...report, isDeferred: true };
}
