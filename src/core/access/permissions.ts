/** The permissions that make up roles, and the built-in roles (docs/how-to/access.md). */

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
export type Permission = (typeof PERMISSIONS)[number];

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
