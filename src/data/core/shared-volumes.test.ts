/** Volumes with an owner (volumes/follow-shared-volumes, state/exclusive-volumes). */
import { expect, test } from 'vitest';
import { inApplyOrder } from '../../core/kinds/service/apply-order.ts';
import type { VolumeReport } from '../../core/model/messages/volume-ids.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { encodeCommand } from '../../core/orchestrator/state/commands.ts';
import { reportOf, TestOrchestrator } from '../../core/orchestrator/testing/site.ts';
import { volumeViews } from './volume-requests.ts';

const NODES = ['n1', 'n2', 'n3'];
const X = 'a'.repeat(16);

/** `names`: such as `shop/media`, or `data`. Without its data, it would go to an empty node. */
function specOf(names: readonly string[], more: object = {}) {
  const volumes = names.map((written, at) => {
    const [name, owner] = written.split('/').toReversed();
    return { name, owner, path: `/${at}` };
  });
  const placement = { policy: 'least-loaded' };
  return serviceSpecSchema.parse({ runtime: 'container', image: 'a', volumes, placement, ...more });
}

function service(name: string, volumes = ['shop/media'], more: object = {}): ClientRequest {
  return { type: 'applyService', name, labels: {}, spec: specOf(volumes, more) };
}

function settle(site: TestOrchestrator, ...requests: readonly ClientRequest[]): TestOrchestrator {
  for (const request of requests) expect(site.request(request)).toMatchObject({ ok: true });
  const children = [...site.core.state.children.keys()];
  for (let round = 0; round < 3; round++) site.converge(...children);
  return site;
}

function siteWith(...requests: readonly ClientRequest[]): TestOrchestrator {
  const site = new TestOrchestrator();
  site.runtimes = ['container'];
  for (const name of NODES) site.node(name);
  return settle(site, ...requests);
}

function report(site: TestOrchestrator, child: string, name: string, state: VolumeReport['state']) {
  site.report(child, [], [], { volumes: [{ name, id: X, state }] });
  site.pass(1_000, ...site.core.state.children.keys());
}

const instancesOf = (site: TestOrchestrator, key: string) => site.core.state.instancesOf(key);
const childrenOf = (site: TestOrchestrator, key: string) =>
  instancesOf(site, key).map(({ child }) => child);
const homeOf = (site: TestOrchestrator, key: string) => childrenOf(site, key)[0] ?? '';
const deletion = (name: string): ClientRequest => ({ type: 'deleteService', name });
const on = (node: string) => ({ placement: { node } });
const knownAt = (site: TestOrchestrator, child: string) =>
  [...(site.told.get(child)?.values() ?? [])].map(({ knownVolumes }) => knownVolumes);

test('services run where their shared volume is, and other volumes of the owner are free', () => {
  const site = siteWith(service('web'), service('cron'), service('db', ['shop/rows']));
  const child = homeOf(site, 'web');
  expect(homeOf(site, 'db')).not.toBe(child);
  expect(volumeViews(site.core.state)).toMatchObject([
    { name: 'shop/media', child, instance: 'web-1', otherInstances: ['cron-2'] },
    { name: 'shop/rows', instance: 'db-3' },
  ]);
});

test('the same owner in another namespace has other volumes', () => {
  const namespace = { type: 'applyResource', kind: 'Namespace', name: 'blue', labels: {} } as const;
  const site = siteWith({ ...namespace, spec: {} }, service('web'), service('web.blue'));
  expect(volumeViews(site.core.state).map(({ name }) => name)).toEqual([
    'shop/media',
    'shop.blue/media',
  ]);
  expect(homeOf(site, 'web.blue')).not.toBe(homeOf(site, 'web'));
});

test('a service that needs two new volumes ties their other users together', () => {
  const all = { a: ['shop/a'], b: ['shop/b'], both: ['shop/a', 'shop/b'] };
  const ordered = inApplyOrder(
    Object.entries(all).map(([name, volumes]) => ({ metadata: { name }, spec: specOf(volumes) })),
  );
  const site = siteWith(
    ...ordered.map(({ metadata: { name }, spec }) => ({ ...service(name), spec })),
  );
  expect(new Set(Object.keys(all).map((name) => homeOf(site, name))).size).toBe(1);
});

