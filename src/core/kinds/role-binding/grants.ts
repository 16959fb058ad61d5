/** How role bindings change when one user gains or loses a role, for the CLI and the dashboard. */
import { isEqual } from '../../base/equal.ts';
import { trimHyphens } from '../../base/ids.ts';
import type { RoleBindingSpec, RoleBindingView } from './schema.ts';

export type RoleInScope = Pick<RoleBindingSpec, 'clusters' | 'namespaces' | 'role'>;
export type BindingDeclaration = Pick<RoleBindingView, 'labels' | 'name' | 'spec'>;

/** The maximum length of a generated binding name, which leaves room for a numeric suffix. */
const NAME_LENGTH = 56;

/** Returns a new binding, or null if the user already has this role in this scope. */
export function bindingForGrant(
  bindings: readonly BindingDeclaration[],
  user: string,
  wanted: RoleInScope,
): BindingDeclaration | null {
  if (bindings.some(({ spec }) => spec.users.includes(user) && isSameRole(spec, wanted)))
    return null;
  const base = trimHyphens(`${user}-${wanted.role}`.slice(0, NAME_LENGTH));
  const taken = new Set(bindings.map(({ name }) => name));
  let name = base;
  for (let number = 2; taken.has(name); number++) name = `${base}-${number}`;
  return { name, labels: {}, spec: { ...wanted, users: [user], groups: [] } };
}

/** Returns null if the binding would be left without users and groups, and must be deleted. */
export function bindingWithout(
  { labels, name, spec }: BindingDeclaration,
  user: string,
): BindingDeclaration | null {
  const users = spec.users.filter((one) => one !== user);
  return users.length + spec.groups.length > 0 ? { name, labels, spec: { ...spec, users } } : null;
}

export function isSameRole(a: RoleInScope, b: RoleInScope): boolean {
  const scopeOf = ({ clusters, namespaces }: RoleInScope) => [
    namespaces.toSorted(),
    clusters.toSorted(),
  ];
  return a.role === b.role && isEqual(scopeOf(a), scopeOf(b));
}
