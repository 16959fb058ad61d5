/**
 * Updates of a self-organising service at clusters that run several copies of it. Such a cluster
 * replaces its copies one after the other, as with an instance for each place (ADR 0022). One
 * successor for all of them would find no place there while each node has a copy.
 */
import { type InstanceReport, reportedReason } from '../../../core/model/messages/messages.ts';
import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import { stateOf, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { needsNoMore } from '../../../core/placement/requirement.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';

/** Whether the cluster can update all copies of this instance to the current version. */
export function canUpdateCopies(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { context, replacedNow, spec, successors } = plan;
  const copies = context.observations.reportOf(instance)?.usage?.copies ?? 1;
  return (
    copies > 1 &&
    // Canary updates are excluded, because a canary is a single instance and only the parent knows
    // when it is promoted.
    spec.update.strategy !== 'canary' &&
    !successors.has(instance.id) &&
    !replacedNow.has(instance.id) &&
    needsNoMore(spec, context.state.specOf(instance))
  );
}

/** Whether the cluster of this instance still has copies of an earlier version. */
export function isUpdatingCopies(
  instance: InstanceRecord,
  observations: Pick<Observations, 'children' | 'reportOf'>,
): boolean {
  const { child, updatedSince = 0 } = instance;
  const { version = 0 } = observations.children.get(child ?? '') ?? {};
  return version < updatedSince || observations.reportOf(instance)?.updateFailures !== undefined;
}

/** What a cluster adds to its report while it replaces its copies. */
export function progressOfCopies(
  { generation, key }: ServiceRecord,
  context: ViewContext,
): Pick<InstanceReport, 'updateFailures'> & Partial<Pick<InstanceReport, 'reason'>> {
  const { observations, state } = context;
  const kept = state.instancesOf(key).filter(({ leaving, lost }) => leaving === null && !lost);
  if (kept.every((one) => one.generation === generation)) return {};
  const first = kept.find((one) => one.generation === generation && !observations.isReady(one));
  if (!first) return { updateFailures: 0 };
  const { restarts = 0, state: firstState } = observations.reportOf(first) ?? {};
  const { reason } = stateOf(first, context);
  return {
    updateFailures: firstState === 'FAILED' ? restarts + 1 : restarts,
    reason: reportedReason(reason === '' ? '' : `${first.id}: ${reason}`),
  };
}
