/** How far a cluster has got with the version that its parent has released to it (ADR 0025). */

import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';

/** Whether the instance's cluster has confirmed the version that was last released to it. */
export function hasReceivedUpdate(
  { child, updatedSince = 0 }: InstanceRecord,
  observations: Pick<Observations, 'children'>,
): boolean {
  return (observations.children.get(child ?? '')?.version ?? 0) >= updatedSince;
}

/** Whether the cluster of this instance still has copies of an earlier version. */
export function isUpdatingCopies(
  instance: InstanceRecord,
  observations: Pick<Observations, 'children' | 'reportOf'>,
): boolean {
  return (
    !hasReceivedUpdate(instance, observations) ||
    observations.reportOf(instance)?.updateFailures !== undefined
  );
}

/** Overrides a site's report, so that no failure of an earlier version counts against the next. */
export const NOT_TRIED_YET = { updateFailures: 0, isQueued: true, isFinal: undefined } as const;
