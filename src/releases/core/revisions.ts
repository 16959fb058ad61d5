/**
 * Adds to the histories what each log entry has changed. The requests of an application store its
 * entries themselves. Everything else arrives here: the releases of a service outside an
 * application, the releases that a parent assigns, restarts, settings, and the verdicts.
 */

import { must } from '../../core/base/assert.ts';
import { isEqual } from '../../core/base/equal.ts';
import { isAbsent } from '../../core/model/spec/membership.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { isSameProgram } from '../../core/model/spec/spec-change.ts';
import type { Changes } from '../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { currentSpecOf, isRemoved } from '../../services/applications/core/members.ts';
import { currentVersion } from '../../services/rollouts/core/versions.ts';
import { ownFailureOf } from '../../services/waves/core/own-release.ts';
import { RolloutTable } from '../../services/waves/core/records.ts';
import {
  entriesOf,
  findHistory,
  forgetHistory,
  type Generations,
  type HistoryEntry,
  keyOfSubject,
  nextNumberIn,
  type Revision,
  revisionsIn,
  type StoredMember,
  servicesOf,
  storeEntries,
  subjectOf,
} from './history.ts';
import { listCurrentMembers } from './lone-services.ts';
import { commitOfRelease, releaseOfGeneration, releaseOfInstance } from './numbers.ts';
import { ChangedSettings, describeSetting } from './settings.ts';
import { isLagging } from './site-record.ts';

/** The subjects to whose histories one log entry has added a revision. */
export class RevisedSubjects extends Set<string> {}

/** The current generation of each service that is part of the release. */
export function generationsOf(state: OrchestratorState, subject: string): Generations {
  const services = servicesOf(state, subject).filter((one) => !isRemoved(one));
  return Object.fromEntries(services.map(({ generation, key }) => [key, generation]));
}

/** Whether a member has yet to prove its current generation. */
export function hasOpenVersions(state: OrchestratorState, subject: string): boolean {
  return servicesOf(state, subject).some(
    (one) => currentSpecOf(one).replicas !== 0 && currentVersion(one)?.outcome === 'open',
  );
}

/** Why the rollout of the last entry is halted, if it is. */
export function findHaltOf(state: OrchestratorState, subject: string): string | undefined {
  const { outcome, version } = entriesOf(state, subject).at(-1) ?? {};
  if (outcome !== 'open') return undefined;
  const halting = servicesOf(state, subject)
    .flatMap(({ key }) => state.instancesOf(key))
    .find((one) => one.haltReason !== undefined && releaseOfInstance(state, one) === version);
  const { progress } = state.part(RolloutTable).bySubject.get(subject) ?? {};
  const own = servicesOf(state, subject).map((one) => ownFailureOf(state, one));
  return progress?.halt?.reason ?? halting?.haltReason ?? own.find(Boolean);
}

/** Adds an entry with the current generations. The entry before it keeps the cause of its halt. */
export function addEntry(
  state: OrchestratorState,
  subject: string,
  entry: Omit<HistoryEntry, 'author' | 'generations' | 'outcome'>,
  changes: Changes,
): void {
  const entries = entriesOf(state, subject);
  const [last, halt] = [entries.at(-1), findHaltOf(state, subject)];
  const generations = generationsOf(state, subject);
  const hasSamePrograms = isEqual(generations, revisionsIn(entries).at(-1)?.generations);
  const needsNoTrial = entry.cause === 'apply' || hasSamePrograms;
  const outcome = needsNoTrial && !hasOpenVersions(state, subject) ? 'worked' : 'open';
  const hasFailed = entry.cause === 'failure' && last?.outcome === 'open';
  const ended = hasFailed ? { outcome: 'failed' as const, reason: entry.reason } : { reason: halt };
  const earlier = last && (hasFailed || halt) ? entries.with(-1, { ...last, ...ended }) : entries;
  const added = { ...entry, author: changes.actor, outcome, generations } as const;
  storeEntries(state, subject, [...earlier, added]);
  announce(state, subject, changes);
}

function announce(state: OrchestratorState, subject: string, changes: Changes): void {
  changes.part(RevisedSubjects).add(subject);
  for (const { key } of servicesOf(state, subject)) changes.changedServices.add(key);
  if (subject.startsWith('application/'))
    changes.changedResources.add(`Application/${keyOfSubject(subject)}`);
}

/** Call this at the end of each log entry, before the rollouts follow it. */
export function followRevisions(state: OrchestratorState, atMs: number, changes: Changes): void {
  for (const key of changes.removedServices)
    if (!state.services.has(key)) forgetHistory(state, `service/${key}`);
  const due = new Set(changes.part(ChangedSettings).affected.keys());
  for (const key of changes.changedServices) {
    const service = state.services.get(key);
    if (service && !service.deleting && !isRecorded(state, service)) due.add(subjectOf(service));
  }
  for (const subject of due) {
    const step = stepOf(state, subject, atMs, changes);
    const { last, services } = step;
    if (services[0]?.owner === 'parent') followParent(step);
    else if (services[0] && services[0].application === undefined) followLone(step, services[0]);
    else if (last) amend(step, findRestoredRelease(step) ?? last.version);
  }
}

