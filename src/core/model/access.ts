/**
 * Users and role bindings in the form in which they are sent down to clusters (ADR 0017). A binding
 * contains the permissions of its role, so a role of the same name in a cluster cannot change it.
 */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../base/length-checks.ts';
import { limits } from '../base/limits/limits.ts';
import { hostAllowanceSchema, namespaceRequirementsSchema } from './host-allowance.ts';

const text = boundedString(limits.bindingNameLength);
const names = z.array(text).check(maxItems(limits.bindingNames));
/** How many levels above the orchestrator that holds the entry it was declared. */
const level = z.int().check(z.minimum(0));

const userEntrySchema = z.strictObject({
  type: z.literal('user'),
  level,
  name: text,
  tokens: z.array(
    z.strictObject({
      id: text,
      /**
       * The key that verifies the token's site tokens. Clusters never receive the hash of the
       * token's secret (ADR 0016).
       */
      siteKey: z.optional(text),
      createdAtMs: z.number(),
      expiresAtMs: z.nullable(z.number()),
      /** See `TokenRecord.isExpired`. */
      isExpired: z.optional(z.literal(true)),
    }),
  ),
});
export type UserEntry = z.output<typeof userEntrySchema>;

const bindingEntrySchema = z.strictObject({
  type: z.literal('binding'),
  level,
  name: text,
  role: text,
  /**
   * Permissions are plain strings here, because a newer parent may have some that this version does
   * not know.
   */
  permissions: names,
  users: names,
  groups: names,
  /** An empty list means all namespaces. */
  namespaces: names,
  /**
   * Cluster paths relative to the holder of the entry. If empty, the binding applies at the holder.
   */
  clusters: names,
});
export type BindingEntry = z.output<typeof bindingEntrySchema>;

/** The host access that a namespace allows its users. `name` is the name of the namespace. */
const allowanceEntrySchema = z.strictObject({
  type: z.literal('allowance'),
  level,
  name: text,
  allow: hostAllowanceSchema,
  require: z.optional(namespaceRequirementsSchema),
});
export type AllowanceEntry = z.output<typeof allowanceEntrySchema>;

/** See `FormerIssuer`. `name` is a result of `keyOfFormer`. Needs protocol version 2. */
const formerEntrySchema = z.strictObject({
  type: z.literal('former'),
  level,
  name: text,
  heir: z.optional(text),
});
export type FormerEntry = z.output<typeof formerEntrySchema>;

const accessEntrySchema = z.discriminatedUnion('type', [
  userEntrySchema,
  bindingEntrySchema,
  allowanceEntrySchema,
  formerEntrySchema,
]);
export type AccessEntry = z.output<typeof accessEntrySchema>;

export const accessOrdersSchema = z.strictObject({
  /** Whether the cluster removes all of its existing entries before it applies these. */
  all: z.boolean(),
  set: z.array(accessEntrySchema),
  /** The ids of the entries to remove (see `idOfEntry`). */
  unset: z.array(text),
});
export type AccessOrders = z.output<typeof accessOrdersSchema>;

export function idOfEntry({ level, name, type }: AccessEntry): string {
  return `${type}/${level}/${name}`;
}
