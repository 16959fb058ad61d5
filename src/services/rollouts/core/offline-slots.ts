/**
 * A site or node that goes offline while it tries a version keeps its slot in the rollout for a
 * while. A bad release would otherwise reach one more place with each dropped connection, which the
 * release may itself have caused (ADR 0151).
 */

import type { InstanceReport } from '../../../core/model/messages/messages.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { isUnaffected } from '../../values/core/rollouts.ts';
import { isFailureAccepted } from '../../waves/core/held-sites.ts';
import { NOT_TRIED_YET } from './site-progress.ts';
import { isOnTrial } from './versions.ts';

/** How long a child that has not confirmed the version may take to reconnect. */
const RECONNECT_GRACE_MS = 15_000;

type SlotContext = Pick<ViewContext, 'nowMs' | 'observations' | 'state'>;

/** An instance that may run on any own node keeps no slot, because its replacement needs one. */
export function keepsSlotOffline(
  context: SlotContext,
  service: ServiceRecord,
  instance: InstanceRecord,
): boolean {
  return instance.place !== OWN_NODES && isOfflineOnTrial(context, service, instance);
}

/**
 * Overrides a cluster's deferred report, so that the cluster keeps its slot at its parent while
 * its only copies of the version are offline. Null if the parent may skip the cluster.
 */
export function reportOfflineTrial(
  service: ServiceRecord,
  copies: readonly InstanceRecord[],
  context: SlotContext,
): Partial<InstanceReport> | null {
  const { observations } = context;
  const kept = copies.filter(({ leaving }) => leaving === null);
  const isServing = (one: InstanceRecord) =>
    one.generation === service.generation &&
    observations.hasSession(one.child ?? '') &&
    observations.isReady(one);
  if (kept.some(isServing) || !kept.some((one) => isOfflineOnTrial(context, service, one)))
    return null;
  return { ...NOT_TRIED_YET, isDeferred: undefined };
}

function isOfflineOnTrial(
  { nowMs, observations, state }: SlotContext,
  service: ServiceRecord,
  instance: InstanceRecord,
): boolean {
  const { child, generation, isStaging, stays } = instance;
  if (child === null || stays || isStaging || generation !== service.generation) return false;
  if (observations.hasSession(child) || !isOnTrial(service)) return false;
  if (isUnaffected(state, instance) || isFailureAccepted(state, instance)) return false;
  const [link, spec] = [observations.children.get(child), state.specOf(instance)];
  if (!link || !isForEachPlace(spec)) return false;
  // An orchestrator that has restarted does not know what its children had confirmed.
  const mayRun = observations.reportOf(instance) !== null || !link.hasConnected;
  return nowMs - link.lastHeardMs < (mayRun ? spec.update.deadline : RECONNECT_GRACE_MS);
}
