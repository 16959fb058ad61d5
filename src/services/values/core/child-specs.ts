/**
 * Derives what each child is sent from a spec with a site table (ADR 0019). A site gets an ordinary
 * spec with its own values and secrets filled in, and a region gets the rows of its own sites.
 *
 * Invariants:
 *  - values/own-rows-only: A child is sent only its own row and the rows of the sites below it.
 *  - values/skip-if-missing: A site that lacks an input is assigned nothing of that version.
 */

import { limits } from '../../../core/base/limits/limits.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { jsonSizeOf } from '../../../core/model/messages/json-size.ts';
import { AWAITS_CONVERSION } from '../../../core/model/sites/conversion-wait.ts';
import { isForProgram, keysInTemplates, type SecretUse } from '../../../core/model/spec/secrets.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import {
  PATCH_INPUT,
  readPatch,
  type SecretItem,
  type SiteRow,
  type SiteTable,
  withPatch,
} from '../../../core/model/spec/site-table-schema.ts';
import { changeOf, type SpecChange } from '../../../core/model/spec/spec-change.ts';
import {
  escapeTemplates,
  growthBySiteValues,
  withSiteValues,
} from '../../../core/model/spec/templates.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { valueLimits } from './limits.ts';
import { createPatch, EXCLUDED_PATCH, patchIn, withPatchIn } from './site-patches.ts';
import {
  createTable,
  describeInput,
  indexOfSite,
  isSameRow,
  rowAt,
  rowOfSite,
  rowsBelow,
} from './site-table.ts';

/**
 * The first part of the paths that belong to a child. Empty for a node, or if there is no child.
 */
export function pathOfChild(state: OrchestratorState, child: string | null | undefined): string {
  return child && state.children.get(child)?.record.kind === 'cluster' ? child : '';
}

function rowsFor(table: SiteTable, path: string): Map<string, SiteRow> {
  return path === '' ? new Map([['', rowAt(table, 0)]]) : rowsBelow(table, path);
}

/**
 * Returns the spec for the child at `path`, which comes from `pathOfChild`. If the child lacks an
 * input, the result keeps a table, which makes nodes refuse it.
 */
export function specForChild<Spec extends ServiceSpec>(spec: Spec, path: string): Spec {
  const { siteTable } = spec;
  if (!siteTable) return spec;
  const rows = rowsFor(siteTable, path);
  const own = rows.get('') ?? [];
  const isUniform = [...rows.values()].every((row) => isSameRow(row, own));
  if (isUniform && problemAtSite(spec, path) === null) return withRow(spec, siteTable, own);
  const sent = explainTooLarge(spec, path, rows) === null && withOwnBase(spec, siteTable, rows);
  const missing = new Map([['', own.map(() => null)]]);
  return sent || { ...spec, siteTable: createTable(siteTable, missing) };
}

const fittingRegions = new WeakMap<ServiceSpec, Map<string, boolean>>();

/** Why the child at `path` cannot be sent its rows in one message, or null if it can. */
function explainTooLarge(
  spec: ServiceSpec,
  path: string,
  rows: ReadonlyMap<string, SiteRow>,
): string | null {
  const { regionLength, regionSpecBytes } = valueLimits;
  if (lengthOf(rows) > regionLength)
    return `has sites whose values and secrets exceed ${regionLength} characters`;
  if (rows.size === 1 || !spec.siteTable) return null;
  const known = fittingRegions.get(spec) ?? new Map<string, boolean>();
  if (!known.has(path)) {
    const sent = withOwnBase(spec, spec.siteTable, rows);
    fittingRegions.set(spec, known.set(path, sent !== null && jsonSizeOf(sent) <= regionSpecBytes));
  }
  return known.get(path) ? null : `has sites whose settings exceed ${regionSpecBytes} bytes`;
}

/**
 * Gives the spec a table with these rows. The base spec of a per-site project may have the values
 * of a site elsewhere, so the result of one of these rows replaces it (values/own-rows-only).
 * Each new patch can be as large as the spec, so this returns null if their total is too large.
 */
