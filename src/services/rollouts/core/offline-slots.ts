/**
 * A site that goes offline while it tries a version keeps its slot in the rollout for a while. A
 * bad release would otherwise reach one more site with each dropped connection, which the release
 * may itself have caused (ADR 0151).
 */

import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { isUnaffected } from '../../values/core/rollouts.ts';
import { isFailureAccepted } from '../../waves/core/held-sites.ts';
import { isOnTrial } from './versions.ts';

/** How long a child that has not confirmed the version may take to reconnect. */
const RECONNECT_GRACE_MS = 15_000;

export function keepsSlotOffline(
  { nowMs, observations, state }: Pick<ViewContext, 'nowMs' | 'observations' | 'state'>,
  service: ServiceRecord,
  instance: InstanceRecord,
): boolean {
  const { child, generation, stays } = instance;
  if (child === null || stays || generation !== service.generation) return false;
  if (observations.hasSession(child) || !isOnTrial(service)) return false;
  if (state.children.get(child)?.record.kind !== 'cluster') return false;
  if (isUnaffected(state, instance) || isFailureAccepted(state, instance)) return false;
  const [link, spec] = [observations.children.get(child), state.specOf(instance)];
  if (!link || !isForEachPlace(spec)) return false;
  // An orchestrator that has restarted does not know what its children had confirmed.
  const mayRun = observations.reportOf(instance) !== null || !link.hasConnected;
  return nowMs - link.lastHeardMs < (mayRun ? spec.update.deadline : RECONNECT_GRACE_MS);
}
