/** Requests that start, continue or roll back an update of a service. */

import { must } from '../../../core/base/assert.ts';
import { ok } from '../../../core/base/result.ts';
import { changeOf } from '../../../core/model/spec/spec-change.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord, VersionRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { currentSpecOf } from '../../applications/core/members.ts';
import { activeSpecOf, hasHeldMember, setPendingAside } from '../../maintenance/core/switches.ts';
import { forgetUndoneRollback } from './site-versions.ts';
import { describeStop, stopOf } from './stops.ts';
import { addVersion, dropUnusedSpecs, returnTo, specOf, versionOf } from './versions.ts';

export const rollbackService: RequestHandler<'rollbackService'> = (
  state,
  { name, to },
  changes,
  atMs,
) => {
  // A site may also roll back a service of its parent (site-versions/rollback-holds).
  const service = state.services.get(name);
  if (!service || service.deleting) return refuseRequest('not_found', `service ${name}`);
  const target = rollbackTarget(state, service, to);
  if (!target)
    return refuseRequest(
      'not_found',
      to === undefined
        ? `service ${name} has no earlier version that worked`
        : `version ${to} of service ${name}; ${explainHistory(service)}`,
    );
  const change = changeOf(activeSpecOf(state, service), specOf(service, target));
  if (change === 'none' || target.generation === service.generation)
    return ok({ effect: 'unchanged', name });
  if (hasHeldMember(state, service)) setPendingAside(state, service, atMs, changes);
  const reason = `requested by ${changes.actor ?? 'an operator'}`;
  returnTo(state, service, { target, cause: 'rollback', reason, atMs }, changes);
  forgetUndoneRollback(service);
  changes.event(`service/${name}`, `rolling back to version ${target.generation}`);
  return ok({ effect: 'changed', name });
};

/**
 * The version that `tendril rollback` restores. Without `to`, this is the latest version with a
 * different program that worked, or else that has not failed.
 */
export function rollbackTarget(
  state: OrchestratorState,
  service: ServiceRecord,
  to?: number,
): VersionRecord | undefined {
  if (to !== undefined) return versionOf(service, to);
  const active = activeSpecOf(state, service);
  const last = (hasHeldMember(state, service) && service.pendingSwitch?.from) || service.generation;
  const others = (service.versions ?? [])
    .filter(({ generation, outcome }) => generation <= last && outcome !== 'failed')
    .filter((version) => changeOf(specOf(service, version), active) === 'instances');
  return others.findLast(({ outcome }) => outcome === 'worked') ?? others.at(-1);
}

function explainHistory({ owner, service }: ServiceRecord): string {
  return owner === 'user'
    ? `list its versions with tendril history ${service}`
    : `a site numbers its versions itself, so list them with tendril history ${service} --site SITE`;
}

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
  if (hasHeldMember(state, service)) setPendingAside(state, service, atMs, changes);
  const spec = must(service.specs.get(service.generation), 'present spec');
  // A site does not put its parent's version on trial again, because a failure would count as a
  // rollback and halt the parent's rollout.
  const sameAs = service.owner === 'parent' ? service.generation : undefined;
  addVersion(
    service,
    { spec, declared: service.declared, cause: 'restart', sameAs, isSameRelease: true, atMs },
    changes,
  );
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
export function promoteCanary(service: ServiceRecord, changes: Changes): boolean {
  const { generation, key, promoted } = service;
  if (promoted === generation) return false;
  service.promoted = generation;
  changes.changedServices.add(key);
  changes.event(`service/${key}`, `version ${generation} replaces all instances`);
  return true;
}
