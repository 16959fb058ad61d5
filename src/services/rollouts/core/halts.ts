/**
 * A rollout halts when a version fails and the service does not roll back: `update.rollback` is
 * `manual`, the release runs a migration, or the version has already worked at other sites
 * (ADR 0025). With waves, the failures recorded here halt it only once a wave has too many of them
 * (ADR 0026).
 *
 * Invariants:
 *  - halts/outlast-the-site: A halt lasts until its instance recovers or gets another version. It
 *    does not end because the site is stopped or offline, or because this orchestrator restarts.
 *  - halts/outlast-a-failure: When a failed update returns to a program that a site has rolled
 *    back, that site's rollback still halts the program's rollout to the remaining sites.
 */

import { listNames } from '../../../core/base/list-names.ts';
import {
  type InstanceRecord,
  type ServiceRecord,
  sentGenerationOf,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { haltsOnFailure } from '../../applications/core/trials.ts';
import { isSuspect } from '../../conditions/core/excuses.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import {
  changeAtChild,
  differsOnlyInRows,
  isChangedElsewhere,
  pathOfChild,
} from '../../values/core/child-specs.ts';
import {
  isFailureAccepted,
  isHeldAtSite,
  isJudgedByWaves,
  isWithheld,
} from '../../waves/core/held-sites.ts';
import { isInWaves } from '../../waves/core/orders.ts';
import { ownHaltOf } from '../../waves/core/own-release.ts';
import { rolloutOf } from '../../waves/core/records.ts';
import { describeRollback } from './describe-rollback.ts';
import {
  explainCausedFaults,
  failureOf,
  isRetryUnconfirmed,
  reportedRollback,
  rollbackAtSite,
} from './failures.ts';
import { isUpdatingCopies } from './site-progress.ts';
import { isJudgedAtSite, ownRollbackOf } from './site-versions.ts';
import { currentVersion, isFallback, isOnTrial, versionOf } from './versions.ts';

/** Stores which instances halt the rollout, because their reports may not last. */
export function recordHalts(plan: ServicePlan): void {
  const { decisions, generation, kept, service } = plan;
  if (generation !== service.generation || plan.isOwn) return;
  const isPending = (one: InstanceRecord) =>
    (one.generation !== generation && !one.stays) ||
    isHeldAtSite(plan, one) ||
    isJudgedByWaves(plan, one);
  const isRollingOut = isOnTrial(service) || kept.some(isPending);
  for (const instance of kept) {
    if (instance.generation !== generation) continue;
    // A failure that the rollout has passed stays in its status until the site recovers.
    const isPassed = instance.orders?.waves || isFailureAccepted(plan.context.state, instance);
    const isWatched = isRollingOut || (isPassed && instance.haltReason !== undefined);
    const reason = isWatched && !instance.stays ? findHaltReason(plan, instance) : undefined;
    if (reason !== instance.haltReason)
      decisions.push({ do: 'setHalt', instance: instance.id, reason });
  }
}

function findHaltReason(plan: ServicePlan, instance: InstanceRecord): string | undefined {
  const { context, service, spec } = plan;
  const rollback = rollbackAtSite(plan, instance);
  if (instance.haltReason !== undefined) {
    // A crashing program looks healthy for a moment after each restart.
    const hasRecovered =
      rollback === null &&
      !isUpdatingCopies(instance, context.observations) &&
      context.observations.isProven(instance, spec.update.provenAfter);
    return hasRecovered ? undefined : instance.haltReason;
  }
  if (rollback !== null)
    return isRetryUnconfirmed(context, service, instance) ? undefined : rollback;
  if (isSuspect(context, instance)) return explainCausedFaults(plan) ?? undefined;
  if (isJudgedByWaves(plan, instance))
    return (instance.child && plan.isUpdatable(instance) && failureOf(plan, instance)) || undefined;
  if (!haltsOnFailure(context, service) || !plan.isUpdatable(instance)) return undefined;
  if (service.owner === 'parent' && !isJudgedAtSite(plan, instance)) return undefined;
  return failureOf(plan, instance) ?? undefined;
}

/** Whether the current version is an automatic rollback to a version that has worked. */
function isReturnAfterFailure({ service }: ServicePlan): boolean {
  const version = currentVersion(service);
  return isFallback(version) && version?.outcome === 'worked';
}

/**
 * Whether the instance's site keeps the number that it has rolled back. With a new number, the halt
 * would lapse until the site has reported again (halts/outlast-a-failure).
 */
export function keepsRollback(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { context, spec } = plan;
  if (!reportedRollback(context, instance) || !isReturnAfterFailure(plan)) return false;
  const path = pathOfChild(context.state, instance.child);
  return changeAtChild(context.state.specOf(instance), spec, path) === 'none';
}

