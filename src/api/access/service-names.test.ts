import { afterEach, beforeEach, expect, test } from 'vitest';
import { serviceView } from '../../cli/testing/views.ts';
import { AccessIndex } from '../../core/access/access-index.ts';
import { must } from '../../core/base/assert.ts';
import { type ApiRig, begin, call, EventReader, response, startApi } from '../testing/api-rig.ts';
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

test('views and events have the name, and the key only while the name is taken', async () => {
  site.backend.putEvent('changed', 'service/parent:pos');
  const lists = async () => {
    const paths = ['services', 'instances', 'events'];
    return (await Promise.all(paths.map((path) => read(path, '')))).map(({ json }) => json.items);
  };
  expect(await lists()).toMatchObject([
    [{ name: 'pos', level: 1 }],
    [{ service: 'pos' }],
    [{ subject: 'service/pos' }],
  ]);
  site.backend.addService(serviceView({ name: 'pos' }));
  expect(await lists()).toMatchObject([
    [{ name: 'parent:pos' }, { name: 'pos' }],
    [{ service: 'parent:pos' }],
    [{ subject: 'service/parent:pos' }],
  ]);
});

test("a site can roll back its parent's service, unless the user belongs to the site", async () => {
  const rollback = (options = {}) =>
    call(site, '/v1/services/pos/rollback', { body: {}, ...options });
  expect((await rollback()).json).toEqual({ effect: 'changed', name: 'pos' });
  expect((await rollback({ token: 'local' })).status).toBe(404);
  expect(site.backend.submitted).toMatchObject([{ name: 'parent:pos' }, { name: 'pos' }]);
});

test.each([
  ['an administrator', undefined, ['pos user', 'parent:pos parent', 'parent:pos', 'pos parent']],
  ["a site's own user", 'local', ['pos user', 'pos']],
])('the watch of %s follows a name between services', async (_who, token, expected) => {
  const outgoing = begin(site, '/v1/watch?kind=service,event', token ? { token } : {});
  const watch = new EventReader(await response(outgoing.end()));
  await watch.until('synced');
  const seen: string[] = [];
  for (const request of [
    { type: 'applyService', name: 'pos', labels: {}, spec: serviceView().spec },
    { type: 'deleteService', name: 'pos' },
  ] as const) {
    await site.backend.submit(request);
    site.backend.putEvent('done', 'service/pos');
    for (;;) {
      const { data } = must(await watch.next(), 'a message');
      if (data.kind === 'event') break;
      seen.push([data.name, data.view?.owner].join(' ').trim());
    }
  }
  expect(seen).toEqual(expected);
});

test("a site operates its parent's application by name, but cannot delete it", async () => {
  site.backend.applicationKeys = (name) => (name === 'shop' ? ['parent:shop'] : []);
  await call(site, '/v1/applications/shop/rollback', { body: {} });
  await call(site, '/v1/applications/shop/rollback', { body: {}, token: 'local' });
  expect(site.backend.submitted).toMatchObject([{ name: 'parent:shop' }, { name: 'shop' }]);
  const byKey = await call(site, '/v1/applications/parent:shop/rollback', {
    body: {},
    token: 'local',
  });
  expect(byKey.status).toBe(403);
  const { json } = await call(site, '/v1/applications/shop', { method: 'DELETE' });
  expect(json.error.message).toContain('the parent owns application shop');
});
