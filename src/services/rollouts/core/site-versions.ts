/**
 * Which of its instances a site judges, which version it resumes, and what it reports about a
 * rollback (ADR 0025).
 *
 * Invariants:
 *  - site-versions/offline-is-no-failure: A version never fails at a site merely because its
 *    downloads cannot finish.
 *  - site-versions/resume-before-update: A site that has lost an instance before a new version has
 *    started there, for example to a drain or a preemption, starts the version that worked and
 *    then updates it.
 */
import { type InstanceReport, reportedReason } from '../../../core/model/messages/messages.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isSameProgram } from '../../../core/model/spec/spec-change.ts';
import type {
  AssignmentRecord,
  InstanceRecord,
  ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { findHistory, subjectOf } from '../../../releases/core/history.ts';
import { releaseOf } from '../../../releases/core/numbers.ts';
import { isLagging, isQueued, siteRecordOf } from '../../../releases/core/site-record.ts';
import { activeAssignments } from '../../reconcile/core/assignments.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import type { SiteRollback } from './describe-rollback.ts';
import { NOT_TRIED_YET } from './site-progress.ts';
import { specOf, versionOf } from './versions.ts';

/** The parent's number for one of this cluster's versions, or null if it is no longer known. */
export function parentVersionOf(service: ServiceRecord, generation: number): number | null {
  const { parentVersion, sameAs } = versionOf(service, generation) ?? {};
  if (parentVersion !== undefined) return parentVersion;
  if (sameAs !== undefined) return parentVersionOf(service, sameAs);
  return activeAssignments(service).find((one) => one.generation === generation)?.version ?? null;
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

/** The rollback that this cluster holds, in the parent's version numbers. */
export function ownRollbackOf(
  state: OrchestratorState,
  service: ServiceRecord,
): SiteRollback | undefined {
  const { generation, wanted } = service;
  const { rejection } = siteRecordOf(state, service);
  if (!rejection || !wanted || !isLagging(service)) return undefined;
  const { reason = rejection.reason } = versionOf(service, wanted.generation) ?? {};
  const to = parentVersionOf(service, generation) ?? undefined;
  const from = findHistory(state, subjectOf(service))?.assigned?.version;
  const running = releaseOf(state, service);
  const releases = from && running ? { from, to: running } : undefined;
  // A parent of protocol 1 sends no releases, and would drop a report with this field.
  const isRequested = (releases && rejection.cause === 'request') || undefined;
  const { version = 0 } = wanted;
  return { version, to, releases, isRequested, reason: reportedReason(reason) };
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
  if (isQueued(context.state, service)) return NOT_TRIED_YET;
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
