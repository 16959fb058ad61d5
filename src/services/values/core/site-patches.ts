/** The column of a site table that holds the conversions of a per-site project (ADR 0072). */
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
