/**
 * A site or node that goes offline during its switch may have been taken down by the release
 * (ADR 0025). The log records who is switching, because reports do not survive a restart.
 *
 * Invariant:
 *  - silent-sites/no-verdict: A release on trial neither completes nor reaches further sites while
 *    a site that has received it is silent, until that site reports or an operator skips it. A
 *    rollback and a later release do not wait for that site.
 */

import { limits } from '../../../core/base/limits/limits.ts';
import { listNames } from '../../../core/base/list-names.ts';
import type { InstanceReport } from '../../../core/model/messages/messages.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import {
  assignedVersion,
  type InstanceRecord,
  type ServiceRecord,
  type SwitchRecord,
  sentGenerationOf,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import {
  currentSpecOf,
  isOutdatedInstance,
  siblingInstancesOn,
  siblingsOf,
} from '../../applications/core/members.ts';
import { isNode } from '../../connections/core/site-scope.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { reviseAssignment } from '../../reconcile/core/services.ts';
import { isUnaffected } from '../../values/core/rollouts.ts';
import { isFailureAccepted, isSentToAll } from '../../waves/core/held-sites.ts';
import { rolloutOf, targetOfService } from '../../waves/core/records.ts';
import { isUpdatingCopies, NOT_TRIED_YET } from './site-progress.ts';
import { stoppedBy } from './stops.ts';
import { currentVersion, isFallback, isOnTrial } from './versions.ts';

/** Stores which instances are switching, and which of those have gone silent. */
export function recordSwitches(plan: ServicePlan): void {
  const switches = switchesOf(plan);
  for (const instance of plan.kept) {
    const { id, skips, switching: before } = instance;
    const switching = switches.get(instance);
    if (before?.release !== switching?.release || before?.silent !== switching?.silent)
      plan.decisions.push({ do: 'setSwitching', instance: id, switching, skips });
  }
}

export function setSwitching(
  state: OrchestratorState,
  { instance: id, switching, skips }: Extract<Decision, { do: 'setSwitching' }>,
  changes: Changes,
): void {
  const instance = state.instances.get(id);
  if (!instance || instance.skips !== skips) return;
  instance.switching = switching;
  changes.changedInstances.add(id);
  changes.changedServices.add(instance.service);
}

/** Stops waiting for the silent places among these instances, and returns their paths. */
export function skipSilent(
  state: OrchestratorState,
  instances: readonly InstanceRecord[],
  changes: Changes,
): string[] {
  const paths = new Set<string>();
  for (const instance of instances) {
    const path = instance.switching?.silent;
    if (path === undefined) continue;
    paths.add(path);
    instance.switching = undefined;
    instance.skips = (instance.skips ?? 0) + 1;
    if (path !== instance.child) reviseAssignment(state, instance, changes);
    changes.changedInstances.add(instance.id);
    changes.changedServices.add(instance.service);
  }
  return [...paths].sort();
}

export function hasSilentSite(plan: ServicePlan): boolean {
  return findSilent(plan).length > 0;
}

/** Whether a silent site keeps its release from the instance (silent-sites/no-verdict). */
export function isHeldBySilence(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (isSentToAll(plan) && !isNode(plan.context.state, instance.child)) return false;
  // A site that has the release already still gets its own new values.
  return findSilent(plan).some(
    (one) => one.place !== instance.place && sentGenerationOf(instance) < sentGenerationOf(one),
  );
}

/** The paths of the sites and nodes for which the release of these services waits. */
export function silentSitesOf(
  state: OrchestratorState,
  services: readonly ServiceRecord[],
): string[] {
  const instances = services.filter(isOnTrial).flatMap(({ key }) => state.instancesOf(key));
  const paths = instances.flatMap((one) => (one.leaving ? [] : (one.switching?.silent ?? [])));
  return [...new Set(paths)].sort();
}

/** What the service's release waits for, and how to continue. Empty if no site is silent. */
export function explainSilence(state: OrchestratorState, service: ServiceRecord): string {
  const paths = silentSitesOf(state, [service]);
  if (paths.length === 0) return '';
  const { kind, name } = targetOfService(service);
  const remedy =
    service.owner === 'user'
      ? `tendril rollout skip ${kind.toLowerCase()}/${name}`
      : 'tendril rollout skip where it was applied';
  return `${listNames(paths)} went silent during the switch; wait for a report, or continue with ${remedy}`;
}

/** Overrides a cluster's report, so that its parent waits too, and runs no deadline meanwhile. */
export function reportSilence(
  service: ServiceRecord,
  copies: readonly InstanceRecord[],
  report: Pick<InstanceReport, 'isDeferred'>,
): Partial<InstanceReport> {
  const kept = isOnTrial(service) ? copies.filter(({ leaving }) => leaving === null) : [];
  const silent = kept.find((one) => one.switching?.silent)?.switching?.silent;
  if (silent !== undefined) return { ...NOT_TRIED_YET, isDeferred: undefined, silent };
  // The log has yet to record that the instance's child is offline.
  const isDue = report.isDeferred && kept.some((one) => one.switching);
  return isDue ? { ...NOT_TRIED_YET, isDeferred: undefined } : {};
}

