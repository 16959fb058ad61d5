/** Whether a release has worked or failed, for all members of its application together. */

import { isAbsent } from '../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../core/model/spec/replica-count.ts';
import { keepsImageVolumes } from '../../core/model/spec/volume.ts';
import type { Decision } from '../../core/orchestrator/state/commands.ts';
import type { InstanceRecord } from '../../core/orchestrator/state/records.ts';
import { hasData } from '../../data/core/reported-data.ts';
import { isColocated } from '../../services/applications/core/members.ts';
import { haltsOnFailure, hasReleasedMigration } from '../../services/applications/core/trials.ts';
import { isDeferred } from '../../services/conditions/core/excuses.ts';
import { isNode } from '../../services/connections/core/site-scope.ts';
import { awaitsOwnSwitch } from '../../services/maintenance/core/own-switches.ts';
import { hasInterruptedSwitch } from '../../services/maintenance/core/switches.ts';
import type { ServicePlan } from '../../services/reconcile/core/service-plan.ts';
import {
  explainCausedFaults,
  failureOf,
  pauseDeadlines,
  rollbackAtSite,
} from '../../services/rollouts/core/failures.ts';
import { hasSilentSite } from '../../services/rollouts/core/silent-sites.ts';
import { isPlaceless } from '../../services/rollouts/core/site-updates.ts';
import { isJudgedAtSite } from '../../services/rollouts/core/site-versions.ts';
import { isStoppedEverywhere } from '../../services/rollouts/core/stops.ts';
import { hasStayedReady } from '../../services/rollouts/core/update-progress.ts';
import {
  currentVersion,
  isOnTrial,
  lastWorking,
  versionOf,
} from '../../services/rollouts/core/versions.ts';
import { isUnaffected } from '../../services/values/core/rollouts.ts';
import { isFailureAccepted, isJudgedByWaves } from '../../services/waves/core/held-sites.ts';
import { isInWaves, ordersOf } from '../../services/waves/core/orders.ts';
import { ownHaltOf } from '../../services/waves/core/own-release.ts';
import { judgeOwnNodes } from '../../services/waves/core/own-verdicts.ts';
import { rolloutOf, wavePolicyOf } from '../../services/waves/core/records.ts';
import { judgeSoak } from './soak.ts';

export type ReleaseVerdict = Extract<
  Decision,
  { do: 'completeVersion' | 'failVersion' | 'judgeOwnNodes' }
>;

export function isFailure(verdict: ReleaseVerdict): boolean {
  return verdict.do === 'judgeOwnNodes'
    ? verdict.failure !== undefined
    : verdict.do === 'failVersion';
}

/**
 * One failure, or else the members that have worked. Those on trial work only together. Without an
 * earlier working version, a member keeps trying.
 */
export function judgeMembers(members: readonly ServicePlan[]): ReleaseVerdict[] {
  const open = new Set(
    members.filter(({ service }) => currentVersion(service)?.outcome === 'open'),
  );
  for (const member of open) pauseDeadlines(member);
  const own = members.flatMap((member) => judgeOwnNodes(member) ?? []);
  if (own[0]) return [own.find(isFailure) ?? own[0]];
  const proven = new Set([...open].filter(hasProvedItself));
  for (const member of members.filter((one) => !proven.has(one))) {
    const failure = open.has(member) ? findFailure(member) : judgeSoak(member);
    if (failure) return [failure];
  }
  const trial = [...open].filter(({ service }) => isOnTrial(service));
  const first = [...proven].filter(({ service }) => !isOnTrial(service));
  const [witness, ...others] = findProvenTrial(trial, proven).map(versionIn);
  const siblings = others.length > 0 ? others : undefined;
  return [...first.map(versionIn), ...(witness ? [{ ...witness, siblings }] : [])].map(
    (version) => ({ do: 'completeVersion', ...version }),
  );
}

function versionIn(member: ServicePlan) {
  const hasRunWithoutData = runsWithoutData(member) || undefined;
  return { service: member.service.key, generation: member.generation, hasRunWithoutData };
}

function findFailure(plan: ServicePlan): ReleaseVerdict | null {
  const { context, generation, kept, service } = plan;
  const to = returnTarget(plan);
  if (to === undefined || haltsOnFailure(context, service)) return null;
  let reason = explainFailedWaves(plan) ?? explainCausedFaults(plan);
  for (const instance of kept)
    if (reason === null && isJudged(plan, instance))
      reason = rollbackAtSite(plan, instance) ?? failureOf(plan, instance);
  return reason === null
    ? null
    : { do: 'failVersion', service: service.key, generation, reason, to };
}

function isJudged(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (instance.generation !== plan.generation || !plan.isUpdatable(instance)) return false;
  // The replacement for an offline site may have no place, which says nothing about the version.
  if (instance.child === null && plan.lost.has(instance.replaces ?? '')) return false;
  if (isJudgedByWaves(plan, instance)) return false;
  return plan.service.owner === 'user' || isJudgedAtSite(plan, instance);
}

/** Why the waves have failed, if their policy asks for a rollback. */
function explainFailedWaves({ context, service }: ServicePlan): string | null {
  const rollout = isOnTrial(service) ? rolloutOf(context.state, service) : undefined;
  if (!rollout || wavePolicyOf(rollout)?.onFailure !== 'rollback') return null;
  return rollout.progress.halt?.reason ?? null;
}

/**
 * The members whose trial ends, beginning with one that has proved itself. A member that stayed on
 * trial would later roll back alone, or take all others back with it.
 */