test('a renamed service waits for the data, whatever its placement says', () => {
  const site = settle(siteWith(service('old', undefined, on('n3'))), deletion('old'));
  settle(site, service('new', undefined, on('n1')));
  expect(site.view('new-2')).toMatchObject({
    child: null,
    reason: expect.stringContaining('waiting for n3, which has its volume shop/media'),
  });
  expect(childrenOf(settle(site, service('new')), 'new')).toEqual(['n3']);
});

test('no service starts or is updated if its volumes are on different nodes', () => {
  const site = siteWith(service('web', undefined, on('n1')), service('db', ['data'], on('n2')));
  settle(site, service('db', ['data', 'shop/media']));
  expect(site.activeOn('n2')).toEqual(['db-2']);
  expect(site.view('db-3')).toMatchObject({
    child: null,
    reason: expect.stringContaining('the volume shop/media is on n1'),
  });
  settle(site, deletion('db'));
  settle(site, service('db', ['data', 'shop/media']));
  expect(childrenOf(site, 'db')).toEqual([null]);
});

test('an update stops the old instance first, while the other service keeps running', () => {
  const site = siteWith(service('web'), service('cron'));
  const home = homeOf(site, 'web');
  site.request(service('web', undefined, { image: 'b' }));
  site.stage(home);
  site.pass(5_000, ...NODES);
  expect(site.activeOn(home)).toEqual(['cron-2']);
  expect(settle(site).activeOn(home)).toEqual(['cron-2', 'web-3']);
  expect(site.core.state.volumes.size).toBe(1);
});

test('replicas get a node and a copy each, and a new service joins the copy in use', () => {
  const site = siteWith(service('web', undefined, { replicas: 4 }));
  expect(childrenOf(site, 'web').toSorted()).toEqual([...NODES, null]);
  settle(site, { type: 'scaleService', name: 'web', replicas: 1 });
  settle(site, service('cron'));
  expect(childrenOf(site, 'cron')).toEqual(childrenOf(site, 'web'));
});

test('a service returns to the copy that it has used', () => {
  const site = siteWith(service('all', undefined, { replicas: 'per-node' }));
  settle(site, service('one', undefined, on('n1')));
  settle(site, deletion('one'));
  settle(site, deletion('all'));
  expect(childrenOf(settle(site, service('one')), 'one')).toEqual(['n1']);
});

test('a node that refuses the only user of a new volume does not keep it', () => {
  const site = siteWith();
  site.request(service('web'));
  const first = homeOf(site, 'web');
  site.report(first, [reportOf('web-1', 'REFUSED', 'no engine')]);
  expect(volumeViews(site.core.state)).toMatchObject([{ child: homeOf(site, 'web') }]);
  expect(homeOf(site, 'web')).not.toBe(first);
});

test("a service's own volume is shared only once that service declares an owner", () => {
  const site = siteWith(service('db', ['data']));
  expect(site.request(service('backup', ['db/data']))).toMatchObject({
    error: { what: expect.stringContaining('set owner: db in service db') },
  });
  const child = homeOf(site, 'db');
  settle(site, service('db', ['db/data']), service('backup', ['db/data']));
  expect(volumeViews(site.core.state)).toMatchObject([{ name: 'db/data', child }]);
  expect(homeOf(site, 'backup')).toBe(child);
  settle(site, deletion('db'), deletion('backup'), service('filler', [], on(child)));
  expect(childrenOf(settle(site, service('db', ['data'])), 'db')).toEqual([child]);
  expect(site.core.state.volumes.size).toBe(1);
});

test('a shared volume is deleted only when no service needs it', () => {
  const site = siteWith(service('web'), service('cron'));
  const volume = { owner: 'shop', name: 'media', child: homeOf(site, 'web') };
  const begin = { type: 'beginVolumeDeletion', ...volume } as const;
  expect(settle(site, deletion('web')).request(begin)).toMatchObject({
    error: { what: expect.stringContaining('is used by cron-2') },
  });
  settle(settle(site, deletion('cron')), begin, service('next'));
  expect(site.view('next-3')?.reason).toContain('is deleting the volume shop/media');
  settle(site, { type: 'deleteVolume', ...volume });
  expect(site.view('next-3')).toMatchObject({ state: 'RUNNING' });
});

