/**
 * A cluster runs each service from above under a key that no user can declare, because the cluster
 * may have a service of its own with the same name. The key is only an identifier: records and
 * views have `owner`.
 */
import { splitLevel } from './ids.ts';
import { FULL_NAME_SOURCE, namespaceOf } from './namespaces.ts';

const PREFIX = 'parent:';

/**
 * Returns the key of a service that was declared `level` levels above: `parent:web` for the
 * parent's `web`, and `parent:web.2` for the grandparent's.
 */
export function parentKey(service: string, level = 1): string {
  return level === 1 ? `${PREFIX}${service}` : `${PREFIX}${service}.${level}`;
}

/** The inverse of `parentKey`. The key of a service that was declared here has level 0. */
export function splitServiceKey(key: string): { readonly name: string; readonly level: number } {
  if (!key.startsWith(PREFIX)) return { name: key, level: 0 };
  const { level, name } = splitLevel(key.slice(PREFIX.length));
  return { name, level: Math.max(level, 1) };
}

/** Unlike `namespaceOf`, this does not mistake the level of a parent key for a namespace. */
export function namespaceOfService(key: string): string {
  return namespaceOf(splitServiceKey(key).name);
}

/** The regular expression source for a parent key, for embedding in larger patterns. */
export const PARENT_KEY_SOURCE = `${PREFIX}${FULL_NAME_SOURCE}(?:\\.\\d{1,2})?`;
