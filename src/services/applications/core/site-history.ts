import { must } from '../../../core/base/assert.ts';
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { retryRejected } from '../../rollouts/core/site-versions.ts';
import { addVersion, currentVersion, isFallback, isOnTrial } from '../../rollouts/core/versions.ts';
import { absentSpecOf, inheritStop, siblingsOf } from './members.ts';
import { APPLICATION_KIND, removeHistory, storeHistory } from './records.ts';
import { hasWorked } from './trials.ts';

export function isOfParent(key: string): boolean {
  return splitServiceKey(key).level > 0;
}

/** Gives a service that joins a running application a version that a failure can restore. */
export function startFromAbsence(
  state: OrchestratorState,
  service: ServiceRecord,
  { atMs, spec }: { readonly spec: ServiceSpec; readonly atMs: number },
  changes: Changes,
): void {
  if (service.versions || !siblingsOf(state, service).some(hasWorked)) return;
  addVersion(
    service,
    { spec: absentSpecOf(spec), declared: undefined, cause: 'apply', atMs },
    changes,
  );
  must(currentVersion(service), 'a version').outcome = 'worked';
  inheritStop(state, service);
}

/** A member for which the parent has sent an assignment. */
export interface AssignedMember {
  readonly service: ServiceRecord;
  readonly before: Pick<ServiceRecord, 'generation' | 'rejected'>;
}

/** Completes the parent's change to an application. */
export function followParentApplication(
  state: OrchestratorState,
  { key, updates }: { readonly key: string; readonly updates: readonly AssignedMember[] },
  atMs: number,
  changes: Changes,
): void {
  const services = state.servicesOfApplication(key);
  if (services.length === 0) {
    removeHistory(state, key, changes);
    return;
  }
  if (!state.resource(APPLICATION_KIND, key))
    storeHistory(state, { key, versions: [], atMs }, changes);
  const ended = updates.map(findEndedRollbacks);
  for (const service of services)
    if (ended.includes('all') || (ended.includes('automatic') && !service.rejected?.isRequested))
      retryRejected(service, atMs, changes);
}

/** Which of this site's rollbacks end with the update (applications/retry-together). */
function findEndedRollbacks({ before, service }: AssignedMember): 'all' | 'automatic' | 'none' {
  const current = currentVersion(service);
  const isTried = service.generation !== before.generation && isOnTrial(service);
  const isChanged = isTried && current?.cause === 'apply';
  if (isChanged && service.sameReleaseSince === undefined) return 'all';
  if (before.rejected && !service.rejected && (isTried || !isFallback(current)))
    return before.rejected.isRequested ? 'all' : 'automatic';
  // The value of one member may be the fix for the failure of another.
  return isChanged ? 'automatic' : 'none';
}
