/** What the view of a site says about its values and secrets. It never contains a secret. */

import { isAllowed, type Principal } from '../../../core/access/principal.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import { applicationIn } from '../../../core/model/spec/membership.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { SiteView } from '../../sites/core/schema.ts';
import { describeSites } from './describe-sites.ts';
import { type InputSource, SiteResolver } from './resolver.ts';
import type { SiteSetting, SiteSettings } from './schema.ts';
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

/** Like `inputsOfSite` for many sites. A declaration that several sites get is listed once. */
export function settingsOfSites(state: OrchestratorState, paths: readonly string[]): SiteSettings {
  const resolver = new SiteResolver(state);
  const receivers = new Map<InputSource, string[]>();
  for (const path of paths)
    for (const winner of resolver.sourcesAt(path))
      if (!winner.input.startsWith('labels.') && !receivers.get(winner)?.push(path))
        receivers.set(winner, [path]);
  const items = [...receivers].map(([winner, at]): SiteSetting => {
    const { input, item, resource: source } = winner;
    const name = input.slice(input.indexOf('.') + 1);
    const common = { name, source, sites: describeSites(winner), at };
    if (typeof item === 'string') return { ...common, value: item };
    const { labels = {} } = state.resource('Secret', source.slice('secret/'.length)) ?? {};
    return { ...common, keys: [...(item?.keys ?? [])], application: applicationIn(labels) };
  });
  return { items };
}

export function seesSiteValues(principal: Principal): boolean {
  return isAllowed(principal, 'configs.read') || isAllowed(principal, 'system.write');
}

export function visibleSettings({ items }: SiteSettings, principal: Principal): SiteSettings {
  const isVisible = ({ keys, name }: SiteSetting) =>
    keys ? isAllowed(principal, 'secrets.read', scopeOfName(name)) : seesSiteValues(principal);
  return { items: items.filter(isVisible) };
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