const silentByPlan = new WeakMap<ServicePlan, readonly InstanceRecord[]>();

function findSilent(plan: ServicePlan): readonly InstanceRecord[] {
  const silent =
    silentByPlan.get(plan) ??
    [...switchesOf(plan)].flatMap(([one, now]) => (now.silent ? one : []));
  silentByPlan.set(plan, silent);
  return silent;
}

/** The switches as they are now. The log follows one round later. */
function switchesOf(plan: ServicePlan): ReadonlyMap<InstanceRecord, SwitchRecord> {
  const { context, generation, kept, service } = plan;
  const switches = new Map<InstanceRecord, SwitchRecord>();
  if (generation !== service.generation || plan.isOwn || !isGuarded(context.state, service))
    return switches;
  let release: number | undefined;
  for (const instance of kept) {
    const { child, switching } = instance;
    if (child === null || !mayBeSwitching(plan, instance)) continue;
    const silent = findSilentPath(plan, instance, child);
    if (silent === null && !isSwitching(plan, instance, child)) continue;
    release ??= releaseOf(context.state, service);
    if (silent === null) switches.set(instance, { release });
    else if (silent !== child || switching?.release === release)
      switches.set(instance, { release, silent });
  }
  return switches;
}

function isGuarded(state: OrchestratorState, service: ServiceRecord): boolean {
  if (!isOnTrial(service) || !isForEachPlace(currentSpecOf(service))) return false;
  const isRollback =
    rolloutOf(state, service)?.cause === 'rollback' || service.parentOrders?.undone;
  return !isRollback && !isFallback(currentVersion(service));
}

/** Changes with each release of any member, but not with a change of values. */
function releaseOf(state: OrchestratorState, service: ServiceRecord): number {
  return [service, ...siblingsOf(state, service)].reduce(
    (sum, { generation, sameReleaseSince = generation }) => sum + sameReleaseSince,
    0,
  );
}

function mayBeSwitching({ context, generation }: ServicePlan, instance: InstanceRecord): boolean {
  if (instance.generation !== generation || instance.stays || instance.isStaging) return false;
  return !isUnaffected(context.state, instance) && !isFailureAccepted(context.state, instance);
}

/** Whether the instance's child is online, and has yet to show that the version stays ready. */
function isSwitching(plan: ServicePlan, instance: InstanceRecord, child: string): boolean {
  const { context, spec } = plan;
  const { observations, state } = context;
  // Waves have their own rule for offline sites, and for those with a single instance.
  const isOwnPlace = isNode(state, child) && instance.place !== OWN_NODES;
  if (!observations.hasSession(child) || (isSentToAll(plan) && !isOwnPlace)) return false;
  const { hold, isDeferred, rolledBack } = observations.reportOf(instance) ?? {};
  if (hold || isDeferred || rolledBack || stoppedBy(context, instance) !== undefined) return false;
  if (!observations.isReady(instance) || isUpdatingCopies(instance, observations)) return true;
  return !!instance.switching && !observations.isProven(instance, spec.update.provenAfter);
}

/** The child itself if it is silent, or the place below it that it waits for. Otherwise null. */
function findSilentPath(plan: ServicePlan, instance: InstanceRecord, child: string): string | null {
  const { observations, state } = plan.context;
  const [link, report] = [observations.children.get(child), observations.reportOf(instance)];
  let path = child;
  if (observations.hasSession(child)) {
    // A cluster that has yet to confirm a skip still reports the skipped site.
    if (!report?.silent || (link?.version ?? 0) < assignedVersion(instance)) return null;
    path = `${child}/${report.silent}`.slice(0, limits.nodePathLength);
  } else if (!instance.switching || (link?.hasConnected && !report)) return null; // never received
  if (instance.place === OWN_NODES && plan.kept.some((one) => servesInstead(plan, one)))
    return null;
  // The members on a node are replaced one by one, whereas a site is sent them all at once.
  const siblings = isNode(state, child) ? [] : siblingInstancesOn(state, plan.service, child);
  return siblings.some((one) => isSuperseded(state, one)) ? null : path;
}

/** Whether another own node has taken over, so that the site itself can give the verdict. */
function servesInstead(plan: ServicePlan, one: InstanceRecord): boolean {
  const isCurrent = one.place === OWN_NODES && one.generation === plan.generation;
  return isCurrent && plan.mayReport(one) && plan.isReady(one);
}

/** Whether the member has changed at its site since that site was sent the release. */
function isSuperseded(state: OrchestratorState, instance: InstanceRecord): boolean {
  const { leaving, stays } = instance;
  if (leaving !== null || stays || isUnaffected(state, instance)) return false;
  return isOutdatedInstance(state, instance);
}