interface RevisionStep {
  readonly state: OrchestratorState;
  readonly subject: string;
  readonly services: readonly ServiceRecord[];
  /** The services whose generation is not that of `last`. */
  readonly changed: readonly ServiceRecord[];
  readonly last: Revision | undefined;
  readonly atMs: number;
  readonly changes: Changes;
}

function stepOf(
  state: OrchestratorState,
  subject: string,
  atMs: number,
  changes: Changes,
): RevisionStep {
  const services = servicesOf(state, subject);
  const last = revisionsIn(entriesOf(state, subject)).at(-1);
  const changed = services.filter((one) => last?.generations[one.key] !== generationIn(one));
  return { state, subject, services, changed, last, atMs, changes };
}

function generationIn(service: ServiceRecord): number | undefined {
  return isRemoved(service) ? undefined : service.generation;
}

function isRecorded(state: OrchestratorState, service: ServiceRecord): boolean {
  const { assigned, entries = [] } = findHistory(state, subjectOf(service)) ?? {};
  const last = revisionsIn(entries).at(-1);
  if (!last || last.generations[service.key] !== generationIn(service)) return false;
  if (service.owner === 'parent') return last.version === (assigned?.version ?? 0);
  return service.application !== undefined || entries.at(-1)?.members.length === 0;
}

function followLone(step: RevisionStep, service: ServiceRecord): void {
  const { atMs: createdAtMs, changes, last, state, subject } = step;
  const entries = entriesOf(state, subject);
  const [current, restored] = [entries.at(-1), findRestoredRelease(step)];
  const entry = { createdAtMs, isSpread: false, members: [] };
  const isSame = ({ members }: HistoryEntry) =>
    members.length === 0 || isSameRelease(members, listCurrentMembers(service));
  if (restored !== undefined && restored !== last?.version) {
    const origin = { cause: 'failure', sameAs: restored, reason: explainFailure(step) } as const;
    addEntry(state, subject, { ...entry, ...origin, version: restored }, changes);
  } else if (current && (restored !== undefined || isSame(current))) {
    storeEntries(state, subject, entries.with(-1, { ...current, members: [] }));
    amend(step, current.version);
  } else {
    const version = nextNumberIn(entries);
    addEntry(state, subject, { ...entry, cause: 'apply', version }, changes);
    if (current) changes.event(subject, `changed: version ${version}`);
  }
}

/** Neither settings nor the count are part of a release. `tendril scale` changes the count too. */
function isSameRelease(members: readonly StoredMember[], others: readonly StoredMember[]) {
  const comparable = ({ kind, spec }: StoredMember) => {
    const { isConfidential, replicas, sealed, siteTable, ...rest } = spec as Partial<ServiceSpec>;
    return [kind, rest, typeof replicas === 'string' && replicas];
  };
  return isEqual(members.map(comparable), others.map(comparable));
}

/** A site follows the release of its parent, unless it has rolled that back. */
function followParent(step: RevisionStep): void {
  const { atMs: createdAtMs, changed, changes, last, services, state, subject } = step;
  const { active, assigned, entries = [], site } = findHistory(state, subject) ?? {};
  const isBehind = services.some(isLagging);
  const generations = generationsOf(state, subject);
  // A release that is only queued has no entry yet.
  if (isBehind && revisionsIn(entries).some((one) => isEqual(one.generations, generations))) return;
  const version =
    (isBehind ? (findRestoredRelease(step) ?? last?.version) : assigned?.version) ?? 0;
  const entry = entries.at(-1);
  if (entry?.version === 0 && changed.length === 0) {
    const amendments = entry.amendments?.map((one) => ({ ...one, version }));
    storeEntries(state, subject, entries.with(-1, { ...entry, ...assigned, amendments }));
    announce(state, subject, changes);
  } else if (version !== 0 && version === last?.version) amend(step, version);
  else if (version === active && version < (last?.version ?? 0) && !services.some(isUndone)) {
    // To deliver a setting, the parent has taken back a release that was only staged here.
    const end = entries.findLastIndex((one) => one.version === version) + 1;
    storeEntries(state, subject, end > 0 ? entries.slice(0, end) : entries);
    amend(stepOf(state, subject, createdAtMs, changes), version);
  } else {
    const reason = explainFailure(step);
    const isReturn = isBehind || version < (last?.version ?? 0);
    const added = {
      version,
      createdAtMs,
      cause: reason !== undefined ? 'failure' : isReturn ? 'rollback' : 'apply',
      sameAs: isReturn ? version : undefined,
      isRequested: (isBehind && site?.rejection?.cause === 'request') || undefined,
      reason,
      commit: isBehind ? commitOfRelease(state, subject, version) : assigned?.commit,
      isSpread: services.some((one) => currentSpecOf(one).application?.isSpread),
      members: [],
    } as const;
    addEntry(state, subject, added, changes);
  }
}

