/** Explains what the deletion of a service is waiting for. */

import { listNames } from '../../../core/base/list-names.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import { findAwaitedChild, type ViewContext } from '../../../core/orchestrator/views/views.ts';

/** The reason of a deleted service that still has these instances. */
export function explainDeletion(
  instances: readonly InstanceRecord[],
  context: ViewContext,
): string {
  const offline = listOffline(instances, context);
  return `${offline && `${offline}; `}${instances.length} still stopping`;
}

/**
 * Names the offline sites and nodes that have missed a removal: the service was deleted and applied
 * again, or the parent has removed one of its assignments. Empty if there are none.
 */
export function explainDeletedInstances(
  instances: readonly InstanceRecord[],
  context: ViewContext,
): string {
  const deleted = instances.filter(({ leaving }) => leaving === 'deleting');
  const offline = listOffline(deleted, context);
  return offline && `${offline} and may still run a removed instance`;
}

/** Returns a clause such as `jena, ulm are offline`, or an empty string. */
function listOffline(instances: readonly InstanceRecord[], context: ViewContext): string {
  const names = [...new Set(instances.flatMap((one) => findAwaitedChild(one, context) ?? []))];
  if (names.length === 0) return '';
  return `${listNames(names.toSorted())} ${names.length === 1 ? 'is' : 'are'} offline`;
}