function findProvenTrial(all: readonly ServicePlan[], proven: ReadonlySet<ServicePlan>) {
  // A newer version has overtaken that member's part of this trial, which can still fail.
  const isOvertaken = ({ awaitsSwitch, context, service }: ServicePlan) =>
    awaitsSwitch && hasInterruptedSwitch(context.state, service);
  if (all.some(isOvertaken)) return [];
  const trial = all.filter((one) => !one.awaitsSwitch);
  const unproven = trial.filter((one) => !proven.has(one));
  // A removal proves nothing, so it is complete only together with the other changes.
  const isRemovalOnly = !trial.some(wantsInstances);
  const witness = trial.find(
    (one) =>
      proven.has(one) &&
      (isRemovalOnly || !isAbsent(one.spec)) &&
      !unproven.some((other) => isAwaitedByTrial(other, one)),
  );
  return witness ? [witness, ...trial.filter((one) => one !== witness)] : [];
}

/** Whether a container is ready on an own node, which would have reported its `VOLUME` by now. */
function runsWithoutData(plan: ServicePlan): boolean {
  const { context, generation, kept, spec } = plan;
  if (!keepsImageVolumes(spec) || kept.some((one) => hasData(context, one))) return false;
  return kept.some(
    (one) => one.generation === generation && isNode(context.state, one.child) && plan.isReady(one),
  );
}

function hasProvedItself(plan: ServicePlan): boolean {
  if (plan.awaitsSwitch) return false;
  const { context, service } = plan;
  if (!isInWaves(context.state, service)) return hasWorkedEverywhere(plan);
  return ordersOf(context.state, service).waves === 'complete';
}

function hasWorkedEverywhere(plan: ServicePlan): boolean {
  const { context, generation, group, kept } = plan;
  const isRemoval = isAbsent(plan.spec);
  const hasRun = (one: InstanceRecord) =>
    one.generation === generation && plan.isProven(one) && !isDeferred(context, one);
  // The cheap checks come first, because every round of a service that is being placed gets here.
  if (!isRemoval && (kept.length < group.replicas || !kept.some(hasRun))) return false;
  const present = kept.filter((one) => one.generation === generation && plan.isUpdatable(one));
  // The last report of an offline site may be about an earlier version.
  const hasFailed = (one: InstanceRecord) => {
    if (one.stays || isFailureAccepted(context.state, one)) return false;
    if (plan.isUpdatable(one)) return context.observations.reportOf(one)?.rolledBack;
    if (one.generation !== generation || isUnaffected(context.state, one)) return false;
    return one.haltReason ?? rollbackAtSite(plan, one);
  };
  return (
    (isRemoval || present.length >= group.replicas) &&
    present.every((one) => plan.isProven(one) && hasStayedReady(plan, one)) &&
    !kept.some(hasFailed) &&
    !hasSilentSite(plan) &&
    !ownHaltOf(context.state, plan.service) &&
    !awaitsOwnSwitch(plan) &&
    !kept.some((one) => one.generation !== generation && plan.isUpdatable(one))
  );
}

function wantsInstances({ group, spec }: ServicePlan): boolean {
  return !isAbsent(spec) && (group.replicas > 0 || isForEachPlace(spec));
}

/**
 * Whether the member `proven` waits for this one to prove itself. It does not wait for a member
 * that runs nowhere or was stopped before their switch, nor for an unavailable node unless they all
 * share it.
 */
function isAwaitedByTrial(plan: ServicePlan, proven: ServicePlan): boolean {
  const { generation, kept, service, spec } = plan;
  if (!wantsInstances(plan) && !isAbsent(spec)) return false;
  if (isStoppedEverywhere(plan.context, service)) {
    // The operator may have stopped the program because it hangs.
    const releasedAtMs = (one: ServicePlan) => currentVersion(one.service)?.createdAtMs ?? 0;
    const hasTakenOver = kept.some((one) => one.generation === generation && !one.isStaging);
    return hasTakenOver && releasedAtMs(plan) >= releasedAtMs(proven);
  }
  const isAwaited = (one: InstanceRecord) =>
    plan.isUpdatable(one) || (isColocated(spec) && !plan.isStoppedByOperator(one));
  if (kept.length > 0) return kept.some(isAwaited) || hasSilentSite(plan);
  return !isForEachPlace(spec) || [...plan.context.placesOf(spec).values()].includes('open');
}

/**
 * A new `placement` that selects no place at all is a mistake, such as a misspelt label. It would
 * remove the service from every site, so the version fails instead. Returns whether the instances
 * have to stay as they are.
 */
export function refusePlacelessVersion(plan: ServicePlan): boolean {
  const { context, decisions, service, spec } = plan;
  if (!isPlaceless(plan)) return false;
  const to = returnTarget(plan);
  if (to === undefined) return false;
  const { generation, key } = service;
  const reason = 'no node matches its placement';
  if (context.placesOf(spec).size === 0 && !hasReleasedMigration(context, service))
    decisions.push({ do: 'failVersion', service: key, generation, reason, to });
  return true;
}

/**
 * Returns the version to roll back to: the last one that worked, or else one that has a ready
 * instance.
 */
function returnTarget(plan: ServicePlan): number | undefined {
  const { kept, service } = plan;
  const isOfEarlier = (instance: InstanceRecord) =>
    instance.orders?.released === undefined &&
    !plan.hasCurrentVersion(instance) &&
    plan.isReady(instance) &&
    versionOf(service, instance.generation)?.outcome === 'open';
  return lastWorking(service)?.generation ?? kept.findLast(isOfEarlier)?.generation;
}
