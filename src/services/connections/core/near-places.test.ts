/** Services that run near others: `uses: [{ service: db, near: node }]`. */
import { expect, it } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { summary, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';

const near = (service: string, near: string, more: Record<string, unknown> = {}) => ({
  replicas: 1,
  uses: [{ service, near }],
  ...more,
});
const cpu = (cpu: number) => ({ resources: { cpu } });
const alone = (more: Record<string, unknown> = {}) => ({ replicas: 1, ...more });

function siteWith(...nodes: readonly string[]): TestOrchestrator {
  const site = new TestOrchestrator();
  for (const node of nodes) site.node(node);
  return site;
}

/** As the API does for one manifest: a service comes before those that it uses with `near`. */
function apply(site: TestOrchestrator, ...services: readonly ClientRequest[]): void {
  for (const service of services) site.request(service);
}

/** Where the instances of the service are. */
function placesOf(site: TestOrchestrator, service: string): (string | null)[] {
  const { state } = site.core;
  return state.instancesOf(service).map(({ child }) => child);
}

function reasonsOf(site: TestOrchestrator, service: string): string[] {
  return site.core.state.instancesOf(service).map(({ id }) => site.view(id).reason);
}

it('places an instance only on a node with one of the used service (connections/placed-near)', () => {
  const site = siteWith('n1', 'n2', 'n3');
  apply(site, web(alone({ placement: { node: 'n2' } }), 'db'), web(near('db', 'node'), 'shop'));
  expect(placesOf(site, 'shop')).toEqual(['n2']);
  apply(site, web(near('db', 'node', cpu(1)), 'large'));
  expect(placesOf(site, 'large')).toEqual([null]);
  expect(reasonsOf(site, 'large')).toEqual([
    '2 nodes have no instance of db, 1 has insufficient free resources',
  ]);
});

it('says which used service does not exist', () => {
  const site = siteWith('n1');
  apply(site, web(near('db', 'node'), 'shop'));
  expect(reasonsOf(site, 'shop')).toEqual(['service db does not exist']);
});

it('starts new services together, or none of them (connections/placed-together)', () => {
  const site = siteWith('n1', 'n2');
  apply(
    site,
    web(alone({ ...cpu(0.5), placement: { node: 'n1' } }), 'other'),
    web(near('db', 'node', cpu(0.6)), 'shop'),
    web(alone(cpu(0.6)), 'db'),
  );
  expect([placesOf(site, 'shop'), placesOf(site, 'db')]).toEqual([[null], [null]]);
  expect(reasonsOf(site, 'db')).toEqual(['shop, db do not fit near each other']);
  apply(site, web(near('db', 'node', cpu(0.4)), 'shop'));
  expect([placesOf(site, 'shop'), placesOf(site, 'db')]).toEqual([['n2'], ['n2']]);
});

it('names the service that lacks a place', () => {
  const site = siteWith('n1', 'n2');
  apply(site, web(near('db', 'node'), 'shop'), web(alone({ placement: { node: 'n9' } }), 'db'));
  expect(reasonsOf(site, 'db')).toEqual(['there is no node n9']);
  expect(reasonsOf(site, 'shop')).toEqual(['service db cannot be placed: there is no node n9']);
});

it('starts a circle', () => {
  const site = siteWith('n1', 'n2');
  apply(site, web(near('b', 'node'), 'a'), web(near('a', 'node'), 'b'));
  expect(placesOf(site, 'a')).toEqual(placesOf(site, 'b'));
  expect(placesOf(site, 'a')).not.toEqual([null]);
});

it('spreads several pairs over the nodes', () => {
  const site = siteWith('n1', 'n2', 'n3');
  const three = { ...cpu(0.4), replicas: 3 };
  apply(site, web(near('db', 'node', three), 'shop'), web(three, 'db'));
  expect(placesOf(site, 'shop').toSorted()).toEqual(['n1', 'n2', 'n3']);
  expect(placesOf(site, 'db').toSorted()).toEqual(['n1', 'n2', 'n3']);
});

it('starts a large group in several rounds', () => {
  const site = siteWith('n1', 'n2', 'n3', 'n4');
  const resources = { cpu: 0.01, memory: '16Mi' };
  const many = { resources, replicas: limits.groupInstances + 8 };
  apply(site, web(near('db', 'node', many), 'shop'), web(many, 'db'));
  const places = [...placesOf(site, 'shop'), ...placesOf(site, 'db')];
  expect(places).toHaveLength(2 * many.replicas);
  expect(places).not.toContain(null);
});

it('gives the whole group to one cluster with room for all of it', () => {
  const site = new TestOrchestrator();
  site.cluster('small', ['s1']);
  site.cluster('large', ['l1', 'l2']);
  apply(
    site,
    web(near('db', 'cluster', cpu(0.8)), 'shop'),
    web(alone({ ...cpu(0.8), placement: { policy: 'best-fit' } }), 'db'),
  );
  expect([placesOf(site, 'shop'), placesOf(site, 'db')]).toEqual([['large'], ['large']]);
});

it('replaces an instance near the others that still run', () => {
  const site = siteWith('n1', 'n2', 'n3');
  apply(site, web(near('db', 'node'), 'shop'), web({ replicas: 2 }, 'db'));
  site.converge('n1', 'n2', 'n3');
  const [place] = placesOf(site, 'shop');
  const others = ['n1', 'n2', 'n3'].filter((node) => node !== place);
  site.pass(120_000, ...others);
  site.converge(...others);
  site.pass(5_000, ...others);
  const [, successor] = placesOf(site, 'shop');
  expect(others).toContain(successor);
  expect(placesOf(site, 'db')).toContain(successor);
});

it('moves a group together when its node is drained', () => {
  const site = siteWith('n1', 'n2');
  apply(site, web(near('b', 'node'), 'a'), web(near('a', 'node'), 'b'));
  site.converge('n1', 'n2');
  const from = placesOf(site, 'a')[0] ?? '';
  site.request({ type: 'drainChild', child: from, draining: true });
  const to = from === 'n1' ? 'n2' : 'n1';
  expect(placesOf(site, 'a')).toEqual([from, to]);
  expect(placesOf(site, 'b')).toEqual([from, to]);
});

it.each([
  [10, 3, true],
  [10, 8, false],
])('within %i ms: the round trips of both nodes count (%i ms and 5 ms)', (limit, own, isNear) => {
  const site = siteWith('n1', 'n2');
  site.report('n1', [], [], { summary: { ...summary('n1'), roundTripMs: own } });
  site.report('n2', [], [], { summary: { ...summary('n2'), roundTripMs: 5 } });
  apply(site, web(alone({ placement: { node: 'n2' } }), 'db'));
  apply(site, web(near('db', `${limit}ms`, { placement: { node: 'n1' } }), 'shop'));
  expect(placesOf(site, 'shop')).toEqual([isNear ? 'n1' : null]);
});

it('finds nodes for a group whose round trips are short enough', () => {
  const site = siteWith('n1', 'n2', 'n3');
  for (const [node, roundTripMs] of Object.entries({ n1: 50, n2: 2, n3: 3 }))
    site.report(node, [], [], { summary: { ...summary(node), roundTripMs } });
  const policy = { placement: { policy: 'first-fit' } };
  apply(
    site,
    web(near('db', '10ms', cpu(0.8)), 'shop'),
    web(alone({ ...cpu(0.8), ...policy }), 'db'),
  );
  expect([...placesOf(site, 'db'), ...placesOf(site, 'shop')].toSorted()).toEqual(['n2', 'n3']);
});

it.each([
  [0.3, 'beside the old one'],
  [0.6, 'after the old one, which leaves it no room'],
])('starts a new version near the instances that use it (%f CPU: %s)', (amount) => {
  const site = siteWith('n1', 'n2', 'n3');
  apply(site, web(near('db', 'node'), 'shop'), web(alone(cpu(amount)), 'db'));
  const [place] = placesOf(site, 'shop');
  site.converge('n1', 'n2', 'n3');
  apply(site, web(alone({ ...cpu(amount), env: { LEVEL: '2' } }), 'db'));
  for (let round = 0; round < 30; round += 1) {
    site.pass(1_000, 'n1', 'n2', 'n3');
    site.converge('n1', 'n2', 'n3');
  }
  expect(site.core.state.instancesOf('db')).toMatchObject([{ generation: 2, child: place }]);
});

const assignment = (id: string, service: string, more: Record<string, unknown>) => ({
  id,
  service,
  spec: serviceSpecSchema.parse({ runtime: 'process', command: ['x'], ...more }),
});

it('lets a cluster update an instance near the same users', () => {
  const root = new TestOrchestrator();
  root.cluster('site', ['n1', 'n2']);
  apply(root, web(near('db', 'node'), 'shop'), web(alone(), 'db'));
  root.converge('site');
  const site = siteWith('n1', 'n2', 'n3');
  site.fromParent(...(root.told.get('site')?.values() ?? []));
  site.converge('n1', 'n2', 'n3');

  apply(root, web(alone({ env: { LEVEL: '2' } }), 'db'));
  site.fromParent(...(root.told.get('site')?.values() ?? []));
  const [child] = placesOf(site, 'parent:shop');
  expect(site.core.state.instancesOf('parent:db')).toMatchObject([
    { generation: 1, child },
    { generation: 2, child },
  ]);
});

it('does the same in a cluster, with the services of the parent', () => {
  const site = siteWith('n1', 'n2');
  site.fromParent(
    assignment('shop-1', 'shop', near('db', 'node', cpu(0.4))),
    assignment('db-2', 'db', cpu(0.4)),
  );
  const [place] = placesOf(site, 'parent:db');
  expect(place).toBeDefined();
  expect(placesOf(site, 'parent:shop')).toEqual([place]);
});
