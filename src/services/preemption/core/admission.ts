/**
 * Limits the priorities that a namespace may use.
 *
 * Invariants:
 *  - preemption/within-namespace-maximum: No request gives a service a priority above the
 *    `maxPriority` of its namespace. Lowering the maximum changes no service.
 *  - preemption/one-priority: The members of an application that share a node have one priority.
 *    Otherwise one member could displace others while the rest of its application has no place.
 */

import { namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import type { NamespaceSpec } from '../../../core/kinds/namespace/schema.ts';
import type { RequestRefusal, ServiceRequest } from '../../../core/model/requests.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isColocated } from '../../applications/core/members.ts';

function maxPriorityOf(state: OrchestratorState, namespace: string): number {
  const spec = state.resource('Namespace', namespace)?.spec as NamespaceSpec | undefined;
  return spec?.maxPriority ?? 0;
}

export function refusePriority(
  state: OrchestratorState,
  service: string,
  { priority = 0 }: ServiceSpec,
): RequestRefusal | null {
  const namespace = namespaceOf(service);
  const most = maxPriorityOf(state, namespace);
  if (priority <= most) return null;
  const what = `service ${shortName(service)} has priority ${priority}, but namespace ${namespace} allows at most ${most}`;
  return { code: 'priority_not_allowed', what, details: [] };
}

export function refuseMixedPriorities(members: readonly ServiceRequest[]): RequestRefusal | null {
  const priorityOf = ({ spec }: ServiceRequest) => spec.priority ?? 0;
  const [first, ...rest] = members.filter(({ spec }) => isColocated(spec));
  const other = first && rest.find((one) => priorityOf(one) !== priorityOf(first));
  if (!first || !other) return null;
  const what = `${first.name} has priority ${priorityOf(first)} and ${other.name} has ${priorityOf(other)}, but they share a node; give all services of the application the same priority`;
  return { code: 'conflict', what, details: [] };
}

/** Warns about the services that keep a priority above the namespace's new maximum. */
export function warnOfKeptPriorities(
  state: OrchestratorState,
  namespace: string,
  { maxPriority = 0 }: NamespaceSpec,
  changes: Changes,
): void {
  for (const { generation, key, owner, specs } of state.services.values()) {
    const { priority = 0 } = specs.get(generation) ?? {};
    if (owner === 'user' && namespaceOf(key) === namespace && priority > maxPriority)
      changes.event(
        `service/${key}`,
        `still has priority ${priority}: no longer allowed`,
        'warning',
      );
  }
}
