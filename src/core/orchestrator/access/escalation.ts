/**
 * Decides who may change users, roles, role bindings and tokens.
 *
 *  - access/no-escalation: A request gives, changes or takes away only rights that its sender has.
 *    A token of another user counts as all rights of that user.
 */

import { grantOf } from '../../access/access-index.ts';
import { PERMISSIONS, type Permission, TOKEN_PERMISSIONS } from '../../access/permissions.ts';
import { type Grant, isAllowed, ownUserOf, type Principal } from '../../access/principal.ts';
import type { RoleSpec } from '../../kinds/role/schema.ts';
import type { RoleBindingSpec } from '../../kinds/role-binding/schema.ts';
import type { TokenRecord } from '../../model/messages/membership.ts';
import type { ClientRequest, RequestRefusal } from '../../model/requests.ts';
import type { TokenRole } from '../../model/token.ts';
import type { RequestOf } from '../requests/request-handler.ts';
import { definitionOf } from '../requests/requests.ts';
import type { OrchestratorState } from '../state/state.ts';
import { accessIndexOf, bindingEntryOf } from './access-state.ts';

type Rights = Pick<Grant, 'permissions' | 'namespaces'>;

/**
 * The permissions needed to create or revoke a token of each role. A cluster can attract the work
 * of any namespace, along with its objects, and a replica receives the whole state.
 */
const PERMISSIONS_FOR_TOKEN: Readonly<Record<TokenRole, readonly Permission[]>> = {
  worker: ['nodes.write'],
  free: ['nodes.write'],
  cluster: ['nodes.write', 'objects.read'],
  enrol: ['nodes.write', 'objects.read'],
  voter: PERMISSIONS,
  learner: PERMISSIONS,
  admin: PERMISSIONS,
  viewer: ['users.write', ...TOKEN_PERMISSIONS.viewer],
  user: ['users.write'],
};

/**
 * Returns a refusal if the request would grant, change or revoke a permission that its sender
 * lacks, and null otherwise.
 */
export function refuseEscalation(
  state: OrchestratorState,
  principal: Principal,
  request: ClientRequest,
): RequestRefusal | null {
  for (const { namespaces, permissions } of rightsFor(state, principal, request))
    for (const namespace of namespaces ?? [undefined]) {
      const scope = namespace === undefined ? undefined : { namespace, level: 0 };
      const lacking = permissions.find((permission) => !isAllowed(principal, permission, scope));
      if (lacking === undefined) continue;
      const place = namespace === undefined ? '' : ` in namespace ${namespace}`;
      const what = `${principal.name} lacks the permission ${lacking}${place}`;
      return { code: 'forbidden', what, details: [] };
    }
  return definitionOf(request).refuseSender?.(state, principal, request) ?? null;
}

function rightsFor(
  state: OrchestratorState,
  principal: Principal,
  request: ClientRequest,
): readonly Rights[] {
  switch (request.type) {
    case 'createToken':
      return rightsForToken(state, principal, request);
    case 'revokeToken': {
      const token = state.tokens.get(request.id);
      return token ? rightsForToken(state, principal, token) : [];
    }
    case 'applyResource':
    case 'deleteResource':
      return rightsForResource(state, request);
    default:
      return [];
  }
}

function rightsForToken(
  state: OrchestratorState,
  principal: Principal,
  { role, user }: Pick<TokenRecord, 'role' | 'user'>,
): readonly Rights[] {
  if (user !== undefined && user === ownUserOf(principal)) return [];
  const own = { permissions: PERMISSIONS_FOR_TOKEN[role], namespaces: null };
  return user === undefined ? [own] : [own, ...rightsOfUser(state, user)];
}

function rightsForResource(
  state: OrchestratorState,
  request: RequestOf<'applyResource' | 'deleteResource'>,
): readonly Rights[] {
  const { kind, name } = request;
  const next = request.type === 'applyResource' ? request.spec : undefined;
  // The casts below are safe, because both specs were parsed with the schema of their kind.
  const specs = [state.resource(kind, name)?.spec, next].filter((spec) => spec !== undefined);
  if (kind === 'Role') return (specs as RoleSpec[]).map((spec) => ({ ...spec, namespaces: null }));
  if (kind === 'RoleBinding')
    return (specs as RoleBindingSpec[]).map((spec) => grantOf(bindingEntryOf(state, name, spec)));
  return kind === 'User' ? rightsOfUser(state, name) : [];
}

/** Returns all rights of a user, including those that apply only in clusters. */
function rightsOfUser(state: OrchestratorState, name: string): readonly Rights[] {
  return accessIndexOf(state).bindingsOf({ name, level: 0 }).map(grantOf);
}
