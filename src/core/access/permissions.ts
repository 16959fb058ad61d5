/** The permissions that make up roles, and the built-in roles (docs/how-to/access.md). */

import { isKindPermission, type KindPermission } from './kind-permissions.ts';

/** The permissions that a binding can limit to specific namespaces. */
export const NAMESPACE_PERMISSIONS = [
  'services.read',
  'services.write',
  'tasks.read',
  'tasks.write',
  'objects.read',
  'objects.write',
  'configs.read',
  'configs.write',
  'secrets.read',
  'secrets.write',
  'topologies.read',
  'topologies.write',
  'logs.read',
  'instances.exec',
  'host.mounts',
  'host.network',
  'host.capabilities',
  'host.devices',
  'host.user',
  'host.unisolated',
  'host.actions',
  'host.privileged',
  'host.kernel',
] as const;

/** The permissions that apply to the whole orchestrator rather than to a namespace. */
export const SYSTEM_PERMISSIONS = [
  'nodes.read',
  'nodes.write',
  'nodes.shell',
  'system.read',
  'system.write',
  'system.logs',
  'namespaces.write',
  'users.read',
  'users.write',
  'audit.read',
] as const;

export const PERMISSIONS = [...NAMESPACE_PERMISSIONS, ...SYSTEM_PERMISSIONS] as const;
export type Permission = (typeof PERMISSIONS)[number] | KindPermission;

/**
 * The built-in permission that includes this one for every custom kind. New built-in permissions
 * would be missing from the rights in old log entries, and from the bindings of an older parent.
 */
export function findBroaderPermission(permission: Permission): Permission | undefined {
  if (!isKindPermission(permission)) return undefined;
  if (permission.endsWith('.status')) return 'system.write';
  return permission.endsWith('.read') ? 'configs.read' : 'configs.write';
}

/** Drops what only a newer version knows, and repetitions. */
export function knownPermissions(names: readonly string[]): Permission[] {
  const builtIn = PERMISSIONS.filter((permission) => names.includes(permission));
  return [...builtIn, ...new Set(names.filter(isKindPermission))];
}

const VIEWER = [
  'services.read',
  'tasks.read',
  'objects.read',
  'configs.read',
  'topologies.read',
  'logs.read',
  'nodes.read',
] as const;

const DEVELOPER = [
  ...VIEWER,
  'services.write',
  'tasks.write',
  'objects.write',
  'configs.write',
  'secrets.read',
  'secrets.write',
  'instances.exec',
] as const;

export const BUILT_IN_ROLES = {
  admin: PERMISSIONS,
  provider: ['nodes.read', 'nodes.write', 'system.read'],
  operator: [...DEVELOPER, 'topologies.write'],
  developer: DEVELOPER,
  viewer: VIEWER,
} as const satisfies Record<string, readonly Permission[]>;

/** The rights of tokens that belong to no user. */
export const TOKEN_PERMISSIONS = {
  admin: PERMISSIONS,
  viewer: [...VIEWER, 'secrets.read', 'system.read'],
} as const satisfies Record<string, readonly Permission[]>;