/**
 * Returns the outdated instances that no halt keeps from their update. A failure that predates a
 * change of values holds back the program, but not the values of the sites that already run it.
 * No halt keeps a site on a version that is being rolled back.
 */
export function withoutHalted(
  plan: ServicePlan,
  all: readonly InstanceRecord[],
): readonly InstanceRecord[] {
  const { context, generation, service, spec } = plan;
  if (plan.isOwn) return all;
  if (isInWaves(context.state, service)) return all; // they are sent a held version
  if (ownHaltOf(context.state, service)) return [];
  const outdated = all.filter((one) => !isWithheld(plan, one));
  const kept = plan.kept.filter((one) => mayHalt(context.state, one));
  const isUnchanged = (one: InstanceRecord) =>
    one.stays === 'rolledBack' ||
    (one.generation !== generation &&
      plan.hasCurrentVersion(one) &&
      (keepsRollback(plan, one) ||
        isChangedElsewhere(
          context.state.specOf(one),
          spec,
          pathOfChild(context.state, one.child),
        )));
  const failed = kept.filter((one) =>
    one.generation === generation
      ? findHaltReason(plan, one) !== undefined
      : isUnchanged(one) && (one.haltReason ?? reportedRollback(context, one)) !== undefined,
  );
  if (failed.length === 0) return outdated;
  const isAbandoned = (one: InstanceRecord) =>
    isReturnAfterFailure(plan) && versionOf(service, one.generation)?.outcome !== 'worked';
  if (failed.some((one) => sentGenerationOf(one) === generation))
    return outdated.filter(isAbandoned);
  return outdated.filter(
    (one) => isAbandoned(one) || differsOnlyInRows(context.state.specOf(one), spec),
  );
}

function mayHalt(state: OrchestratorState, instance: InstanceRecord): boolean {
  return (
    (!instance.stays || instance.stays === 'rolledBack') && !isFailureAccepted(state, instance)
  );
}

/** The stored cause of a halt, or an empty string. */
export function storedHaltOf(
  state: OrchestratorState,
  service: ServiceRecord,
  instances: readonly InstanceRecord[],
): string {
  if (isInWaves(state, service)) return rolloutOf(state, service)?.progress.halt?.reason ?? '';
  const isHalting = ({ generation, haltReason, leaving }: InstanceRecord) =>
    haltReason !== undefined && leaving === null && generation === service.generation;
  const halting = instances.find((one) => isHalting(one) && mayHalt(state, one));
  return ownHaltOf(state, service) ?? halting?.haltReason ?? '';
}

/** Why the current version cannot reach all instances without an operator. Empty if it can. */
export function explainHalt(
  service: ServiceRecord,
  all: readonly InstanceRecord[],
  context: ViewContext,
): string {
  const { generation, specs } = service;
  const own = ownRollbackOf(context.state, service);
  if (own && currentVersion(service)?.cause === 'failure') return describeRollback(own);
  if (isInWaves(context.state, service)) return storedHaltOf(context.state, service, all);
  const instances = all.filter((one) => mayHalt(context.state, one));
  if (isOnTrial(service) && !haltsOnFailure(context, service))
    return ownHaltOf(context.state, service) ?? ''; // it rolls back instead
  const spec = specs.get(generation);
  const lacksProgram = (one: InstanceRecord) =>
    one.generation !== generation && !!spec && !differsOnlyInRows(context.state.specOf(one), spec);
  // A person's rollback of one site halts only a rollout that still has other sites to reach.
  const others = instances.filter(
    (one) => !(one.rollback ?? reportedRollback(context, one))?.isRequested,
  );
  const halting = others.some(lacksProgram)
    ? instances
    : others.filter((one) => sentGenerationOf(one) === generation);
  return (
    explainRollbacks(service, halting, context) || storedHaltOf(context.state, service, halting)
  );
}

/** Names the sites that have rolled back instead of running the current version. Empty if none. */
export function explainRollbacks(
  { generation }: ServiceRecord,
  instances: readonly InstanceRecord[],
  context: ViewContext,
): string {
  const sites = instances.flatMap((instance) => {
    const isCurrent = instance.generation === generation || instance.stays === 'rolledBack';
    const rollback = isCurrent && reportedRollback(context, instance);
    return rollback ? { name: instance.child ?? '', rollback } : [];
  });
  if (!sites[0]) return '';
  const names = listNames(sites.map(({ name }) => name));
  return `${names} ${describeRollback(sites[0].rollback)}`;
}
