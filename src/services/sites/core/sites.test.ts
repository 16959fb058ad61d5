import { describe, expect, test } from 'vitest';
import { BUILT_IN_ROLES } from '../../../core/access/permissions.ts';
import { must } from '../../../core/base/assert.ts';
import { encodeResource } from '../../../core/kinds/registry.ts';
import { upMessageSchema } from '../../../core/model/messages/messages.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import {
  EMPTY_OVERVIEW,
  type SiteOverview,
  type SiteStatus,
} from '../../../core/model/sites/overview.ts';
import { validate } from '../../../core/model/validation.ts';
import { reportOf, web } from '../../../core/orchestrator/testing/site.ts';
import { taskKind } from '../../../features/tasks/core/kinds/task/kind.ts';
import { isTooDense } from '../../../formats/json-density.ts';
import { siteKind } from './kind.ts';
import { type SiteReport, siteMessages } from './message-fields.ts';
import { siteSchema } from './schema.ts';
import { visibleSite } from './site-views.ts';
import { manifest, TestTree } from './testing/tree.ts';

const MINUTE_MS = 60_000;

function shop(path = 'ulm') {
  const tree = new TestTree();
  if (path.includes('/')) tree.add('south', 'region');
  const site = tree.add(path);
  tree.pass(2_000);
  tree.root.request(web({ replicas: 'per-site' }, 'pos'));
  tree.pass(20_000);
  return { tree, site };
}

describe('the manifest', () => {
  test('the name becomes the path, and stays so when the manifest is sent on', () => {
    for (const written of [manifest('ulm', { region: 'south' }), manifest('south/ulm', {})]) {
      const site = siteSchema.parse(written);
      expect(site).toMatchObject({ metadata: { name: 'south/ulm' }, spec: { region: 'south' } });
      expect(siteSchema.parse(encodeResource(site))).toEqual(site);
    }
  });

  const many = Object.fromEntries(Array.from({ length: 65 }, (_, at) => [`K${at}`, '']));
  test.each([
    ['ulm', { timeZone: 'Europe/Ulm' }, 'spec.timeZone'],
    ['ulm', { timeZone: '+01:00' }, 'spec.timeZone'],
    ['ulm', { region: '../north' }, 'spec.region'],
    ['north/ulm', { region: 'south' }, 'spec.region'],
    ['ulm', { region: Array(4).fill('r'.repeat(63)).join('/') }, 'spec.region'],
    ['ulm', { values: many }, 'spec.values'],
    ['ulm', { values: { A: 'x'.repeat(3_000), B: 'x'.repeat(3_000) } }, 'spec.values'],
    ['ulm.shop', {}, 'metadata.name'],
  ])('invalid manifest %#', (name, spec, field) => {
    const parsed = validate(siteSchema, manifest(name, spec));
    expect(!parsed.ok && parsed.error.map((finding) => finding.field)).toEqual([field]);
  });

  test('a node cannot be declared as a site', () => {
    const tree = new TestTree();
    tree.root.node('n1');
    expect(tree.declare('n1')).toMatchObject({ ok: false, error: { code: 'conflict' } });
  });
});