function withOwnBase<Spec extends ServiceSpec>(
  spec: Spec,
  table: SiteTable,
  rows: ReadonlyMap<string, SiteRow>,
): Spec | null {
  const resultOf = (row: SiteRow) => {
    const text = patchIn(table, row);
    const patch = text === undefined ? undefined : readPatch(text);
    if (!patch || patch.isExcluded || patch.problem !== undefined) return undefined;
    return { ...withPatch(spec, patch), siteTable: { ...table, uses: [...usesIn(table, row)] } };
  };
  const results = [...rows].map(([path, row]) => ({ path, row, result: resultOf(row) }));
  const base = results.find(({ result }) => result)?.result;
  if (!base) return { ...spec, siteTable: createTable(table, rows) };
  const rebased = new Map(rows);
  const patches = new Map<string | undefined, string>();
  let length = 0;
  for (const { path, result, row } of results) {
    if (!result) continue;
    const before = patchIn(table, row);
    const patch = patches.get(before) ?? createPatch(base, result);
    if (!patches.has(before)) length += patch.length;
    if (length > valueLimits.regionSpecBytes) return null;
    patches.set(before, patch);
    rebased.set(path, withPatchIn(table, row, patch));
  }
  return { ...base, siteTable: createTable(base.siteTable, rebased) };
}

function withRow<Spec extends ServiceSpec>(spec: Spec, table: SiteTable, row: SiteRow): Spec {
  const { siteTable: _, ...rest } = withValuesOf(spec, table, row);
  const env = { ...rest.env };
  const secrets = usesIn(table, row).map((use) => {
    // The cast is safe: the row is complete, and this column holds secrets.
    const { digest, keys, texts } = row[table.inputs.indexOf(`secrets.${use.name}`)] as SecretItem;
    const used = { ...use, digest };
    if (use.folder === undefined && isForProgram(used))
      for (const key of use.templates ? Object.keys(use.templates) : keys)
        if (table.configVariables.includes(key)) delete env[key];
    return { used, texts };
  });
  // The node matches values to secrets by position, so one that could not be resealed voids all.
  const isComplete = secrets.every(({ texts }) => texts.length > 0);
  const sealed = {
    used: secrets.map(({ used }) => used),
    texts: isComplete ? secrets.flatMap(({ texts }) => texts) : [],
  };
  return { ...rest, env, ...(secrets.length > 0 && { sealed }) } as Spec;
}

function usesIn(table: SiteTable, row: SiteRow): readonly SecretUse[] {
  const { templates } = readPatch(patchIn(table, row) ?? '{}');
  return table.uses.map((use, at) =>
    templates?.[at] ? { ...use, templates: templates[at] } : use,
  );
}

const patchedSpecs = new WeakMap<ServiceSpec, Map<string, ServiceSpec>>();

/** The spec with the ports, devices and resources that placement has to find at the child. */
export function specForPlacement(spec: ServiceSpec, path: string): ServiceSpec {
  const table = spec.siteTable;
  const text = table?.inputs.includes(PATCH_INPUT) && patchIn(table, rowOfSite(table, path));
  if (!text) return spec;
  const known = patchedSpecs.get(spec) ?? new Map<string, ServiceSpec>();
  const patched = known.get(text) ?? { ...withPatch(spec, readPatch(text)), env: {}, files: [] };
  patchedSpecs.set(spec, known.set(text, patched));
  return patched;
}

/** Whether the spec belongs to a per-site project that selects none of the child's sites. */
export function isChildExcluded({ siteTable: table }: ServiceSpec, path: string): boolean {
  if (!table?.inputs.includes(PATCH_INPUT)) return false;
  return [...rowsFor(table, path).values()].every((row) => patchIn(table, row) === EXCLUDED_PATCH);
}

/** Whether the labels of a per-site project select the site. Undefined for any other spec. */
export function isSiteInProject({ siteTable: table }: ServiceSpec, path: string) {
  if (!table?.inputs.includes(PATCH_INPUT)) return undefined;
  return patchIn(table, rowOfSite(table, path)) !== EXCLUDED_PATCH;
}

function withValuesOf<Spec extends ServiceSpec>(spec: Spec, table: SiteTable, row: SiteRow): Spec {
  const patch = patchIn(table, row);
  return withSiteValues(patch ? withPatch(spec, readPatch(patch)) : spec, (input) => {
    const item = row[table.inputs.indexOf(input)];
    return typeof item === 'string' ? item : undefined;
  });
}

function lengthOf(rows: ReadonlyMap<string, SiteRow>): number {
  let length = 0;
  for (const item of new Set([...rows.values()].flat()))
    length += typeof item === 'string' ? item.length : (item?.texts.join('').length ?? 0);
  return length;
}

const TOO_MANY_INPUTS = `would need more than ${valueLimits.inputs} values, labels and secrets`;

const knownProblems = new WeakMap<ServiceSpec, ReadonlyMap<string, string>>();

