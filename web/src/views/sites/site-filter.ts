/** Classifies, filters and orders the sites of the Sites page. */
import type { SiteView } from '../../../../src/services/sites/core/schema.ts';
import { shownStateOf } from '../../../../src/services/sites/core/site-health.ts';
import type { HealthCondition } from '../../state/health.ts';

/** The states that the page counts, in the order in which it lists their sites. */
export const SITE_STATES = {
  failed: { health: 'bad', label: 'failed' },
  offline: { health: 'bad', label: 'offline' },
  degraded: { health: 'warning', label: 'degraded' },
  unknown: { health: 'warning', label: 'unknown' },
  updating: { health: 'busy', label: 'updating' },
  'never-connected': { health: 'idle', label: 'not joined' },
  idle: { health: 'idle', label: 'idle' },
  healthy: { health: 'good', label: 'healthy' },
} as const satisfies Record<string, HealthCondition>;

const ORDER = Object.keys(SITE_STATES);

export function siteCondition(site: SiteView): HealthCondition {
  return SITE_STATES[shownStateOf(site)];
}

/** A site with a lower rank needs attention sooner. */
export function rankOfSite(site: SiteView): number {
  return ORDER.indexOf(shownStateOf(site));
}

/** The labels of a site, as `KEY=VALUE`. */
export function labelsOfSite({ labels }: SiteView): string[] {
  return Object.entries(labels).map(([key, value]) => `${key}=${value}`);
}

/**
 * Returns the sites that contain every word of `search` and have the labels, problems first. Labels
 * with the same key are alternatives, because no site could have both.
 */
export function filterSites(
  sites: readonly SiteView[],
  search: string,
  labels: readonly string[],
): SiteView[] {
  const words = search.toLowerCase().split(' ').filter(Boolean);
  const keys = labels.map((label) => label.split('=', 1)[0] ?? '');
  return sites
    .filter((site) => keys.every((key) => labels.includes(`${key}=${site.labels[key]}`)))
    .filter((site) => {
      const text = words.length > 0 ? searchedText(site) : '';
      return words.every((word) => text.includes(word));
    })
    .sort((a, b) => rankOfSite(a) - rankOfSite(b));
}

function searchedText(site: SiteView): string {
  const names = [site, ...site.nodes, ...site.services].map(({ name }) => name);
  const facts = [siteCondition(site).label, site.software, site.reason];
  return [...names, ...labelsOfSite(site), ...facts].join(' ').toLowerCase();
}