describe('which sites are listed', () => {
  test('a Site can be declared before the site or its region has joined', () => {
    const tree = new TestTree();
    tree.declare('ulm', { region: 'south', timeZone: 'Europe/Berlin' }, { size: 'large' });
    tree.declare('ulm', { region: 'north' });
    expect(tree.site('south/ulm')).toMatchObject({
      state: 'never-connected',
      reason: 'region south has not joined',
      lastContactMs: null,
    });
    tree.add('south', 'region');
    tree.add('south/ulm');
    tree.pass(3_000);
    expect(tree.names).toEqual(['north/ulm', 'south/ulm']);
    expect(tree.site('south/ulm')).toMatchObject({
      state: 'online',
      health: 'healthy',
      software: '1.2.3',
      labels: { size: 'large' },
      nodes: [{ name: 'box', state: 'ready' }],
    });
  });

  test('sites/declared-labels-only: a site that joins undeclared has no labels', () => {
    expect(shop().tree.site('ulm')).toEqual(
      expect.objectContaining({ isDeclared: false, labels: {}, state: 'online' }),
    );
  });

  test('deleting the Site keeps the status, and removing the cluster keeps the Site', () => {
    const { tree } = shop();
    tree.declare('ulm', {}, { size: 'large' });
    tree.root.request(siteKind.deleteRequest('ulm'));
    expect(tree.site('ulm')).toMatchObject({ isDeclared: false, services: [{ name: 'pos' }] });
    tree.declare('ulm');
    tree.root.request({ type: 'removeChild', child: 'ulm' });
    expect(tree.site('ulm')).toMatchObject({ state: 'never-connected', services: [] });
    tree.root.request(siteKind.deleteRequest('ulm'));
    expect(tree.names).toEqual([]);
  });

  test.each(['online', 'offline', 'restarted'])('a region that is %s removes a site', (how) => {
    const tree = new TestTree();
    const south = tree.add('south', 'region');
    tree.add('south/ulm');
    tree.add('south/jena');
    tree.pass(8_000);
    tree.cut('south/ulm');
    if (how === 'offline') tree.cut('south');
    if (how === 'restarted') tree.restart(south);
    tree.pass(15_000);
    south.request({ type: 'removeChild', child: 'ulm' });
    if (how === 'offline') tree.connect('south');
    tree.pass(8_000);
    expect(tree.names).toEqual(['south/jena']);
    tree.restart(tree.root);
    expect(tree.names).toEqual(['south/jena']);
  });
});

describe.each(['ulm', 'south/ulm'])('the status of %s', (path) => {
  test('has the services of the root', () => {
    expect(shop(path).tree.site(path)).toMatchObject({
      health: 'healthy',
      reason: '',
      services: [
        { name: 'pos', declaredAt: 'here', state: 'RUNNING', version: 1, ready: 1, wanted: 1 },
      ],
    });
  });

  test("has the root's version number at a site that joined later", () => {
    const tree = new TestTree();
    for (const command of ['a', 'b', 'c'])
      tree.root.request(web({ replicas: 'per-site', command: [command] }, 'pos'));
    if (path.includes('/')) tree.add('south', 'region');
    tree.add(path);
    tree.pass(20_000);
    expect(tree.site(path).services).toMatchObject([{ version: 3, ready: 1 }]);
  });

  test('has the failure of a service that the site has declared itself', () => {
    const { tree, site } = shop(path);
    tree.nodes.set(site, 'stalls');
    site.request(web({ replicas: 1 }, 'printer'));
    const id = must(site.on('box').at(-1), 'an instance');
    site.report('box', [reportOf(id, 'FAILED', 'exited with code 3')]);
    tree.pass(2_000);
    const view = tree.site(path);
    expect(view.health).toBe('failed');
    expect(view.reason).toMatch(/^printer: exited with code 3/);
    expect(view.counts).toMatchObject({ services: 2, readyServices: 1 });
    expect(view.services[1]).toMatchObject({ name: 'printer', declaredAt: 'site', ready: 0 });
  });

  test('names a dead node before the services that it takes down', () => {
    const { tree, site } = shop(path);
    tree.nodes.delete(site);
    tree.pass(10_000);
    expect(tree.site(path).health).toBe('failed');
    expect(tree.site(path).reason).toMatch(/^node box is offline/);
    tree.pass(2 * MINUTE_MS);
    site.request(web({ replicas: 'per-node' }, 'other'));
    tree.pass(2_000);
    expect(JSON.stringify(tree.site(path).services)).not.toContain('offline for');
  });

  test('has the version to which the site has rolled back', () => {
    const { tree, site } = shop(path);
    tree.nodes.set(site, 'stalls');
    tree.root.request(web({ replicas: 'per-site', command: ['broken'] }, 'pos'));
    tree.pass(3_000);
    tree.cut(path);
    const id = must(site.on('box').at(-1), 'an instance');
    site.report('box', [{ ...reportOf(id, 'FAILED', 'crashed'), restarts: 9, exitCode: 1 }]);
    tree.nodes.set(site, 'works');
    tree.pass(20_000);
    tree.root.log = 'keeps'; // otherwise the root would roll back too
    tree.connect(path);
    tree.pass(1_500);
    expect(tree.site(path).services).toMatchObject([{ version: 1, ready: 1 }]);
    if (path === 'ulm') expect(tree.site(path).reason).toMatch(/^pos: .*rolled back.*crashed/);
  });

  test('is stored when the site goes offline, with its last contact', () => {
    const { tree } = shop(path);
    tree.pass(5 * MINUTE_MS);
    const cutAtMs = tree.root.nowMs;
    tree.cut(path);
    tree.pass(10_000);
    tree.restart(tree.root);
    const view = tree.site(path);
    expect(view).toMatchObject({ state: 'offline', health: 'unknown', software: '1.2.3' });
    expect(view.services).toMatchObject([{ name: 'pos', state: 'RUNNING' }]);
    expect(Math.abs(cutAtMs - Number(view.lastContactMs))).toBeLessThan(2_000);
    expect(view.offlineSinceMs).toBe(view.lastContactMs);
  });

  test('survives a root that loses power and never hears from the site again', () => {
    const { tree } = shop(path);
    tree.pass(MINUTE_MS);
    tree.restart(tree.root);
    const view = tree.site(path);
    expect(view).toMatchObject({ state: 'offline', services: [{ name: 'pos', version: 1 }] });
    expect(view.offlineSinceMs).toBeGreaterThan(Number(view.lastContactMs));
  });

  test('sites/bounded-writes: an idle site causes no report and no entry', () => {
    const { tree } = shop(path);
    const { siteReports, stores } = tree;
    tree.pass(5 * MINUTE_MS);
    expect(tree.siteReports).toBe(siteReports);
    tree.restart(tree.root);
    tree.connect(path.split('/')[0] ?? '');
    tree.pass(10_000);
    tree.cut(path);
    tree.pass(1_000);
    tree.connect(path);
    tree.pass(10_000);
    expect(tree.site(path).state).toBe('online');
    expect(tree.stores).toBe(stores);
  });
});

