/** How rollouts and rollbacks treat the sites of a service whose inputs differ by site. */

import { exceedsHostAccess } from '../../../core/access/host-access.ts';
import { must } from '../../../core/base/assert.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { PATCH_INPUT, type SiteItem } from '../../../core/model/spec/site-table-schema.ts';
import type {
  InstanceRecord,
  ServiceRecord,
  VersionRecord,
} from '../../../core/orchestrator/state/records.ts';
import { sentGenerationOf } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { assignedGeneration } from '../../../releases/core/site-record.ts';
import {
  currentSpecOf,
  filterMembers,
  type StateContext,
  sharesSite,
} from '../../applications/core/members.ts';
import {
  changeAtChild,
  isChangedElsewhere,
  pathOfChild,
  problemAtChild,
  problemsOfSites,
} from './child-specs.ts';
import { SiteResolver } from './resolver.ts';
import { patchIn, withPatchIn } from './site-patches.ts';
import { createTable, isSameItem, isSameRow, rowOfSite, rowsOf } from './site-table.ts';

function pathOf(state: OrchestratorState, { child, place }: InstanceRecord): string {
  return pathOfChild(state, child ?? place);
}

function skipsSites(_: StateContext, service: ServiceRecord): boolean {
  const spec = currentSpecOf(service);
  return !!spec.siteTable && problemsOfSites(spec).size > 0;
}

/** Why the instance's site cannot get the service's current version, or null if it can. */
export function explainSkippedSite(
  state: OrchestratorState,
  instance: InstanceRecord,
): string | null {
  const service = must(state.services.get(instance.service), 'service');
  if (instance.child === null && instance.place === undefined) return null;
  const path = pathOf(state, instance);
  const own = problemAtChild(currentSpecOf(service), path);
  if (own !== null) return own;
  // A site gets the new version of an application completely or not at all.
  for (const sibling of filterMembers({ state }, service, skipsSites)) {
    const problem = problemAtChild(currentSpecOf(sibling), path);
    if (problem && sharesSite(state, service, sibling, instance.child)) return problem;
  }
  return null;
}

/**
 * Whether the current version changes only other sites than the instance's. A shop that is down
 * for its own reasons must neither delay nor fail the change of another shop's secret.
 */
export function isUnaffected(state: OrchestratorState, instance: InstanceRecord): boolean {
  const service = must(state.services.get(instance.service), 'service');
  const { generation, restartedAt = 0, specs, versions } = service;
  const spec = must(specs.get(generation), 'current spec');
  if (!spec.siteTable || !isForEachPlace(spec)) return false;
  const path = pathOf(state, instance);
  // A site that was offline may get an earlier change together with this one.
  const isUnsent =
    instance.generation === generation
      ? sentGenerationOf(instance) < generation || instance.child === null
      : isChangedElsewhere(state.specOf(instance), spec, path);
  if (!isUnsent) return false;
  const worked = versions?.findLast(
    (version) => version.outcome === 'worked' && version.generation < generation,
  );
  // A site that was down all along has kept every version from being recorded as working.
  const since = worked?.generation ?? versions?.[0]?.generation ?? generation;
  const before = specs.get(since);
  return !!before && since >= restartedAt && isChangedElsewhere(before, spec, path);
}

/** Whether the instance can switch to `spec` without a restart, because only other sites change. */
export function keepsProgramAtSite(
  state: OrchestratorState,
  instance: InstanceRecord,
  spec: ServiceSpec,
): boolean {
  const own = state.specOf(instance);
  if (!own.siteTable && !spec.siteTable) return false;
  const path = pathOf(state, instance);
  return problemAtChild(spec, path) === null && changeAtChild(own, spec, path) !== 'instances';
}

/**
 * Returns the spec of an earlier version for a rollback. A site that never had that version gets
 * what is declared for it now, because the old table may hold a secret that the site has never
 * seen.
 */
