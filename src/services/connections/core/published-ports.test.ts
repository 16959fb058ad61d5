import { expect, test } from 'vitest';
import type { PublishedPort } from '../../../core/model/messages/publication.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { serviceView } from '../../reconcile/core/service-views.ts';

function rootWithClusters(): TestOrchestrator {
  const root = new TestOrchestrator();
  root.cluster('region', ['n1']);
  root.cluster('milan', ['n2']);
  return root;
}

/** As a port is known where it comes from. */
const known = (at: string, port: number, service: string): PublishedPort => ({
  at,
  port,
  service,
  proxyProtocol: false,
});
const publishedBy = (site: TestOrchestrator) => site.core.viewContext(site.nowMs).published;
const lastTold = (site: TestOrchestrator) =>
  site.saidToChildren.findLast(({ published }) => published)?.published;

/** A cluster whose parent has it publish these ports. */
function clusterWith(published: PublishedPort[]): TestOrchestrator {
  const cluster = new TestOrchestrator({ name: 'region' });
  cluster.cluster('munich', ['n1']);
  cluster.fromParent();
  tell(cluster, published);
  return cluster;
}

function tell(cluster: TestOrchestrator, published: PublishedPort[]): void {
  const versions = { from: 1, to: 1, more: false, set: [], unset: [], heartbeatMs: 1_000 };
  const message = { type: 'desired', session: 'up', epoch: 'p', ...versions, published } as const;
  cluster.step({ type: 'uplinkMessageReceived', message: { ...message, set: [], unset: [] } });
}

test('each cluster learns what it and the clusters below it have to open', () => {
  const root = rootWithClusters();
  const publish = [{ port: 80 }, { at: ['site', 'region/munich', 'milan'], port: 81 }];
  root.request(web({ publish }, 'shop'));
  expect(publishedBy(root).here).toEqual([known('', 80, 'shop'), known('', 81, 'shop')]);
  expect(publishedBy(root).portsOf('region')).toEqual([known('munich', 81, '../shop')]);
  expect(lastTold(root)).toEqual([known('', 81, '../shop')]);
});

test('a port closes with its service, and when the service no longer publishes it', () => {
  const root = rootWithClusters();
  for (const end of [web({}, 'shop'), { type: 'deleteService', name: 'shop' } as const]) {
    root.request(web({ publish: [{ at: ['milan'], port: 81 }] }, 'shop'));
    expect(lastTold(root)).toHaveLength(1);
    root.request(end);
    expect(lastTold(root)).toEqual([]);
  }
});

test('a new port replaces no instance', () => {
  const root = new TestOrchestrator();
  root.node('n1');
  root.request(web({ replicas: 1 }));
  root.request(web({ replicas: 1, publish: [{ port: 80 }] }));
  expect(root.on('n1')).toEqual(['web-1']);
});

test('a cluster keeps the ports of its parent, and passes them on', () => {
  const cluster = clusterWith([known('', 80, '../shop'), known('munich', 81, '../shop')]);
  const { core } = cluster;
  const restarted = OrchestratorState.fromJSON(
    JSON.parse(JSON.stringify(core.state)),
    core.state.hash,
  );
  expect(restarted.parentPublished).toEqual(core.state.parentPublished);
  expect(publishedBy(cluster).here).toEqual([known('', 80, '../shop')]);
  expect(lastTold(cluster)).toEqual([known('', 81, '../../shop')]);
});

const ROUTE = { ...known('', 443, '../shop.retail'), host: 'ulm.example.org', path: '/' };

test('a site keeps the certificate that its parent lacks, but not for another namespace', () => {
  const certificate = { digest: '1', texts: ['sealed'] };
  const cluster = clusterWith([{ ...ROUTE, certificate }]);
  tell(cluster, [ROUTE]);
  expect(publishedBy(cluster).here).toEqual([{ ...ROUTE, certificate }]);
  tell(cluster, [{ ...ROUTE, service: '../blog' }]);
  expect(publishedBy(cluster).here).toEqual([{ ...ROUTE, service: '../blog' }]);
});

test("https/one-namespace-per-host: a team at a site cannot take a host of the parent's", () => {
  const publish = [{ host: ROUTE.host, tls: 'auto' }];
  const response = clusterWith([ROUTE]).request(web({ publish }, 'blog'));
  expect(JSON.stringify(response)).toContain('another namespace publishes ulm.example.org');
});

test("a team at a site cannot take a port of the parent's, even with the same namespace", () => {
  const cluster = clusterWith([known('', 8080, '../shop'), { ...ROUTE, service: '../shop' }]);
  const claim = (entry: object, more = {}) =>
    JSON.stringify(cluster.request(web({ publish: [entry], ...more }, 'blog')));
  expect(claim({ port: 8080 })).toContain('publishes port 8080');
  expect(claim({ port: 443 })).toContain('publishes port 443');
  expect(claim({ host: ROUTE.host, tls: 'auto' })).toContain('publishes ulm.example.org');
  expect(claim({ host: 'blog.example.org', tls: 'auto' })).toContain('created');

  expect(claim({ port: 8081 })).toContain('changed');
  tell(cluster, [known('', 8081, '../late')]);
  expect(claim({ port: 8081 }, { env: { VERSION: '2' } })).toContain('changed');
});

