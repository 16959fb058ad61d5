/**
 * How the members of an application switch to a new version on an orchestrator's own nodes. All
 * changed members are staged, then the old instances stop, and then the new ones start.
 *
 * Invariants:
 *  - applications/stage-all-first: No member stops or starts for an update until every changed
 *    member has a staged instance, so a link that fails cannot leave a mix of versions.
 *  - applications/stop-before-start: A new instance starts only after the stopping members on its
 *    node are gone, because it may take over their ports and volumes.
 *  - applications/finish-switch: Once an old instance has stopped, the staged ones that take its
 *    place start, even if a newer version arrives meanwhile, because that may download for hours.
 *  - applications/no-start-without-migration: An instance that waits for a run to complete does not
 *    start merely because that run is abandoned and an earlier one has completed.
 */

import { isMigration } from '../../../core/model/spec/lifecycle.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import { isSilent } from '../../../core/orchestrator/children/failure-detection.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { ReconcileContext } from '../../reconcile/core/reconcile-context.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { canUpdateOn, isAvailable } from '../../rollouts/core/availability.ts';
import { stopOf } from '../../rollouts/core/stops.ts';
import { awaitsSuitableNode } from '../../rollouts/core/unsuitable-nodes.ts';
import { currentVersion, versionOf } from '../../rollouts/core/versions.ts';
import { awaitsLocks } from '../../update-locks/core/handshake.ts';
import {
  currentSpecOf,
  isColocated,
  isOutdatedInstance,
  ownSpecOf,
  siblingsOf,
  someSibling,
  someSiblingOn,
} from './members.ts';

/** Whether a child or a place is not a cluster. Without one, a node may still be chosen. */
export function isLocalPlace(state: OrchestratorState, place: string | null | undefined): boolean {
  return state.children.get(place ?? OWN_NODES)?.record.kind !== 'cluster';
}

function localInstancesOf(state: OrchestratorState, { key }: ServiceRecord): InstanceRecord[] {
  return state
    .instancesOf(key)
    .filter(
      (one) => one.leaving === null && !one.lost && isLocalPlace(state, one.child ?? one.place),
    );
}

/** Whether the service has to stop or start an instance on these nodes for its current version. */
function isChanging(context: ReconcileContext, service: ServiceRecord): boolean {
  const { state } = context;
  if (stopOf(service)) return false;
  const own = localInstancesOf(state, service);
  const spec = ownSpecOf(state, service);
  // Members that share a node wait for it together, or a cordon would let only some of them change.
  const isDue = (one: InstanceRecord) =>
    one.child !== null &&
    isOutdatedInstance(state, one) &&
    (isColocated(spec) || canUpdateOn(context, one, one.child));
  if (own.some(isDue)) return true;
  if (!service.isArriving) return false;
  if (own.length > 0) return true;
  // Its first instance has yet to be created.
  if (!isForEachPlace(spec)) return state.missingOf(service.key) > 0;
  return [...context.placesOf(spec, service.key)].some(
    ([place, need]) => need === 'open' && isLocalPlace(state, place),
  );
}

/** Whether another member changes too, so that new instances have to wait for it. */
export function isJointUpdate({ context, service }: ServicePlan): boolean {
  return someSibling(context, service, takesPartInSwitch);
}

function takesPartInSwitch(context: ReconcileContext, service: ServiceRecord): boolean {
  const { state } = context;
  // A lost or stopped instance counts too, because it keeps its ports and may run again.
  const isOutdated = (one: InstanceRecord) =>
    one.leaving === null &&
    one.child !== null &&
    isLocalPlace(state, one.child) &&
    isOutdatedInstance(state, one);
  return isChanging(context, service) || state.instancesOf(service.key).some(isOutdated);
}

/**
 * Whether the unplaced instance of an added member predates the changes to the other members. It
 * has to be created again as a staging instance, or it and they would wait for each other.
 */
export function hasMissedUpdate(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { isStaging, place, replaces, since } = instance;
  if (!plan.service.isArriving || isStaging || replaces !== null || since > 0) return false;
  if (instance.generation !== plan.generation) return false;
  return isLocalPlace(plan.context.state, place) && isJointUpdate(plan);
}

/** Whether all other members are ready for the switch (applications/stage-all-first). */
export function areSiblingsStaged({ context, service }: ServicePlan): boolean {
  return !someSibling(context, service, hasYetToStage);
}

function hasYetToStage(context: ReconcileContext, service: ServiceRecord): boolean {
  const { observations, state } = context;
  const isReady = (one: InstanceRecord) =>
    one.child !== null &&
    !isOutdatedInstance(state, one) &&
    (!one.isStaging || observations.reportOf(one)?.isStaged === true);
  if (isAbsent(ownSpecOf(state, service)) || !isChanging(context, service)) return false;
  return !localInstancesOf(state, service).some(isReady);
}

/** Whether another member on the instance's node is stopping (applications/stop-before-start). */
export function hasStoppingSibling(plan: ServicePlan, { child }: InstanceRecord): boolean {
  const { context, service } = plan;
  if (!isLocalPlace(context.state, child)) return false;
  return someSiblingOn(context, service, child ?? '', isStopping);
}