test('sites/bounded-writes: a flapping link is stored at a limited rate, its last state too', () => {
  const { tree } = shop();
  for (let flap = 0; flap < 30; flap += 1) {
    tree.cut('ulm');
    tree.pass(5_000);
    tree.connect('ulm');
    tree.pass(5_000);
  }
  expect(tree.stores).toBeLessThanOrEqual(siteLimits.storesAtOnce + 3);
  tree.cut('ulm');
  const { lastContactMs } = tree.site('ulm');
  tree.pass(siteLimits.storeEachMs + 5_000);
  tree.restart(tree.root);
  const stored = tree.site('ulm');
  expect(stored.offlineSinceMs).toBe(stored.lastContactMs);
  expect(Number(lastContactMs) - Number(stored.lastContactMs)).toBeLessThan(MINUTE_MS);
});

test('sites/online-needs-session: the sites of an offline region are offline', () => {
  const { tree } = shop('south/ulm');
  tree.cut('south');
  expect(tree.site('south/ulm')).toMatchObject({
    state: 'offline',
    reason: 'region south is offline',
  });
  tree.connect('south');
  tree.pass(1_000);
  expect(tree.site('south/ulm').state).toBe('online');
});

test('the root sees a failed task of the site until a run succeeds', () => {
  const { tree, site } = shop();
  const { spec } = taskKind.schema.parse({
    ...manifest('backup', { runtime: 'process', command: ['backup'] }),
    kind: 'Task',
  });
  site.request(taskKind.applyRequest({ name: 'backup', labels: {}, spec }));
  const run = (id: string, outcome: 'failed' | 'succeeded') => {
    site.request({ type: 'submitRuns', works: [], runs: [{ id, name: 'backup' }] });
    site.report('box', [], [], { tasks: [{ id: `${id}.0.1`, outcome, reason: 'disk full' }] });
    tree.pass(2_000);
  };
  run('first', 'failed');
  expect(tree.site('ulm')).toMatchObject({
    health: 'degraded',
    reason: 'task backup failed: disk full',
    failedTasks: [{ name: 'backup', run: 'first' }],
  });
  run('second', 'succeeded');
  expect(tree.site('ulm')).toMatchObject({ health: 'healthy', failedTasks: [] });
});

test('a site with too many services lists the failed one, and counts all', () => {
  const { tree, site } = shop();
  for (let at = 0; at < siteLimits.listedItems; at += 1)
    site.request(web({ replicas: 0 }, `idle${at}`));
  site.request(web({ replicas: 1, resources: { cpu: 8 } }, 'zebra'));
  tree.pass(2_000);
  const { counts, reason, services } = tree.site('ulm');
  expect([counts.services, services.length]).toEqual([102, siteLimits.listedItems]);
  expect(reason).toMatch(/^zebra: /);
});

