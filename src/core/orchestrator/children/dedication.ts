/**
 * Clusters that run only the work of one namespace (ADR 0035).
 *
 * Invariant:
 *  - topology/dedicated-to-namespace: No instance or task of another namespace is placed in a
 *    dedicated cluster, neither by its parent nor by a request to the cluster itself. Only the
 *    replicated state says which clusters are dedicated, never a child's report.
 */
import { splitLevel } from '../../base/ids.ts';
import type { RequestRefusal } from '../../model/requests.ts';
import { admits, type Dedication, ownNamespaceOf } from '../../placement/dedication.ts';
import type { Changes } from '../state/changes.ts';
import { managedClusterOf } from '../state/queries.ts';
import type { InstanceRecord } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';

export function dedicationOf(state: OrchestratorState, child: string): Dedication | undefined {
  for (const feature of state.queries) {
    const namespace = feature.dedicatedTo?.(state, child);
    if (namespace !== undefined) return { namespace, isInherited: false };
  }
  const namespace = managedClusterOf(state)?.dedicatedTo;
  return namespace === undefined ? undefined : { namespace, isInherited: true };
}

/** Whether the instance's child was dedicated to another namespace after it was placed there. */
export function isMisplaced(state: OrchestratorState, { child, service }: InstanceRecord): boolean {
  const dedication = child === null ? undefined : dedicationOf(state, child);
  return dedication !== undefined && !admits(dedication, ownNamespaceOf(service));
}

/** Has the child's candidate and instances checked again after a change of what it admits. */
export function noteAdmission(state: OrchestratorState, child: string, changes: Changes): void {
  if (!state.children.has(child)) return;
  changes.changedChildren.add(child);
  changes.capacityFreed = true;
  for (const { service } of state.instancesOn(child)) changes.changedServices.add(service);
}

/** Refuses a direct command that creates something in one of these namespaces. */
export function refuseOtherNamespace(
  state: OrchestratorState,
  namespaces: readonly string[],
): RequestRefusal | null {
  const own = managedClusterOf(state)?.dedicatedTo;
  if (own === undefined) return null;
  const other = namespaces.find((name) => name !== own && splitLevel(name).level === 0);
  if (other === undefined) return null;
  const what = `${state.name} is dedicated to namespace ${own}, so it accepts nothing in ${other}; use --namespace ${own}`;
  return { code: 'conflict', what, details: [] };
}
