import { expect, test } from 'vitest';
import { reportOf, TestOrchestrator, web } from './testing/site.ts';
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
])('%s may not connect to %s, because it does not declare it (U1)', (instance, service) => {
  expect(() => find(siteWithDatabase(), instance, service)).toThrow('among those that');
});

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
