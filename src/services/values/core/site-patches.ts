/** The column of a site table that holds the conversions of a per-site project (ADR 0023). */
import { isEqual } from '../../../core/base/equal.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import {
  PATCH_INPUT,
  type SitePatch,
  type SitePatches,
  type SiteRow,
  type SiteTable,
} from '../../../core/model/spec/site-table-schema.ts';

export const EXCLUDED_PATCH = JSON.stringify({ isExcluded: true } satisfies SitePatch);

/** The patch in a row as JSON. Undefined if the table has no such column, or the cell is empty. */
export function patchIn({ inputs }: SiteTable, row: SiteRow): string | undefined {
  const item = row[inputs.indexOf(PATCH_INPUT)];
  return typeof item === 'string' ? item : undefined;
}

export function withPatchIn({ inputs }: SiteTable, row: SiteRow, patch?: string): SiteRow {
  return row.map((item, column) => (inputs[column] === PATCH_INPUT ? (patch ?? null) : item));
}

export function patchesByPath(patches: SitePatches = []): Map<string, string> {
  return new Map(
    patches.flatMap(({ patch, paths }) => paths.map((path) => [path, patch] as const)),
  );
}

/** The inverse of `patchesByPath`. Equal maps in any order produce equal lists. */
export function listPatches(byPath: ReadonlyMap<string, string>): SitePatches {
  const groups = new Map<string, string[]>();
  for (const [path, patch] of [...byPath].sort(([a], [b]) => (a < b ? -1 : 1)))
    if (!groups.get(patch)?.push(path)) groups.set(patch, [path]);
  return [...groups].map(([patch, paths]) => ({ patch, paths }));
}

export function withoutPatches<Spec extends ServiceSpec>(spec: Spec): Spec {
  if (!spec.sitePatches) return spec;
  const { sitePatches: _, ...rest } = spec;
  return rest as Spec; // the field is optional
}

/** The fields that a patch does not replace as a whole, or not at all. */
const OTHER_FIELDS = new Set(['confined', 'env', 'files', 'secrets', 'sitePatches', 'siteTable']);

/** The patch that turns `base` into `site`, as JSON. Both must use the same secrets. */
export function createPatch(base: ServiceSpec, site: ServiceSpec): string {
  const filesOf = ({ files }: ServiceSpec) =>
    Object.fromEntries(files.map((one) => [one.path, one]));
  const templatesOf = ({ secrets, siteTable }: ServiceSpec) =>
    Object.fromEntries((siteTable?.uses ?? secrets).map(({ templates }, at) => [at, templates]));
  return JSON.stringify({
    fields: findChanges(base, site, OTHER_FIELDS),
    env: findChanges(base.env, site.env),
    files: findChanges(filesOf(base), filesOf(site)),
    templates: findChanges(templatesOf(base), templatesOf(site)),
  });
}

/** The entries of `after` that differ, with null for a removed one. Undefined if there are none. */
function findChanges(
  before: object,
  after: object,
  skipped?: ReadonlySet<string>,
): object | undefined {
  const read = (from: object, key: string): unknown =>
    Object.hasOwn(from, key) ? Reflect.get(from, key) : undefined;
  const added = Object.keys(after).filter((key) => !Object.hasOwn(before, key));
  const changed = [...Object.keys(before), ...added].filter(
    (key) => !skipped?.has(key) && !isEqual(read(before, key), read(after, key)),
  );
  if (changed.length === 0) return undefined;
  return Object.fromEntries(changed.sort().map((key) => [key, read(after, key) ?? null]));
}
