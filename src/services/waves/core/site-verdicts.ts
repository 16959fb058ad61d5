/**
 * Records the verdicts of sites, and returns an empty box to the last good release of its site.
 *
 * Invariants:
 *  - waves/last-good-first: An empty box runs its site's last good release, and gets the wanted one
 *    once that has worked or failed, unless the site has rolled the wanted one back.
 *  - waves/rollback-is-wanted: After a person's rollback at a site, the parent sends that site the
 *    earlier release with the current values and secrets, until another release reaches it.
 */

import { isEqual } from '../../../core/base/equal.ts';
import { type InstanceReport, reportedReason } from '../../../core/model/messages/messages.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import {
  asAssigned,
  type InstanceRecord,
  type RecordedRollback,
  sentGenerationOf,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { entriesOf, subjectOf } from '../../../releases/core/history.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { failureOf, isOnNewBox } from '../../rollouts/core/failures.ts';
import { pathOfChild } from '../../values/core/child-specs.ts';
import { findLastGood, findSiteGenerations, membersAtSite, serviceOf } from './last-good.ts';
import { storeRollback } from './site-assignments.ts';

type Rollback = Omit<RecordedRollback, 'generation'>;

/** Returns true if a rollback has to be recorded, on which the other decisions depend. */
export function recordVerdicts(plan: ServicePlan): boolean {
  const { context, decisions, kept, spec } = plan;
  const { observations, state } = context;
  let hasRollback = false;
  for (const instance of isForEachPlace(spec) ? kept : []) {
    const site = state.children.get(pathOfChild(state, instance.child));
    const report = site && observations.reportOf(instance);
    if (!report) continue;
    const { id, rollback: before, stays } = instance;
    const isJudged = isOnNewBox(plan, instance) && !before && !report.isDeferred;
    const failure = isJudged ? failureOf(plan, instance) : null;
    const rollback = stays === 'pinned' ? undefined : findRollback(plan, instance, report, failure);
    if (!isEqual(rollback && { ...rollback, generation: before?.generation }, before)) {
      decisions.push({ do: 'setRollback', instance: id, rollback, version: site.version });
      hasRollback = true;
    }
    const release = report.goodRelease;
    const isNew = release !== instance.goodRelease || stays === 'restoring';
    const isDue = release
      ? isNew && mayHaveRun(state, instance, release)
      : stays === 'restoring' && failure;
    if (isDue && !plan.isFull) decisions.push({ do: 'setGoodRelease', instance: id, release });
  }
  return hasRollback;
}

function findRollback(
  plan: ServicePlan,
  instance: InstanceRecord,
  report: InstanceReport,
  failure: string | null,
): Rollback | undefined {
  const { observations, state } = plan.context;
  const { generation, release, rollback: recorded, stays } = instance;
  if (failure !== null && stays !== 'restoring')
    return findFailedMigration(plan, instance, failure);
  // An update of any member would end the rollback at the site before it has been recorded.
  if (!recorded && !report.rolledBack && generation === plan.generation) return undefined;
  const members = membersAtSite(state, instance);
  const reported = members.flatMap((one) => {
    const { outcomes, rolledBack } = observations.reportOf(one) ?? {};
    const sent = sentGenerationOf(asAssigned(one));
    // A region omits `to` if it passes on the rollback of one of its sites.
    return rolledBack?.version === sent && (rolledBack.to || !outcomes) ? rolledBack : [];
  });
  const found = reported.find((one) => one.isRequested) ?? (!recorded?.isSent && reported[0]);
  if (!found) {
    const hasEnded = members.every((one) => observations.reportOf(one)?.goodRelease);
    return hasEnded && !recorded?.isSent ? undefined : recorded;
  }
  const { isRequested, reason, releases: { to = 0 } = {} } = found;
  // The members give different reasons, and the first one stays.
  if (recorded?.release === to && recorded.isRequested === isRequested) return recorded;
  if (to === release || !mayHaveRun(state, instance, to)) return undefined;
  if (!findSiteGenerations(state, instance, to)) return undefined;
  return { release: to, reason, isRequested, isSent: isRequested };
}

/** The box had to start with the wanted release (waves/never-behind-the-data), which has failed. */
function findFailedMigration(
  { context: { state } }: ServicePlan,
  instance: InstanceRecord,
  failure: string,
) {
  const good = findLastGood(state, instance);
  const isManual = [...(good?.generations ?? [])].some(
    ([one, generation]) =>
      (serviceOf(state, one).manualGeneration ?? 0) > generation ||
      state.specOf(one).update.rollback === 'manual',
  );
  if (!good || good.release === instance.release || isManual) return undefined;
  return { release: good.release, reason: reportedReason(failure), isSent: true } as const;
}

/** A claim gives a site no release that was superseded before it joined, or that is not due yet. */
function mayHaveRun(state: OrchestratorState, instance: InstanceRecord, release: number): boolean {
  if (release === instance.release || release === instance.goodRelease) return true;
  const entries = entriesOf(state, subjectOf(serviceOf(state, instance)));
  const at = entries.findLastIndex(({ version }) => version === release);
  const endMs = entries[at + 1]?.createdAtMs ?? 0;
  const hasJoined = membersAtSite(state, instance).some(({ createdAtMs }) => createdAtMs <= endMs);
  return at >= 0 && release < (instance.release ?? 0) && hasJoined;
}

export function applySiteVerdict(
  state: OrchestratorState,
  decision: Extract<Decision, { do: 'setGoodRelease' | 'setRollback' }>,
  changes: Changes,
): void {
  const instance = state.instances.get(decision.instance);
  if (!instance || instance.leaving !== null) return;
  if (decision.do === 'setRollback') {
    changes.changedServices.add(instance.service);
    if (state.children.get(instance.child ?? '')?.version === decision.version)
      storeRollback(state, instance, decision.rollback, changes);
    return;
  }
  instance.goodRelease = decision.release;
  const { migratedGeneration: migrated } = instance;
  if (migrated && migrated <= (findLastGood(state, instance)?.generations.get(instance) ?? 0))
    instance.migratedGeneration = undefined;
  const assignment = state.assignmentOf(instance);
  if (assignment) changes.changedAssignments.add(assignment.id);
  for (const one of instance.stays === 'restoring' ? membersAtSite(state, instance) : []) {
    one.goodRelease = decision.release;
    if (one.stays === 'restoring') one.stays = 'behind';
    changes.changedInstances.add(one.id);
    changes.changedServices.add(one.service);
  }
}
