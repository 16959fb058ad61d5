/**
 * A site judges a version within seconds, but its waves can take days. Until they are complete, a
 * crash loop or a loss of readiness reopens the site's last trial, which then fails like any other.
 *
 * Invariant:
 *  - waves/soak-failure-rolls-back: A site whose version fails later during the waves returns
 *    all members of its last trial, or none of them.
 */
import { must } from '../../core/base/assert.ts';
import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { findExcuse } from '../../services/conditions/core/excuses.ts';
import { membersWith } from '../../services/maintenance/core/switches.ts';
import type { ServicePlan } from '../../services/reconcile/core/service-plan.ts';
import { failureOf } from '../../services/rollouts/core/failures.ts';
import { isJudgedAtSite } from '../../services/rollouts/core/site-versions.ts';
import {
  currentVersion,
  isOnTrial,
  isRollbackManual,
  lastWorking,
} from '../../services/rollouts/core/versions.ts';
import { isInWaves } from '../../services/waves/core/orders.ts';
import { isLagging } from './site-record.ts';
import type { ReleaseVerdict } from './verdict.ts';

function hasRunningWaves({ parentOrders }: ServiceRecord): boolean {
  return parentOrders?.waves === 'running';
}

/** Whether the site still watches a version that has worked there. */
export function isSoaking(service: ServiceRecord): boolean {
  return service.soaking?.generation === service.generation && hasRunningWaves(service);
}

/** Records the members of the service's trial. Call this just before the trial completes. */
export function beginSoak(state: OrchestratorState, service: ServiceRecord): void {
  const members = membersWith(state, service);
  const trial = members.filter(isOnTrial);
  for (const one of members) one.soaking &&= undefined;
  if (!trial.some(hasRunningWaves) || trial.some(isRollbackManual)) return;
  for (const one of trial)
    one.soaking = { generation: one.generation, parentVersion: one.wanted?.version };
}

/** The members of the last trial. Empty if the application has changed since, or cannot return. */
function findSoakingMembers(state: OrchestratorState, service: ServiceRecord): ServiceRecord[] {
  const members = membersWith(state, service);
  const soaking = members.filter((one) => one.soaking);
  // The rollback of a region would also return the sites below it.
  const isSettled = (one: ServiceRecord) =>
    currentVersion(one)?.outcome === 'worked' && !isLagging(one) && !isInWaves(state, one);
  const canReturn = (one: ServiceRecord) =>
    one.soaking?.generation === one.generation &&
    one.soaking.parentVersion === one.wanted?.version &&
    lastWorking(one) !== undefined &&
    !isRollbackManual(one);
  return soaking.every(canReturn) && members.every(isSettled) ? soaking : [];
}

/** Fails a version that has worked at this site and no longer does. */
export function judgeSoak(plan: ServicePlan): ReleaseVerdict | null {
  const { context, generation, service } = plan;
  if (!isSoaking(service) || generation !== service.generation) return null;
  // A program may be unready because its database is stopped, or is down without having changed.
  const isExcused = [plan, ...plan.siblings].some((member) =>
    member.kept.some(
      (one) =>
        !member.isUpdatable(one) ||
        findExcuse(context, one) ||
        !(member.service.soaking || member.isReady(one)),
    ),
  );
  const judged = plan.kept.filter(
    (one) => one.generation === generation && isJudgedAtSite(plan, one),
  );
  if (isExcused) for (const { id } of judged) context.observations.restartDeadline(id);
  const reason = judged
    .filter((one) => plan.isUpdatable(one) && !findExcuse(context, one))
    .map((one) => failureOf(plan, one))
    .find(Boolean);
  if (!reason || findSoakingMembers(context.state, service).length === 0) return null;
  return { do: 'failVersion', service: service.key, generation, reason };
}

/** Withdraws the verdict on a soaking version, so that no later rollback returns to it. */
export function reopenTrial(state: OrchestratorState, service: ServiceRecord): void {
  for (const one of service.soaking ? findSoakingMembers(state, service) : []) {
    must(currentVersion(one), 'a version').outcome = 'open';
    one.soaking = undefined;
  }
}
