/**
 * Stores the revision that the parent wants at this site, and carries out the steps of site.ts that
 * change which revision the reconciler works towards.
 *
 * Invariants:
 *  - applications/retry-together: The members that a site has rolled back together leave that
 *    rollback together, so the site never mixes two releases.
 *  - site/fallback-is-no-retry: A site does not try what has failed there, or what a person has
 *    rolled back there, merely because the parent returns to it after a later release has failed.
 */

import { must } from '../../core/base/assert.ts';
import type { SentAssignment } from '../../core/model/messages/messages.ts';
import { isUndone } from '../../core/model/rollouts/orders.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { changeOf, isSameProgram } from '../../core/model/spec/spec-change.ts';
import type { Changes } from '../../core/orchestrator/state/changes.ts';
import type {
  ServiceRecord,
  VersionRecord,
  WantedVersion,
} from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { currentSpecOf } from '../../services/applications/core/members.ts';
import { ownScheduleOf } from '../../services/maintenance/core/schedules.ts';
import {
  hasActivation,
  isPending,
  isSwitching,
  membersWith,
  pendingMembersOf,
  servingGenerationOf,
} from '../../services/maintenance/core/switches.ts';
import { withPriority } from '../../services/preemption/core/admission.ts';
import { recountReplicas } from '../../services/reconcile/core/assignments.ts';
import { changeSettings, specOfAssignment } from '../../services/reconcile/core/services.ts';
import { parentVersionOf } from '../../services/rollouts/core/site-versions.ts';
import {
  addVersion,
  currentVersion,
  dropUnusedSpecs,
  isOnTrial,
  isRollbackManual,
  lastWorking,
  noteVersion,
  returnTo,
  specOf,
  unusedGeneration,
  versionOf,
  withMaximumOf,
} from '../../services/rollouts/core/versions.ts';
import { isWithheldFromAny } from '../../services/scheduling/core/confidential.ts';
import type { HistoryEntry } from './history.ts';
import { findHistory, subjectOf } from './history.ts';
import type { SiteRecord } from './site-record.ts';
import { assignedGeneration, isLagging, siteRecordOf, storeSiteRecord } from './site-record.ts';

type AssignedVersion = Pick<
  SentAssignment,
  'activation' | 'spec' | keyof Omit<WantedVersion, 'generation'>
>;

/** What an assignment asks of a member, compared with the one before. */
export type WantedChange = 'nothing' | 'retry' | 'program';

/** Moves the member's wanted version. Only its settings take effect at once. */
export function want(
  state: OrchestratorState,
  service: ServiceRecord,
  sent: AssignedVersion,
  atMs: number,
  changes: Changes,
): WantedChange {
  const { isFallback, manualVersion, restart, sameReleaseSince, version = 0 } = sent;
  const spec = specOfAssignment(sent.spec);
  const [wasLagging, isSame] = [isLagging(service), isWantedProgram(service, sent)];
  // Compare the program too, because a parent that was restored from a backup reuses its numbers.
  const isRepeated = wasLagging && isSame && version === service.wanted?.version;
  const generation = wasLagging && isSame ? assignedGeneration(service) : unusedGeneration(service);
  service.specs.set(generation, spec);
  service.wanted = { generation, version, restart, isFallback, manualVersion, sameReleaseSince };
  if (!currentVersion(service)) stageMember(state, service, false, atMs, changes);
  else if (isRepeated || !adoptWanted(state, service, changes)) {
    if (isRepeated) return 'nothing';
    service.updatedAtMs = atMs;
    return wasLagging && isSame ? 'retry' : 'program';
  }
  return wasLagging ? 'retry' : 'nothing';
}

/** Whether the version differs only in its settings from the wanted one. */
export function isWantedProgram(service: ServiceRecord, sent: AssignedVersion): boolean {
  return (
    sent.restart === service.wanted?.restart &&
    changeOf(assignedSpecOf(service), sent.spec) !== 'instances'
  );
}

function assignedSpecOf(service: ServiceRecord): ServiceSpec {
  return must(service.specs.get(assignedGeneration(service)), 'the wanted spec');
}

function needsRestart({ parentRestart, wanted }: ServiceRecord): boolean {
  return wanted?.restart !== undefined && wanted.restart !== parentRestart;
}

/** Gives the current version the wanted settings, and returns false if that is not enough. */
export function adoptWanted(
  state: OrchestratorState,
  service: ServiceRecord,
  changes: Changes,
): boolean {
  const [current, spec] = [currentVersion(service), assignedSpecOf(service)];
  const change = needsRestart(service) ? 'instances' : changeOf(currentSpecOf(service), spec);
  // Files that a program reloads are part of the version too, so they wait for its release.
  const isHeld =
    current !== undefined &&
    current.parentVersion !== service.wanted?.version &&
    !service.pendingSwitch &&
    hasActivation(service, 'held');
  if (change === 'instances') return false;
  if (change === 'settings' && (isHeld || isWithheldFromAny(state, spec, service))) return false;
  // The parent may have rolled back too, in which case it now wants the program that runs.
  if (current?.cause === 'failure') current.cause = 'apply';
  if (change === 'settings') changeSettings(state, service, spec, changes);
  else service.specs.set(service.generation, spec);
  catchUp(state, service);
  return true;
}

