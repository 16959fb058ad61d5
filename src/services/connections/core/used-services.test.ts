import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { findUsedService, targetsFor } from './used-services.ts';

function siteWithDatabase(): TestOrchestrator {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(web({ replicas: 1, ports: [{ name: 'db' }] }, 'db'));
  site.request(web({ replicas: 1, uses: [{ service: 'db' }] }, 'shop'));
  const endpoints = [{ name: 'db', address: '127.0.0.1', port: 5_432 }];
  site.report('n1', [{ ...reportOf('db-1', 'RUNNING'), endpoints }, reportOf('shop-2', 'RUNNING')]);
  return site;
}

const find = (site: TestOrchestrator, instance: string, service: string) =>
  findUsedService(site.core.viewContext(site.nowMs), { child: 'n1', instance, service });

test('an instance may connect to the ready instances of a service that it uses', () => {
  const { instances } = find(siteWithDatabase(), 'shop-2', 'db');
  expect(instances?.map(({ id }) => id)).toEqual(['db-1']);
});

test.each([
  ['db-1', 'shop'],
  ['shop-2', 'shop'],
  ['unknown-3', 'db'],
])(
  '%s may not connect to %s, because it does not declare it (connections/declared-use-only)',
  (instance, service) => {
    expect(() => find(siteWithDatabase(), instance, service)).toThrow('in spec.uses');
  },
);

test('an instance that has to stop is not listed, also before its node has reported that', () => {
  const site = siteWithDatabase();
  site.request(web({ replicas: 0, ports: [{ name: 'db' }] }, 'db'));
  expect(find(site, 'shop-2', 'db').instances).toEqual([]);
});

test('an instance is marked while its node is silent, before it counts as lost', () => {
  const site = siteWithDatabase();
  site.request(
    web({ replicas: 1, ports: [{ name: 'db' }], disconnect: { lostAfter: '1h' } }, 'db'),
  );
  const use = { child: 'n2', service: 'db' };
  const targets = () =>
    targetsFor(site.core.viewContext(site.nowMs), use, find(site, 'shop-2', 'db'), []);
  expect(targets()).toEqual([{ id: 'db-1', isHere: false }]);
  site.pass(5_000);
  expect(targets()).toEqual([{ id: 'db-1', isHere: false, isSilent: true }]);
});

test('other sites choose among all instances that a cluster runs for one of its parent', () => {
  const spec = { replicas: 'per-node', ports: [{ name: 'db' }] } as const;
  const endpoints = [{ name: 'db', address: '127.0.0.1', port: 5_432 }];
  const cluster = new TestOrchestrator({ name: 'milan' });
  for (const node of ['n1', 'n2']) cluster.node(node);
  const parsed = serviceSpecSchema.parse({ runtime: 'process', command: ['db'], ...spec });
  cluster.fromParent({ id: 'db-1', service: 'db', spec: parsed });
  for (const node of ['n1', 'n2'])
    cluster.report(node, [{ ...reportOf(cluster.on(node)[0] ?? '', 'RUNNING'), endpoints }]);
  cluster.pass(1_000, 'n1', 'n2');
  const reports = cluster.saidToParent.flatMap((one) => ('changed' in one ? one.changed : []));
  const report = reports.at(-1) ?? expect.fail();

  const root = new TestOrchestrator();
  root.cluster('milan', ['n1', 'n2']);
  root.request(web(spec, 'db'));
  root.report('milan', [{ ...report, readyCopies: [...(report.readyCopies ?? []), 'other-2'] }]);
  const context = root.core.viewContext(root.nowMs);
  const found = { instances: root.core.state.instancesOf('db') };
  const idsFor = (child: string) =>
    targetsFor(context, { child, service: 'db' }, found, []).map(({ id }) => id);
  expect([idsFor('rome'), idsFor('milan')]).toEqual([['db-1.1', 'db-1.2'], ['db-1']]);
});

test("connections/shared-with-sites: a cluster's own services reach only what is shared with sites, or runs there", () => {
  const root = new TestOrchestrator();
  for (const name of ['ulm', 'graz']) root.cluster(name, [`${name}-1`]);
  const db = { replicas: 1, ports: [{ name: 'db' }], placement: { cluster: 'graz' } };
  root.request(web(db, 'db'));
  const endpoints = [{ name: 'db', address: '127.0.0.1', port: 5_432 }];
  root.report('graz', [{ ...reportOf('db-1', 'RUNNING'), endpoints }]);
  const found = (child: string, service = 'db') =>
    findUsedService(root.core.viewContext(root.nowMs), { child, service }).instances?.length;
  expect(found('graz')).toBe(1);
  for (const service of ['db', 'unknown'])
    expect(() => found('ulm', service)).toThrow(`service ${service} with sharedWith: [sites]`);
  root.request(web({ ...db, sharedWith: ['sites'] }, 'db'));
  expect(found('ulm')).toBe(1);
});

test('connections/shared-with-sites: no namespace has the name that stands for sites', () => {
  const request = { type: 'applyResource', kind: 'Namespace', labels: {}, spec: {} } as const;
  expect(new TestOrchestrator().request({ ...request, name: 'sites' })).toMatchObject({
    ok: false,
  });
});