function isUndone(service: ServiceRecord): boolean {
  return isLagging(service) || service.parentOrders?.undone !== undefined;
}

/** The release to which the changed members have returned, if they have. */
function findRestoredRelease({ changed, services, state, subject }: RevisionStep) {
  const returned = changed.filter((one) => currentVersion(one)?.cause !== 'restart');
  const originOf = (one: ServiceRecord) =>
    returned.includes(one) ? currentVersion(one)?.sameAs : undefined;
  const first = returned.find((one) => originOf(one) !== undefined);
  if (!first) return undefined;
  const present = services.filter((one) => !isRemoved(one));
  const origins = Object.fromEntries(
    present.map((one) => [one.key, originOf(one) ?? one.generation]),
  );
  const found = revisionsIn(entriesOf(state, subject)).findLast(({ generations }) =>
    isEqual(generations, origins),
  );
  return found?.version ?? releaseOfGeneration(state, first, originOf(first) ?? 0);
}

/** Undefined unless a failure has changed the members. */
function explainFailure({ changed, last }: RevisionStep): string | undefined {
  const hasFailed = changed.some((one) => currentVersion(one)?.cause === 'failure');
  return hasFailed ? (last?.reason ?? '') : undefined;
}

function amend(step: RevisionStep, version: number): void {
  const { atMs: createdAtMs, changed, changes, last, state, subject } = step;
  const hasNewProgram = changed.some(({ key, specs, generation }) => {
    const [before, after] = [specs.get(last?.generations[key] ?? 0), specs.get(generation)];
    return before && after && !isAbsent(after) && !isSameProgram(before, after);
  });
  const own = changed.map((one) => currentVersion(one)?.cause).find((one) => one !== 'apply');
  const setting = own ? undefined : describeSetting(subject, { hasNewProgram }, changes);
  if (changed.length === 0 && !setting) return;
  const amendment: Revision = {
    version,
    createdAtMs,
    cause: own ?? (setting ? 'settings' : 'apply'),
    author: changes.actor,
    outcome: changed.length === 0 && !hasOpenVersions(state, subject) ? 'worked' : 'open',
    reason: explainFailure(step),
    ...setting,
    generations: generationsOf(state, subject),
  };
  if (setting) changes.event(subject, `changed: ${setting.setting}`);
  const entries = entriesOf(state, subject);
  const entry = must(entries.at(-1), 'an entry');
  const amendments = [...(entry.amendments ?? []), amendment];
  storeEntries(state, subject, entries.with(-1, { ...entry, amendments }));
  announce(state, subject, changes);
}

/** Call this when a member has worked. The revision has, once none of its members is on trial. */
export function noteSuccess(state: OrchestratorState, service: ServiceRecord, changes: Changes) {
  const subject = subjectOf(service);
  if (hasOpenVersions(state, subject)) return;
  const generations = generationsOf(state, subject);
  const revisions = revisionsIn(entriesOf(state, subject));
  const current = revisions.findLast((one) => isEqual(one.generations, generations));
  const isProven = (one: Revision, entry: HistoryEntry) =>
    one === current || (one === entry && !!current && !!entry.amendments?.includes(current));
  judge(state, subject, changes, (one, entry) =>
    one.outcome === 'open' && isProven(one, entry) ? { ...one, outcome: 'worked' } : one,
  );
}

/** Call this before the service leaves a generation that has failed. */
export function noteFailure(
  state: OrchestratorState,
  service: ServiceRecord,
  reason: string,
  changes: Changes,
): void {
  const { key } = service;
  const subject = subjectOf(service);
  const revisions = revisionsIn(entriesOf(state, subject));
  const since = revisions.findLastIndex((one) => one.generations[key] !== generationIn(service));
  const failed = new Set(revisions.slice(since + 1));
  // Only a site withdraws a verdict (waves/soak-failure-rolls-back).
  const mayFail = ({ outcome }: Revision) => outcome === 'open' || service.owner === 'parent';
  judge(state, subject, changes, (one) =>
    failed.has(one) && mayFail(one) ? { ...one, outcome: 'failed', reason } : one,
  );
}

function judge(
  state: OrchestratorState,
  subject: string,
  changes: Changes,
  change: <One extends Revision>(one: One, entry: HistoryEntry) => One,
): void {
  const entries = entriesOf(state, subject).map((entry) => ({
    ...change(entry, entry),
    amendments: entry.amendments?.map((one) => change(one, entry)),
  }));
  storeEntries(state, subject, entries);
  if (subject.startsWith('application/'))
    changes.changedResources.add(`Application/${keyOfSubject(subject)}`);
}
