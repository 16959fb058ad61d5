/** What Sites add to `describe` and `delete`. */
import type { ApiClient } from '../../../cli/api/api-client.ts';
import type { ResourceHooks } from '../../../cli/feature.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { siteKind } from '../core/kind.ts';
import type { SiteView } from '../core/schema.ts';
import { regionOfSite } from '../core/site-path.ts';
import { formatSite } from './describe-site.ts';

export const hooks: ResourceHooks = {
  async describe(client, name, context) {
    const [site, events] = await Promise.all([readSite(client, name), client.events()]);
    return formatSite(site, events, context);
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

async function readSite(client: ApiClient, name: string): Promise<SiteView> {
  // The cast is safe, because the client has parsed the response with the kind's schema.
  return (await client.resource(siteKind, name)) as SiteView;
}