test('all users get the id of the volume, and one accepted loss', () => {
  const site = siteWith(service('web'), service('cron'));
  const home = homeOf(site, 'web');
  const known = { name: 'media', owner: 'shop', id: X };
  report(site, home, 'shop/media', 'missing');
  expect(knownAt(site, home)).toEqual([[known], [known]]);
  settle(site, { type: 'acceptVolumeLoss', owner: 'shop', name: 'media' });
  const lost = { ...known, isLost: true };
  expect(knownAt(site, home)).toEqual([[lost], [lost]]);
});

test('after a restore, the services wait for the reports, and go to the volume', () => {
  const site = siteWith();
  const command = { type: 'recovered', epoch: 'e1', id: 'r', name: 'r', former: [] } as const;
  const data = encodeCommand({ atMs: site.nowMs, command });
  site.step({ type: 'entryCommitted', index: site.entries.length + 1, data });
  site.request(service('web'));
  const { id } = instancesOf(site, 'web')[0] ?? expect.fail();
  expect(site.view(id).reason).toContain('may have its volume shop/media');
  site.hello('n3');
  site.report('n3', [], [], { volumes: [{ name: 'shop/media', id: X, state: 'present' }] });
  site.pass(1_000, 'n3');
  expect(childrenOf(site, 'web')).toEqual(['n3']);
});

test('a root keeps the services at one site, which keeps them on one node', () => {
  const root = new TestOrchestrator();
  root.runtimes = ['container'];
  for (const name of ['jena', 'ulm']) root.cluster(name, ['a', 'b']);
  settle(root, service('web'), service('cron'));
  const sent = [...(root.told.get(homeOf(root, 'web'))?.values() ?? [])];
  expect(sent).toHaveLength(2);
  const site = siteWith(service('local', undefined, on('n3')));
  settle(site, { type: 'cordonChild', child: 'n3', cordoned: true });
  site.fromParent(...sent);
  const home = homeOf(settle(site), 'parent:web');
  expect(homeOf(site, 'parent:cron')).toBe(home);
  expect(['n1', 'n2']).toContain(home); // the site's own shop/media is another volume
  report(site, home, 'shop.1/media', 'present');
  expect(site.core.state.volumes.forParent).toMatchObject([{ name: 'shop/media', id: X }]);
});

test('a reinstalled site waits for a shared volume that its parent knows', () => {
  const site = siteWith();
  const knownVolumes = [{ name: 'media', owner: 'shop', id: X }];
  site.fromParent({ id: 'web-1', service: 'web', spec: specOf(['shop/media']), knownVolumes });
  const { id } = instancesOf(settle(site), 'parent:web')[0] ?? expect.fail();
  expect(site.view(id)?.reason).toContain('tendril volume accept-loss shop/media');
  const accept = { type: 'acceptVolumeLoss', owner: 'shop', name: 'media' } as const;
  expect(site.request(accept)).toMatchObject({
    error: { what: expect.stringContaining('accept-loss shop.1/media') },
  });
  settle(site, { ...accept, owner: 'shop.1' });
  expect(site.view(id)).toMatchObject({ state: 'RUNNING' });
});

test('stops/local-stop-holds: a shared volume keeps the stop of only its own service', () => {
  const site = siteWith();
  const assign = (at: number) =>
    ['web', 'cron'].map((name) => ({
      id: `${name}-${at}`,
      service: name,
      spec: specOf(['shop/a']),
    }));
  site.fromParent(...assign(1));
  settle(settle(site), { type: 'stopService', name: 'parent:web' }).fromParent();
  expect(settle(site).core.state.services.size).toBe(0);
  site.fromParent(...assign(2));
  const stopped = [...site.core.state.services.values()].filter(({ stop }) => stop);
  expect(stopped.map(({ key }) => key)).toEqual(['parent:web']);
});
