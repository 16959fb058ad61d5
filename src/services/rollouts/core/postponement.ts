/**
 * What a site does if a version fails after a newer one has arrived (ADR 0066). The newer one may
 * download for hours, so the site first restores the version that worked, and then continues.
 *
 * Invariants:
 *  - postponement/no-wait-for-fix: A site does not stay on a failing version merely because the
 *    next version has yet to be downloaded.
 *  - postponement/no-lasting-mix: If a newer version interrupts a switch or a rollback and cannot
 *    begin its own switch within the deadline, the site restores the release that worked. It tries
 *    that once, and never with `update.rollback: manual`.
 *  - postponement/fix-ends-outage: A released version does not wait for the verdict on a release or
 *    a rollback that is down, unless a migration is running.
 */

import { must } from '../../../core/base/assert.ts';
import type { InstanceReport } from '../../../core/model/messages/messages.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isSameProgram } from '../../../core/model/spec/spec-change.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type {
  InstanceRecord,
  ServiceRecord,
  VersionRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import {
  isOutdatedInstance,
  type StateContext,
  someMember,
} from '../../applications/core/members.ts';
import { areSiblingsStaged, isAwaitedRun } from '../../applications/core/switchover.ts';
import { haltsOnFailure, hasWorked } from '../../applications/core/trials.ts';
import { findExcuse } from '../../conditions/core/excuses.ts';
import { findHold } from '../../maintenance/core/holds.ts';
import { SiteClock } from '../../maintenance/core/site-clock.ts';
import {
  hasInterruptedSwitch,
  hasSiblingReturned,
  isSwitching,
  isUnreleased,
  isUrgent,
  membersWith,
  servingVersionOf,
} from '../../maintenance/core/switches.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { failureOf } from './failures.ts';
import { isOnCluster } from './site-updates.ts';
import { isJudgedAtSite, retryRejected } from './site-versions.ts';
import {
  currentVersion,
  isOnTrial,
  isRollbackManual,
  lastWorking,
  returnTo,
  specOf,
  versionOf,
} from './versions.ts';

/** How many deadlines a rollback may stage before the next version gets a turn. */
const ROLLBACK_STAGING_DEADLINES = 5;

/** Postpones or resumes the current version if that is due, and returns true if so. */
export function decidePostponement(plan: ServicePlan): boolean {
  const { decisions, generation, service } = plan;
  if (service.owner !== 'parent' || generation !== service.generation) return false;
  const version = { service: service.key, generation };
  if (service.rejected?.isPostponed) {
    if (!mayResume(plan)) return false;
    decisions.push({ do: 'resumeVersion', ...version });
    return true;
  }
  const reason = explainSupersededFailure(plan) ?? explainLastingMix(plan);
  if (reason !== null) decisions.push({ do: 'postponeVersion', ...version, reason });
  return reason !== null;
}

function explainSupersededFailure(plan: ServicePlan): string | null {
  for (const instance of plan.kept) {
    const reason = isSuperseded(plan, instance) ? failureOf(plan, instance) : null;
    if (reason !== null && !isReplacedSoon(plan, instance) && mayPostpone(plan, instance))
      return reason;
  }
  return null;
}

/** postponement/no-lasting-mix (ADR 0150) */
function explainLastingMix(plan: ServicePlan): string | null {
  const { context, service } = plan;
  // A node that was merely offline during a finished update catches up with the next switch.
  const serving = hasInterruptedSwitch(context.state, service) && servingVersionOf(service);
  if (!serving || !isPastDeadline(plan) || !mayPostpone(plan, serving)) return null;
  // A rollback would wait for the same lock as the new version.
  if (findHold(context, service)?.cause === 'lock') return null;
  const isMixed = (one: InstanceRecord) =>
    !isSameProgram(context.state.specOf(one), specOf(service, serving)) ||
    hasSiblingReturned(context.state, service);
  const mixed = plan.kept.find(
    (one) => isActiveOnNode(plan, one) && isMixed(one) && !isReplacedSoon(plan, one),
  );
  return mixed ? `a newer version has interrupted the update of ${mixed.id}` : null;
}

/** Whether the instance should run on an own node, and that node is not what holds it back. */
function isActiveOnNode(plan: ServicePlan, instance: InstanceRecord): boolean {
  return (
    !instance.isStaging &&
    plan.mayReport(instance) &&
    plan.isUpdatable(instance) &&
    !isOnCluster(plan, instance) &&
    !findExcuse(plan.context, instance)
  );
}

/** Whether the instance has taken over with a version on trial that is no longer current. */
function isSuperseded(plan: ServicePlan, instance: InstanceRecord): boolean {
  return (
    !plan.hasCurrentVersion(instance) &&
    versionOf(plan.service, instance.generation)?.outcome === 'open' &&
    plan.mayReport(instance) &&
    !findExcuse(plan.context, instance) &&
    !isOnCluster(plan, instance) &&
    !plan.isSuccessor(instance) &&
    !plan.isStoppedByOperator(instance) &&
    isJudgedAtSite(plan, instance)
  );
}

/** Whether nothing is left to download for the current version. */
function isReplacedSoon(plan: ServicePlan, { id }: InstanceRecord): boolean {
  if (plan.awaitsSwitch) return false;
  const successor = plan.successors.get(id);
  const { hasRun, isStaged } = (successor && plan.context.observations.reportOf(successor)) ?? {};
  const isDownloaded = !!successor && (!!isStaged || !!hasRun || plan.isReady(successor));
  return (isDownloaded || isAbsent(plan.spec)) && areSiblingsStaged(plan);
}

function mayPostpone(
  { context, service }: ServicePlan,
  failed: InstanceRecord | VersionRecord,
): boolean {
  // A member that has never worked cannot roll back, and would switch without the others.
  if (someMember(context, service, isReplacingFirstVersion)) return false;
  const trial = membersWith(context.state, service).filter(isOnTrial);
  // The site has tried already, so the newer version is its only chance. The times are equal if
  // `failed` is that attempt itself.
  const hasTried = (one: ServiceRecord) => {
    const { cause, createdAtMs } = must(lastWorking(one), 'a working version');
    return cause === 'rollback' && createdAtMs >= failed.createdAtMs;
  };
  return trial.length > 0 && !trial.some((one) => haltsOnFailure(context, one) || hasTried(one));
}

function isReplacingFirstVersion({ state }: StateContext, service: ServiceRecord): boolean {
  const isOutdated = (one: InstanceRecord) => isOutdatedInstance(state, one);
  return !hasWorked(service) && state.instancesOf(service.key).some(isOutdated);
}

function isRestored(plan: ServicePlan): boolean {
  const { context, group, kept, service, spec } = plan;
  if (isSwitching(context.state, service)) return false;
  if (isAbsent(spec)) return kept.length === 0;
  const isBack = (one: InstanceRecord) => plan.hasCurrentVersion(one) && plan.isReady(one);
  return kept.length >= Math.min(1, group.replicas) && kept.every(isBack);
}

function mayResume(plan: ServicePlan): boolean {
  const members = [plan, ...plan.siblings];
  if (members.every(isRestored)) return true;
  if (awaitsStaging(plan)) return false;
  const isHeld = members.some(({ service }) => isUnreleased(plan.context.state, service));
  const isOpen = isUrgent(plan.service) || !plan.context.local(SiteClock).findWindowHold();
  if (!isHeld && isOpen && members.some(isDown) && !members.some(mayBeMigrating)) return true;
  // Only an operator can tell a migration that hangs from one that is still working.
  const isBlocking = (one: ServicePlan) =>
    awaitsVerdict(one) || awaitsTrialDownload(one) || !hasWorked(one.service);
  if (isUrgent(plan.service) && !isHeld && members.some(isBlocking)) return true;
  // A failure restarts the deadline only of the members that it rolls back.
  return members.every((one) => isRestored(one) || (isPastDeadline(one) && !awaitsVerdict(one)));
}

/** Whether programs have started and none is ready. After a crash, predecessors do not count. */
function isDown(plan: ServicePlan): boolean {
  const active = plan.kept.filter((one) => !one.isStaging);
  const hasStarted = (one: InstanceRecord) =>
    plan.hasCurrentVersion(one) && isActiveOnNode(plan, one) && !!reportOf(plan, one)?.hasRun;
  const started = active.filter(hasStarted);
  const hasCrashed = started.some((one) => reportOf(plan, one)?.restarts);
  const counted = active.filter((one) => !hasCrashed || plan.hasCurrentVersion(one));
  return started.length > 0 && !counted.some((one) => plan.isReady(one));
}

/** With `update.rollback: manual`, a program may migrate its data while it starts. */
function mayBeMigrating(plan: ServicePlan): boolean {
  if (isRollbackManual(plan.service) && awaitsVerdict(plan)) return true;
  return isAwaitedRun(plan) && plan.kept.some((one) => reportOf(plan, one)?.state === 'STARTING');
}

function reportOf({ context }: ServicePlan, instance: InstanceRecord): InstanceReport | null {
  return context.observations.reportOf(instance);
}

/** Whether the staging instances of the current switch or rollback are worth waiting for. */
function awaitsStaging(plan: ServicePlan): boolean {
  const { local, state } = plan.context;
  const members = [plan, ...plan.siblings];
  if (members.some(awaitsTrialDownload)) return false;
  const restoring = members.filter((one) => findRollbackDownloads(one).length > 0);
  if (restoring.length === 0) return isAboutToStart(plan);
  // Abandoning a rollback only helps if the next version may switch in its place.
  if (members.some(({ service }) => isUnreleased(state, service))) return true;
  if (!isUrgent(plan.service) && local(SiteClock).findWindowHold()) return true;
  return !restoring.some((one) => isRollbackOverdue(one, plan.service));
}

/** The reports of the instances that are still staging a version which has worked before. */
function findRollbackDownloads({ context, kept, service }: ServicePlan): InstanceReport[] {
  if (isOnTrial(service)) return [];
  return kept
    .filter(({ isStaging }) => isStaging)
    .flatMap((one) => context.observations.reportOf(one) ?? [])
    .filter((one) => !one.isStaged && one.state !== 'FAILED')
    .filter((one) => one.isDownloading || !one.isQueued);
}

/** Whether the rollback of `plan` makes way for the postponed version of the member `fixed`. */
function isRollbackOverdue(plan: ServicePlan, fixed: ServiceRecord): boolean {
  const { context, service, spec } = plan;
  // After a rollback with this cause, `mayPostpone` allows no other.
  const isLastAttempt = currentVersion(service)?.cause === 'rollback';
  const hasArrivedSince = (fixed.rejected?.generation ?? 0) > fixed.generation;
  const mayOvertake = isUrgent(fixed) && (!isLastAttempt || hasArrivedSince);
  const mayInterrupt = mayOvertake || !isLastAttempt;
  const deadlines = mayOvertake ? 1 : ROLLBACK_STAGING_DEADLINES;
  const isOverdue = (atMs: number) => context.clock.ageOf(atMs) > deadlines * spec.update.deadline;
  // `sinceMs` restarts with each progress and after a power cut, which leaves time to unpack.
  return findRollbackDownloads(plan).some(
    ({ isDownloading, sinceMs }) =>
      isOverdue(service.updatedAtMs) && (isOverdue(sinceMs) || (isDownloading && mayInterrupt)),
  );
}

/** Whether an old instance serves while the version on trial is staged, which can take any time. */
function awaitsTrialDownload(plan: ServicePlan): boolean {
  if (!isOnTrial(plan.service)) return false;
  return plan.kept.some((old) => {
    const successor = plan.successors.get(old.id);
    const report = successor?.isStaging && plan.context.observations.reportOf(successor);
    return !!report && !report.isStaged && plan.isReady(old);
  });
}

/** Whether a program on trial has started, is not ready, and will be judged by its deadline. */
function awaitsVerdict(plan: ServicePlan): boolean {
  const isUndecided = (one: InstanceRecord) => {
    const { hasRun, isQueued, isStaged } = plan.context.observations.reportOf(one) ?? {};
    // A node reports `hasRun` only while the program is not ready.
    if (!hasRun || isQueued || isStaged || one.haltReason !== undefined) return false;
    return plan.hasCurrentVersion(one) && isActiveOnNode(plan, one);
  };
  return isOnTrial(plan.service) && plan.kept.some(isUndecided);
}

function isPastDeadline({ context, service, spec }: ServicePlan): boolean {
  return context.clock.ageOf(service.updatedAtMs) > spec.update.deadline;
}

/** A power cut can use up the deadline in the middle of a switch. */
function isAboutToStart(plan: ServicePlan): boolean {
  const { context, siblings } = plan;
  const staging = [plan, ...siblings].flatMap(({ kept }) => kept.filter((one) => one.isStaging));
  const mayStart = (one: InstanceRecord) => {
    const { isQueued, state } = context.observations.reportOf(one) ?? {};
    return one.child !== null && state !== 'FAILED' && !isQueued;
  };
  return staging.length > 0 && staging.every(mayStart);
}

/** Returns the service, and the other members on trial, to their last working versions for now. */
export function postponeTrial(
  state: OrchestratorState,
  service: ServiceRecord,
  reason: string,
  atMs: number,
  changes: Changes,
): void {
  for (const one of membersWith(state, service).filter(isOnTrial)) {
    const target = must(lastWorking(one), 'a working version');
    one.rejected = { generation: one.generation, reason, isPostponed: true };
    returnTo(state, one, { target, cause: 'rollback', reason, atMs }, changes);
  }
  changes.event(
    `service/${service.key}`,
    `${reason}; restoring the last working version while the next one downloads`,
    'warning',
  );
}

/** Returns to the postponed versions, together with members that have rolled back meanwhile. */
export function resumeTrial(
  state: OrchestratorState,
  service: ServiceRecord,
  atMs: number,
  changes: Changes,
): void {
  for (const one of membersWith(state, service))
    if (one.rejected?.isPostponed || !one.rejected?.isRequested) retryRejected(one, atMs, changes);
}
