/**
 * The stored form of the values, labels and secrets that one spec needs at each site (ADR 0019).
 * Only the orchestrator writes this form.
 */
import * as z from 'zod/mini';
import { type SecretUse, secretUseSchema } from './secrets.ts';
import type { InstanceFile, ServiceSpec } from './service.ts';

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

/** A value, a label, a sealed secret, or a `SitePatch` as JSON. */
export type SiteItem = string | SecretItem;

/** One item for each input of a table, or null where the site has none. */
export type SiteRow = readonly (SiteItem | null)[];

/** The arrays are flat, because a root keeps a table for each version of each service. */
export const siteTableSchema = z.strictObject({
  /** The columns, such as `values.VAT`, `labels.country`, `secrets.payment` and `patch`. */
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

/** The column of a per-site project. An empty cell means that the site awaits its conversion. */
export const PATCH_INPUT = 'patch';

/** How a site's conversion of a project differs from the service's own spec (ADR 0023). */
export interface SitePatch {
  /** Why the site cannot run the project, such as `cannot run compose.yaml:4: …`. */
  readonly problem?: string;
  /** The site lacks the labels that the project selects. */
  readonly isExcluded?: true;
  /** Replaces whole fields. Here and in `env` and `files`, null removes an entry. */
  readonly fields?: Readonly<Record<string, unknown>>;
  readonly env?: Readonly<Record<string, string | null>>;
  /** By path. */
  readonly files?: Readonly<Record<string, InstanceFile | null>>;
  /** By the index of the secret's use. */
  readonly templates?: Readonly<Record<number, SecretUse['templates']>>;
}

/** Each distinct patch as JSON, with the paths of its sites. */
export const sitePatchesSchema = z.array(
  z.strictObject({ patch: z.string(), paths: z.array(z.string()) }),
);
export type SitePatches = z.output<typeof sitePatchesSchema>;

/** The cast is safe, because only an orchestrator writes patches. */
export function readPatch(text: string): SitePatch {
  return JSON.parse(text) as SitePatch;
}

/** Applies a patch, except for its `templates`, which belong to the uses of a table. */
export function withPatch<Spec extends ServiceSpec>(spec: Spec, patch: SitePatch): Spec {
  const files = Object.fromEntries(spec.files.map((file) => [file.path, file]));
  return {
    ...mergeEntries(spec, patch.fields),
    env: mergeEntries(spec.env, patch.env),
    files: patch.files ? Object.values(mergeEntries(files, patch.files)) : spec.files,
  };
}

/** The cast is safe, because a patch is the difference between two valid specs. */
function mergeEntries<Entries extends object>(base: Entries, changes: object | undefined): Entries {
  if (!changes) return base;
  const entries = Object.entries({ ...base, ...changes });
  return Object.fromEntries(entries.filter(([, value]) => value !== null)) as Entries;
}

/**
 * The spec itself, and one spec for each set of `fields` that its patches give to some site. These
 * keep the `env` and `files` of the spec, in which most sites differ, and on which neither host
 * access nor the choice of an image or an engine depends. None of them has patches or a table,
 * because expanding each of them again would take quadratic time.
 */
export function patchedSpecsOf(spec: ServiceSpec): ServiceSpec[] {
  if (!spec.sitePatches && !spec.siteTable) return [spec];
  const { sitePatches, siteTable, ...base } = spec;
  const texts = new Set(sitePatches?.map(({ patch }) => patch));
  const { cells = [], inputs = [], items = [] } = siteTable ?? {};
  const column = inputs.indexOf(PATCH_INPUT);
  for (let at = column; column >= 0 && at < cells.length; at += inputs.length) {
    const item = items[cells[at] ?? -1];
    if (typeof item === 'string') texts.add(item);
  }
  const distinct = new Map<string, object>();
  for (const text of texts) {
    const { fields } = readPatch(text);
    if (fields) distinct.set(JSON.stringify(fields), fields);
  }
  return [base, ...[...distinct.values()].map((fields) => mergeEntries(base, fields))];
}
