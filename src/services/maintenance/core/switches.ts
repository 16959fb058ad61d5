/**
 * What the log says about a site's switch to a new version (ADR 0026). Until the switch begins, a
 * service has a `pendingSwitch`, which names the version that serves meanwhile.
 *
 * Invariant:
 *  - maintenance/switch-together: One log entry begins the switch for all members of an
 *    application, and no later hold interrupts it.
 */

import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import type {
  InstanceRecord,
  ServiceRecord,
  VersionRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import {
  currentSpecOf,
  isOutdatedInstance,
  type StateContext,
  siblingsOf,
  someMember,
} from '../../applications/core/members.ts';
import { activeAssignments } from '../../reconcile/core/assignments.ts';
import { stopOf } from '../../rollouts/core/stops.ts';
import { isOnTrial, versionOf } from '../../rollouts/core/versions.ts';
import { activationIn, ordersOf } from '../../waves/core/orders.ts';
import { ownGenerationFor, ownPinOf } from '../../waves/core/own-release.ts';
import { rolloutOf } from '../../waves/core/records.ts';
import { ownScheduleOf } from './schedules.ts';

/** The service and the other members of its application. */
export function membersWith(state: OrchestratorState, service: ServiceRecord): ServiceRecord[] {
  return [service, ...siblingsOf(state, service)];
}

export function pendingMembersOf(state: OrchestratorState, service: ServiceRecord) {
  return membersWith(state, service).filter(isPending);
}

export function isPending({ deleting, pendingSwitch }: ServiceRecord): boolean {
  return pendingSwitch !== undefined && !deleting;
}

/** The instances that are meant to run on this site's own nodes. */
export function ownInstancesOf(state: OrchestratorState, { key }: ServiceRecord): InstanceRecord[] {
  const isOwn = ({ child, leaving, place }: InstanceRecord) =>
    leaving === null && state.children.get(child ?? place ?? '')?.record.kind !== 'cluster';
  return state.instancesOf(key).filter(isOwn);
}

export function hasActivation(service: ServiceRecord, wanted: 'held' | 'now'): boolean {
  return activeAssignments(service).some(
    ({ activation, generation }) => activation === wanted && generation === undefined,
  );
}

/** A rollback needs no release, even if it arrives together with new values that are held. */
export function isUnreleased(state: OrchestratorState, service: ServiceRecord): boolean {
  if (service.owner === 'user')
    return (
      !ownPinOf(state, rolloutOf(state, service)) &&
      activationIn(ordersOf(state, service)) === 'held'
    );
  return hasActivation(service, 'held') && !someMember({ state }, service, isPendingRollback);
}

function isPendingRollback(_: StateContext, service: ServiceRecord): boolean {
  return isPending(service) && service.pendingSwitch?.isRollback === true;
}

function mayBeHeld(_: StateContext, service: ServiceRecord): boolean {
  return isPending(service) && service.mayBeHeld === true;
}

export function isUrgent(service: ServiceRecord): boolean {
  return hasActivation(service, 'now') || service.pendingSwitch?.isRollback === true;
}

/** Whether the current version may only be staged on the own nodes, until `beginSwitch`. */
export function awaitsSwitch(state: OrchestratorState, service: ServiceRecord): boolean {
  if (!isPending(service)) return false;
  if (service.owner === 'user' && isForEachPlace(currentSpecOf(service))) return true;
  if (
    service.owner === 'parent' &&
    !someMember({ state }, service, mayBeHeld) &&
    !ownScheduleOf(state)
  )
    return false;
  // A region only passes the version on, and each of its sites chooses the moment.
  const kept = state.instancesOf(service.key).filter(({ leaving }) => leaving === null);
  if (kept.length > 0 && ownInstancesOf(state, service).length === 0) return false;
  return [...state.children.values()].some(({ record }) => record.kind === 'node');
}

/** Whether the instance is staged for a switch that may be days away. */
export function isHeldInstance(state: OrchestratorState, instance: InstanceRecord): boolean {
  const service = instance.isStaging && state.services.get(instance.service);
  if (!service || !awaitsSwitch(state, service)) return false;
  return (ownGenerationFor(state, instance) ?? service.generation) === instance.generation;
}

/** The generation that serves until the switch. Undefined if the service is new at this site. */
export function servingGenerationOf({ pendingSwitch, specs }: ServiceRecord): number | undefined {
  const spec = specs.get(pendingSwitch?.from ?? 0);
  return spec && !isAbsent(spec) ? pendingSwitch?.from : undefined;
}

/** The last version whose switch has begun. */
export function servingVersionOf(service: ServiceRecord): VersionRecord | undefined {
  return versionOf(service, service.pendingSwitch?.from ?? service.generation);
}

/** Whether the pending version has interrupted a trial or a rollback (ADR 0025). */
export function hasInterruptedSwitch(state: OrchestratorState, service: ServiceRecord): boolean {
  if (!service.pendingSwitch || !isOnTrial(service)) return false;
  const isUnproven = ({ generation, isStaging }: InstanceRecord) =>
    !isStaging && (versionOf(service, generation)?.outcome ?? 'worked') !== 'worked';
  return (
    servingVersionOf(service)?.outcome === 'open' || ownInstancesOf(state, service).some(isUnproven)
  );
}

/** Whether any member of the service's application awaits its switch. */
export function hasHeldMember(state: OrchestratorState, service: ServiceRecord): boolean {
  return membersWith(state, service).some((one) => awaitsSwitch(state, one));
}

/** The spec that a command at the site refers to, which is never one that awaits its switch. */
export function activeSpecOf(state: OrchestratorState, service: ServiceRecord): ServiceSpec {
  const serving = service.specs.get(service.pendingSwitch?.from ?? 0);
  return serving && hasHeldMember(state, service) ? serving : currentSpecOf(service);
}

/** maintenance/switch-together */
export function beginSwitch(state: OrchestratorState, service: ServiceRecord): void {
  if (!service.pendingSwitch) return;
  for (const member of pendingMembersOf(state, service)) member.pendingSwitch = undefined;
}

/** Skips the decision if a halt or another version has been committed since it was made. */
export function applySwitch(
  state: OrchestratorState,
  service: ServiceRecord,
  decision: Extract<Decision, { do: 'beginSwitch' }>,
  changes: Changes,
): void {
  const decided = new Map([decision, ...decision.siblings].map((one) => [one.service, one]));
  const isOutdated = (one: ServiceRecord) =>
    awaitsSwitch(state, one) &&
    (isUnreleased(state, one) || decided.get(one.key)?.generation !== one.generation);
  if (!service.pendingSwitch || pendingMembersOf(state, service).some(isOutdated)) return;
  for (const { key } of pendingMembersOf(state, service)) {
    changes.changedServices.add(key);
    changes.event(`service/${key}`, 'activating the new version');
  }
  beginSwitch(state, service);
}

/** Whether the service has begun a switch or a rollback that will end without an operator. */
export function isSwitching(state: OrchestratorState, service: ServiceRecord): boolean {
  if (service.pendingSwitch || stopOf(service)) return false;
  const own = ownInstancesOf(state, service).filter(({ lost }) => !lost);
  if (own.length === 0 || own.some(({ haltReason }) => haltReason !== undefined)) return false;
  return isOnTrial(service) || own.some((one) => one.isStaging || isOutdatedInstance(state, one));
}
