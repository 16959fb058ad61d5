/**
 * Users and role bindings in the form in which they go down to clusters (ADR 0041). A binding
 * contains the permissions of its role, so a role of the same name in a cluster cannot change it.
 */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../base/length-checks.ts';
import { limits } from '../base/limits/limits.ts';

const text = boundedString(limits.bindingNameLength);
const names = z.array(text).check(maxItems(limits.bindingNames));
/** How many levels above the holder of the entry it was declared. */
const level = z.int().check(z.minimum(0));

const userEntrySchema = z.strictObject({
  type: z.literal('user'),
  level,
  name: text,
  tokens: z.array(
    z.strictObject({
      id: text,
      /** Verifies its site tokens. Clusters never get the hash of its secret (ADR 0053). */
      siteKey: z.optional(text),
      createdAtMs: z.number(),
      expiresAtMs: z.nullable(z.number()),
    }),
  ),
});
export type UserEntry = z.output<typeof userEntrySchema>;

const bindingEntrySchema = z.strictObject({
  type: z.literal('binding'),
  level,
  name: text,
  role: text,
  /** A newer parent may know more permissions. */
  permissions: names,
  users: names,
  groups: names,
  /** Empty: all. */
  namespaces: names,
  /** Paths from the holder of the entry. Empty: the binding holds there. */
  clusters: names,
});
export type BindingEntry = z.output<typeof bindingEntrySchema>;

const accessEntrySchema = z.discriminatedUnion('type', [userEntrySchema, bindingEntrySchema]);
export type AccessEntry = z.output<typeof accessEntrySchema>;

export const accessOrdersSchema = z.strictObject({
  /** Whether all entries that the cluster has are removed first. */
  all: z.boolean(),
  set: z.array(accessEntrySchema),
  /** See `idOfEntry`. */
  unset: z.array(text),
});
export type AccessOrders = z.output<typeof accessOrdersSchema>;

export function idOfEntry({ level, name, type }: AccessEntry): string {
  return `${type}/${level}/${name}`;
}
