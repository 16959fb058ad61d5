/** What the view of a site says about its values and secrets. It never contains a secret. */
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { SiteView } from '../../sites/core/schema.ts';
import { describeSites } from './describe-sites.ts';
import { SiteResolver } from './resolver.ts';
import { findSkippedSites } from './skipped-sites.ts';

/** The values and the secrets that are declared for the site, each with its source. */
export function inputsOfSite(state: OrchestratorState, path: string): SiteView['inputs'] {
  const inputs: NonNullable<SiteView['inputs']> = { values: [], secrets: [] };
  for (const winner of new SiteResolver(state).sourcesAt(path)) {
    const { input, item, resource: source } = winner;
    const name = input.slice(input.indexOf('.') + 1);
    const sites = describeSites(winner);
    if (typeof item !== 'string') inputs.secrets.push({ name, source, sites });
    else if (input.startsWith('values.')) inputs.values.push({ name, value: item, source, sites });
  }
  return inputs;
}

export type SkippedServices = ReadonlyMap<string, NonNullable<SiteView['skippedServices']>>;

/** The services that skip each site, by the site's path. */
export function findSkippedServices(state: OrchestratorState): SkippedServices {
  const bySite = new Map<string, NonNullable<SiteView['skippedServices']>>();
  for (const service of state.services.values()) {
    if (service.owner !== 'user') continue;
    for (const [path, reason] of findSkippedSites(state, service))
      bySite.set(path, [...(bySite.get(path) ?? []), { name: service.key, reason }]);
  }
  return bySite;
}