/** Records that the current version is the wanted one. */
function catchUp(state: OrchestratorState, service: ServiceRecord): void {
  const wanted = must(service.wanted, 'a wanted version');
  service.wanted = { ...wanted, generation: service.generation };
  service.parentRestart = wanted.restart;
  service.pendingSwitch &&= {
    from: service.pendingSwitch.from,
    ...(servesUndoneVersion(service) && { isRollback: true }),
  };
  const version = currentVersion(service);
  if (version)
    [version.parentVersion, version.isParentFallback] = [wanted.version, wanted.isFallback];
  dropUnusedSpecs(state, service);
}

/** The parent's priority and maximum count also hold for a program that it no longer wants. */
function followLimits(state: OrchestratorState, service: ServiceRecord, changes: Changes): void {
  const [current, wanted] = [currentSpecOf(service), assignedSpecOf(service)];
  const spec = withPriority(withMaximumOf(wanted, current), wanted.priority);
  if (changeOf(current, spec) === 'settings') changeSettings(state, service, spec, changes);
}

interface Arrival {
  /** What the parent has demanded of each member for which it has sent an assignment. */
  readonly demands: ReadonlyMap<ServiceRecord, WantedChange>;
  readonly isSameRelease: boolean;
  readonly atMs: number;
}

/** Completes the parent's change to an application, after `want` for each of its members. */
export function followWanted(
  state: OrchestratorState,
  members: readonly ServiceRecord[],
  arrival: Arrival,
  changes: Changes,
): void {
  const changed = members.find((one) => (arrival.demands.get(one) ?? 'nothing') !== 'nothing');
  if (changed) {
    const rejection = findRejection(state, members, arrival);
    storeSiteRecord(state, changed, rejection && { rejection });
    for (const member of members) announceMember(member, changes);
    // This step needs no facts, and the site's next report is then about the new revision.
    const isFree = members.some(isPending) || !members.some((one) => isSwitching(state, one));
    if (!rejection && isFree) stageWanted(state, members, arrival.atMs, changes);
  }
  for (const member of members.filter(isLagging)) followLimits(state, member, changes);
}

/** site/rejection-holds */
function findRejection(
  state: OrchestratorState,
  members: readonly ServiceRecord[],
  { demands, isSameRelease }: Arrival,
): SiteRecord['rejection'] {
  const lagging = members.filter(isLagging);
  if (!lagging[0]) return undefined;
  const { rejection } = siteRecordOf(state, lagging[0]);
  // A new value may be the fix for a failure, but it does not undo what a person has decided.
  if (rejection?.cause === 'request' && isSameRelease) return rejection;
  // site/fallback-is-no-retry
  const canReturn = !members.some((one) => isOnTrial(one) && isRollbackManual(one));
  const undone = members.some(({ wanted }) => wanted?.isFallback) && findRequest(state, lagging[0]);
  if (undone && canReturn)
    return { cause: 'request', reason: `requested by ${undone.author ?? 'an operator'}` };
  const isRetry = (one: ServiceRecord) =>
    (demands.get(one) ?? 'nothing') !== 'nothing' && !one.wanted?.isFallback;
  if (members.some(isRetry)) return undefined;
  if (rejection && lagging.some((one) => demands.get(one) !== 'program')) return rejection;
  const failed = lagging.map(findLastVerdict).find((one) => one?.outcome === 'failed');
  return failed && canReturn ? { cause: 'failure', reason: failed.reason ?? '' } : undefined;
}

/** A person's rollback of the assigned release, unless a later release has worked here since. */
function findRequest(state: OrchestratorState, service: ServiceRecord): HistoryEntry | undefined {
  const { assigned, entries = [] } = findHistory(state, subjectOf(service)) ?? {};
  const release = assigned?.version ?? 0;
  const at = entries.findLastIndex(
    ({ outcome, version }) => version === release || (version > release && outcome === 'worked'),
  );
  const [left, next] = [entries[at], entries[at + 1]];
  const isLeft = left?.version === release && next?.isRequested && next.version < release;
  return isLeft ? next : undefined;
}

/** The last version of the wanted program that has been judged here. */
function findLastVerdict(service: ServiceRecord): VersionRecord | undefined {
  const wanted = assignedSpecOf(service);
  return service.versions?.findLast(
    (one) => one.outcome !== 'open' && changeOf(specOf(service, one), wanted) !== 'instances',
  );
}

