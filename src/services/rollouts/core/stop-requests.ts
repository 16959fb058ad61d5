/** The requests and the parent's orders that stop and start a service (ADR 0024). */
import { isEqual } from '../../../core/base/equal.ts';
import { ok } from '../../../core/base/result.ts';
import { reportedReason, type ServiceStop } from '../../../core/model/messages/messages.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { reviseAssignment } from '../../reconcile/core/services.ts';
import { stopOf } from './stops.ts';

export const stopService: RequestHandler<'stopService'> = (state, { name }, changes, atMs) => {
  const service = state.services.get(name);
  if (!service || service.deleting) return refuseRequest('not_found', `service ${name}`);
  // A site may have overridden the current stop, so send it a new one.
  const hasSites = state
    .instancesOf(name)
    .some(({ child }) => state.children.get(child ?? '')?.record.kind === 'cluster');
  if (service.stop && !hasSites) return ok({ effect: 'unchanged', name });
  const id = Math.max(Math.round(atMs), (stopOf(service)?.id ?? 0) + 1);
  service.stop = { id, by: reportedReason(changes.actor ?? 'an operator') };
  passStopOn(state, service, changes);
  changes.event(`service/${name}`, 'stopped');
  return ok({ effect: 'changed', name });
};

export const startService: RequestHandler<'startService'> = (state, { name }, changes) => {
  const service = state.services.get(name);
  if (!service || service.deleting) return refuseRequest('not_found', `service ${name}`);
  if (!stopOf(service)) return ok({ effect: 'unchanged', name });
  service.stop = undefined;
  service.overriddenStop = service.parentStop?.id; // stops/site-can-start
  passStopOn(state, service, changes);
  changes.event(`service/${name}`, 'started');
  return ok({ effect: 'changed', name });
};

/** Records the stop in the parent's assignment. It never lifts this site's own stop. */
export function followParentStop(
  state: OrchestratorState,
  service: ServiceRecord,
  sent: ServiceStop | undefined,
  changes: Changes,
): void {
  if (isEqual(service.parentStop, sent)) return;
  service.parentStop = sent;
  service.overriddenStop = undefined;
  // Renew a region's own stop, so that the new one also reaches the sites that have overridden it.
  if (sent && service.stop) service.stop = { ...service.stop, id: service.stop.id + 1 };
  passStopOn(state, service, changes);
}

function passStopOn(state: OrchestratorState, service: ServiceRecord, changes: Changes): void {
  for (const instance of state.instancesOf(service.key)) {
    reviseAssignment(state, instance, changes);
    changes.changedInstances.add(instance.id);
  }
  for (const id of service.assignments?.keys() ?? []) changes.changedAssignments.add(id);
  changes.changedServices.add(service.key);
}
