/**
 * The full name of a resource is `NAME.NAMESPACE`, such as `db.shop`, or just `NAME` in the
 * namespace `default`. The log, the API and the uplink use full names (ADR 0017).
 *
 * Dots mean something else in ids and object keys, so those put the namespace first instead: the
 * instance `shop_db-3`, the run `shop_backup-7`, the object `shop:models/a.bin`.
 */
import { NAME_PATTERN } from './ids.ts';

export const DEFAULT_NAMESPACE = 'default';

/**
 * The name of a namespace, for use in regular expressions. A name begins with a letter, because the
 * number in the volume `db.1/data` is a level, and is short, because it becomes part of ids.
 */
export const NAMESPACE_SOURCE = '[a-z](?:[a-z0-9-]{0,30}[a-z0-9])?';
export const NAMESPACE_PATTERN = new RegExp(`^${NAMESPACE_SOURCE}$`);
export const NAMESPACE_HINT =
  'lower-case letters, digits and "-", at most 32 characters, starting with a letter';

export const FULL_NAME_SOURCE = `${NAME_PATTERN.source.slice(1, -1)}(?:\\.${NAMESPACE_SOURCE})?`;
export const FULL_NAME_PATTERN = new RegExp(`^${FULL_NAME_SOURCE}$`);

/** Resolves `name` as written by a user in `namespace`. The name may refer to another namespace. */
export function fullName(name: string, namespace: string): string {
  const [short = '', ...rest] = name.split('.');
  // A name with several dots is left unchanged, so that it is refused later.
  const named = rest.length === 0 ? namespace : rest.join('.');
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

/** The full name without its namespace. */
export function shortName(full: string): string {
  return full.split('.', 1)[0] ?? '';
}

/**
 * Returns the prefix of the instance ids of a service, or of the run ids of a task: `shop_db` for
 * `db.shop`.
 */
export function idPrefixOf(full: string): string {
  return fullId(shortName(full), namespaceOf(full));
}

/** Resolves the id of an instance or a run, as written by a user in `namespace`. */
export function fullId(id: string, namespace: string): string {
  return withPrefix(id, '_', namespace);
}

export function shortId(id: string): string {
  return splitPrefix(id, '_').rest;
}

/** Writes the ids in `text` without their namespace, if it is the reader's. */
export function shownIds(text: string, namespace = DEFAULT_NAMESPACE): string {
  if (namespace === DEFAULT_NAMESPACE) return text;
  return text.replace(/(?<![\w-])([a-z0-9-]+)_([a-z0-9-]+-\d[\w.-]*\/?)/g, (id, own, rest) =>
    // An id before a slash is a folder.
    own === namespace && !id.endsWith('/') ? rest : id,
  );
}

export function namespaceOfId(id: string): string {
  return splitPrefix(id, '_').prefix ?? DEFAULT_NAMESPACE;
}

/** Resolves an object key or a key pattern, as written by a user in `namespace`. */
export function fullKey(key: string, namespace: string): string {
  return withPrefix(key, ':', namespace);
}

/**
 * Returns the namespace of an object key. In a cluster, the parent's namespace `shop` is written
 * `shop.1`.
 */
export function namespaceOfKey(key: string): string {
  return splitPrefix(key, ':').prefix ?? DEFAULT_NAMESPACE;
}

/** The key without its namespace. */
export function shortKey(key: string): string {
  return splitPrefix(key, ':').rest;
}

/** The inverse of `fullKey`. */
export function relativeKey(full: string, namespace: string): string {
  const { prefix = DEFAULT_NAMESPACE, rest } = splitPrefix(full, ':');
  return prefix === namespace ? rest : `${prefix}:${rest}`;
}

function withPrefix(text: string, separator: string, namespace: string): string {
  const { prefix = namespace, rest } = splitPrefix(text, separator);
  return prefix === DEFAULT_NAMESPACE ? rest : `${prefix}${separator}${rest}`;
}

function splitPrefix(text: string, separator: string): { prefix?: string; rest: string } {
  const at = text.indexOf(separator);
  return at < 0 ? { rest: text } : { prefix: text.slice(0, at), rest: text.slice(at + 1) };
}

/** The environment variables that tell a program which service or task it belongs to. */
export function serviceVariables(service: string): Record<string, string> {
  const namespace = namespaceOf(service);
  if (namespace === DEFAULT_NAMESPACE) return { TENDRIL_SERVICE: service };
  return { TENDRIL_SERVICE: shortName(service), TENDRIL_NAMESPACE: namespace };
}
