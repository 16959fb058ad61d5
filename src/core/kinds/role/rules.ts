/** Applies and deletes roles. The built-in roles have no record. */

import { isKindPermission, kindOfPermission } from '../../access/kind-permissions.ts';
import { BUILT_IN_ROLES } from '../../access/permissions.ts';
import { bindingsIn } from '../../orchestrator/access/access-state.ts';
import { refuseRequest } from '../../orchestrator/requests/request-handler.ts';
import type { OrchestratorState } from '../../orchestrator/state/state.ts';
import { roleRecords } from '../access-records.ts';
import { DEFINITION_KIND } from '../custom/schema.ts';
import type { ResourceRules } from '../kind.ts';
import type { RoleSpec } from './schema.ts';

export const roleRules: ResourceRules<RoleSpec> = {
  apply: (state, declaration, atMs, changes) =>
    refuseBuiltIn(declaration.name) ??
    refuseUnknownKind(state, declaration.spec) ??
    roleRecords.apply(state, declaration, atMs, changes),

  delete: (state, name, atMs, changes) =>
    refuseBuiltIn(name) ??
    refuseBound(`role ${name}`, bindingsOfRole(state, name)) ??
    roleRecords.delete(state, name, atMs, changes),
};

export function bindingsOfRole(state: OrchestratorState, role: string): string[] {
  return bindingsIn(state).flatMap(({ name, spec }) => (spec.role === role ? name : []));
}

/**
 * Refuses to delete `what` while role bindings still refer to it. `bindings` holds their names.
 * Returns null if there are none.
 */
export function refuseBound(what: string, bindings: readonly string[]) {
  if (bindings.length === 0) return null;
  const names = bindings.join(', ');
  return refuseRequest('conflict', `${what} is used by rolebinding ${names}; delete that first`);
}

function refuseUnknownKind(state: OrchestratorState, { permissions }: RoleSpec) {
  const kinds = permissions.filter(isKindPermission).map(kindOfPermission);
  const unknown = kinds.find((kind) => !state.resource(DEFINITION_KIND, kind));
  return unknown === undefined ? null : refuseRequest('unknown_kind', unknown);
}

function refuseBuiltIn(name: string) {
  if (!Object.hasOwn(BUILT_IN_ROLES, name)) return null;
  return refuseRequest(
    'conflict',
    `role ${name} is built in; declare a role with a different name`,
  );
}
