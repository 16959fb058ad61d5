/** Tells users who they are, and what they may do. */
import { knownPermissions } from '../../core/access/permissions.ts';
import { type Grant, isAllowed, ownUserOf, type Principal } from '../../core/access/principal.ts';
import { type Whoami, whoamiSchema } from '../../core/model/views/whoami.ts';
import type { Api } from '../context.ts';

export function whoamiRoute(api: Api): void {
  api.get(
    '/v1/whoami',
    {
      schema: {
        operationId: 'whoami',
        summary: 'Returns the name, the roles and the permissions of the caller',
        tags: ['users'],
        response: { 200: whoamiSchema },
      },
      config: { permission: 'any' },
    },
    ({ principal }) => {
      const grants = principal.grants.map(effectiveGrant);
      return {
        name: principal.name,
        user: ownUserOf(principal),
        groups: principal.identity?.groups?.slice(),
        token: principal.token,
        roles: rolesOf(principal),
        permissions: knownPermissions(grants.flatMap(({ permissions }) => permissions)),
        grants,
      };
    },
  );
}

/**
 * Returns the grant without the system permissions that it cannot confer if it is limited to
 * namespaces (access/no-system-permission).
 */
function effectiveGrant(grant: Grant): Whoami['grants'][number] {
  const scope = { namespace: grant.namespaces?.[0] ?? '', level: 0 };
  const holder = { name: '', grants: [grant] };
  return {
    permissions: grant.permissions.filter((permission) => isAllowed(holder, permission, scope)),
    namespaces: grant.namespaces && [...grant.namespaces],
  };
}

function rolesOf(principal: Principal): Whoami['roles'] {
  if (principal.bindings)
    return principal.bindings.map(({ clusters, namespaces, role }) => ({
      role,
      namespaces,
      clusters,
    }));
  const role = isAllowed(principal, 'users.write') ? 'admin' : 'viewer';
  return [{ role, namespaces: [], clusters: [] }];
}
