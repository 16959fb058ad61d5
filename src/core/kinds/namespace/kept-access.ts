/**
 * Warns an administrator about workloads that keep their host access after the allowance was
 * withdrawn (host-access/stopping-is-allowed).
 */

import {
  beyondAllowance,
  describeHostAccess,
  findUnmetRequirements,
  type HostAccess,
  hostAccessOf,
} from '../../access/host-access.ts';
import { must } from '../../base/assert.ts';
import { isEqual } from '../../base/equal.ts';
import { namespaceOf } from '../../base/namespaces.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import type { Changes } from '../../orchestrator/state/changes.ts';
import { declaredPrograms } from '../../orchestrator/state/queries.ts';
import type { OrchestratorState } from '../../orchestrator/state/state.ts';
import type { NamespaceSpec } from './schema.ts';

/**
 * Warns about workloads that the namespace's new spec no longer allows. Must be called before that
 * spec is stored.
 */
export function warnOfKeptAccess(
  state: OrchestratorState,
  namespace: string,
  { allow = {}, require }: NamespaceSpec,
  changes: Changes,
): void {
  const before = (state.resource('Namespace', namespace)?.spec ?? {}) as NamespaceSpec;
  if (isEqual([before.allow ?? {}, before.require], [allow, require])) return;
  const warn = (subject: string, spec: ServiceSpec, access: readonly HostAccess[]) => {
    const wasAllowed = (one: HostAccess) => beyondAllowance([one], before.allow ?? {}).length === 0;
    const kept = beyondAllowance(access, allow).filter(wasAllowed).map(describeHostAccess);
    if (kept.length > 0)
      changes.event(subject, `still uses ${kept.join(', ')}: no longer allowed`, 'warning');
    const [unmet] = findUnmetRequirements(spec, require);
    if (unmet) changes.event(subject, `keeps running, but ${unmet}`, 'warning');
  };
  for (const { generation, key, owner, specs } of state.services.values()) {
    if (owner !== 'user' || namespaceOf(key) !== namespace) continue;
    const spec = must(specs.get(generation), 'present spec');
    warn(`service/${key}`, spec, hostAccessOf(spec));
  }
  for (const { access, name, singular, spec } of declaredPrograms(state))
    if (namespaceOf(name) === namespace) warn(`${singular}/${name}`, spec, access);
}
