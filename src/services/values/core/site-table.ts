/** Builds the table of a spec, and looks up the row of a site. */
import { isEqual } from '../../../core/base/equal.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { SiteItem, SiteRow, SiteTable } from '../../../core/model/spec/site-table-schema.ts';

type TableHead = Pick<SiteTable, 'inputs' | 'uses' | 'configVariables'>;

/** `rows` must contain the empty path. Equal rows in any order produce equal tables. */
export function createTable(head: TableHead, rows: ReadonlyMap<string, SiteRow>): SiteTable {
  const { configVariables, inputs, uses } = head;
  const paths = [...rows.keys()].sort();
  const items: SiteItem[] = [];
  const cells: number[] = [];
  const values = new Map<string, number>();
  const secrets = new Map<string, number>();
  const indexOf = (item: SiteItem): number => {
    const known = typeof item === 'string' ? values : secrets;
    const key = typeof item === 'string' ? item : item.digest;
    const index = known.get(key) ?? items.push(item) - 1;
    known.set(key, index);
    return index;
  };
  for (const path of paths)
    for (const item of rows.get(path) ?? []) cells.push(item === null ? -1 : indexOf(item));
  return { inputs, uses, configVariables, paths, cells, items };
}

/** Reuses the table of the previous version if it is the same, to save the memory of the root. */
export function withSharedTable(spec: ServiceSpec, { siteTable }: ServiceSpec): ServiceSpec {
  return siteTable && isEqual(siteTable, spec.siteTable) ? { ...spec, siteTable } : spec;
}

export function rowAt({ cells, inputs, items }: SiteTable, index: number): SiteRow {
  return inputs.map((_, column) => items[cells[index * inputs.length + column] ?? -1] ?? null);
}

export function rowsOf(table: SiteTable): Map<string, SiteRow> {
  return new Map(table.paths.map((path, index) => [path, rowAt(table, index)]));
}

/** Returns `south` for `south/ulm`, and the empty path for `south`. */
export function parentPath(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

/** The index of the site's row. An undeclared site counts as part of the nearest site above it. */
export function indexOfSite(table: SiteTable, path: string): number {
  const index = findFirstFrom(table.paths, path);
  if (path === '' || table.paths[index] === path) return index;
  // The preceding path begins with that of any row above, so the deeper levels need no search.
  const { length } = table.paths[index - 1] ?? '';
  return indexOfSite(table, parentPath(path.slice(0, length + 1)));
}

export function rowOfSite(table: SiteTable, path: string): SiteRow {
  return rowAt(table, indexOfSite(table, path));
}

/** The rows that belong to a child, by their paths relative to it. */
export function rowsBelow(table: SiteTable, child: string): Map<string, SiteRow> {
  const rows = new Map([['', rowOfSite(table, child)]]);
  const prefix = `${child}/`;
  for (let at = findFirstFrom(table.paths, prefix); table.paths[at]?.startsWith(prefix); at += 1)
    rows.set(table.paths[at]?.slice(prefix.length) ?? '', rowAt(table, at));
  return rows;
}

function findFirstFrom(sorted: readonly string[], path: string): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((sorted[middle] ?? '') < path) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function isSameItem(a: SiteItem | null = null, b: SiteItem | null = null): boolean {
  if (a === null || b === null || typeof a === 'string' || typeof b === 'string') return a === b;
  return a.digest === b.digest;
}

export function isSameRow(a: SiteRow, b: SiteRow | undefined): boolean {
  return b !== undefined && a.every((item, column) => isSameItem(item, b[column]));
}

/** Formats `values.VAT` as `the value VAT`, and likewise labels and secrets. */
export function describeInput(input: string): string {
  return `the ${input.replace('s.', ' ')}`;
}
