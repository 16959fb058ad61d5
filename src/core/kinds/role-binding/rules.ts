/** Applies and deletes role bindings. */

import { firstOf } from '../../access/access-index.ts';
import { DEFAULT_NAMESPACE } from '../../base/namespaces.ts';
import { parseEmail } from '../../model/oidc.ts';
import { bindingsIn, permissionsOfRole } from '../../orchestrator/access/access-state.ts';
import { refuseLastAdministrator } from '../../orchestrator/access/administrators.ts';
import { refuseRequest } from '../../orchestrator/requests/request-handler.ts';
import type { OrchestratorState } from '../../orchestrator/state/state.ts';
import { bindingRecords } from '../access-records.ts';
import type { ResourceRules } from '../kind.ts';
import type { RoleBindingSpec } from './schema.ts';

export const roleBindingRules: ResourceRules<RoleBindingSpec> = {
  apply(state, declaration, atMs, changes) {
    const { name, spec } = declaration;
    const missing = missingFor(state, spec);
    if (missing.length > 0) return refuseRequest('not_found', missing.join(', '));
    return (
      refuseLastAdministrator(state, { binding: name, replacement: spec }, atMs) ??
      bindingRecords.apply(state, declaration, atMs, changes)
    );
  },

  delete: (state, name, atMs, changes) =>
    refuseLastAdministrator(state, { binding: name }, atMs) ??
    bindingRecords.delete(state, name, atMs, changes),
};

export function bindingsOfNamespace(state: OrchestratorState, namespace: string): string[] {
  return bindingsIn(state).flatMap(({ name, spec }) =>
    namespacesHere(spec).includes(namespace) ? name : [],
  );
}

/**
 * Returns the binding's namespaces that belong to this orchestrator. A binding for clusters has
 * none, because its namespaces are declared in those clusters, not in this log.
 */
function namespacesHere({ clusters, namespaces }: RoleBindingSpec): readonly string[] {
  return clusters.length === 0 ? namespaces : [];
}

function missingFor(state: OrchestratorState, spec: RoleBindingSpec): string[] {
  const isCluster = (name: string) =>
    state.children.get(name)?.record.kind === 'cluster' ||
    state.queries.some((feature) => feature.createsCluster?.(state, name));
  const isNamespace = (name: string) =>
    name === DEFAULT_NAMESPACE || state.resource('Namespace', name) !== undefined;
  const isUser = (name: string) => parseEmail(name) ?? state.resource('User', name);
  return [
    ...(permissionsOfRole(state, spec.role) === null ? [`role ${spec.role}`] : []),
    ...spec.users.flatMap((name) => (isUser(name) ? [] : `user ${name}`)),
    ...namespacesHere(spec).flatMap((name) => (isNamespace(name) ? [] : `namespace ${name}`)),
    ...spec.clusters.map(firstOf).flatMap((name) => (isCluster(name) ? [] : `site ${name}`)),
  ];
}
