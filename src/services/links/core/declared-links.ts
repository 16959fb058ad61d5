/** Looks up the settings of links: a node's in its record, and a site's in its Site. */

import { type LinkSettings, pickLinkSettings } from '../../../core/model/messages/link-settings.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';
import { declaredSite, declaredSites } from '../../sites/core/declared-sites.ts';
import type { SiteLinks } from './message-fields.ts';

/** The settings of the sites below this region whose Sites were declared above it. */
export class InheritedLinks implements StatePart {
  sites = new Map<string, LinkSettings>();

  toJSON(): SiteLinks {
    return [...this.sites];
  }

  restore(stored: unknown): void {
    this.sites = new Map(stored as SiteLinks | undefined);
  }
}

const DEFAULTS: LinkSettings = {};

/** A Site of this orchestrator takes precedence over one from above, if it configures the link. */
export function linkSettingsOf(state: OrchestratorState, child: string): LinkSettings {
  const member = state.children.get(child);
  if (member?.record.kind !== 'cluster') return member?.link ?? DEFAULTS;
  const site = declaredSite(state, child);
  const own = site && pickLinkSettings(site.spec);
  return own ?? state.part(InheritedLinks).sites.get(child) ?? DEFAULTS;
}

export function isMetered(state: OrchestratorState, child: string): boolean {
  return linkSettingsOf(state, child).link === 'metered';
}

/** For each region among the children, the settings of its sites, by their path below it. */
export function linksByRegion(state: OrchestratorState): ReadonlyMap<string, SiteLinks> {
  const all = new Map(state.part(InheritedLinks).sites);
  for (const { name, spec } of declaredSites(state)) {
    const settings = pickLinkSettings(spec);
    if (settings) all.set(name, settings);
  }
  const regions = new Map<string, SiteLinks>();
  for (const [path, settings] of all) {
    const [region, below] = splitSitePath(path);
    if (below === '') continue;
    const links = regions.get(region) ?? [];
    links.push([below, settings]);
    regions.set(region, links);
  }
  return regions;
}
