/** The sites below the orchestrator that the page shows, and the links to sites and nodes. */
import { computed } from '@preact/signals';
import { parentKey, splitServiceKey } from '../../../src/core/base/parent-key.ts';
import type { SiteView } from '../../../src/services/sites/core/schema.ts';
import { services, watched } from './live.ts';
import { href } from './router.ts';

/** Each site as the orchestrator last knew it, so showing them sends no request to any site. */
export const sites = watched<SiteView>('site');

const sitesByPath = computed(() => new Map(sites.value.map((site) => [site.name, site])));

export function findSite(path: string): SiteView | undefined {
  return sitesByPath.value.get(path);
}

/** Returns the site of a node such as `ulm/till-1`, if that site is offline. */
export function offlineSiteOf(nodePath: string): SiteView | undefined {
  const site = findSite(nodePath.split('/').slice(0, -1).join('/'));
  return site?.state === 'offline' ? site : undefined;
}

/**
 * Builds the link to a node's page at the node's own orchestrator, or to the page of its site while
 * that is offline. `path` is, for example, `n2` or `garching/n2`.
 */
export function nodeHref(path: string): string {
  const site = offlineSiteOf(path);
  const names = path.split('/');
  return site ? href('sites', site.name) : href('nodes', names.at(-1), names.slice(0, -1));
}

/**
 * Builds the link to a cluster such as `garching` or `eu/garching`. A site has a page here, which
 * works while it is offline. A region has only its own dashboard.
 */
export function clusterHref(path: string): string {
  return findSite(path) ? href('sites', path) : href('', '', path.split('/'));
}

/**
 * Returns the name under which a site knows a service of this orchestrator. It is a key such as
 * `parent:pos` only if a service that was declared nearer to the site has the same name.
 */
export function nameAtSite(path: string, shown: string): string {
  const { name } = splitServiceKey(shown);
  const isTaken = findSite(path)?.services.some(
    (one) => one.name === name && (one.declaredAt === 'site' || one.declaredAt === 'region'),
  );
  if (!isTaken && name === shown) return name;
  const level = services.value.find((one) => one.name === shown)?.level ?? 0;
  return parentKey(name, level + path.split('/').length);
}