function isStopping({ observations }: ReconcileContext, instance: InstanceRecord): boolean {
  return instance.leaving !== null && instance.leaving !== 'idle' && !observations.isGone(instance);
}

/** Whether all members are staged, and none on the instance's node has yet to begin stopping. */
export function hasSwitchBegun(plan: ServicePlan, { child }: InstanceRecord): boolean {
  const { context, service } = plan;
  return areSiblingsStaged(plan) && !someSiblingOn(context, service, child ?? '', isAboutToStop);
}

function isAboutToStop({ state }: ReconcileContext, instance: InstanceRecord): boolean {
  const successor = state.successorOf(instance.id);
  const service = state.services.get(instance.service);
  if (instance.leaving !== null || !service) return false;
  if (isAbsent(ownSpecOf(state, service))) return true;
  return !stopOf(service) && successor?.isStaging === true && !successor.startsBeside;
}

/** An outdated instance of another member, whose node may have room once it has stopped. */
export function findOutdatedSibling({ context, service }: ServicePlan): InstanceRecord | undefined {
  const { state } = context;
  return siblingsOf(state, service)
    .flatMap((sibling) => localInstancesOf(state, sibling))
    .find((one) => one.child !== null && isOutdatedInstance(state, one));
}

/**
 * Stops the instances of a service that its application no longer has. An instance at a site stays
 * until the site confirms the version, because the site needs its assignment for a rollback.
 */
export function stopRemovedMember(plan: ServicePlan): void {
  const { context, decisions, generation, service } = plan;
  const hasWorked = currentVersion(service)?.outcome === 'worked';
  let areStaged: boolean | undefined;
  for (const instance of plan.kept) {
    const { child } = instance;
    if (child === null || (instance.isStaging && !isTakingOver(plan, instance)))
      plan.stop(instance, 'surplus');
    else if (!isLocalPlace(context.state, child)) {
      const isConfirmed = plan.isProven(instance) && context.observations.isCompleted(instance);
      if (hasWorked && instance.generation === generation && isConfirmed)
        plan.stop(instance, 'deleting');
    } else if ((isAvailable(context, child) && !instance.stays) || plan.isDraining(instance)) {
      if (awaitsSuitableNode(context, instance) && !plan.isDraining(instance)) continue;
      areStaged ??= areSiblingsStaged(plan);
      if (areStaged && !awaitsLocks(plan, [instance])) plan.stop(instance, 'updating');
    }
  }
  const isUnused = context.state.instancesOf(service.key).length === 0;
  if (hasWorked && service.owner === 'user' && !plan.isOwn && isUnused)
    decisions.push({ do: 'deleteRemoved', service: service.key, generation });
}

/**
 * Whether the successor is ready with a version that the other members run too, so that it should
 * take over although a newer version is due (applications/finish-switch).
 */
export function hasSwitched(plan: ServicePlan, successor: InstanceRecord): boolean {
  const { context, service } = plan;
  // No other step would end this replacement before the next switch, which has to wait for it.
  const isServing =
    plan.isBeforeSwitch(successor) && successor.generation === plan.servingGeneration;
  if (isServing || (successor.stays === 'behind' && isLocalPlace(context.state, successor.child)))
    return plan.isReady(successor);
  return (
    plan.hasSiblings &&
    !plan.isOwn &&
    isLocalPlace(context.state, successor.child) &&
    versionOf(service, successor.generation)?.outcome === 'open' &&
    currentVersion(service)?.outcome === 'open' &&
    plan.isReady(successor)
  );
}

/** Whether the staging instance's predecessor has stopped (applications/finish-switch). */
function isTakingOver(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { child, generation, replaces, startsBeside } = instance;
  return (
    !startsBeside &&
    !plan.isOwn &&
    !plan.find(replaces ?? '') &&
    isLocalPlace(plan.context.state, child) &&
    versionOf(plan.service, generation)?.outcome !== 'failed'
  );
}

/**
 * Whether another member waits for this one to complete. Its old run then has to go first, or the
 * node would accept that run if the new one is abandoned (applications/no-start-without-migration).
 */
export function isAwaitedRun({ context, service, spec }: ServicePlan): boolean {
  if (spec.restart.policy === 'always') return false;
  const others = siblingsOf(context.state, service).map(currentSpecOf);
  return isMigration({ service: service.service, spec }, others);
}

/**
 * Whether a child has returned, and another member is still lost there. The members are regained
 * one by one, and an update that went ahead now would leave that member out.
 */
export function isRegainingSiblings({ context, service }: ServicePlan): boolean {
  return someSibling(context, service, isBeingRegained);
}

function isBeingRegained(context: ReconcileContext, { key }: ServiceRecord): boolean {
  const { nowMs, observations, state } = context;
  return state.instancesOf(key).some(({ child, leaving, lost }) => {
    const link = lost && leaving === null && observations.children.get(child ?? '');
    return !!link && link.session !== null && !isSilent(link, nowMs);
  });
}
