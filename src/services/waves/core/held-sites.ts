/** What the reconciler does about sites that wait for a release or a maintenance window. */

import type { InstanceReport } from '../../../core/model/messages/messages.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import { isSamePlace } from '../../../core/model/spec/spec-change.ts';
import {
  assignedVersion,
  type InstanceRecord,
  type ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { hasVolumes } from '../../../data/core/volumes.ts';
import {
  entriesOf,
  type Revision,
  revisionsIn,
  subjectOf,
} from '../../../releases/core/history.ts';
import { hasReleaseWorked } from '../../../releases/core/rollback-targets.ts';
import { currentSpecOf, queryMembers, type StateContext } from '../../applications/core/members.ts';
import { hasWorked } from '../../applications/core/trials.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { canProgress } from '../../rollouts/core/availability.ts';
import { isUpdatingCopies } from '../../rollouts/core/site-progress.ts';
import { pathOfChild, problemAtChild } from '../../values/core/child-specs.ts';
import { withCurrentValues } from '../../values/core/earlier-specs.ts';
import { heldGenerationOf } from './last-good.ts';
import { clusterOfInstance, ordersForChild, ordersOf, pinOfChild } from './orders.ts';
import { rolloutOf } from './records.ts';

/** Whether the instance's site is not trying the version yet, so that it cannot fail there. */
export function isHeldAtSite(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (plan.service.owner === 'user' && plan.isHeld(instance)) return true;
  return plan.context.observations.reportOf(instance)?.hold !== undefined;
}

/** Whether the instance's site has the release, and waits for its window or for a lock. */
export function awaitsOwnMoment({ context }: ServicePlan, instance: InstanceRecord): boolean {
  const { cause } = context.observations.reportOf(instance)?.hold ?? {};
  return cause === 'window' || cause === 'lock';
}

/** Whether every site is sent the version at once, regardless of `update.maxParallel`. */
export function isSentToAll({ context: { state }, service, spec }: ServicePlan): boolean {
  return (
    isForEachPlace(spec) && !!(ordersOf(state, service).waves ?? rolloutOf(state, service)?.policy)
  );
}

const acceptedSets = new WeakMap<readonly string[], ReadonlySet<string>>();

/** Whether an operator has resumed the rollout despite the failure at the instance's site. */
export function isFailureAccepted(state: OrchestratorState, instance: InstanceRecord): boolean {
  const service = state.services.get(instance.service);
  const accepted = service && rolloutOf(state, service)?.accepted;
  if (!accepted?.length) return false;
  const sites = acceptedSets.get(accepted) ?? new Set(accepted);
  acceptedSets.set(accepted, sites);
  return sites.has(clusterOfInstance(state, instance) || state.name);
}

/**
 * The last release that has worked at this cluster. For a region it is the newest one below it,
 * because a replacement for the region must not take any site back.
 */
export function goodReleaseOf(state: OrchestratorState, service: ServiceRecord) {
  return queryMembers({ state }, service, findGoodRelease);
}

function findGoodRelease({ state }: StateContext, members: readonly ServiceRecord[]) {
  const entries = members[0] ? entriesOf(state, subjectOf(members[0])) : [];
  // A return to a release that has worked gets no verdict of its own.
  const isGood = (one: Revision) =>
    one.outcome === 'worked' ||
    (one.outcome === 'open' &&
      ['rollback', 'failure'].includes(one.cause) &&
      hasReleaseWorked(entries, one));
  const own = revisionsIn(entries).findLast(isGood)?.version ?? 0;
  const instances = members.flatMap(({ key }) => state.instancesOf(key));
  return instances.reduce((most, one) => Math.max(most, one.goodRelease ?? 0), own) || undefined;
}

/** A rollback of the site's own replaces the one that its parent has sent. */
export function reportVerdicts(
  service: ServiceRecord,
  { state }: ViewContext,
): Partial<InstanceReport> {
  if (!isForEachPlace(currentSpecOf(service))) return {};
  return {
    goodRelease: goodReleaseOf(state, service),
    rolledBack: service.parentOrders?.rolledBack,
  };
}

/**
 * Whether this cluster has nothing to return to, or nothing to run while its version is held. It
 * then starts nothing, and asks for an earlier version (waves/working-version-first).
 */
export function needsPreviousVersion(state: OrchestratorState, service: ServiceRecord): boolean {
  const { hasFallback, released } = service.parentOrders ?? {};
  if (hasFallback && goodReleaseOf(state, service) === undefined) return true;
  return released?.length === 0 && !hasWorked(service) && state.countOf(service.key) === 0;
}

/** The parent's side of `needsPreviousVersion`. An unplaced instance has nothing to run either. */
export function supplyEmptySites(plan: ServicePlan): void {
  const { context, decisions, service } = plan;
  const { observations, state } = context;
  for (const instance of plan.kept) {
    const isAsking = observations.reportOf(instance)?.needsPrevious;
    if ((instance.child !== null && !isAsking) || instance.stays || plan.isFull) continue;
    const cluster = clusterOfInstance(state, instance);
    const { version = 0 } = observations.children.get(cluster) ?? {};
    if (cluster === '' || (isAsking && version < assignedVersion(instance))) continue;
    const isHeld = ordersForChild(ordersOf(state, service), cluster).released?.length === 0;
    if (isHeld ? hasEarlierVersion(plan, instance, cluster) : isAsking)
      decisions.push({ do: 'keepBehind', instance: instance.id });
  }
}

function hasEarlierVersion(plan: ServicePlan, instance: InstanceRecord, cluster: string): boolean {
  const { state } = plan.context;
  if (instance.rollback) return !instance.rollback.isSent;
  if (problemAtChild(plan.spec, cluster) !== null) return false; // values/skip-if-missing
  const spec = withCurrentValues(state, plan.service, heldGenerationOf(state, instance), cluster);
  return !!spec && !isAbsent(spec) && problemAtChild(spec, cluster) === null;
}

/** Gives a removed member to the sites that stay on a version which still has it. */
export function supplyRemovedMember(plan: ServicePlan): void {
  const { state } = plan.context;
  const { group, service, siblings, spec } = plan;
  // The log would reject a placement while a stopping instance still has the volumes.
  const present = group.instances.filter(
    (one) => one.leaving === null || (one.leaving !== 'deleting' && hasVolumes(state, one)),
  );
  const covered = new Set(present.map((one) => clusterOfInstance(state, one)));
  const isHeld = ordersOf(state, service).released !== undefined;
  for (const sibling of siblings.filter((one) => isSamePlace(one.spec, spec)))
    for (const { child, stays } of sibling.kept) {
      const cluster = pathOfChild(state, child);
      if (!stays || cluster === '' || covered.has(cluster) || !isForEachPlace(spec)) continue;
      if (stays === 'deselected' || stays === 'rolledBack') continue;
      if (stays === 'pinned' ? !pinOfChild(state, service, cluster)?.version : !isHeld) continue;
      covered.add(cluster);
      for (const part of plan.parts) part.createAt(cluster);
    }
}

/** A region holds the version if all of its unfinished sites do. */
export function reportWaiting(
  service: ServiceRecord,
  context: ViewContext,
): Partial<InstanceReport> {
  const { observations, state } = context;
  if (needsPreviousVersion(state, service)) {
    const reason = 'waiting for the previous version, or for the release of this one';
    const hold = { cause: 'release', isStaged: false, reason } as const;
    return { needsPrevious: true, isQueued: true, reason, hold };
  }
  if (!isForEachPlace(currentSpecOf(service))) return {};
  const holds = state
    .instancesOf(service.key)
    .filter((one) => one.generation === service.generation && clusterOfInstance(state, one) !== '')
    .filter((one) => !observations.isReady(one) || isUpdatingCopies(one, observations))
    .filter((one) => one.leaving === null && canProgress(context, one, true))
    .map((one) => observations.reportOf(one)?.hold);
  return holds[0] && holds.every(Boolean) ? { hold: holds[0], isQueued: true } : {};
}

/** Whether a failure of the instance counts towards its wave, instead of failing the version. */
export function isJudgedByWaves({ context, service }: ServicePlan, instance: InstanceRecord) {
  const { state } = context;
  return ordersOf(state, service).waves === 'running' && clusterOfInstance(state, instance) !== '';
}

/** Whether a pause or a halt keeps a version without waves from being sent to the instance. */
export function isWithheld({ context, service }: ServicePlan, instance: InstanceRecord): boolean {
  const cluster = clusterOfInstance(context.state, instance);
  // A site stages a held version on its own nodes.
  if (cluster === '' && service.owner === 'parent') return false;
  return ordersForChild(ordersOf(context.state, service), cluster).released?.length === 0;
}

/** Whether a pin at or below the place keeps a version whose `placement` selects that place. */
export function isPlacedByPin(
  { context, service }: ServicePlan,
  instance: InstanceRecord,
  place: string,
): boolean {
  const { generation, orders, stays } = instance;
  const pins = stays === 'pinned' ? [{ version: generation }] : (orders?.pins ?? []);
  return pins
    .flatMap(({ version }) => service.specs.get(version ?? 0) ?? [])
    .some((spec) => context.placesOf(spec).has(place));
}
