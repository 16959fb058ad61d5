/**
 * The versions that a site keeps of its parent's services (ADR 0066).
 * The parent decides which version a site should have. The site judges that version itself, and
 * rolls back without its uplink.
 *
 * Invariants:
 *  - site-versions/rollback-holds: A site that has rolled back stays on the earlier program until
 *    the parent assigns another version.
 *  - site-versions/fallback-is-no-retry: A site does not try a program that it has rolled back
 *    merely because the parent returns to that program after a later version has failed.
 *  - site-versions/offline-is-no-failure: A version never fails at a site merely because its
 *    downloads cannot finish.
 *  - site-versions/resume-before-update: A site that has lost an instance before a new version has
 *    started there, for example to a drain or a preemption, starts the version that worked and
 *    then updates it.
 */

import { must } from '../../../core/base/assert.ts';
import {
  type InstanceReport,
  reportedReason,
  type SentAssignment,
} from '../../../core/model/messages/messages.ts';
import { isUndone } from '../../../core/model/rollouts/orders.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { changeOf, isSameProgram } from '../../../core/model/spec/spec-change.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type {
  AssignmentRecord,
  InstanceRecord,
  ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { findHistory, subjectOf } from '../../../releases/core/history.ts';
import { releaseOf } from '../../../releases/core/numbers.ts';
import { ownScheduleOf } from '../../maintenance/core/schedules.ts';
import { membersWith } from '../../maintenance/core/switches.ts';
import { withPriority } from '../../preemption/core/admission.ts';
import {
  activeAssignments,
  recountReplicas,
  wantedSpec,
} from '../../reconcile/core/assignments.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { changeSettings, specOfAssignment } from '../../reconcile/core/services.ts';
import type { SiteRollback } from './describe-rollback.ts';
import { NOT_TRIED_YET } from './site-progress.ts';
import {
  addVersion,
  currentVersion,
  lastWorking,
  noteVersion,
  specOf,
  unusedGeneration,
  versionOf,
  withMaximumOf,
} from './versions.ts';

type AssignedVersion = Pick<
  SentAssignment,
  | 'spec'
  | 'version'
  | 'restart'
  | 'manualVersion'
  | 'sameReleaseSince'
  | 'isFallback'
  | 'activation'
>;

/**
 * Makes the highest version among the service's assignments its current version. Assignments with
 * an earlier one stay on their program. `received` are the assignments that have just arrived.
 */
export function followParentVersions(
  state: OrchestratorState,
  service: ServiceRecord,
  received: readonly SentAssignment[],
  atMs: number,
  changes: Changes,
): void {
  const sentById = new Map(received.map((sent) => [sent.id, sent]));
  const active = activeAssignments(service);
  const assignedVersion = ({ id, version }: AssignmentRecord) =>
    sentById.get(id)?.version ?? version;
  const highest = active.reduce((most, one) => Math.max(most, assignedVersion(one)), 0);
  const newest = received.findLast(({ version = 0 }) => version === highest);
  const before = service.generation;
  if (newest) acceptVersion(state, service, newest, atMs, changes);
  for (const assignment of active) {
    if (service.generation !== before) assignment.generation ??= before;
    const sent = sentById.get(assignment.id);
    if (!sent) continue;
    const isCurrent = assignedVersion(assignment) === highest || isAssignedProgram(service, sent);
    assignment.generation = isCurrent ? undefined : keepEarlierSpec(service, assignment, sent);
    assignment.version = assignedVersion(assignment);
  }
  if (active.some(({ generation }) => generation === undefined)) return;
  // The parent has removed the only assignments with the current version, such as a canary.
  const latest = must(
    active.find(({ version }) => version === highest),
    'an assignment',
  );
  const { generation } = latest;
  const spec = wantedSpec(service, latest);
  acceptVersion(state, service, { spec, version: highest }, atMs, changes);
  for (const one of active) if (one.generation === generation) one.generation = undefined;
}

function acceptVersion(
  state: OrchestratorState,
  service: ServiceRecord,
  assigned: AssignedVersion,
  atMs: number,
  changes: Changes,
): void {
  const { manualVersion = 0, restart, version = 0 } = assigned;
  const hasSkippedManual = manualVersion > (service.parentVersion ?? 0);
  const isSameRelease = (assigned.sameReleaseSince ?? Infinity) <= (service.parentVersion ?? 0);
  // Compare the program too, because a parent that was restored from a backup reuses its numbers.
  const isHeld = service.rejected && version === service.parentVersion;
  if (isHeld && isAssignedProgram(service, assigned)) {
    followLimits(state, service, assigned.spec, changes);
    return; // site-versions/rollback-holds
  }
  const rejected = findRejectedFallback(service, assigned);
  if (rejected && currentVersion(service)?.outcome !== 'open') {
    service.rejected = rejected;
    service.parentVersion = version;
    service.parentRestart = restart;
    followLimits(state, service, assigned.spec, changes);
    return;
  }
  const spec = specOfAssignment(assigned.spec);
  const isRestart = restart !== undefined && restart !== service.parentRestart;
  const change = isRestart ? 'instances' : changeOf(wantedSpec(service), spec);
  const current = currentVersion(service);
  const isUnreleased = assigned.activation === 'held' && version !== service.parentVersion;
  // Files that a program reloads are part of the version too, so they wait for its release.
  const hasHeldSettings =
    change === 'settings' && isUnreleased && !!current && !service.pendingSwitch;
  service.rejected = undefined;
  service.parentVersion = version;
  service.parentRestart = restart;
  if (change === 'instances' || hasHeldSettings) {
    // If the parent abandons an unfinished update, the program that worked needs no second trial.
    const working = current?.outcome === 'open' ? lastWorking(service) : undefined;
    const isReturn = working && !isRestart && isSameProgram(specOf(service, working), spec);
    const sameAs =
      isReturn && mayReturnAtOnce(state, service, assigned) ? working.generation : undefined;
    const cause = isRestart ? 'restart' : 'apply';
    addVersion(service, { spec, declared: undefined, cause, sameAs, isSameRelease, atMs }, changes);
    service.updatedAtMs = atMs;
    if (isRestart) service.restartedAt = service.generation;
    if (hasSkippedManual) service.manualGeneration = service.generation;
  } else {
    // The parent may have rolled back too, in which case it now wants the program that runs.
    if (current?.cause === 'failure') current.cause = 'apply';
    if (!current) noteVersion(service, { cause: 'apply', declared: undefined, atMs });
    if (change === 'settings') changeSettings(state, service, spec, changes);
    else service.specs.set(service.generation, spec);
  }
  const isUnstarted = assigned.activation === 'held' || service.parentOrders?.hasFallback;
  if (!current && isUnstarted) service.pendingSwitch = { from: 0 };
  service.pendingSwitch &&= {
    from: service.pendingSwitch.from,
    ...(servesUndoneVersion(service) && { isRollback: true }),
  };
  recordParentVersion(service, assigned);
}

/** A release that happens to undo the version on trial is not a rollback, and may have to wait. */
function mayReturnAtOnce(
  state: OrchestratorState,
  service: ServiceRecord,
  { activation }: AssignedVersion,
): boolean {
  if (service.pendingSwitch?.from === lastWorking(service)?.generation) return true;
  if (servesUndoneVersion(service)) return true;
  if (activation) return activation === 'now';
  // If the other members wait for a switch, this one must not go ahead of them.
  return !ownScheduleOf(state) && !membersWith(state, service).some((one) => one.mayBeHeld);
}

/** At any other site, the parent's rollback is an ordinary update. */
function servesUndoneVersion(service: ServiceRecord): boolean {
  const serving = service.pendingSwitch?.from ?? service.generation;
  return isUndone(parentVersionOf(service, serving) ?? 0, service.parentOrders);
}

/** Applies the parent's priority and maximum count to a service that this site has rolled back. */
function followLimits(
  state: OrchestratorState,
  service: ServiceRecord,
  assigned: ServiceSpec,
  changes: Changes,
): void {
  const { autoscale, priority } = assigned;
  const { generation, isPostponed } = must(service.rejected, 'a rollback');
  if (isPostponed) service.specs.set(generation, specOfAssignment(assigned));
  // A retry and a further rollback take their limits from this spec.
  const rejected = must(service.specs.get(generation), 'rejected spec');
  service.specs.set(generation, { ...rejected, autoscale, priority });
  const current = wantedSpec(service);
  const spec = withPriority(withMaximumOf(assigned, current), priority);
  if (changeOf(current, spec) === 'settings') changeSettings(state, service, spec, changes);
}

function recordParentVersion(service: ServiceRecord, assigned?: AssignedVersion): void {
  const current = must(currentVersion(service), 'current version');
  current.parentVersion = service.parentVersion;
  current.isParentFallback = assigned?.isFallback;
}

/**
 * This site's earlier rollback of the program to which the parent has fallen back, if that program
 * has not worked here since (site-versions/fallback-is-no-retry).
 */
export function findRejectedFallback(
  service: ServiceRecord,
  { isFallback, spec }: AssignedVersion,
): ServiceRecord['rejected'] {
  const hasProgram = ({ generation }: { readonly generation: number }) =>
    changeOf(must(service.specs.get(generation), 'spec'), spec) !== 'instances';
  if (!isFallback || hasProgram(service)) return undefined;
  if (service.rejected && hasProgram(service.rejected)) return service.rejected;
  const judged = service.versions?.findLast((one) => one.outcome !== 'open' && hasProgram(one));
  if (judged?.outcome !== 'failed') return undefined;
  return { generation: judged.generation, reason: judged.reason ?? '' };
}

/** The parent's number for one of this cluster's versions, or null if it is no longer known. */
export function parentVersionOf(service: ServiceRecord, generation: number): number | null {
  const { parentVersion, sameAs } = versionOf(service, generation) ?? {};
  if (parentVersion !== undefined) return parentVersion;
  if (sameAs !== undefined) return parentVersionOf(service, sameAs);
  return activeAssignments(service).find((one) => one.generation === generation)?.version ?? null;
}

/**
 * Whether the version differs only in its settings from the newest one that the parent assigned.
 */
function isAssignedProgram(service: ServiceRecord, { restart, spec }: AssignedVersion): boolean {
  const assigned = must(
    service.specs.get(service.rejected?.generation ?? service.generation),
    'spec',
  );
  return restart === service.parentRestart && changeOf(assigned, spec) !== 'instances';
}

/**
 * Returns the generation for an assignment with an earlier version, and stores its spec if needed.
 */
function keepEarlierSpec(
  service: ServiceRecord,
  { generation, version }: AssignmentRecord,
  sent: SentAssignment,
): number {
  if (generation !== undefined && version === sent.version && service.specs.has(generation)) {
    const isRolledBack = versionOf(service, generation)?.sameAs !== undefined;
    if (isRolledBack || isSameProgram(must(service.specs.get(generation), 'spec'), sent.spec))
      return generation;
  }
  const spec = specOfAssignment(sent.spec);
  for (const [known, stored] of service.specs)
    if (known !== service.generation && changeOf(stored, spec) === 'none') return known;
  const added = unusedGeneration(service);
  service.specs.set(added, spec);
  return added;
}

/**
 * The earlier generation with which to replace a missing instance, because the current one may
 * still have to be downloaded (site-versions/resume-before-update). Undefined if there is none.
 */
export function findResumedGeneration(
  { assignment, generation, service, spec }: ServicePlan,
  lastStarted = assignment?.startedGeneration,
): number | undefined {
  const started = versionOf(service, lastStarted ?? generation);
  if (service.isArriving || isAbsent(service.specs.get(started?.generation ?? 0))) return undefined;
  if (started?.outcome !== 'worked' || versionOf(service, generation)?.outcome !== 'open')
    return undefined;
  return isSameProgram(specOf(service, started), spec) ? undefined : started.generation;
}

/**
 * Replaces the instances that have waited for capacity, or cannot get their program, with the
 * earlier generation, as soon as that has a place (site-versions/resume-before-update).
 */
export function resumeWaiting(plan: ServicePlan): void {
  for (const instance of plan.kept) {
    const { child, isStaging, migration, replaces } = instance;
    const { hasRun, isDownloading, state } = plan.context.observations.reportOf(instance) ?? {};
    const isWaiting = child === null || ((state === 'FAILED' || isDownloading) && !hasRun);
    if (!isWaiting || isStaging || migration) continue;
    // A site resumes by itself, and would lose its versions together with its instance.
    if (plan.context.state.children.get(child ?? '')?.record.kind === 'cluster') continue;
    const old = plan.find(replaces ?? '');
    if (old && !plan.isBeingReplaced(old)) continue;
    if (!plan.isHere(instance) || !plan.hasCurrentVersion(instance)) continue;
    const generation = old ? findLostGeneration(plan) : findResumedGeneration(plan);
    if (old && generation === undefined) continue;
    if (generation === undefined || !plan.mayPlaceMore) return;
    if (plan.tryCreate(null, generation, { place: plan.placeOf(instance) }))
      plan.stop(instance, 'surplus');
  }
}

/**
 * A successor counts as started while it still downloads. If the node of the old instance is lost
 * meanwhile, only that instance tells which version was running.
 */
function findLostGeneration(plan: ServicePlan): number | undefined {
  const lost = plan.kept.find((one) => plan.isBeingReplaced(one) && !plan.hasCurrentVersion(one));
  return plan.assignment && lost ? findResumedGeneration(plan, lost.generation) : undefined;
}

/** Tries the version that this site has rolled back once more. Does nothing without one. */
export function retryRejected(service: ServiceRecord, atMs: number, changes: Changes): void {
  const spec = service.specs.get(service.rejected?.generation ?? 0);
  if (!spec) return;
  // A failed restart has left its instances in place, and a trial would count their failure again.
  const isRestart =
    !service.rejected?.isPostponed && changeOf(wantedSpec(service), spec) === 'none';
  service.rejected = undefined;
  if (!isRestart) addVersion(service, { spec, declared: undefined, cause: 'apply', atMs }, changes);
  service.updatedAtMs = atMs;
  recordParentVersion(service);
  recountReplicas(service);
  changes.changedServices.add(service.key);
}

/** Ends a site's rollback if an operator has returned to the program that the parent assigned. */
export function forgetUndoneRollback(service: ServiceRecord): void {
  const rejected = service.specs.get(service.rejected?.generation ?? 0);
  if (rejected && isSameProgram(rejected, wantedSpec(service))) service.rejected = undefined;
}

/** The rollback that this cluster holds, in the parent's version numbers. */
export function ownRollbackOf(
  state: OrchestratorState,
  service: ServiceRecord,
): SiteRollback | undefined {
  const { generation, parentVersion: version = 0, rejected } = service;
  if (!rejected || rejected.isPostponed) return undefined;
  const to = parentVersionOf(service, generation) ?? undefined;
  const from = findHistory(state, subjectOf(service))?.assigned?.version;
  const running = releaseOf(state, service);
  const releases = from && running ? { from, to: running } : undefined;
  // A parent of protocol 1 sends no releases, and would drop a report with this field.
  const isRequested = (releases && currentVersion(service)?.cause === 'rollback') || undefined;
  return { version, to, releases, isRequested, reason: reportedReason(rejected.reason) };
}

/**
 * The part of a cluster's report that says which of the parent's versions it has rolled back. A
 * region also passes on the rollback of one of its sites.
 */
export function reportRollback(
  service: ServiceRecord,
  { generation, id, version }: AssignmentRecord,
  context: Pick<ViewContext, 'observations' | 'state'>,
): Pick<InstanceReport, 'rolledBack' | 'updateFailures' | 'isQueued' | 'isDeferred' | 'isFinal'> {
  if (generation !== undefined) return {};
  // A member that has rolled back tries again together with the postponed ones.
  const members = service.rejected ? membersWith(context.state, service) : [];
  if (members.some(({ rejected }) => rejected?.isPostponed)) return NOT_TRIED_YET;
  const own = ownRollbackOf(context.state, service);
  // The parent has to see the verdict even if the rollback itself waits, as on a full disk.
  if (own) return { rolledBack: { ...own, version }, isDeferred: undefined };
  for (const copy of context.state.instancesOfAssignment(id)) {
    const { rolledBack } = context.observations.reportOf(copy) ?? {};
    if (rolledBack?.version === service.generation && copy.leaving === null)
      return {
        rolledBack: {
          version,
          releases: rolledBack.releases,
          reason: reportedReason(`${copy.child}: ${rolledBack.reason}`),
        },
      };
  }
  return {};
}

/**
 * Whether a site may fail the current version because of this instance. Either no node can take it
 * as a replacement, or its program has had the chance to run: it has been started, or its
 * predecessor has stopped, which happens only after all downloads
 * (site-versions/offline-is-no-failure).
 */
export function isJudgedAtSite(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (instance.child === null) return plan.isSuccessor(instance) || !!plan.service.isArriving;
  if (instance.isStaging) return false;
  const {
    exitCode = null,
    hasRun = false,
    isFinal = false,
    rolledBack,
  } = plan.context.observations.reportOf(instance) ?? {};
  const hasTakenOver = instance.replaces !== null && !plan.find(instance.replaces);
  return hasRun || isFinal || exitCode !== null || rolledBack !== undefined || hasTakenOver;
}
