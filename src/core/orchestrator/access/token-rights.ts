/** The rights that it takes to create, hand over or revoke a token (access/no-escalation). */
import { grantOf } from '../../access/access-index.ts';
import { PERMISSIONS, type Permission, TOKEN_PERMISSIONS } from '../../access/permissions.ts';
import { type Grant, isAllowed, ownUserOf, type Principal } from '../../access/principal.ts';
import type { TokenRecord } from '../../model/messages/membership.ts';
import type { RequestRefusal } from '../../model/requests.ts';
import type { TokenRole } from '../../model/token.ts';
import type { OrchestratorState } from '../state/state.ts';
import { accessIndexOf } from './access-state.ts';

export type Rights = Pick<Grant, 'permissions' | 'namespaces'>;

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

export function refuseLacking(
  principal: Principal,
  rights: readonly Rights[],
): RequestRefusal | null {
  for (const { namespaces, permissions } of rights)
    for (const namespace of namespaces ?? [undefined]) {
      const scope = namespace === undefined ? undefined : { namespace, level: 0 };
      const lacking = permissions.find((permission) => !isAllowed(principal, permission, scope));
      if (lacking === undefined) continue;
      const place = namespace === undefined ? '' : ` in namespace ${namespace}`;
      const what = `${principal.name} lacks the permission ${lacking}${place}`;
      return { code: 'forbidden', what, details: [] };
    }
  return null;
}

export function rightsForToken(
  state: OrchestratorState,
  principal: Principal,
  { role, user }: Pick<TokenRecord, 'role' | 'user'>,
): readonly Rights[] {
  if (user !== undefined && user === ownUserOf(principal)) return [];
  const own = { permissions: PERMISSIONS_FOR_TOKEN[role], namespaces: null };
  return user === undefined ? [own] : [own, ...rightsOfUser(state, user)];
}

/** Returns all rights of a user, including those that apply only in clusters. */
export function rightsOfUser(state: OrchestratorState, name: string): readonly Rights[] {
  return accessIndexOf(state).bindingsOf({ name, level: 0 }).map(grantOf);
}