test('sites/no-namespace-leak: a user of one namespace sees only its services', () => {
  const { tree, site } = shop();
  tree.declare('ulm', { values: { STORE: 'hidden-value' } });
  for (const at of [tree.root, site])
    at.request({ type: 'applyResource', kind: 'Namespace', name: 'till', labels: {}, spec: {} });
  tree.root.request(web({ replicas: 'per-site' }, 'cash.till'));
  site.request(web({ replicas: 1, resources: { cpu: 8 } }, 'hidden.till'));
  tree.pass(10_000);
  const whole = tree.site('ulm');
  expect(whole.reason).toMatch(/^hidden.till: /);
  const grants = [{ permissions: BUILT_IN_ROLES.operator, namespaces: ['till'], level: 0 }];
  const visible = visibleSite(whole, { name: 'alice', grants });
  expect(visible).toMatchObject({
    health: 'healthy',
    counts: { services: 1, readyServices: 1 },
    services: [{ name: 'cash.till' }],
  });
  expect(JSON.stringify(visible)).not.toMatch(/hidden|"pos"/);
});

describe('reports of a region', () => {
  const overview: SiteOverview = {
    ...EMPTY_OVERVIEW,
    counts: { nodes: 1, onlineNodes: 1, services: 100, readyServices: 100 },
    services: Array.from({ length: 100 }, (_, at) => {
      return {
        name: `s${at}`,
        level: 0,
        version: 1,
        state: 'RUNNING',
        ready: 1,
        wanted: 1,
        reason: '',
      };
    }),
  };
  const report = (path: string): SiteReport => ({
    path,
    contact: 'online',
    silentMs: 0,
    software: '',
    overview,
  });

  test('sites/own-subtree-only: a child cannot speak for a sibling, and a node for nobody', () => {
    const { tree } = shop();
    const before = tree.site('ulm');
    tree.root.cluster('evil', ['box']);
    tree.root.node('n1');
    for (const child of ['evil', 'n1'])
      tree.root.report(child, [], [], { sites: { changed: [report('ulm')], gone: [] } });
    tree.root.report('evil', [], [], { sites: { changed: [], gone: ['ulm'] } });
    expect(tree.site('ulm').services).toEqual(before.services);
    expect(tree.names).toEqual(['ulm']);
    const message = {
      type: 'report',
      session: 's',
      sequence: 1,
      version: 0,
      changed: [],
      gone: [],
    };
    const isValid = (path: string) =>
      upMessageSchema.safeParse({ ...message, sites: { changed: [report(path)], gone: [] } })
        .success;
    expect(['ulm', '../ulm', '/ulm', '__proto__'].filter(isValid)).toEqual(['ulm']);
  });

  test('a child that invents sites is cut off at its limit', () => {
    const tree = new TestTree();
    tree.root.cluster('evil', ['box']);
    const changed = Array.from({ length: 600 }, (_, at) => report(`fake${at}`));
    tree.root.report('evil', [], [], { sites: { changed, gone: [] } });
    expect(tree.names.length).toBeGreaterThan(300);
    expect(tree.names.length).toBeLessThan(500);
    const warnings = tree.root.core.eventsAfter(0).filter(({ level }) => level === 'warning');
    expect(warnings).toMatchObject([{ subject: 'cluster/evil' }]);
  });

  test('many sites are sent in messages that the link accepts, and then only changes', () => {
    const status: SiteStatus = { contact: 'online', lastContactMs: 0, software: '', overview };
    const statuses = new Map(Array.from({ length: 50 }, (_, at) => [`s${at}`, status]));
    const reporter = siteMessages.createReporter();
    const take = (all: typeof statuses) =>
      reporter.takeChanges({ sites: { statuses: all, nowMs: 0 } })?.sites;
    const parts = [];
    for (let part = take(statuses); part; part = take(statuses)) parts.push(part);
    expect(parts.flatMap(({ changed }) => changed)).toHaveLength(50);
    expect(parts.findIndex(({ isComplete }) => isComplete)).toBe(parts.length - 1);
    expect(parts.filter((part) => isTooDense(Buffer.from(JSON.stringify(part))))).toEqual([]);
    const next = new Map(statuses).set('s7', { ...status, software: '2' });
    next.delete('s8');
    expect(take(next)).toMatchObject({ changed: [{ path: 's7' }], gone: ['s8'] });
  });
});
