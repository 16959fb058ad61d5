import { afterEach, beforeEach, expect, test } from 'vitest';
import { serviceView } from '../../cli/testing/views.ts';
import { AccessIndex } from '../../core/access/access-index.ts';
import { type ApiRig, call, startApi } from '../testing/api-rig.ts';
import { bindingOf } from '../testing/team-rig.ts';

let site: ApiRig;
beforeEach(async () => {
  site = await startApi();
  const { backend } = site;
  backend.addService(serviceView({ name: 'parent:pos', owner: 'parent' }));
  backend.putInstance('pos-4.1', 'parent:pos', 'pos-4');
  backend.access = new AccessIndex([bindingOf('local', 'developer', { namespaces: ['default'] })]);
  backend.principals.set('local', backend.principalOf({ name: 'local', level: 0 }));
});
afterEach(() => site.close());

const READS = ['services/NAME', 'services/NAME/versions', 'readings/services/NAME'];
const read = (path: string, name: string, token?: string) =>
  call(site, `/v1/${path.replace('NAME', name)}`, token === undefined ? {} : { token });

test.each(READS)('%s finds a service of the parent by its name', async (path) => {
  expect((await read(path, 'pos')).status).toBe(200);
});

test("a site's own service takes the name, and the key selects the parent's", async () => {
  const instances = async (name: string) => (await read('instances?service=NAME', name)).json.items;
  expect(await instances('pos')).toMatchObject([{ id: 'pos-4.1' }]);
  site.backend.addService(serviceView({ name: 'pos' }));
  expect((await read('services/NAME', 'pos')).json.owner).toBe('user');
  expect(await instances('pos')).toEqual([]);
  expect(await instances('parent:pos')).toMatchObject([{ id: 'pos-4.1' }]);
});

test.each([...READS, 'instances?service=NAME'])(
  "%s does not show a site's own user that the parent's service exists (access/no-upward-grant)",
  async (path) => {
    const [existing, missing] = [await read(path, 'pos', 'local'), await read(path, 'x', 'local')];
    expect(existing.status).toBe(missing.status);
    expect(existing.json.items).toEqual(missing.json.items);
  },
);

test('a service of the parent cannot be deleted at the site', async () => {
  const remove = (options = {}) => call(site, '/v1/services/pos', { method: 'DELETE', ...options });
  expect((await remove()).json.error.message).toContain('the parent owns service pos');
  expect((await remove({ token: 'local' })).status).toBe(404);
});
