/** Grants a role to one user, or revokes it, by changing role bindings. */

import { describeBinding } from '../core/access/describe-binding.ts';
import {
  bindingForGrant,
  bindingWithout,
  isSameRole,
  type RoleInScope,
} from '../core/kinds/role-binding/grants.ts';
import { roleBindingKind } from '../core/kinds/role-binding/kind.ts';
import { CodedError } from '../core/model/errors.ts';
import type { ApiClient } from './api/api-client.ts';
import { inCluster } from './api/in-cluster.ts';
import { UserClient } from './api/user-client.ts';
import { HintedError } from './hinted-error.ts';

/** Grants a role to a user. Returns false if the user already has this role in this scope. */
export async function grantRole(
  client: ApiClient,
  user: string,
  wanted: RoleInScope,
): Promise<boolean> {
  const users = new UserClient(client.transport);
  const binding = bindingForGrant(await users.bindings(), user, wanted);
  if (binding === null) return false;
  for (const path of wanted.clusters) await checkCluster(client, path);
  await users.putBinding(binding);
  return true;
}

/**
 * Revokes a role from a user, in all scopes unless namespaces or clusters are given. Returns the
 * roles that the user has lost.
 */
export async function revokeRole(
  client: ApiClient,
  user: string,
  wanted: RoleInScope,
): Promise<readonly RoleInScope[]> {
  const users = new UserClient(client.transport);
  const own = (await users.bindings()).filter(({ spec }) => spec.users.includes(user));
  const hasScope = wanted.namespaces.length + wanted.clusters.length > 0;
  const found = own.filter(({ spec }) =>
    hasScope ? isSameRole(spec, wanted) : spec.role === wanted.role,
  );
  if (found.length === 0) {
    const roles = own.map(({ spec }) => describeBinding(spec)).join('; ') || 'none';
    const what = `role ${hasScope ? describeBinding(wanted) : wanted.role} of user ${user}`;
    throw new HintedError('not_found', what, [], `The roles of ${user}: ${roles}.`);
  }
  for (const binding of found) {
    const rest = bindingWithout(binding, user);
    if (rest) await users.putBinding(rest);
    else await client.deleteResource(roleBindingKind, binding.name);
  }
  return found.map(({ spec }) => spec);
}

/**
 * Throws `not_found` if a nested cluster does not exist. The orchestrator cannot check this itself,
 * because it knows only its direct children. An offline cluster is not an error.
 */
async function checkCluster(client: ApiClient, path: string): Promise<void> {
  if (!path.includes('/')) return;
  const cluster = [...client.transport.cluster, ...path.split('/')];
  try {
    await inCluster(client, cluster, (below) => below.status(), { retryMs: 3_000 });
  } catch (error) {
    if (!(error instanceof CodedError) || error.code === 'not_found') throw error;
  }
}