export function withRowsForRollback(
  state: OrchestratorState,
  service: ServiceRecord,
  target: VersionRecord,
): ServiceSpec {
  const stored = must(service.specs.get(target.generation), 'spec');
  if (service.owner === 'parent') return withRowsAtRegion(state, service, target);
  const resolver = new SiteResolver(state);
  const differs = stored.sealed?.used.some(({ name }) => resolver.differsBySite(`secrets.${name}`));
  const spec = differs ? withTableForSecrets(stored, resolver.paths) : stored;
  const table = spec.siteTable;
  if (!table) return spec;
  const childrenThatRanIt = findChildrenThatRan(state, service, target);
  const rows = rowsOf(table);
  for (const path of rows.keys())
    if (path !== '' && !childrenThatRanIt.has(childOf(path))) rows.delete(path);
  for (const path of resolver.paths)
    if (!rows.has(path))
      rows.set(
        path,
        childrenThatRanIt.has(path) ? rowOfSite(table, path) : resolver.rowOf(path, table.inputs),
      );
  // No site gets a secret back that it is no longer meant to have.
  const restricted = table.inputs.filter(
    (input) => input.startsWith('secrets.') && resolver.differsBySite(input),
  );
  const allowedItem = (path: string, item: SiteItem | null, input = '') => {
    const declared = resolver.sourceOf(path, input);
    if (!declared) return restricted.includes(input) ? null : item;
    if (item === null || typeof item === 'string' || !reachesBelowRegion(state, path)) return item;
    // Only the region knows which of its sites had the version, so the Secret must still be theirs.
    return item.source === declared.resource ? item : declared.item;
  };
  // A patch fits only the spec of its own version.
  const known = new Set([...table.paths, ...childrenThatRanIt]);
  for (const [path, row] of rows) {
    const allowed = row.map((item, column) => allowedItem(path, item, table.inputs[column]));
    const patch = known.has(path) ? patchIn(table, rowOfSite(table, path)) : undefined;
    rows.set(path, withPatchIn(table, allowed, patch));
  }
  return { ...spec, siteTable: createTable(table, rows) };
}

/**
 * A region knows no declarations, so a site that never had the earlier version keeps the secrets
 * that the parent has assigned to it last. The child `renewed` gets the assigned values too.
 */
export function withRowsAtRegion(
  state: OrchestratorState,
  service: ServiceRecord,
  target: VersionRecord,
  renewed?: string,
): ServiceSpec {
  const stored = must(service.specs.get(target.generation), 'spec');
  const spec = withTableForSecrets(stored, ['']);
  const table = spec.siteTable;
  const sites = [...state.children.keys()].filter((child) => pathOfChild(state, child) !== '');
  if (!table || sites.length === 0) return stored;
  const assigned = must(service.specs.get(assignedGeneration(service)), 'spec');
  const current = withTableForSecrets(assigned, ['']).siteTable;
  const childrenThatRanIt = findChildrenThatRan(state, service, target);
  // The author of a later secret may lack this version's access (host-access/live-versions).
  const acceptsNewSecrets = !current || !exceedsHostAccess(stored, assigned);
  const allowedRow = (path: string) => {
    const row = rowOfSite(table, path);
    const isRenewed = childOf(path) === renewed;
    const hasRunIt = childrenThatRanIt.has(path) && !reachesBelowRegion(state, path);
    if (path === '' || (hasRunIt && !isRenewed)) return row;
    const own = current ? rowOfSite(current, path) : [];
    return table.inputs.map((input, column) => {
      const item = own[current?.inputs.indexOf(input) ?? -1];
      const earlier = row[column] ?? null;
      if (!input.startsWith('secrets.'))
        return isRenewed && input !== PATCH_INPUT ? (item ?? earlier) : earlier;
      // The assigned version may not use a secret that the site has had all along.
      if (hasRunIt && item === undefined) return earlier;
      if (acceptsNewSecrets || isSameItem(item, earlier)) return item ?? null;
      return isFromSameSecret(item, earlier) ? earlier : null;
    });
  };
  const paths = [...table.paths, ...(current?.paths ?? []), ...sites];
  const rows = new Map(paths.map((path) => [path, allowedRow(path)]));
  const isUnchanged = [...rows].every(([path, row]) => isSameRow(row, rowOfSite(table, path)));
  return isUnchanged ? stored : { ...spec, siteTable: createTable(table, rows) };
}

