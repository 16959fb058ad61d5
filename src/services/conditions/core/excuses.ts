/**
 * Tells the failure of a node from the failure of a version (ADR 0039).
 *
 * Invariants:
 *  - conditions/fault-is-no-failure: An instance that a fault of its node keeps from running
 *    neither fails its version nor holds up the rollout, and is judged anew after the recovery.
 *  - conditions/stop-harmful-versions: A version fails if it fails on a disk that became full after
 *    its placement, or if two nodes get a fault after it has started there.
 */

import { hasFullDisk } from '../../../core/model/conditions.ts';
import type { NodeCondition } from '../../../core/model/messages/summary.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import { isSameProgram } from '../../../core/model/spec/spec-change.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import {
  currentSpecOf,
  isColocated,
  isOutdatedInstance,
  siblingInstancesOn,
  siblingsOf,
} from '../../applications/core/members.ts';
import { hasReceivedUpdate, isUpdatingCopies } from '../../rollouts/core/site-progress.ts';
import { awaitsSuitableNode } from '../../rollouts/core/unsuitable-nodes.ts';
import { isOnTrial, specOf } from '../../rollouts/core/versions.ts';
import { type FaultContext, findFaultOn } from './steering.ts';

/** Whether the service's current version runs nothing, or a program that has worked before. */
export function isReturning(state: OrchestratorState, key: string): boolean {
  const service = state.services.get(key);
  if (!service || isAbsent(currentSpecOf(service))) return true;
  return (service.versions ?? []).some(
    (one) =>
      one.outcome === 'worked' &&
      one.generation !== service.generation &&
      isSameProgram(specOf(service, one), currentSpecOf(service)),
  );
}

function isFull({ observations }: FaultContext, child: string): boolean {
  return hasFullDisk(observations.children.get(child)?.summary);
}

/**
 * Whether the update of an outdated instance has to wait until the child has recovered. A rollback
 * or a restart goes ahead on a full disk, because removing the old instance may free it.
 */
export function awaitsRecovery(
  context: FaultContext,
  instance: InstanceRecord,
  child: string,
): boolean {
  const { state } = context;
  if (!findFaultOn(context, child, instance.service)) return false;
  const service = state.services.get(instance.service);
  if (!service || !isFull(context, child)) return true;
  return [instance, ...siblingInstancesOn(state, service, child)].some(
    (one) => isOutdatedInstance(state, one) && !isReturning(state, one.service),
  );
}

/** The children on which an unplaced instance would run if they were healthy. */
function findIntendedChildren(state: OrchestratorState, instance: InstanceRecord): string[] {
  const { place, replaces } = instance;
  if (place !== undefined && place !== OWN_NODES) return [place];
  const service = state.services.get(instance.service);
  const siblings = service && isColocated(currentSpecOf(service)) ? siblingsOf(state, service) : [];
  const isOnNode = (name: string | null) => state.children.get(name ?? '')?.record.kind === 'node';
  const home =
    state.instances.get(replaces ?? '')?.child ??
    siblings
      .flatMap(({ key }) => state.instancesOf(key))
      .find(({ child, leaving }) => leaving === null && isOnNode(child))?.child;
  if (home) return [home];
  return place === OWN_NODES ? [...state.children.keys()].filter(isOnNode) : [];
}

/** The fault that explains why the instance does not run (conditions/fault-is-no-failure). */
export function findExcuse(
  context: FaultContext,
  instance: InstanceRecord,
): NodeCondition | undefined {
  const { observations, state } = context;
  const { child, service, since } = instance;
  if (child === null) {
    // If the instance had a place before, its own download may have filled the disk.
    const faults = findIntendedChildren(state, instance).map((one) =>
      since > 0 && isFull(context, one) ? undefined : findFaultOn(context, one, service),
    );
    return faults.includes(undefined) ? undefined : faults[0];
  }
  const fault = findFaultOn(context, child, service);
  if (!fault) return undefined;
  const report = observations.reportOf(instance);
  if (!report || !hasReceivedUpdate(instance, observations)) return fault;
  // A site knows the faults of its nodes, so its verdict stands.
  if (report.rolledBack) return undefined;
  if (observations.isReady(instance) && !isUpdatingCopies(instance, observations)) return undefined;
  // A version on trial is never placed on a full disk, so the disk has filled up since.
  return isFull(context, child) && !isReturning(state, service) ? undefined : fault;
}

/** Whether the instance waits for something that says nothing about its version. */
export function isDeferred(context: FaultContext, instance: InstanceRecord): boolean {
  return (
    context.observations.reportOf(instance)?.isDeferred === true ||
    findExcuse(context, instance) !== undefined ||
    awaitsSuitableNode(context, instance)
  );
}

/** Whether the instance's version may have caused the fault that excuses it. */
export function isSuspect(context: FaultContext, instance: InstanceRecord): boolean {
  const { observations, state } = context;
  const report = observations.reportOf(instance);
  if (!report?.isSuspect && !report?.hasRun) return false;
  if (isOutdatedInstance(state, instance) || isReturning(state, instance.service)) return false;
  if (report.isSuspect) return hasReceivedUpdate(instance, observations);
  const service = state.services.get(instance.service);
  // Only a successor is known to have started on a node that was healthy.
  const isTried = !!service && isOnTrial(service) && instance.replaces !== null;
  return isTried && findExcuse(context, instance) !== undefined;
}
