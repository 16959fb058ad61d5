/** The ways in which a version fails at one instance. */

import { listNames } from '../../../core/base/list-names.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import {
  type InstanceRecord,
  type ServiceRecord,
  sentGenerationOf,
} from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { siblingInstancesOn } from '../../applications/core/members.ts';
import { findExcuse, isSuspect } from '../../conditions/core/excuses.ts';
import { WATCH_MS } from '../../links/core/heartbeats.ts';
import { findHold } from '../../maintenance/core/holds.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { isHeldAtSite, isJudgedByWaves } from '../../waves/core/held-sites.ts';
import { hasReceivedUpdate } from './site-progress.ts';
import { isJudgedAtSite } from './site-versions.ts';
import { awaitsSuitableNode } from './unsuitable-nodes.ts';

/** A paused deadline begins anew in each round, so it never gets this old. */
const RUNNING_MS = 2_000;

/** Why the instance does not work where it is. Null if it works or still has time to start. */
export function failureOf(plan: ServicePlan, instance: InstanceRecord): string | null {
  if (isHeldAtSite(plan, instance)) return null;
  const { nowMs, observations, problemOf } = plan.context;
  const { deadline, provenAfter } = plan.spec.update;
  // A staged member may be waiting for another one, which has a deadline of its own. An urgent
  // instance waits for its victims to stop.
  const mayWait = !!(plan.spec.application ?? instance.displaces);
  const isWaiting = mayWait && observations.reportOf(instance)?.isStaged === true;
  const sinceMs = observations.unprovenSinceMs(instance, provenAfter, nowMs, isWaiting);
  // The child may have gone offline since its last report (reports/silence-is-no-proof).
  const link = observations.children.get(instance.child ?? '');
  const waitsMs = Math.min(nowMs, link?.confirmedMs ?? nowMs) - sinceMs;
  // A program that alternates between ready and dead never proves itself.
  const limitMs = plan.isReady(instance) ? deadline + provenAfter : deadline;
  // The verdict needs a recent report. `isProofDue` requests one for an instance that is ready.
  // Asking earlier would let a short stall end the session, which begins the deadline anew.
  const isVerdictDue =
    nowMs - sinceMs > Math.max(RUNNING_MS, limitMs - WATCH_MS) && waitsMs <= limitMs;
  if (link && isVerdictDue && !link.runs.has(instance.id)) link.watchedUntilMs = nowMs + WATCH_MS;
  const failures = countFailures(plan, instance);
  const hasCrashed = isCrashing(plan, instance);
  if (!hasCrashed && (waitsMs <= limitMs || plan.isProven(instance))) return null;
  const problem = problemOf(instance);
  const subject = instance.place
    ? `${instance.id} on ${instance.child ?? instance.place}`
    : instance.id;
  const said = hasCrashed
    ? `${subject} has failed${failures > 1 ? ` ${failures} times` : ''}`
    : `${subject} was not ready for ${Math.round(deadline / 1000)} s`;
  return problem === '' ? said : `${said}: ${problem}`;
}

function countFailures({ context }: ServicePlan, instance: InstanceRecord): number {
  const { restarts = 0, state, updateFailures } = context.observations.reportOf(instance) ?? {};
  return updateFailures ?? (state === 'FAILED' ? restarts + 1 : 0);
}

/** Whether the instance has failed for good, or at least `update.maxFailures` times. */
export function isCrashing(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { observations } = plan.context;
  const hasFailed =
    observations.reportOf(instance)?.isFinal ||
    countFailures(plan, instance) >= plan.spec.update.maxFailures;
  // Until a cluster has received the update, its report counts the failures of the old program.
  return hasFailed && hasReceivedUpdate(instance, observations);
}

/** Starts the deadline of an instance anew for as long as a hold, a fault or a download lasts. */
export function pauseDeadlines(plan: ServicePlan): void {
  const { context, kept, service } = plan;
  const isHeld = plan.awaitsSwitch && findHold(context, service) !== undefined;
  for (const instance of kept)
    if (
      (isHeld && plan.isHeld(instance)) ||
      findExcuse(context, instance) ||
      awaitsSuitableNode(context, instance) ||
      isPreparingAtSite(plan, instance) ||
      isPreparingOnNewBox(plan, instance) ||
      hasFailedInWave(plan, instance) ||
      isHeldAtSite(plan, instance)
    )
      context.observations.restartDeadline(instance.id);
}

/** Whether the instance's site has had a good release, but not on its present box. */
export function isOnNewBox({ context, spec }: ServicePlan, instance: InstanceRecord): boolean {
  if (instance.goodRelease === undefined || !isForEachPlace(spec)) return false;
  const report = context.observations.reportOf(instance);
  return report !== null && report.goodRelease === undefined;
}

/**
 * A new box may wait for its data for days, so its deadline begins with the program. A last good
 * release that does not arrive has to make way for the wanted one, so its deadline runs earlier.
 */
function isPreparingOnNewBox(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { isDeferred, release } = plan.context.observations.reportOf(instance) ?? {};
  return isOnNewBox(plan, instance) && !release && (instance.stays !== 'restoring' || !!isDeferred);
}

/** Waves outlast the failure of a site, whose next attempt gets a full deadline. */
function hasFailedInWave(plan: ServicePlan, instance: InstanceRecord): boolean {
  return instance.haltReason !== undefined && isJudgedByWaves(plan, instance);
}

/**
 * A site's own deadline begins after the downloads (site-versions/offline-is-no-failure). A move is
 * the exception, because no parent limits its time.
 */
function isPreparingAtSite(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (isJudgedByWaves(plan, instance) || isOnNewBox(plan, instance)) return false;
  if (plan.service.owner !== 'parent' || instance.child === null || plan.isReady(instance))
    return false;
  return !isJudgedAtSite(plan, instance) && !plan.find(instance.replaces ?? '')?.move;
}

/** Why the current version is blamed for faults (conditions/stop-harmful-versions), or null. */
export function explainCausedFaults({ context, group }: ServicePlan): string | null {
  const suspects = group.instances.filter((one) => isSuspect(context, one));
  const children = new Set(suspects.flatMap(({ child }) => child ?? []));
  if (children.size < 2) return null;
  return `${listNames([...children])} became faulty after the version had started there`;
}

/** The rollback that the instance's site reports, if it concerns the version last sent there. */
export function reportedRollback(
  { observations }: Pick<ViewContext, 'observations'>,
  instance: InstanceRecord,
) {
  const { rolledBack } = observations.reportOf(instance) ?? {};
  return rolledBack?.version === sentGenerationOf(instance) ? rolledBack : undefined;
}

/**
 * Whether the site has yet to confirm another member's new version, with which it retries this
 * member too. Until then, its report of a rollback is about the previous attempt.
 */
export function isRetryUnconfirmed(
  { observations, state }: Pick<ViewContext, 'observations' | 'state'>,
  service: ServiceRecord,
  { child, orders }: InstanceRecord,
): boolean {
  if (child === null || !orders?.waves) return false;
  const { version = 0 } = observations.children.get(child) ?? {};
  return siblingInstancesOn(state, service, child).some(
    (one) => one.leaving === null && one.since > version,
  );
}

/** Why the instance's site has rolled back the current version, or null if it has not. */
export function rollbackAtSite(plan: ServicePlan, instance: InstanceRecord): string | null {
  const rollback =
    instance.generation === plan.generation && reportedRollback(plan.context, instance);
  return rollback ? `${instance.child} rolled back: ${rollback.reason}` : null;
}
