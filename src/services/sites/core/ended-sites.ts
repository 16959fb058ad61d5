/**
 * How the end of a site reaches the orchestrators above its region, which have ordered its
 * certificates and may have enrolled its box (ADR 0016).
 *
 *  - sites/end-reaches-root: A region keeps reporting the last key that has ended under each name,
 *    so an end is also noticed if the site was replaced or removed while the region was offline.
 */
import { siteLimits } from '../../../core/model/sites/limits.ts';
import type { SiteOverview } from '../../../core/model/sites/overview.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

export function listEndedSites({ endedKeys }: OrchestratorState): SiteOverview['endedSites'] {
  const latest = new Map<string, { name: string; key: string; isRevoked: boolean }>();
  for (const { id, site } of endedKeys) {
    if (!site) continue;
    latest.delete(site.name);
    latest.set(site.name, { ...site, key: id });
  }
  return latest.size > 0 ? [...latest.values()].slice(-siteLimits.listedEndedSites) : undefined;
}

/** The id of the last key that has ended at a path below a region, as far as the log knows. */
export function findEndedKey(state: OrchestratorState, path: string): string | undefined {
  const [child, below] = splitSitePath(path);
  const names = below.split('/');
  const name = names.pop();
  const region = state.children.get(child)?.sites?.[names.join('/')];
  return region?.overview?.endedSites?.find((one) => one.name === name)?.key;
}
