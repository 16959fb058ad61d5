/** Grants a role to one user, or revokes it, by changing role bindings. */

import { describeBinding } from '../core/access/describe-binding.ts';
import { isEqual } from '../core/base/equal.ts';
import { trimHyphens } from '../core/base/ids.ts';
import { roleBindingKind } from '../core/kinds/role-binding/kind.ts';
import type { RoleBindingSpec } from '../core/kinds/role-binding/schema.ts';
import { CodedError } from '../core/model/errors.ts';
import type { ApiClient } from './api/api-client.ts';
import { inCluster } from './api/in-cluster.ts';
import { UserClient } from './api/user-client.ts';
import { HintedError } from './hinted-error.ts';

export type RoleInScope = Pick<RoleBindingSpec, 'clusters' | 'namespaces' | 'role'>;

/** The maximum length of a generated binding name, which leaves room for a numeric suffix. */
const NAME_LENGTH = 56;

/** Grants a role to a user. Returns false if the user already has this role in this scope. */
export async function grantRole(
  client: ApiClient,
  user: string,
  wanted: RoleInScope,
): Promise<boolean> {
  const users = new UserClient(client.transport);
  const bindings = await users.bindings();
  if (bindings.some(({ spec }) => spec.users.includes(user) && isSame(spec, wanted))) return false;
  for (const path of wanted.clusters) await checkCluster(client, path);
  const base = trimHyphens(`${user}-${wanted.role}`.slice(0, NAME_LENGTH));
  const taken = new Set(bindings.map(({ name }) => name));
  let name = base;
  for (let number = 2; taken.has(name); number++) name = `${base}-${number}`;
  await users.putBinding({ name, labels: {}, spec: { ...wanted, users: [user], groups: [] } });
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
    hasScope ? isSame(spec, wanted) : spec.role === wanted.role,
  );
  if (found.length === 0) {
    const roles = own.map(({ spec }) => describeBinding(spec)).join('; ') || 'none';
    const what = `role ${hasScope ? describeBinding(wanted) : wanted.role} of user ${user}`;
    throw new HintedError('not_found', what, [], `The roles of ${user}: ${roles}.`);
  }
  for (const binding of found) {
    const spec = { ...binding.spec, users: binding.spec.users.filter((name) => name !== user) };
    if (spec.users.length + spec.groups.length > 0) await users.putBinding({ ...binding, spec });
    else await client.deleteResource(roleBindingKind, binding.name);
  }
  return found.map(({ spec }) => spec);
}

function isSame(a: RoleInScope, b: RoleInScope): boolean {
  const scopeOf = ({ clusters, namespaces }: RoleInScope) => [
    namespaces.toSorted(),
    clusters.toSorted(),
  ];
  return a.role === b.role && isEqual(scopeOf(a), scopeOf(b));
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
