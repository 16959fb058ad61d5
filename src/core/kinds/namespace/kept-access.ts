/**
 * Warns an administrator about workloads that keep their host access after the allowance was
 * withdrawn (host-access/stopping-is-allowed).
 */

import {
  beyondAllowance,
  describeHostAccess,
  type HostAccess,
  hostAccessOf,
} from '../../access/host-access.ts';
import { must } from '../../base/assert.ts';
import { isEqual } from '../../base/equal.ts';
import { namespaceOf } from '../../base/namespaces.ts';
import type { Changes } from '../../orchestrator/state/changes.ts';
import { declaredPrograms } from '../../orchestrator/state/queries.ts';
import type { OrchestratorState } from '../../orchestrator/state/state.ts';
import type { NamespaceSpec } from './schema.ts';

/**
 * Warns about workloads whose host access the namespace's new spec no longer allows. Must be called
 * before that spec is stored.
 */
export function warnOfKeptAccess(
  state: OrchestratorState,
  namespace: string,
  { allow = {} }: NamespaceSpec,
  changes: Changes,
): void {
  const before = (state.resource('Namespace', namespace)?.spec as NamespaceSpec | undefined)?.allow;
  if (before === undefined || isEqual(before, allow)) return;
  const warn = (subject: string, access: readonly HostAccess[]) => {
    const wasAllowed = (one: HostAccess) => beyondAllowance([one], before).length === 0;
    const kept = beyondAllowance(access, allow).filter(wasAllowed).map(describeHostAccess);
    if (kept.length > 0)
      changes.event(subject, `still uses ${kept.join(', ')}: no longer allowed`, 'warning');
  };
  for (const { generation, key, owner, specs } of state.services.values())
    if (owner === 'user' && namespaceOf(key) === namespace)
      warn(`service/${key}`, hostAccessOf(must(specs.get(generation), 'present spec')));
  for (const { access, name, singular } of declaredPrograms(state))
    if (namespaceOf(name) === namespace) warn(`${singular}/${name}`, access);
}
