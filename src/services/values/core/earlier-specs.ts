/** The values and secrets of sites that stay on an earlier version (ADR 0026). */
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { findLatestPatches } from '../../applications/core/earlier-conversions.ts';
import { currentSpecOf } from '../../applications/core/members.ts';
import { withoutUnshared } from '../../reconcile/core/contents.ts';
import { versionOf, withSharingOf } from '../../rollouts/core/versions.ts';
import { SiteResolver } from './resolver.ts';
import { withRowsAtRegion, withTableForSecrets } from './rollouts.ts';
import { patchIn, withPatchIn } from './site-patches.ts';
import { createTable, isSameItem, rowOfSite, rowsOf } from './site-table.ts';

/**
 * The spec of an earlier generation, with what is declared now for the sites at and below `path`.
 * The stored rows may predate those sites, or hold secrets that have since been replaced.
 */
export function withCurrentValues(
  state: OrchestratorState,
  service: ServiceRecord,
  generation: number,
  path: string,
): ServiceSpec | undefined {
  const stored = service.specs.get(generation);
  if (!stored || generation === service.generation) return stored;
  if (service.owner === 'parent') {
    const version = versionOf(service, generation);
    return version ? withRowsAtRegion(state, service, version, path) : stored;
  }
  const resolver = new SiteResolver(state);
  const differs = stored.sealed?.used.some(({ digest, name }) => {
    const declared = resolver.sourceOf(path, `secrets.${name}`)?.item;
    const isReplaced = declared && !isSameItem(declared, { digest, keys: [], texts: [] });
    return isReplaced || resolver.differsBySite(`secrets.${name}`);
  });
  const shared = withSharingOf(currentSpecOf(service), withoutUnshared(state, stored));
  const spec = differs ? withTableForSecrets(shared, resolver.paths) : shared;
  const table = spec.siteTable;
  if (!table) return spec;
  const rows = rowsOf(table);
  const patches = findLatestPatches(state, service, generation, path);
  for (const site of [path, ...resolver.paths.filter((one) => one.startsWith(`${path}/`))]) {
    const kept = rows.has(site) ? patchIn(table, rowOfSite(table, site)) : undefined;
    const patch = patches.get(site) ?? kept;
    rows.set(site, withPatchIn(table, resolver.rowOf(site, table.inputs), patch));
  }
  return { ...spec, siteTable: createTable(table, rows) };
}
