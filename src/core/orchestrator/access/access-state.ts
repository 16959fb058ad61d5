/** Reads users, roles and role bindings from the replicated state. */
import type { AccessIndex } from '../../access/access-index.ts';
import { BUILT_IN_ROLES, type Permission } from '../../access/permissions.ts';
import type { NamespaceSpec } from '../../kinds/namespace/schema.ts';
import type { RoleSpec } from '../../kinds/role/schema.ts';
import type { RoleBindingSpec } from '../../kinds/role-binding/schema.ts';
import type { AccessEntry, BindingEntry, UserEntry } from '../../model/access.ts';
import type { ResourceRecord } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';

type BindingRecord = ResourceRecord & { readonly spec: RoleBindingSpec };

const BUILT_IN = new Map<string, readonly Permission[]>(Object.entries(BUILT_IN_ROLES));

export function accessIndexOf(state: OrchestratorState): AccessIndex {
  return state.access.index(() => ownEntriesOf(state));
}

export function bindingsIn(state: OrchestratorState): BindingRecord[] {
  // The cast is safe: the specs were parsed when they were applied.
  return state.resourcesOf('RoleBinding') as BindingRecord[];
}

/** Returns the permissions of a role, or null if there is no such role. */
export function permissionsOfRole(
  state: OrchestratorState,
  role: string,
): readonly Permission[] | null {
  const declared = state.resource('Role', role)?.spec as RoleSpec | undefined;
  return BUILT_IN.get(role) ?? declared?.permissions ?? null;
}

export function bindingEntryOf(
  state: OrchestratorState,
  name: string,
  { clusters, groups, namespaces, role, users }: RoleBindingSpec,
): BindingEntry {
  const permissions = [...(permissionsOfRole(state, role) ?? [])];
  return {
    type: 'binding',
    level: 0,
    name,
    role,
    permissions,
    users,
    groups,
    namespaces,
    clusters,
  };
}

/**
 * Builds the access entries for the users, role bindings and allowances declared here. Tokens
 * without a user are left out, so a cluster never accepts them.
 */
function ownEntriesOf(state: OrchestratorState): AccessEntry[] {
  const users = new Map<string | undefined, UserEntry>();
  for (const { name } of state.resourcesOf('User'))
    users.set(name, { type: 'user', level: 0, name, tokens: [] });
  for (const { createdAtMs, expiresAtMs, id, isExpired, siteKey, user } of state.tokens.values())
    users.get(user)?.tokens.push({
      id,
      ...(siteKey && { siteKey }),
      createdAtMs,
      expiresAtMs,
      ...(isExpired && { isExpired }),
    });
  const bindings = bindingsIn(state).map(({ name, spec }) => bindingEntryOf(state, name, spec));
  const allowances = state.resourcesOf('Namespace').flatMap(({ name, spec }) => {
    const { allow, require } = spec as NamespaceSpec; // it was parsed when it was applied
    const entry = { type: 'allowance', level: 0, name, allow: allow ?? {} } as const;
    if (require) return { ...entry, require };
    return allow ? entry : [];
  });
  const formers = (state.formerIssuers ?? []).flatMap(({ heir, kind, name }): AccessEntry[] =>
    kind === 'user' && users.has(name)
      ? []
      : [{ type: 'former', level: 0, name: keyOfFormer(state, kind, name), ...(heir && { heir }) }],
  );
  return [...users.values(), ...bindings, ...allowances, ...formers];
}

/** Hides the name of a user, because sites at which the user had no role get the key too. */
export function keyOfFormer({ hash }: OrchestratorState, kind: 'token' | 'user', name: string) {
  return kind === 'token' ? name : `user-${hash(name).slice(0, 16)}`;
}
