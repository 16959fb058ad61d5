// Declares the sites that do not exist yet, and lists all sites: node add-sites.mjs ulm bonn
// It needs the package tendril-cli and a token; see docs/how-to/api.md.
import { createClient } from 'tendril-cli/api';

const api = createClient();

for (const name of process.argv.slice(2)) {
  const params = { path: { name } };
  const existing = await api.GET('/v1/sites/{name}', { params });
  if (existing.data) continue;
  if (existing.error.error.code !== 'not_found') throw new Error(existing.error.error.message);

  const { error } = await api.PUT('/v1/sites/{name}', {
    params,
    body: {
      apiVersion: 'tendril/v1',
      kind: 'Site',
      metadata: { name },
      spec: { timeZone: 'Europe/Berlin' },
    },
  });
  if (error) throw new Error(error.error.message);
}

const { data, error } = await api.GET('/v1/sites');
if (error) throw new Error(error.error.message);
for (const site of data.items) console.log(`${site.name}: ${site.state}`);
