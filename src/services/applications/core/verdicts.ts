/**
 * Applies the leader's verdict on one member to its whole application (applications/one-verdict).
 */

import { reachesPrivilegedReader } from '../../../core/orchestrator/access/live-versions.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision, VersionDecision } from '../../../core/orchestrator/state/commands.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { addEntry, noteFailure, noteSuccess } from '../../../releases/core/revisions.ts';
import { findLastGood, hasReleaseWorked } from '../../../releases/core/rollback-targets.ts';
import { isLagging, siteRecordOf, storeSiteRecord } from '../../../releases/core/site-record.ts';
import { beginSoak, reopenTrial } from '../../../releases/core/soak.ts';
import { retreat, stageWanted } from '../../../releases/core/wanted.ts';
import { applySwitch, membersWith } from '../../maintenance/core/switches.ts';
import { deleteService } from '../../reconcile/core/service-requests.ts';
import { endPortTrials } from '../../rollouts/core/trial-ports.ts';
import {
  applyVerdict,
  currentVersion,
  isOnTrial,
  lastWorking,
} from '../../rollouts/core/versions.ts';
import { checkMembers } from './check-members.ts';
import { isRemoved } from './members.ts';
import { historyOf, storeHistory, writeMember } from './records.ts';
import { isDeclaredIn, restoreMembers, withCurrentPriorities } from './restored-members.ts';
import { ApplicationUpdate } from './store-members.ts';
import { siblingsOnTrial } from './trials.ts';

type Failure = Extract<Decision, { do: 'failVersion' }>;

/** Skips the decision if the service has a newer version. */
export function applyVersionDecision(
  state: OrchestratorState,
  decision: VersionDecision,
  atMs: number,
  changes: Changes,
): void {
  const service = state.services.get(decision.service);
  if (service?.generation !== decision.generation) return;
  const { key } = service;
  if (decision.do === 'failVersion') reopenTrial(state, service);
  if (decision.do === 'completeVersion' && isOnTrial(service)) beginSoak(state, service);
  if (decision.do === 'completeVersion') endPortTrials(state, decision, changes);
  if (decision.do === 'deleteRemoved') {
    if (isRemoved(service))
      deleteService(state, { type: 'deleteService', name: key }, changes, atMs);
  } else if (decision.do === 'retreat') retreat(state, service, decision.reason, atMs, changes);
  else if (decision.do === 'stageWanted') {
    // A rollback may have been committed since the decision.
    if (!siteRecordOf(state, service).rejection)
      stageWanted(state, membersWith(state, service), atMs, changes);
  } else if (decision.do === 'beginSwitch') applySwitch(state, service, decision, changes);
  else if (currentVersion(service)?.outcome !== 'open') return;
  else if (decision.do === 'failVersion') failTrial(state, service, decision, atMs, changes);
  else applyCompletion(state, service, decision, atMs, changes);
}

function applyCompletion(
  state: OrchestratorState,
  service: ServiceRecord,
  decision: Extract<Decision, { do: 'completeVersion' }>,
  atMs: number,
  changes: Changes,
): void {
  const versions = [decision, ...(decision.siblings ?? [])];
  // Completing only some members would make a later rollback mix two versions of the application.
  if (versions.some((one) => state.services.get(one.service)?.generation !== one.generation))
    return;
  for (const one of versions) applyVerdict(state, { ...one, do: 'completeVersion' }, atMs, changes);
  noteSuccess(state, service, changes);
}

/** Whether the service has an applied version from `atMs` or earlier that has yet to work. */
function isUnprovenSince(service: ServiceRecord, atMs: number): boolean {
  const worked = lastWorking(service)?.generation ?? 0;
  return (service.versions ?? []).some(
    (one) => one.generation > worked && one.cause === 'apply' && one.createdAtMs <= atMs,
  );
}

function failTrial(
  state: OrchestratorState,
  service: ServiceRecord,
  decision: Failure,
  atMs: number,
  changes: Changes,
): void {
  const siblings = siblingsOnTrial(state, service);
  const reason = service.application ? `${service.service}: ${decision.reason}` : decision.reason;
  const returnAll = () => {
    applyVerdict(state, decision, atMs, changes);
    for (const { generation, key } of siblings)
      applyVerdict(state, { do: 'failVersion', service: key, generation, reason }, atMs, changes);
  };
  const key = service.application ?? '';
  const history = historyOf(state, key);
  const current = history.at(-1);
  // The trial may come from a restart or a site's values, and sites know only the services.
  const isOfApplication =
    current?.outcome === 'open' &&
    !(current.cause === 'failure' && hasReleaseWorked(history, current)) &&
    [service, ...siblings].some((one) => isUnprovenSince(one, current.createdAtMs));
  if (service.owner === 'parent' || !isOfApplication) {
    if (decision.to ?? lastWorking(service)) noteFailure(state, service, reason, changes);
    const isWanted = !membersWith(state, service).some(isLagging);
    returnAll();
    if (isWanted && isLagging(service))
      storeSiteRecord(state, service, { rejection: { cause: 'failure', reason } });
    return;
  }
  const versions = history.with(-1, { ...current, outcome: 'failed', reason });
  storeHistory(state, { key, versions, atMs }, changes);
  // A rollback that has failed rejects nothing.
  const earlier = current.cause === 'rollback' ? history.slice(0, -1) : versions;
  const target = findLastGood(earlier, (one) => !one.isPruned && one.version !== current.version);
  const members = withCurrentPriorities(state, restoreMembers(state, target));
  // Something else may have taken a name or the quota since, and the services return regardless.
  const cause = { isAutomatic: true, isRollback: true };
  if (
    target &&
    checkMembers(state, key, members, cause) === null &&
    !reachesPrivilegedReader(state, key, target, members)
  ) {
    const update = new ApplicationUpdate(state, { name: key, members }, atMs, changes);
    update.storeContents();
    returnAll();
    const { isSpread, project, version: sameAs } = target;
    // A change of settings amends the version to which a service returns. Correct that only for a
    // target that has worked, because another one could fail again without end.
    const isRestored = (one: ServiceRecord) =>
      !hasReleaseWorked(history, target) || isDeclaredIn(members, one);
    update.storePrograms([service, ...siblings].filter(isRestored));
    const origin = {
      cause: 'failure',
      sameAs,
      reason,
      commit: target.commit,
      createdAtMs: atMs,
    } as const;
    const contents = { isSpread, members: members.map(writeMember), project };
    addEntry(state, `application/${key}`, { ...origin, ...contents, version: sameAs }, changes);
  } else returnAll();
  changes.event(`application/${key}`, `version ${current.version} failed: ${reason}`, 'warning');
}
