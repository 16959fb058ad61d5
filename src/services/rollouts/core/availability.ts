/**
 * Whether a child can start instances now. Availability decides when a rollout continues, and never
 * where a service belongs (ADR 0006).
 */

import { must } from '../../../core/base/assert.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import { mayHaveWork } from '../../../core/orchestrator/children/children.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { isBoundToData } from '../../../data/core/shared-folders.ts';
import { isColocated, isOutdatedInstance } from '../../applications/core/members.ts';
import { awaitsRecovery, isDeferred } from '../../conditions/core/excuses.ts';
import { isDisplaced } from '../../preemption/core/displaced.ts';
import { wantedSpec } from '../../reconcile/core/assignments.ts';
import { placeOfInstance } from '../../reconcile/core/instance-place.ts';
import { explainSkippedSite } from '../../values/core/rollouts.ts';
import { stopOf, stoppedBy } from './stops.ts';
import { awaitsSuitableNode } from './unsuitable-nodes.ts';

type AvailabilityContext = Pick<ViewContext, 'observations' | 'state'>;

export function isAvailable({ observations, state }: AvailabilityContext, name: string): boolean {
  const child = state.children.get(name);
  return !!child && !child.cordoned && mayHaveWork(child) && observations.hasSession(name);
}

/** Whether the child can start the next version of an outdated instance now. */
export function canUpdateOn(
  context: AvailabilityContext,
  instance: InstanceRecord,
  child: string,
): boolean {
  return isAvailable(context, child) && !awaitsRecovery(context, instance, child);
}

/** Explains why a child is unavailable, for example `till-1 is cordoned`. */
export function explainUnavailable(context: AvailabilityContext, name: string): string {
  if (isAvailable(context, name)) return `${name} is waiting for an unavailable node or site`;
  const { cordoned, draining } = context.state.children.get(name) ?? {};
  return `${name} is ${draining ? 'drained' : cordoned ? 'cordoned' : 'offline'}`;
}

/**
 * Whether a rollout should wait for the instance. It skips an instance that is pinned, stopped or
 * preempted, whose volume is missing, or whose only place is offline, cordoned or faulty, at this
 * level or further down. A site without a trusted clock may never open its window.
 */
export function canProgress(
  context: AvailabilityContext,
  instance: InstanceRecord,
  hasCurrentVersion: boolean,
): boolean {
  const { observations, state } = context;
  const updated = hasCurrentVersion ? instance : state.successorOf(instance.id);
  if (instance.stays) return false;
  if (hasCurrentVersion && observations.reportOf(instance)?.hold?.cause === 'clock') return false;
  if (updated && isDeferred(context, updated)) return false;
  if (!updated && instance.child !== null && awaitsSuitableNode(context, instance)) return false;
  if (updated && isDisplaced(state, updated)) return false;
  if (explainSkippedSite(state, instance) !== null) return false;
  const service = must(state.services.get(instance.service), 'service');
  const spec = wantedSpec(service, state.assignmentOf(instance));
  // A site that has stopped the service by itself still receives the version, so that it can
  // update at its start even if it is offline by then (stops/keep-place).
  const isReleased = !hasCurrentVersion && isForEachPlace(spec) && !stopOf(service);
  if (!isReleased && stoppedBy(context, instance) !== undefined) return false;
  const isBound = !hasCurrentVersion && isBoundToData(state, instance);
  const place = isBound ? instance.child : placeOfInstance(state, spec, instance);
  // Once the successor has a place, only its own excuse counts: it may have filled the disk.
  const hasBegun = hasCurrentVersion || (!!updated?.child && !isOutdatedInstance(state, updated));
  const isAtHome = !hasBegun && isColocated(spec);
  if (isAtHome && awaitsRecovery(context, instance, instance.child ?? '')) return false;
  if (place === undefined || place === null) {
    // An offline cluster still runs the instance, and updates it when it returns.
    const isOnCluster = state.children.get(instance.child ?? '')?.record.kind === 'cluster';
    return hasCurrentVersion || !isOnCluster || observations.hasSession(instance.child ?? '');
  }
  const isUsable = (child: string) =>
    hasBegun ? isAvailable(context, child) : canUpdateOn(context, instance, child);
  if (place !== OWN_NODES) return isUsable(place);
  if (hasCurrentVersion && instance.child !== null) return true;
  for (const [name, { record }] of state.children)
    if (record.kind === 'node' && isUsable(name)) return true;
  return false;
}