function isFromSameSecret(a: SiteItem | null = null, b: SiteItem | null = null): boolean {
  const [one, other] = [a, b].map((item) => (typeof item === 'string' ? undefined : item?.source));
  return one !== undefined && one === other;
}

/** The children that were sent the version, with the empty path for this orchestrator's nodes. */
function findChildrenThatRan(
  state: OrchestratorState,
  { key, versions }: ServiceRecord,
  target: VersionRecord,
): ReadonlySet<string> {
  const next = versions?.find(({ generation }) => generation > target.generation);
  const replacedAtMs = next?.createdAtMs ?? Number.POSITIVE_INFINITY;
  const hasHadTarget = ({ createdAtMs, generation, skippedGenerations }: InstanceRecord) =>
    createdAtMs <= replacedAtMs &&
    generation >= target.generation &&
    !skippedGenerations?.includes(target.generation);
  const instances = state.instancesOf(key).filter(hasHadTarget);
  return new Set(instances.map(({ child }) => pathOfChild(state, child)));
}

function childOf(path: string): string {
  return path.split('/', 1)[0] ?? '';
}

/** Whether the row is for a site below a region, or for a region and its undeclared sites. */
function reachesBelowRegion(state: OrchestratorState, path: string): boolean {
  const stored = Object.keys(state.children.get(path)?.sites ?? {});
  return path.includes('/') || stored.some((below) => below !== '');
}

/** Gives a table to a spec from the time before one of its secrets differed by site. */
export function withTableForSecrets(spec: ServiceSpec, paths: readonly string[]): ServiceSpec {
  const { sealed, ...rest } = spec;
  const inputs = [...new Set(sealed?.used.map(({ name }) => `secrets.${name}`))];
  if (!sealed) return spec;
  const row = inputs.map((input) => {
    const at = sealed.used.findIndex(({ name }) => `secrets.${name}` === input);
    const { digest, name } = must(sealed.used[at], 'a used secret');
    return { digest, keys: [], texts: sealed.texts.slice(at, at + 1), source: `secret/${name}` };
  });
  const uses = sealed.used.map(({ digest: _, ...use }) => use);
  const rows = new Map(paths.map((path) => [path, row]));
  return { ...rest, siteTable: createTable({ inputs, uses, configVariables: [] }, rows) };
}

/**
 * The Secrets, ValueSets and Sites whose declarations the spec does not follow, such as
 * `secret/payment-ulm`. A rollback leaves the declarations as they were applied.
 */
export function findRevertedSources(state: OrchestratorState, spec: ServiceSpec): string[] {
  const resolver = new SiteResolver(state);
  const { sealed, siteTable } = spec;
  const reverted = new Set<string>();
  const check = (path: string, input: string, item: SiteItem | null | undefined) => {
    const source = resolver.sourceOf(path, input);
    if (source && !isSameItem(source.item, item)) reverted.add(source.resource);
  };
  for (const { digest, name } of sealed?.used ?? [])
    check('', `secrets.${name}`, { digest, keys: [], texts: [] });
  if (siteTable)
    for (const path of resolver.paths) {
      const row = rowOfSite(siteTable, path);
      for (const [column, input] of siteTable.inputs.entries()) check(path, input, row[column]);
    }
  return [...reverted].sort();
}

/** The reason to show in the status of the service. Empty if it follows all declarations. */
export function explainRevertedSources({ revertedSources = [] }: ServiceRecord): string {
  if (revertedSources.length === 0) return '';
  return `rolled back to earlier contents of ${listNames(revertedSources)}; apply again to retry`;
}
