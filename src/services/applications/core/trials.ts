/**
 * The members of an application whose versions are open form one trial, at every level of the tree.
 *
 * Invariant:
 *  - applications/one-verdict: When a version of one member fails, every member on trial returns to
 *    its last working version in the same log entry.
 */
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isOnTrial, isRollbackManual } from '../../rollouts/core/versions.ts';
import { siblingsOf } from './members.ts';

/** The other members that are on trial. */
export function siblingsOnTrial(state: OrchestratorState, service: ServiceRecord): ServiceRecord[] {
  return siblingsOf(state, service).filter(isOnTrial);
}

export function hasWorked({ versions = [] }: ServiceRecord): boolean {
  return versions.some(({ outcome }) => outcome === 'worked');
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
