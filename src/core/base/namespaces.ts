/**
 * The full name of a resource is `NAME.NAMESPACE`, such as `db.shop`. In the namespace `default` it
 * is only `NAME`, as in releases without namespaces. The log, the API and the uplink use full names
 * (ADR 0041).
 */
export const DEFAULT_NAMESPACE = 'default';

/** `name`: as a user in `namespace` writes it. It may name another namespace. */
export function fullName(name: string, namespace: string): string {
  const [short = '', named = namespace] = name.split('.');
  return named === DEFAULT_NAMESPACE ? short : `${short}.${named}`;
}

export function namespaceOf(full: string): string {
  return full.split('.')[1] ?? DEFAULT_NAMESPACE;
}

/** The name as a user in `namespace` writes it: the inverse of `fullName`. */
export function relativeName(full: string, namespace: string): string {
  const [short = '', own = DEFAULT_NAMESPACE] = full.split('.');
  return own === namespace ? short : `${short}.${own}`;
}
