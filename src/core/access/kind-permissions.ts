/** The permissions for the resources of one custom kind. */

export const KIND_PERMISSION_PATTERN = /^[A-Z][A-Za-z0-9]{1,39}\.(?:read|write|status)$/;
export type KindPermission = `${Capitalize<string>}.${'read' | 'write' | 'status'}`;

export function isKindPermission(text: string): text is KindPermission {
  return KIND_PERMISSION_PATTERN.test(text);
}

export function permissionsOfKind(kind: string) {
  const name = kind as Capitalize<string>; // it matches KIND_NAME_PATTERN
  return { read: `${name}.read`, write: `${name}.write`, status: `${name}.status` } as const;
}

export function kindOfPermission(permission: KindPermission): string {
  return permission.slice(0, permission.indexOf('.'));
}
