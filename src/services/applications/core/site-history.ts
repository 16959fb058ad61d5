/**
 * The applications of the parent at a site. A site receives only their services, and records which
 * versions of them have worked together, so that it can roll back without its uplink.
 *
 * Invariant:
 *  - applications/retry-together: The members that a site has rolled back together leave that
 *    rollback together, so the site never mixes two versions of the application.
 */
import { must } from '../../../core/base/assert.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import { ok } from '../../../core/base/result.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { isSameProgram } from '../../../core/model/spec/spec-change.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord, VersionRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { activeSpecOf, awaitsSwitch, setPendingAside } from '../../maintenance/core/switches.ts';
import { forgetUndoneRollback, retryRejected } from '../../rollouts/core/site-versions.ts';
import {
  addVersion,
  currentVersion,
  isFallback,
  isOnTrial,
  returnTo,
  specOf,
  versionOf,
} from '../../rollouts/core/versions.ts';
import {
  absentSpecOf,
  currentSpecOf,
  generationsOf,
  inheritStop,
  isRemoved,
  siblingsOf,
} from './members.ts';
import {
  APPLICATION_KIND,
  type ApplicationVersion,
  historyOf,
  nextVersionOf,
  removeHistory,
  storeHistory,
} from './records.ts';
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

/** Records that the current versions of all members have worked together. */
export function noteWorkingVersions(
  state: OrchestratorState,
  key: string,
  atMs: number,
  changes: Changes,
): void {
  const services = state.servicesOfApplication(key).filter((one) => !isRemoved(one));
  const generations = generationsOf(state, key);
  const history = historyOf(state, key);
  if (isEqual(history.at(-1)?.generations, generations)) return;
  const version: ApplicationVersion = {
    version: nextVersionOf(history),
    createdAtMs: atMs,
    cause: 'apply',
    outcome: 'worked',
    isSpread: services.some((one) => currentSpecOf(one).application?.isSpread),
    members: [],
    generations,
  };
  storeHistory(state, { key, versions: [...history, version], atMs }, changes);
}

type MemberReturn = readonly [service: ServiceRecord, target: VersionRecord];

/** The members that a rollback would change, or null if it has no version that it can restore. */
export function findSiteRollback(
  state: OrchestratorState,
  { name, to }: { readonly name: string; readonly to?: number | undefined },
): readonly MemberReturn[] | null {
  for (const version of historyOf(state, name).toReversed()) {
    if (to !== undefined && version.version !== to) continue;
    const returns = findReturns(state, state.servicesOfApplication(name), version);
    // Never skip a version that cannot be restored, because an older one is a bigger surprise.
    if (returns === null || returns.length > 0 || to !== undefined) return returns;
  }
  return null;
}

function findReturns(
  state: OrchestratorState,
  services: readonly ServiceRecord[],
  { generations }: ApplicationVersion,
): MemberReturn[] | null {
  if (Object.keys(generations).some((key) => !services.some((one) => one.key === key))) return null;
  const returns: MemberReturn[] = [];
  for (const service of services) {
    const generation = generations[service.key];
    const target =
      generation === undefined
        ? service.versions?.findLast((one) => isAbsent(specOf(service, one)))
        : versionOf(service, generation);
    if (!target) return null;
    if (!isSameProgram(specOf(service, target), activeSpecOf(state, service)))
      returns.push([service, target]);
  }
  return returns;
}

/** The rollback holds (site-versions/rollback-holds) until `findEndedRollbacks` ends it. */
export const rollBackAtSite: RequestHandler<'rollbackApplication'> = (
  state,
  request,
  changes,
  atMs,
) => {
  const { name } = request;
  const returns = findSiteRollback(state, request);
  if (returns === null)
    return refuseRequest(
      'not_found',
      `this site does not have all services of an earlier version of application ${splitServiceKey(name).name}; roll back where it was applied`,
    );
  if (returns.length === 0) return ok({ effect: 'unchanged', name });
  const services = state.servicesOfApplication(name);
  // A version that waits has not failed. All members stage it again after the rollback.
  const held = services.find((one) => awaitsSwitch(state, one));
  if (held) setPendingAside(state, held, atMs, changes);
  const reason = `requested by ${changes.actor ?? 'an operator'}`;
  for (const [service, target] of returns) {
    returnTo(state, service, { target, cause: 'rollback', reason, atMs }, changes);
    forgetUndoneRollback(service);
  }
  // Members that had rolled back by themselves must not return to a later version alone.
  for (const service of held ? [] : services)
    service.rejected &&= { ...service.rejected, isRequested: true };
  changes.event(`application/${name}`, 'rolling back');
  return ok({ effect: 'changed', name });
};