/** The rows of selected sites that cannot be used, by path, each with the reason. */
export function problemsOfSites(spec: ServiceSpec): ReadonlyMap<string, string> {
  const known = knownProblems.get(spec);
  if (known) return known;
  const problems = new Map<string, string>();
  const table = spec.siteTable;
  if (!table) return problems;
  const hasTooMany = table.inputs.length > valueLimits.inputs;
  if (hasTooMany) for (const path of table.paths) problems.set(path, TOO_MANY_INPUTS);
  const mayOverflow = isNearSizeLimit(spec, table);
  const mayDiffer = table.inputs.includes(PATCH_INPUT) || table.uses.some((use) => use.templates);
  if (!hasTooMany && (mayOverflow || mayDiffer || table.cells.includes(-1)))
    for (const [index, path] of table.paths.entries()) {
      const row = rowAt(table, index);
      if (patchIn(table, row) === EXCLUDED_PATCH) continue;
      const tooLong = mayOverflow ? findTooLongInRow(spec, table, row) : undefined;
      const problem =
        findProblemInRow(table, row) ?? (tooLong && `has values that make ${tooLong} too long`);
      if (problem) problems.set(path, problem);
    }
  knownProblems.set(spec, problems);
  return problems;
}

function findProblemInRow(table: SiteTable, row: SiteRow): string | undefined {
  const missing = table.inputs.filter((_, column) => row[column] === null);
  if (missing.includes(PATCH_INPUT)) return AWAITS_CONVERSION;
  const { problem } = readPatch(patchIn(table, row) ?? '{}');
  if (problem !== undefined) return problem;
  if (missing.length > 0) return `lacks ${listNames(missing.map(describeInput))}`;
  for (const { name, templates } of usesIn(table, row)) {
    // The cast is safe, as in `withRow`. `keys` is empty if a region has rebuilt the table.
    const { keys } = row[table.inputs.indexOf(`secrets.${name}`)] as SecretItem;
    const lacking = new Set(keysInTemplates(templates).filter((key) => !keys.includes(key)));
    if (keys.length > 0 && lacking.size > 0)
      return `lacks ${listNames([...lacking])} in the secret ${name}`;
  }
  return undefined;
}

function isNearSizeLimit(spec: ServiceSpec, { items }: SiteTable): boolean {
  let longest = 0;
  for (const item of items)
    if (typeof item === 'string') longest = Math.max(longest, jsonSizeOf(item));
  // Escaping the templates in a value less than doubles its length.
  return findTooLong(spec, () => 2 * longest) !== undefined;
}

function findTooLongInRow(spec: ServiceSpec, table: SiteTable, row: SiteRow): string | undefined {
  const lengths = row.map((item) =>
    typeof item === 'string' ? jsonSizeOf(escapeTemplates(item)) : 0,
  );
  const patched = withPatch(spec, readPatch(patchIn(table, row) ?? '{}'));
  return findTooLong(patched, (input) => lengths[table.inputs.indexOf(input)] ?? 0);
}

/** Calculates the lengths, because the expanded texts could take gigabytes. */
function findTooLong(
  { env, files }: ServiceSpec,
  lengthOfInput: (input: string) => number,
): string | undefined {
  let total = 0;
  const exceeds = (text: string, max: number) => {
    const growth = growthBySiteValues(text, lengthOfInput);
    total += growth;
    return text.length + growth > max || total > limits.specValuesBytes;
  };
  return (
    Object.entries(env).find(([, text]) => exceeds(text, limits.envValueBytes))?.[0] ??
    files.find(({ text }) => exceeds(text, limits.configBytes))?.path
  );
}

/** Why the site cannot run the spec, such as `lacks the value VAT`, or null if it can. */
export function problemAtSite(spec: ServiceSpec, path: string): string | null {
  const table = spec.siteTable;
  if (!table) return null;
  const isExcluded =
    table.inputs.includes(PATCH_INPUT) && patchIn(table, rowOfSite(table, path)) === EXCLUDED_PATCH;
  if (isExcluded) return 'is not a declared Site with the labels that the application selects';
  return problemsOfSites(spec).get(table.paths[indexOfSite(table, path)] ?? '') ?? null;
}

/** Like `problemAtSite`, but a region has a problem only if none of its sites can run the spec. */
export function problemAtChild(spec: ServiceSpec, path: string): string | null {
  if (!spec.siteTable) return null;
  const rows = rowsFor(spec.siteTable, path);
  const tooLarge = rows.size > 1 ? explainTooLarge(spec, path, rows) : null;
  if (tooLarge !== null) return tooLarge;
  for (const below of rows.keys())
    if (below !== '' && problemAtSite(spec, `${path}/${below}`) === null) return null;
  const own = problemAtSite(spec, path);
  if (patchIn(spec.siteTable, rows.get('') ?? []) !== EXCLUDED_PATCH) return own;
  return isChildExcluded(spec, path) ? own : 'has no selected site that can run the project';
}

