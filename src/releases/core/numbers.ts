/** Looks up the release to which a service or an instance belongs (releases/one-number). */

import { isAbsent } from '../../core/model/spec/membership.ts';
import type { InstanceRecord, ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import type { StateContext } from '../../services/applications/core/members.ts';
import { someMember } from '../../services/applications/core/members.ts';
import { entriesOf, findHistory, type Revision, revisionsIn, subjectOf } from './history.ts';
import { isQueued } from './site-record.ts';

/** The release that the service should run at this orchestrator. */
export function releaseOf(state: OrchestratorState, service: ServiceRecord): number {
  return revisionsIn(entriesOf(state, subjectOf(service))).at(-1)?.version ?? 0;
}

/** The revision to which a generation belongs. Of several, the active release comes first. */
export function findRevisionOf(
  state: OrchestratorState,
  service: ServiceRecord,
  generation: number,
): Revision | undefined {
  const { active, entries = [] } = findHistory(state, subjectOf(service)) ?? {};
  const revisions = revisionsIn(entries);
  if (isAbsent(service.specs.get(generation))) return revisions.at(-1);
  const own = ({ generations }: Revision) => generations[service.key] ?? Number.POSITIVE_INFINITY;
  const last = revisions.findLast((one) => own(one) <= generation);
  if (!last || last.version === active) return last;
  return revisions.findLast((one) => one.version === active && own(one) === generation) ?? last;
}

export function releaseOfGeneration(
  state: OrchestratorState,
  service: ServiceRecord,
  generation: number,
): number {
  return findRevisionOf(state, service, generation)?.version ?? 0;
}

/** The release that the instance's child is sent. A cluster may still run an earlier one. */
export function releaseOfInstance(state: OrchestratorState, instance: InstanceRecord): number {
  const service = state.services.get(instance.service);
  return (
    instance.release ?? (service ? releaseOfGeneration(state, service, instance.generation) : 0)
  );
}

export function commitOfRelease(state: OrchestratorState, subject: string, release: number | null) {
  return entriesOf(state, subject).findLast(({ version }) => version === release)?.commit;
}

/** Like `releaseOf`, but a site stays on its active release until the next switch has begun. */
export function shownReleaseOf(state: OrchestratorState, service: ServiceRecord): number {
  const { active } = findHistory(state, subjectOf(service)) ?? {};
  const isWaiting = service.owner === 'parent' && someMember({ state }, service, hasYetToSwitch);
  return (isWaiting && active) || releaseOf(state, service);
}

function hasYetToSwitch({ state }: StateContext, service: ServiceRecord): boolean {
  return service.pendingSwitch !== undefined || isQueued(state, service);
}
