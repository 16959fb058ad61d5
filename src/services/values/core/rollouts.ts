/** How rollouts and rollbacks treat the sites of a service whose inputs differ by site. */
import { must } from '../../../core/base/assert.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type {
  InstanceRecord,
  ServiceRecord,
  VersionRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { changeAtChild, isChangedElsewhere, pathOfChild, problemAtChild } from './child-specs.ts';
import { SiteResolver } from './resolver.ts';
import { createTable, rowOfSite, rowsOf } from './site-table.ts';

function pathOf(state: OrchestratorState, { child, place }: InstanceRecord): string {
  return pathOfChild(state, child ?? place);
}

/** Why the instance's site cannot get the service's current version, or null if it can. */
export function explainSkippedSite(
  state: OrchestratorState,
  instance: InstanceRecord,
): string | null {
  const { generation, specs } = must(state.services.get(instance.service), 'service');
  if (instance.child === null && instance.place === undefined) return null;
  return problemAtChild(must(specs.get(generation), 'current spec'), pathOf(state, instance));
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
  const worked = versions?.findLast(
    (version) => version.outcome === 'worked' && version.generation < generation,
  );
  // A site that was down all along has kept every version from being recorded as working.
  const since = worked?.generation ?? versions?.[0]?.generation ?? generation;
  const before = specs.get(since);
  return (
    !!before && since >= restartedAt && isChangedElsewhere(before, spec, pathOf(state, instance))
  );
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
 * Returns the spec of an earlier version for a rollback. A site that never ran that version gets
 * what is declared for it now, because the old table may give it a default that it overrides.
 */
export function withRowsForRollback(
  state: OrchestratorState,
  service: ServiceRecord,
  target: VersionRecord,
): ServiceSpec {
  const spec = must(service.specs.get(target.generation), 'spec');
  const table = spec.siteTable;
  if (!table || service.owner === 'parent') return spec;
  const next = service.versions?.find(({ generation }) => generation > target.generation);
  const replacedAtMs = next?.createdAtMs ?? Number.POSITIVE_INFINITY;
  const veterans = new Set(
    state
      .instancesOf(service.key)
      .filter(({ createdAtMs }) => !isForEachPlace(spec) || createdAtMs <= replacedAtMs)
      .map((instance) => pathOfChild(state, instance.child)),
  );
  const childOf = (path: string) => path.split('/', 1)[0] ?? '';
  const rows = rowsOf(table);
  for (const path of rows.keys())
    if (path !== '' && !veterans.has(childOf(path))) rows.delete(path);
  const resolver = new SiteResolver(state);
  for (const path of resolver.paths)
    if (!rows.has(path))
      rows.set(
        path,
        veterans.has(path) ? rowOfSite(table, path) : resolver.rowOf(path, table.inputs),
      );
  return { ...spec, siteTable: createTable(table, rows) };
}
