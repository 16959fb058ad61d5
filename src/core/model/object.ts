/** Objects: named, mutable values whose contents are stored as blobs (ADR 0034). */
import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../base/duration.ts';
import { boundedString } from '../base/length-checks.ts';
import { limits } from '../base/limits/limits.ts';
import { NAMESPACE_SOURCE, namespaceOfKey, shortKey } from '../base/namespaces.ts';
import { sharedWithSchema } from './names.ts';
import { blobBytesSchema, hashSchema } from './spec/artifact.ts';
import { quantity } from './spec/fields.ts';

/**
 * Matches the optional namespace prefix of an object key, such as `shop:` (see `namespaceOfKey`).
 */
const PREFIX = `(?:${NAMESPACE_SOURCE}(?:\\.[1-9]\\d?)?:)?`;
const PART = /(?!\.{1,2}(?:\/|$))[\w.-]+/.source;
/** Names separated by slashes, such as `models/2026/weights.bin` or `shop:prices`. */
const KEY_PATTERN = new RegExp(`^${PREFIX}${PART}(?:/${PART})*$`);
const KEY_HINT = 'expected letters, digits, ".", "_" and "-", with "/" between names';
export const objectKeySchema = boundedString(limits.objectKeyLength).check(
  z.regex(KEY_PATTERN, KEY_HINT),
);

const PLACE = /\$\{(site|cluster|node)\.name\}/g;
/** A key in which `${node.name}` and `${site.name}` stand for the node that has run a task. */
export const placeKeySchema = boundedString(limits.objectKeyLength).check(
  z.refine(
    (text) => KEY_PATTERN.test(text.replace(PLACE, 'x')),
    `${KEY_HINT}; \${node.name} and \${site.name} are also allowed`,
  ),
);

/**
 * Expands `${node.name}` and `${site.name}` in an object key. `node` is the node's path below
 * the orchestrator named `root`, such as `garching/n2`.
 */
export function keyAt(key: string, root: string, node: string): string {
  const [name = '', cluster = root] = node.split('/').reverse();
  return key.replace(PLACE, (_, scope: string) => (scope === 'node' ? name : cluster));
}

export function usesSiteName(key: string): boolean {
  return [...key.matchAll(PLACE)].some(([, scope]) => scope !== 'node');
}

/** A key in which each `*` stands for any characters, within one namespace. */
export const keyPatternSchema = boundedString(limits.objectKeyLength).check(
  z.minLength(1),
  z.regex(new RegExp(`^${PREFIX}[\\w./*-]+$`), KEY_HINT),
);

/** What an instance or a task may do with objects, over its socket. */
export const objectUseSchema = z.strictObject({
  keys: keyPatternSchema,
  /** Whether the objects may also be set and deleted. */
  write: z._default(z.boolean(), false),
});
export type ObjectUse = z.output<typeof objectUseSchema>;

export function isAllowed(uses: readonly ObjectUse[], key: string, write: boolean): boolean {
  return uses.some((use) => (use.write || !write) && matchesPattern(use.keys, key));
}

/** An object's time to live. */
export const ttlSchema = quantity(
  parseDurationMs,
  DURATION_PATTERN,
  'a duration from 1s to 3650d, such as 90s, 12h or 30d',
  1_000,
  3_650 * 86_400_000,
);

export const objectValueSchema = z.strictObject({
  key: objectKeySchema,
  sha256: hashSchema,
  bytes: blobBytesSchema,
  /** Sets the object only if this is its current version, or, with 0, only if it does not exist. */
  ifVersion: z.optional(z.int().check(z.minimum(0))),
  /** The other namespaces that may read the object. If omitted, the current list is kept. */
  sharedWith: z.optional(sharedWithSchema),
  /**
   * The object is deleted this long after the write. If omitted, it does not expire, except that a
   * write with `sharedWith` and the same contents keeps the current expiry.
   */
  ttl: z.optional(ttlSchema),
});
export type ObjectValue = z.output<typeof objectValueSchema>;

export const objectViewSchema = z.strictObject({
  key: z.string(),
  sha256: hashSchema,
  bytes: z.int(),
  /** The object's version, taken from a counter that increases with every change to any object. */
  version: z.int(),
  updatedAtMs: z.number(),
  /** The other namespaces that may read the object. */
  sharedWith: z.optional(z.array(z.string())),
  /** For an object of the parent: when it was read from the parent. */
  readAtMs: z.optional(z.number()),
  /** The time to live, counted from `updatedAtMs`. */
  ttlMs: z.optional(z.number()),
  /** In a response: the time that is left. Unlike a date, it holds for a reader with any clock. */
  expiresInMs: z.optional(z.number()),
});
export type ObjectView = z.output<typeof objectViewSchema>;

/** The pattern that matches the objects of all namespaces. Valid only for listing. */
export const ALL_OBJECTS = '*:*';

/** Whether a key matches a pattern. */
export function matchesPattern(pattern: string, key: string): boolean {
  if (pattern === ALL_OBJECTS) return true;
  return (
    namespaceOfKey(pattern) === namespaceOfKey(key) && matchesText(shortKey(pattern), shortKey(key))
  );
}

function matchesText(pattern: string, key: string): boolean {
  const [start = '', ...parts] = pattern.split('*');
  const end = parts.pop();
  if (end === undefined) return key === pattern;
  if (!key.startsWith(start) || !key.endsWith(end)) return false;
  let at = start.length;
  for (const part of parts) {
    const found = key.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return at + end.length <= key.length;
}
