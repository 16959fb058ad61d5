/**
 * The stored form of the values, labels and secrets that one spec needs at each site (ADR 0068).
 * Only the orchestrator writes this form.
 */
import * as z from 'zod/mini';
import { secretUseSchema } from './secrets.ts';

const secretItemSchema = z.strictObject({
  /** A keyed digest of the contents, which changes only when they do. */
  digest: z.string(),
  /** The names of the secret's values. */
  keys: z.array(z.string()),
  /** The sealed values, in the form of `UsedSecrets.texts`. */
  texts: z.array(z.string()),
  /** The Secret that these contents came from, such as `secret/payment-ulm`. */
  source: z.optional(z.string()),
});
export type SecretItem = z.output<typeof secretItemSchema>;

/** A value, a label or a sealed secret. */
export type SiteItem = string | SecretItem;

/** One item for each input of a table, or null where the site has none. */
export type SiteRow = readonly (SiteItem | null)[];

/** The arrays are flat, because a root keeps a table for each version of each service. */
export const siteTableSchema = z.strictObject({
  /** The columns, such as `values.VAT`, `labels.country` and `secrets.payment`. */
  inputs: z.array(z.string()),
  /** How the spec uses its secrets. A spec with a table has no `sealed`. */
  uses: z.array(secretUseSchema),
  /** The variables in `env` that come from configs, which a secret overrides. */
  configVariables: z.array(z.string()),
  /**
   * The rows: the sorted paths of declared sites, relative to this orchestrator. The first path is
   * empty, and stands for its own nodes and for undeclared sites.
   */
  paths: z.array(z.string()),
  /** Indexes into `items`, row by row. A missing item is -1. */
  cells: z.array(z.int()),
  items: z.array(z.union([z.string(), secretItemSchema])),
});
export type SiteTable = z.output<typeof siteTableSchema>;

/** Returns the table without ciphertexts, which differ even if the contents are the same. */
export function comparableTable(table: SiteTable | undefined): unknown {
  const items = table?.items.map((item) => (typeof item === 'string' ? item : [item.digest]));
  return table && { ...table, items };
}
