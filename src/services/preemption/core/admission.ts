/**
 * Limits the priorities that a namespace may use.
 *
 * Invariants:
 *  - preemption/within-namespace-maximum: No request gives a service a priority above the
 *    `maxPriority` of its namespace. Lowering the maximum changes no service.
 *  - preemption/one-priority: The members of an application that share a node have one priority.
 *    Otherwise one member could displace others while the rest of its application has no place.
 *  - preemption/rollback-keeps-priority: An automatic rollback, or one at a site, keeps the current
 *    priority, because nothing checks it against the namespace's maximum.
 */

import { namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import type { NamespaceSpec } from '../../../core/kinds/namespace/schema.ts';
import type { RequestRefusal, ServiceRequest } from '../../../core/model/requests.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import {
  currentSpecOf,
  isColocated,
  isRemoved,
  siblingsOf,
} from '../../applications/core/members.ts';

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

export function withPriority(spec: ServiceSpec, priority: number | undefined): ServiceSpec {
  return spec.priority === priority ? spec : { ...spec, priority };
}

/** An earlier spec of the service, for a rollback (preemption/rollback-keeps-priority). */
export function withCurrentPriority(
  state: OrchestratorState,
  service: ServiceRecord,
  spec: ServiceSpec,
): ServiceSpec {
  // A removed member has missed the changes of its application (preemption/one-priority).
  const peers = isRemoved(service) && isColocated(spec) ? siblingsOf(state, service) : [];
  const source = peers.find((one) => !isRemoved(one) && isColocated(currentSpecOf(one)));
  return withPriority(spec, currentSpecOf(source ?? service).priority);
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
