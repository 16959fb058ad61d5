/** Requests that start or continue an update of a service. */

import { must } from '../../../core/base/assert.ts';
import { ok } from '../../../core/base/result.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { releaseOf } from '../../../releases/core/numbers.ts';
import { isLagging } from '../../../releases/core/site-record.ts';
import { unstage } from '../../../releases/core/wanted.ts';
import { currentSpecOf } from '../../applications/core/members.ts';
import { hasHeldMember } from '../../maintenance/core/switches.ts';
import { describeStop, stopOf } from './stops.ts';
import { addVersion, dropUnusedSpecs } from './versions.ts';

export const restartService: RequestHandler<'restartService'> = (
  state,
  { name },
  changes,
  atMs,
) => {
  const service = state.services.get(name);
  if (!service || service.deleting) return refuseRequest('not_found', `service ${name}`);
  const stop = stopOf(service);
  if (stop)
    return refuseRequest(
      'conflict',
      `service ${service.service} was ${describeStop(stop.by)}; use tendril start`,
    );
  // The restart is for the version that serves (maintenance/repair-with-serving).
  if (hasHeldMember(state, service)) unstage(state, service, atMs, changes);
  const spec = must(service.specs.get(service.generation), 'present spec');
  // A site does not put its parent's version on trial again, because a failure would count as a
  // rollback and halt the parent's rollout.
  const sameAs = service.owner === 'parent' ? service.generation : undefined;
  const wanted = isLagging(service) ? undefined : service.wanted;
  addVersion(
    service,
    { spec, declared: service.declared, cause: 'restart', sameAs, isSameRelease: true, atMs },
    changes,
  );
  if (wanted) service.wanted = { ...wanted, generation: service.generation };
  service.restartedAt = service.generation;
  service.promoted = service.generation;
  service.updatedAtMs = atMs;
  dropUnusedSpecs(state, service);
  changes.changedServices.add(name);
  changes.event(`service/${name}`, 'restarting');
  return ok({ effect: 'changed', name });
};

export function hasCanary(state: OrchestratorState, service: ServiceRecord): boolean {
  const { generation, key } = service;
  return (
    currentSpecOf(service).update.strategy === 'canary' &&
    state.instancesOf(key).some((one) => one.leaving === null && one.generation !== generation)
  );
}

/** Returns false if the canary has been promoted before. */
export function promoteCanary(
  state: OrchestratorState,
  service: ServiceRecord,
  changes: Changes,
): boolean {
  const { generation, key, promoted } = service;
  if (promoted === generation) return false;
  service.promoted = generation;
  changes.changedServices.add(key);
  changes.event(`service/${key}`, `version ${releaseOf(state, service)} replaces all instances`);
  return true;
}
