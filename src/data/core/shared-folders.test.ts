/**
 * Services with host folders (state/exclusive-volumes, volumes/follow-own-data,
 * volumes/follow-host-folders).
 */
import { expect, test } from 'vitest';
import { inApplyOrder } from '../../core/kinds/service/apply-order.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { TestOrchestrator } from '../../core/orchestrator/testing/site.ts';

const NODES = ['n1', 'n2', 'n3'];

/** `folders`: such as `/srv/a` or `/srv/a:ro`. Without its data, it would go to an empty node. */
function specOf(folders: readonly string[], more: object = {}) {
  const mounts = folders.map((folder, at) => ({
    source: folder.replace(':ro', ''),
    target: `/${at}`,
    readOnly: folder.endsWith(':ro'),
  }));
  const placement = { policy: 'least-loaded' };
  return serviceSpecSchema.parse({ runtime: 'container', image: 'a', mounts, placement, ...more });
}

function service(name: string, folders: readonly string[], more: object = {}): ClientRequest {
  return { type: 'applyService', name, labels: {}, spec: specOf(folders, more) };
}

function siteWith(...requests: readonly ClientRequest[]): TestOrchestrator {
  const site = new TestOrchestrator();
  site.runtimes = ['container'];
  for (const name of NODES) site.node(name);
  for (const request of requests) site.request(request);
  site.converge(...NODES);
  return site;
}

function childrenOf(site: TestOrchestrator, prefix = ''): (string | null)[] {
  const all = [...site.core.state.instances.values()];
  return all.filter(({ id }) => id.startsWith(prefix)).map(({ child }) => child);
}

const homeOf = (site: TestOrchestrator, name: string) => childrenOf(site, name)[0] ?? '';

test.each<[string, ClientRequest]>([
  ['an update', service('db', ['/srv/db'], { image: 'c' })],
  ['a restart', { type: 'restartService', name: 'db' }],
  ['a rollback', { type: 'rollbackService', name: 'db', to: 1 }],
])('%s stops the old instance first, and stays on its node', (_, request) => {
  const site = siteWith(service('db', ['/srv/db']));
  const home = homeOf(site, 'db');
  site.pass(11_000, ...NODES);
  site.request(service('db', ['/srv/db'], { image: 'b' }));
  site.stage(home);
  site.converge(...NODES);
  site.converge(...NODES);
  site.pass(11_000, ...NODES);
  const before = site.on(home);
  expect(site.request(request)).toMatchObject({ ok: true });
  site.stage(home);
  site.pass(5_000, ...NODES);
  expect(NODES.flatMap((name) => site.activeOn(name))).toEqual([]);
  site.converge(...NODES);
  expect(childrenOf(site)).toEqual([home]);
  expect(site.on(home)).not.toEqual(before);
});

test('neither a writer nor its reader leaves for a migration, a drain or a lost node', () => {
  const site = siteWith(service('db', ['/srv/db']), service('backup', ['/srv/db:ro']));
  const home = homeOf(site, 'db');
  for (const instance of ['db-1', 'backup-2'])
    expect(site.request({ type: 'migrateInstance', instance })).toMatchObject({
      error: { what: expect.stringContaining('cannot move: it writes to the host folder /srv/db') },
    });
  site.request({ type: 'drainChild', child: home, draining: true });
  site.pass(20_000, ...NODES);
  site.pass(120_000, ...NODES.filter((name) => name !== home));
  expect(childrenOf(site)).toEqual([home, home]);
  expect(site.view('db-1').reason).toContain(`waiting for ${home}, which has its folder /srv/db`);
});

const SHARING = [
  [['/srv/a'], ['/srv/a']],
  [['/srv/a/inner'], ['/srv/a']],
  [['/srv/a'], ['/srv/a/inner:ro']],
  [['/srv/a:ro'], ['/srv/a']],
  [['/srv/a'], ['/srv/b'], ['/srv/a:ro', '/srv/b:ro']],
];

test.each(SHARING)('services that are applied together with %j and %j share a node', (...all) => {
  const named = all.map((folders, at) => ({ metadata: { name: `s${at}` }, spec: specOf(folders) }));
  const site = siteWith();
  for (const { metadata, spec } of inApplyOrder(named))
    site.request({ type: 'applyService', ...metadata, labels: {}, spec });
  expect(childrenOf(site)).toEqual(all.map(() => homeOf(site, 's0')));
  expect(NODES).toContain(homeOf(site, 's0'));
});

test.each(SHARING)('per-site services with %j and %j share a node of the site', (...all) => {
  const site = siteWith();
  const spec = (folders: string[]) => specOf(folders, { replicas: 'per-site' });
  site.fromParent(
    ...all.map((one, at) => ({ id: `s${at}-1`, service: `s${at}`, spec: spec(one) })),
  );
  expect(childrenOf(site)).toEqual(all.map(() => homeOf(site, 's0')));
  expect(NODES).toContain(homeOf(site, 's0'));
});

test.each([
  ['/srv/a', '/srv/ab'],
  ['/srv/a:ro', '/srv/a:ro'],
  ['/var/run/docker.sock', '/var/run/docker.sock'],
  ['/srv/a', '/:ro'],
])('%s and %s do not tie services together', (one, other) => {
  const site = siteWith(service('a', [one]), service('b', [other]));
  expect(new Set(childrenOf(site)).size).toBe(2);
});

test('the same path on nodes that the user has chosen is separate data', () => {
  const on = (node: string) => ({ placement: { node } });
  const site = siteWith(service('a', ['/srv/a'], on('n1')), service('b', ['/srv/a'], on('n2')));
  expect(childrenOf(site)).toEqual(['n1', 'n2']);
});

test('a service waits for the node with the folder, and says why', () => {
  const site = siteWith(service('a', ['/srv/a']), service('b', ['/srv/b']));
  const [first, second] = [homeOf(site, 'a'), homeOf(site, 'b')];
  site.request(service('c', ['/srv/a:ro', '/srv/b:ro']));
  expect(site.view('c-3').reason).toContain(
    `waiting for ${first}, which has the folder /srv/a, but /srv/b is on ${second}`,
  );
  site.pass(120_000, ...NODES.filter((name) => name !== first));
  site.request(service('d', ['/srv/a']));
  expect(site.view('d-4')).toMatchObject({
    child: null,
    reason: `waiting for ${first}, which has the folder /srv/a, but is not connected`,
  });
});

test('a deleted service returns to its folder until the operator releases the node', () => {
  const site = siteWith(service('db', ['/srv/db']));
  const home = homeOf(site, 'db');
  const release = { type: 'deleteVolume', owner: 'db', name: 'host-folders', child: home } as const;
  expect(site.request(release)).toMatchObject({ error: { code: 'conflict' } });
  site.request({ type: 'deleteService', name: 'db' });
  site.converge(...NODES);
  site.request({ type: 'cordonChild', child: home, cordoned: true });
  site.request(service('db', ['/srv/db']));
  expect(childrenOf(site)).toEqual([null]);
  site.request({ type: 'deleteService', name: 'db' });
  expect(site.request(release)).toMatchObject({ ok: true });
  site.request(service('db', ['/srv/db']));
  expect(NODES.filter((name) => name !== home)).toContain(homeOf(site, 'db'));
});
