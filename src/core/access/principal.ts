/**
 * The sender of a request, and the one function that decides what the sender may do (ADR 0017).
 *
 *  - access/allow-only: A request is allowed only if one grant allows it. There are no deny rules.
 *  - access/no-upward-grant: A grant for namespaces does not cover resources that were declared
 *    above its binding, so a site's own `shop` gives no access to the `shop` of its parent.
 *  - access/no-system-permission: A grant for namespaces gives no system permission, except to see
 *    the machines.
 */
import type { BindingEntry } from '../model/access.ts';
import {
  findBroaderPermission,
  PERMISSIONS,
  type Permission,
  SYSTEM_PERMISSIONS,
  TOKEN_PERMISSIONS,
} from './permissions.ts';

/** The permissions that one binding grants at this orchestrator. */
export interface Grant {
  readonly permissions: readonly Permission[];
  /** The namespaces that the grant covers. Null means all namespaces and the system itself. */
  readonly namespaces: readonly string[] | null;
  /** How many levels above this orchestrator the binding was declared. */
  readonly level: number;
}

export interface Principal {
  /** The name that appears in events and the audit trail. */
  readonly name: string;
  readonly grants: readonly Grant[];
  /** The user's identity. Undefined for a token that belongs to no user. */
  readonly identity?: Identity;
  /** The role bindings of that identity, including those that apply only in clusters below. */
  readonly bindings?: readonly BindingEntry[];
  /**
   * The child clusters in or below which the user has a binding. The user may see them and send
   * requests through them.
   */
  readonly clusters?: readonly string[];
  /** The token that the request presented. Undefined if the parent forwarded the request. */
  readonly token?: { readonly id: string; readonly expiresAtMs: number | null };
}

/** What a log entry stores of a principal (access/checked-when-applied). */
export type SenderRights = Pick<Principal, 'grants' | 'identity' | 'name'>;

/** Undefined for an administrator, whose rights cover every state. */
export function limitedRightsOf(principal: Principal): SenderRights | undefined {
  const { grants, identity, name } = principal;
  if (PERMISSIONS.every((permission) => isAllowed(principal, permission))) return undefined;
  return { name, grants, ...(identity && { identity }) };
}

/** A user, as each level of the tree knows it. */
export interface Identity {
  readonly name: string;
  /** How many levels above this orchestrator the user was declared. */
  readonly level: number;
  /** Set if and only if the user comes from OpenID Connect. */
  readonly groups?: readonly string[] | undefined;
  /** See `OidcUser`. */
  readonly email?: string | undefined;
  readonly subject?: string | undefined;
}

/** The name of the principal's `User`, if this orchestrator has declared it. */
export function ownUserOf({ identity }: Principal): string | undefined {
  return identity?.level === 0 && identity.groups === undefined ? identity.name : undefined;
}

/** Where a resource was declared: its namespace and level. */
export interface Scope {
  readonly namespace: string;
  /** How many levels above this orchestrator the resource was declared. */
  readonly level: number;
}

/** The principal of a client without a token, and of a machine with a certificate. */
export const ANONYMOUS: Principal = { name: '', grants: [] };

/** The holder of a token that belongs to no user. */
export function principalOfRole(name: string, role: keyof typeof TOKEN_PERMISSIONS): Principal {
  return { name, grants: [{ permissions: TOKEN_PERMISSIONS[role], namespaces: null, level: 0 }] };
}

const OF_SYSTEM: ReadonlySet<Permission> = new Set(SYSTEM_PERMISSIONS);

/** Whether the principal has the permission in `scope` or, without a scope, in all namespaces. */
export function isAllowed(principal: Principal, permission: Permission, scope?: Scope): boolean {
  const broader = findBroaderPermission(permission);
  if (broader && isAllowed(principal, broader, scope)) return true;
  return principal.grants.some(({ level, namespaces, permissions }) => {
    if (!permissions.includes(permission)) return false;
    if (namespaces === null) return true;
    if (OF_SYSTEM.has(permission)) return permission === 'nodes.read';
    return scope !== undefined && scope.level <= level && namespaces.includes(scope.namespace);
  });
}

/** Whether the principal has the permission in at least one namespace. */
export function isAllowedSomewhere(principal: Principal, permission: Permission): boolean {
  return principal.grants.some(({ level, namespaces }) =>
    isAllowed(principal, permission, { namespace: namespaces?.[0] ?? '', level }),
  );
}

/** Whether `now` has every right that `before` had. */
export function hasAllRightsOf(now: Principal, before: Principal): boolean {
  const isKept = ({ level, namespaces, permissions }: Grant) =>
    (namespaces?.map((namespace) => ({ namespace, level })) ?? [undefined]).every((scope) =>
      permissions.every(
        (permission) => isAllowed(now, permission, scope) || !isAllowed(before, permission, scope),
      ),
    );
  const { clusters = [], grants } = before;
  return grants.every(isKept) && clusters.every((name) => now.clusters?.includes(name));
}
