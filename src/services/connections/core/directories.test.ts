import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { listDirectories } from './directories.ts';
import { EMPTY_DIRECTORY } from './message-fields.ts';

const NODES = ['n1', 'n2', 'n3'];
const disconnect = { lostAfter: '1h' };
const on = (node: string) => ({ replicas: 1, placement: { node }, disconnect });
const db = { ...on('n1'), ports: [{}] };
const shop = { ...on('n2'), uses: [{ service: 'db' }] };

function createSite(): TestOrchestrator {
  const site = new TestOrchestrator();
  for (const node of NODES) site.node(node);
  return site;
}

/** Each ticket as `node → instance`. */
const ticketsOf = ({ core }: TestOrchestrator) =>
  [...listDirectories(core.state, () => undefined).values()].flatMap(({ tickets }) =>
    tickets.map(({ node, target }) => `${node.split(':')[0]} → ${target}`),
  );

test('connections/declared-use-only: only the node of a client gets a ticket', () => {
  const site = createSite();
  site.request(web(db, 'db'));
  site.request(web({ ...shop, ...on('n1') }, 'neighbour'));
  site.request(web({ ...on('n3'), uses: [{ service: 'missing' }] }, 'other'));
  expect(ticketsOf(site)).toEqual([]);
  site.request(web(shop, 'shop'));
  expect(ticketsOf(site)).toEqual(['n2 → db-1']);
});

test("a name means the service of the client's own level", () => {
  const site = createSite();
  site.request(web({ ...db, ...on('n3') }, 'db'));
  const assign = (id: string, service: string, spec: object) => ({
    id,
    service,
    spec: serviceSpecSchema.parse({ runtime: 'process', command: ['run'], ...spec }),
  });
  site.fromParent(assign('db-7', 'db', db), assign('shop-8', 'shop', shop));
  expect(ticketsOf(site)).toEqual([expect.stringMatching(/^n2 → db-7\./)]);
});

test('connections/tickets-follow-assignments: a ticket outlasts an outage, but not a removal', () => {
  const site = createSite();
  site.request(web(db, 'db'));
  site.request(web(shop, 'shop'));
  site.converge(...NODES);
  site.pass(60_000, 'n3');
  for (const node of NODES) site.reconnect(node);
  site.converge(...NODES);
  expect(ticketsOf(site)).toEqual(['n2 → db-1']);
  site.request({ type: 'removeChild', child: 'n2' });
  expect(ticketsOf(site)).toEqual([]);
});

test('an instance that was lost and replaced gets no more connections', () => {
  const site = createSite();
  site.request(web({ replicas: 1, ports: [{}] }, 'db'));
  site.request(web({ ...shop, ...on('n3') }, 'shop'));
  site.converge(...NODES);
  expect([site.on('n1'), ticketsOf(site)]).toEqual([['db-1'], ['n3 → db-1']]);
  site.request({ type: 'cordonChild', child: 'n3', cordoned: true });
  site.pass(120_000, 'n2', 'n3');
  expect(ticketsOf(site)).toEqual(['n3 → db-3']);
});

test('a lost database stays a target while its successor cannot start', () => {
  const site = createSite();
  const volumes = [{ name: 'data', path: 'data' }];
  site.request(web({ replicas: 1, ports: [{}], volumes }, 'db'));
  site.request(web({ ...shop, ...on('n3') }, 'shop'));
  site.converge(...NODES);
  site.request(web({ replicas: 1, ports: [{}], volumes, env: { VERSION: '2' } }, 'db'));
  const { state } = site.core;
  expect(state.successorOf('db-1')).toMatchObject({ isStaging: true });
  must(state.instances.get('db-1'), 'the database').lost = true;
  expect(ticketsOf(site)).toContain('n3 → db-1');
});

test('a large service has a limited number of direct targets', () => {
  const site = createSite();
  const resources = { cpu: 0.001, memory: '1Mi' };
  site.request(web({ ...db, resources, replicas: limits.directTargets + 5 }, 'db'));
  site.request(web(shop, 'shop'));
  expect(ticketsOf(site)).toHaveLength(limits.directTargets);
});

test('a node is sent its directory after a change, after a hello, and once a day', () => {
  const site = createSite();
  const takeSent = () => {
    site.pass(1_000, ...NODES);
    return site.saidToChildren.splice(0).flatMap(({ directory }) => directory ?? []);
  };
  for (const node of NODES) site.report(node, [], [], { peers: {} });
  site.request(web(db, 'db'));
  expect(takeSent()).toEqual([]);
  site.request(web(shop, 'shop'));
  expect(takeSent()).toMatchObject([{ tickets: [{ target: 'db-1' }] }, { entries: [{}] }]);
  const address = { host: '192.168.1.3', port: 7444 };
  site.report('n1', [], [], { peers: { hasDirectory: true, address } });
  expect(takeSent()).toMatchObject([{ entries: [{ client: 'shop-2', address }] }]);
  expect(takeSent()).toEqual([]);
  site.reconnect('n3');
  site.report('n3', [], [], { peers: { hasDirectory: true } });
  expect(takeSent()).toEqual([EMPTY_DIRECTORY]);
  site.report('n3', [], [], { peers: { unlisted: ['n2:n2', 'n2:former-key', 'gone:gone'] } });
  expect(takeSent()).toMatchObject([{ removed: ['n2:former-key', 'gone:gone'] }]);
  site.nowMs += limits.ticketRenewalMs;
  expect(takeSent()).toHaveLength(2);
});

test('the instances of a service are visited once, however many services use it', () => {
  const site = createSite();
  site.request(web(db, 'db'));
  for (const name of ['a', 'b', 'c']) site.request(web({ ...shop, resources: { cpu: 0.1 } }, name));
  const { state } = site.core;
  const instancesOf = state.instancesOf.bind(state);
  const visited: string[] = [];
  state.instancesOf = (key) => {
    visited.push(key);
    return instancesOf(key);
  };
  expect(listDirectories(state, () => undefined).get('n2')?.entries).toHaveLength(3);
  expect(visited.filter((key) => key === 'db')).toHaveLength(1);
});
