/**
 * The members of an application whose versions are open form one trial, at every level of the tree.
 *
 * Invariants:
 *  - applications/one-verdict: When a version of one member fails, every member on trial returns to
 *    its last working version in the same log entry.
 *  - applications/migration-stays: Once a site has been sent a migration, no orchestrator above it
 *    returns to an earlier release by itself, because that migration may have worked there.
 */
import { isMigration } from '../../../core/model/spec/lifecycle.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { stopOf } from '../../rollouts/core/stops.ts';
import { isOnTrial, isRollbackManual, lastWorking } from '../../rollouts/core/versions.ts';
import {
  isRemoved,
  type StateContext,
  siblingInstancesOn,
  siblingsOf,
  someMember,
} from './members.ts';

/** The other members that are on trial. */
export function siblingsOnTrial(state: OrchestratorState, service: ServiceRecord): ServiceRecord[] {
  return siblingsOf(state, service).filter(isOnTrial);
}

export function hasWorked({ versions = [] }: ServiceRecord): boolean {
  return versions.some(({ outcome }) => outcome === 'worked');
}

/** Whether a failure of the current version halts its rollout instead of rolling it back. */
export function haltsOnFailure(context: StateContext, service: ServiceRecord): boolean {
  return isRollbackManual(service) || hasReleasedMigration(context, service);
}

/** applications/migration-stays */
export function hasReleasedMigration(context: StateContext, service: ServiceRecord): boolean {
  return isOnTrial(service) && someMember(context, service, isReleasedMigration);
}

/**
 * Whether a release since the last working one has changed this migration, and has reached a
 * cluster. A restart or a new value only repeats a migration that the data has already had.
 */
function isReleasedMigration({ state }: StateContext, service: ServiceRecord): boolean {
  const working = (isOnTrial(service) && lastWorking(service)?.generation) || Infinity;
  if ((service.sameReleaseSince ?? service.generation) <= working) return false;
  // A later release may have removed the migration, or the dependency on it.
  const oneOffs = [...service.specs].filter(
    ([generation, { restart }]) => generation > working && restart.policy !== 'always',
  );
  const isAwaited = oneOffs.some(([, spec]) =>
    isMigration(
      { service: service.service, spec },
      siblingsOf(state, service).flatMap(trialSpecsOf),
    ),
  );
  const isAtCluster = ({ child, generation }: InstanceRecord) =>
    generation > working && state.children.get(child ?? '')?.record.kind === 'cluster';
  return isAwaited && state.instancesOf(service.key).some(isAtCluster);
}

/**
 * Whether the other members on trial have stayed ready at the instance's cluster. A migration is
 * proven as soon as it has completed, which says nothing about the programs that use its schema.
 */
export function areSiblingsProven({ context, service }: ServicePlan, { child }: InstanceRecord) {
  const { observations, state } = context;
  if (child === null || state.children.get(child)?.record.kind !== 'cluster') return true;
  return siblingInstancesOn(state, service, child).every((one) => {
    const sibling = state.services.get(one.service);
    const isTried = sibling?.generation === one.generation && isOnTrial(sibling);
    if (!isTried || one.leaving !== null || stopOf(sibling) || isRemoved(sibling)) return true;
    return observations.isProven(one, state.specOf(one).update.provenAfter);
  });
}

/** The current spec, and the earlier ones that have not worked yet. */
function trialSpecsOf(service: ServiceRecord): ServiceSpec[] {
  const working = isOnTrial(service) ? lastWorking(service)?.generation : undefined;
  const first = working === undefined ? service.generation : working + 1;
  return [...service.specs].flatMap(([generation, spec]) => (generation >= first ? spec : []));
}

/**
 * If one member on trial may have migrated its data, none of them rolls back automatically. This
 * follows every log entry, because values, secrets and restarts make versions too. The result is
 * stored, because a site may get a member without the one that migrates, or after the trial.
 */
export function shareManualRollback(state: OrchestratorState, changed: Iterable<string>): void {
  const applications = new Set<string>();
  for (const key of changed) {
    const service = state.services.get(key);
    if (service?.application !== undefined && isOnTrial(service))
      applications.add(service.application);
  }
  for (const application of applications) {
    const trial = state.servicesOfApplication(application).filter(isOnTrial);
    if (!trial.some(isRollbackManual)) continue;
    for (const service of trial)
      if (!isRollbackManual(service)) service.manualGeneration = service.generation;
  }
}
