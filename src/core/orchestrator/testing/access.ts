/** Requests about users, roles and tokens, for tests. */
import type { Permission } from '../../access/permissions.ts';
import type { RoleBindingSpec } from '../../kinds/role-binding/schema.ts';
import type { ClientRequest } from '../../model/requests.ts';
import type { TokenRole } from '../../model/token.ts';

export function putUser(name: string): ClientRequest {
  return { type: 'applyResource', kind: 'User', name, labels: {}, spec: {} };
}

export function putRole(name: string, permissions: readonly Permission[]): ClientRequest {
  return { type: 'applyResource', kind: 'Role', name, labels: {}, spec: { permissions } };
}

export function putBinding(
  name: string,
  role: string,
  fields: Partial<RoleBindingSpec>,
): ClientRequest {
  const spec = { role, users: [], groups: [], namespaces: [], clusters: [], ...fields };
  return { type: 'applyResource', kind: 'RoleBinding', name, labels: {}, spec };
}

export function remove(kind: string, name: string): ClientRequest {
  return { type: 'deleteResource', kind, name };
}

export function putToken(id: string, role: TokenRole, user?: string) {
  const terms = { secretHash: `hash-${id}`, expiresAtMs: null, uses: null };
  return { type: 'createToken', id, role, user, ...terms } as const;
}
