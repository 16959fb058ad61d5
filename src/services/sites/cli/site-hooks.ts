/** What Sites add to `describe` and `delete`. */

import type { ApiClient } from '../../../cli/api/api-client.ts';
import { inCluster } from '../../../cli/api/in-cluster.ts';
import type { ResourceHooks } from '../../../cli/feature.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { regionOfSite } from '../../../core/model/sites/site-path.ts';
import type { ChildView } from '../../../core/model/views/views.ts';
import { siteKind } from '../core/kind.ts';
import type { SiteView } from '../core/schema.ts';
import { formatSite } from './describe-site.ts';

export const hooks: ResourceHooks = {
  async describe(client, name, context) {
    const [site, events] = await Promise.all([readSite(client, name), client.events()]);
    return formatSite(site, events, context, await readMember(client, site));
  },

  async aroundDelete(client, name, _options, remove) {
    const site = await readSite(client, name);
    const region = regionOfSite(name);
    const command =
      region === ''
        ? `tendril site remove ${name}`
        : `tendril --site ${region} site remove ${name.slice(region.length + 1)}`;
    if (!site.isDeclared)
      throw new CodedError(
        'invalid_request',
        `${name} has joined without a Site, so there is none to delete; to remove the site itself, run \`${command}\``,
      );
    await remove();
    return site.state === 'never-connected' ? null : `it stays a member until \`${command}\``;
  },
};

/** Only a site's own parent knows its link, and a region may be offline. */
async function readMember(client: ApiClient, { name, state }: SiteView): Promise<ChildView | null> {
  if (state === 'never-connected' || (state === 'offline' && regionOfSite(name) !== ''))
    return null;
  try {
    const regions = name.split('/');
    const own = regions.pop() ?? name;
    const read = (parent: ApiClient) => parent.child('cluster', own);
    if (regions.length === 0) return await read(client);
    return await inCluster(client, [...client.transport.cluster, ...regions], read);
  } catch (error) {
    if (error instanceof CodedError) return null;
    throw error;
  }
}

async function readSite(client: ApiClient, name: string): Promise<SiteView> {
  // The cast is safe, because the client has parsed the response with the kind's schema.
  return (await client.resource(siteKind, name)) as SiteView;
}