/** Adds the children that cannot run the spec to `excluded`. With `place`, checks only that one. */
export function excludeLackingChildren(
  state: OrchestratorState,
  spec: ServiceSpec,
  place: string | undefined,
  excluded: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  if (!spec.siteTable) return excluded;
  const all = new Map(excluded);
  for (const child of place ? [place] : state.children.keys()) {
    const problem = problemAtChild(spec, pathOfChild(state, child));
    if (problem !== null) all.set(child, problem);
  }
  return all;
}

interface Comparison {
  /** The known changes at sites with a single row, by the index of that row in both tables. */
  readonly changeByRows: Map<string, SpecChange>;
  readonly change: SpecChange;
  /** Whether the specs differ only in the rows of their tables. */
  readonly isOnlyRows: boolean;
}

const comparisons = new WeakMap<ServiceSpec, WeakMap<ServiceSpec, Comparison>>();

function compare(before: ServiceSpec, after: ServiceSpec): Comparison {
  const ofAfter = comparisons.get(after) ?? new WeakMap<ServiceSpec, Comparison>();
  comparisons.set(after, ofAfter);
  const known = ofAfter.get(before);
  if (known) return known;
  const withoutRows = (spec: ServiceSpec): ServiceSpec => ({
    ...spec,
    siteTable: spec.siteTable && { ...spec.siteTable, paths: [], cells: [], items: [] },
  });
  const isOnlyRows = changeOf(withoutRows(before), withoutRows(after)) === 'none';
  const comparison = { isOnlyRows, change: changeOf(before, after), changeByRows: new Map() };
  ofAfter.set(before, comparison);
  return comparison;
}

/** Whether the specs have the same program, and differ at most in the values of sites. */
export function differsOnlyInRows(before: ServiceSpec, after: ServiceSpec): boolean {
  if (before.siteTable && after.siteTable) return compare(before, after).isOnlyRows;
  // One of them may predate the first secret that differs by site.
  const withoutSecrets = (spec: ServiceSpec) => ({
    ...spec,
    sealed: undefined,
    siteTable: undefined,
  });
  return (
    (before.siteTable ?? after.siteTable) !== undefined &&
    changeOf(withoutSecrets(before), withoutSecrets(after)) === 'none'
  );
}

/** Like `changeOf`, for what the child at `path` is sent. */
export function changeAtChild(before: ServiceSpec, after: ServiceSpec, path: string): SpecChange {
  // This runs for every site in every round of a rollout, so avoid building specs if possible.
  if (!before.siteTable && !after.siteTable) return compare(before, after).change;
  if (before.siteTable && after.siteTable && compare(before, after).isOnlyRows) {
    const [old, rows] = [rowsFor(before.siteTable, path), rowsFor(after.siteTable, path)];
    const isSame = [...rows].every(([below, row]) => isSameRow(row, old.get(below)));
    if (isSame && old.size === rows.size) return 'none';
    if (old.size === 1 && rows.size === 1 && restartsOnEveryChange(after)) return 'instances';
  }
  const compute = () => changeOf(specForChild(before, path), specForChild(after, path));
  const tables = [before.siteTable, after.siteTable];
  if (tables.some((table) => table && rowsFor(table, path).size > 1)) return compute();
  // A child can report thousands of undeclared sites, which all use the same row.
  const key = tables.map((table) => table && indexOfSite(table, path)).join();
  const { changeByRows } = compare(before, after);
  const change = changeByRows.get(key) ?? compute();
  changeByRows.set(key, change);
  return change;
}

function restartsOnEveryChange({ files, siteTable }: ServiceSpec): boolean {
  if (siteTable?.inputs.includes(PATCH_INPUT)) return false; // a patch may change only settings
  return [...files, ...(siteTable?.uses ?? [])].every(({ onChange }) => onChange === 'restart');
}

/** Whether the specs differ, but only for other sites than those of the child at `path`. */
export function isChangedElsewhere(before: ServiceSpec, after: ServiceSpec, path: string): boolean {
  if (!before.siteTable && !after.siteTable) return false;
  return compare(before, after).change !== 'none' && changeAtChild(before, after, path) === 'none';
}