function announceMember({ assignments, key }: ServiceRecord, changes: Changes): void {
  changes.changedServices.add(key);
  for (const id of assignments?.keys() ?? []) changes.changedAssignments.add(id);
}

/** The step `stage`. */
export function stageWanted(
  state: OrchestratorState,
  members: readonly ServiceRecord[],
  atMs: number,
  changes: Changes,
): void {
  const lagging = members.filter(isLagging);
  // A release that happens to undo the revision on trial is no rollback, and may have to wait.
  const isOpen = (one: ServiceRecord) =>
    servesUndoneVersion(one) ||
    hasActivation(one, 'now') ||
    !(ownScheduleOf(state) || members.some(({ mayBeHeld }) => mayBeHeld));
  const isReturn = lagging.some(isOpen) && members.every(wantsGoodProgram);
  for (const member of lagging) stageMember(state, member, isReturn, atMs, changes);
}

function wantsGoodProgram(service: ServiceRecord): boolean {
  const good = isOnTrial(service) ? lastWorking(service) : currentVersion(service);
  if (!good || needsRestart(service)) return false;
  return isSameProgram(specOf(service, good), assignedSpecOf(service));
}

/** With `isReturn`, the last good program needs neither a switch nor a second trial. */
export function stageMember(
  state: OrchestratorState,
  service: ServiceRecord,
  isReturn: boolean,
  atMs: number,
  changes: Changes,
): void {
  const isFirst = !currentVersion(service);
  if (!adoptWanted(state, service, changes)) {
    const { manualVersion = 0, sameReleaseSince = Infinity } = service.wanted ?? {};
    const [spec, isRestart] = [assignedSpecOf(service), needsRestart(service)];
    const before = parentVersionOf(service, service.generation) ?? 0;
    const good = isOnTrial(service) && wantsGoodProgram(service) ? lastWorking(service) : undefined;
    const sameAs =
      isReturn || service.pendingSwitch?.from === good?.generation ? good?.generation : undefined;
    const cause = isRestart ? 'restart' : 'apply';
    const isSameRelease = sameReleaseSince <= before;
    service.wanted &&= { ...service.wanted, generation: service.generation };
    dropUnusedSpecs(state, service);
    addVersion(service, { spec, declared: undefined, cause, sameAs, isSameRelease, atMs }, changes);
    service.updatedAtMs = atMs;
    if (isRestart) service.restartedAt = service.generation;
    if (manualVersion > before) service.manualGeneration = service.generation;
  } else if (isFirst) noteVersion(service, { cause: 'apply', declared: undefined, atMs });
  const isUnstarted = hasActivation(service, 'held') || service.parentOrders?.hasFallback;
  if (isFirst && isUnstarted) service.pendingSwitch = { from: 0 };
  catchUp(state, service);
  recountReplicas(service);
  announceMember(service, changes);
}

/** At any other site, the parent's rollback is an ordinary update. */
export function servesUndoneVersion(service: ServiceRecord): boolean {
  const serving = service.pendingSwitch?.from ?? service.generation;
  return isUndone(parentVersionOf(service, serving) ?? 0, service.parentOrders);
}

/** The step `retreat`. */
export function retreat(
  state: OrchestratorState,
  service: ServiceRecord,
  reason: string,
  atMs: number,
  changes: Changes,
): void {
  for (const member of membersWith(state, service).filter(isOnTrial)) {
    keepRestartDue(member);
    const target = must(lastWorking(member), 'a working version');
    returnTo(state, member, { target, cause: 'rollback', atMs }, changes);
  }
  storeSiteRecord(state, service, { hasRetreated: true });
  changes.event(
    `service/${service.key}`,
    `${reason}; restoring the last working version while the next one downloads`,
    'warning',
  );
}

/** Drops the staged revision, so that a command at the site applies to the active one. */
export function unstage(
  state: OrchestratorState,
  service: ServiceRecord,
  atMs: number,
  changes: Changes,
): void {
  for (const member of pendingMembersOf(state, service)) {
    const { from = 0 } = member.pendingSwitch ?? {};
    if (!versionOf(member, from)) continue;
    keepRestartDue(member);
    member.generation = from;
    member.versions = member.versions?.filter((one) => one.generation <= from);
    if (servingGenerationOf(member) === undefined) member.isArriving = undefined;
    member.pendingSwitch = undefined;
    member.updatedAtMs = atMs;
    recountReplicas(member);
    changes.changedServices.add(member.key);
  }
}

/** A restart that was only staged has yet to happen. */
function keepRestartDue(service: ServiceRecord): void {
  if ((service.restartedAt ?? 0) > (service.pendingSwitch?.from ?? Infinity))
    service.parentRestart = service.restartedAt = undefined;
}