test('a cluster connects users only with what it publishes (connections/published-only)', () => {
  const root = rootWithClusters();
  root.request(web({ publish: [{ at: ['milan'], port: 81 }] }, 'shop'));
  const published = publishedBy(root);
  expect(published.findFor('milan', '../shop')).toBe('shop');
  for (const [child, service] of [
    ['region', '../shop'],
    ['milan', '../db'],
    ['milan', 'shop'],
  ] as const)
    expect(() => published.findFor(child, service)).toThrow('does not publish service');
});

test('a port that is closed at a cluster is an event and the reason of the service', () => {
  const root = rootWithClusters();
  root.request(web({ publish: [{ at: ['milan'], port: 81 }] }, 'shop'));
  const reasonOf = () => {
    const { state } = root.core;
    const shop = state.services.get('shop') ?? expect.fail();
    return serviceView(shop, root.core.viewContext(root.nowMs)).reason;
  };
  const closed = { ...known('', 81, '../shop'), reason: 'port 81 is in use' };
  const unknown = { ...closed, service: '../db' };
  root.report('milan', [], [], { published: [closed, unknown] });
  const reason = 'port 81 is closed at milan: port 81 is in use';
  expect(reasonOf()).toBe(reason);
  const events = root.core.eventsAfter(0).filter(({ level }) => level === 'warning');
  expect(events).toMatchObject([{ subject: 'service/shop', message: reason }]);
  root.report('milan', [], [], { published: [] });
  expect(reasonOf()).not.toBe(reason);
});

test('a cluster reports the closed ports of its parent', () => {
  const cluster = clusterWith([known('', 80, '../shop')]);
  const closed = { ...known('', 80, '../shop'), reason: 'port 80 is in use' };
  cluster.step({ type: 'portsClosed', ports: [closed] });
  cluster.pass(2_000);
  expect(cluster.saidToParent.findLast(({ published }) => published)?.published).toEqual([closed]);
});

test('a service names a cluster that does not exist', () => {
  const root = rootWithClusters();
  root.request(web({ publish: [{ at: ['rome'], port: 81 }] }, 'shop'));
  expect(publishedBy(root).problemOf('shop')).toContain('there is no site rome');
});

test('users at the site of an instance need no parent', () => {
  const cluster = clusterWith([known('', 80, '../shop')]);
  const spec = (port: number) =>
    serviceSpecSchema.parse({ runtime: 'process', command: ['x'], publish: [{ port }] });
  cluster.fromParent(
    { id: 'shop-1', service: 'shop', spec: spec(80) },
    { id: 'shop-2.7', service: 'shop', spec: spec(90) },
  );
  expect(publishedBy(cluster).runningHere('../shop')).toEqual(['parent:shop']);
});

test('a port is open at the addresses that its cluster reports, while that is connected', () => {
  const root = rootWithClusters();
  root.request(web({ publish: [{ at: ['region/munich', 'milan'], port: 81 }] }, 'shop'));
  const inMunich = { at: 'munich', address: '198.51.100.1' };
  root.report('region', [], [], { publishedAt: [inMunich, { at: '', address: '198.51.100.2' }] });
  const closed = { ...known('', 81, '../shop'), reason: 'port 81 is in use' };
  const publishedAt = [{ at: '', address: '198.51.100.3' }];
  root.report('milan', [], [], { published: [closed], publishedAt });
  expect(root.core.directoryOf('shop', root.nowMs)?.published).toEqual([
    { instance: 'published-1.munich', address: '198.51.100.1', port: 81 },
  ]);
  root.pass(10_000, 'milan');
  expect(publishedBy(root).openPortsOf('shop')).toEqual([]);
});

test('a cluster passes these addresses on, and answers for a service that runs elsewhere', () => {
  const cluster = clusterWith([known('munich', 81, '../shop')]);
  cluster.report('munich', [], [], { publishedAt: [{ at: '', address: '198.51.100.1' }] });
  cluster.pass(2_000, 'munich');
  expect(cluster.saidToParent.findLast(({ publishedAt }) => publishedAt)?.publishedAt).toEqual([
    { at: 'munich', address: '198.51.100.1' },
  ]);
  expect(cluster.core.directoryOf('shop', cluster.nowMs)?.published).toHaveLength(1);
});

test("a cluster shows the open ports of its parent's service, not of one with the same name", () => {
  const cluster = clusterWith([known('munich', 81, '../shop'), known('munich', 82, '../../shop')]);
  const publish = [{ at: ['region/munich'], port: 81 }];
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['x'], publish });
  cluster.fromParent({ id: 'shop-1', service: 'shop', spec });
  cluster.request(web({ publish: [{ at: ['munich'], port: 83 }] }, 'shop'));
  cluster.report('munich', [], [], { publishedAt: [{ at: '', address: '198.51.100.1' }] });
  const shop = cluster.core.state.services.get('parent:shop') ?? expect.fail();
  expect(serviceView(shop, cluster.core.viewContext(cluster.nowMs)).openPorts).toEqual([
    { at: 'munich', address: '198.51.100.1', port: 81 },
  ]);
});
