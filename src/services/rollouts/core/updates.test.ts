/** What a changed service does to the instances that run, and what ends a move. */
import { describe, expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { instanceView } from '../../../core/orchestrator/views/views.ts';
import { serviceView } from '../../reconcile/core/service-views.ts';

function running(
  replicas: number,
  more: Record<string, unknown> = {},
  ...nodes: string[]
): TestOrchestrator {
  const site = new TestOrchestrator();
  for (const node of nodes.length > 0 ? nodes : ['n1']) site.node(node);
  site.request(web({ replicas, ...more }));
  site.converge(...site.told.keys());
  expect(Object.values(site.states())).toEqual(Array(replicas).fill('RUNNING'));
  return site;
}

describe('applying a service again', () => {
  test('with env and labels in another order changes nothing', () => {
    const placement = { labels: { a: '1', b: '2' } };
    const site = new TestOrchestrator();
    site.node('n1', placement.labels);
    site.request(web({ env: { FIRST: '1', SECOND: '2' }, placement }));
    const again = web({
      env: { SECOND: '2', FIRST: '1' },
      placement: { labels: { b: '2', a: '1' } },
    });
    expect(site.request(again)).toMatchObject({ value: { effect: 'unchanged' } });
  });

  test.each([
    { update: { provenAfter: '9s' } },
    { restart: { backoff: '9s' } },
    { stopGrace: '9s' },
    { disconnect: { lostAfter: '9s' } },
    { placement: { policy: 'first-fit' } },
  ])('with other settings tells the node, and the instance goes on: %j', (settings) => {
    const site = running(1);
    expect(site.request(web({ replicas: 1, ...settings }))).toMatchObject({
      value: { effect: 'changed' },
    });
    // What the node said before stays true, and no other instance comes.
    expect(site.states()).toEqual({ 'web-1': 'RUNNING' });
    expect(site.told.get('n1')?.get('web-1')?.spec).toMatchObject(settingsOf(settings));
    site.converge('n1');
    site.pass(5_000, 'n1');
    expect(site.states()).toEqual({ 'web-1': 'RUNNING' });
  });

  test('with another number of replicas tells the instances that run nothing', () => {
    const site = running(1);
    const before = site.versions.get('n1');
    site.request(web({ replicas: 1 }));
    expect(site.versions.get('n1')).toBe(before);
  });
});

function settingsOf(settings: Record<string, unknown>): object {
  const request = web(settings);
  if (request.type !== 'applyService') throw new Error('web() applies a service');
  const { update, restart, stopGrace, disconnect } = request.spec;
  return { update, restart, stopGrace, disconnect };
}

describe('an update whose new instance has room only where the old one is', () => {
  const port = { ports: [{ hostPort: 8080 }] };

  test('stops the old one first: a fixed host port on the only node', () => {
    const site = running(1, port);
    site.request(web({ replicas: 1, ...port, env: { VERSION: '2' } }));
    expect(site.activeOn('n1')).toEqual(['web-1']);
    site.stage('n1');
    expect(site.activeOn('n1')).toEqual([]);
    site.converge('n1');
    site.converge('n1');
    expect(site.states()).toEqual({ 'web-2': 'RUNNING' });
  });

  test('starts the new one first where another node has room', () => {
    const site = running(1, port, 'n1', 'n2');
    site.request(web({ replicas: 1, ...port, env: { VERSION: '2' } }));
    expect(Object.keys(site.states())).toEqual(['web-1', 'web-2']);
    expect([...site.on('n1'), ...site.on('n2')].toSorted()).toEqual(['web-1', 'web-2']);
  });

  test('waits for a node that is just being freed', () => {
    const site = running(2, port, 'n1', 'n2');
    site.request(web({ replicas: 1, ...port }));
    const freed = must(
      ['n1', 'n2'].find((node) => site.on(node).length === 0),
      'a free node',
    );
    site.request(web({ replicas: 1, ...port, env: { VERSION: '2' } }));
    site.pass(1_000, 'n1', 'n2');
    const [kept] = site.on(freed === 'n1' ? 'n2' : 'n1');
    expect(kept).toMatch(/^web-[12]$/);
    site.converge(freed);
    expect(site.on(freed)).toEqual(['web-3']);
    expect(site.on(freed === 'n1' ? 'n2' : 'n1')).toEqual([kept]);
  });

  test.each([
    ['waits for its place', false],
    ['starts', true],
  ])('leaves the other instances alone while one of the last update %s', (_, isPlaced) => {
    const site = running(2, port, 'n1', 'n2');
    site.request(web({ ...port, env: { VERSION: '2' } }));
    site.stage('n1', 'n2');
    const free = must(
      ['n1', 'n2'].find((node) => site.activeOn(node).length === 0),
      'a free node',
    );
    if (isPlaced) site.report(free, [], ['web-1', 'web-2']);
    if (isPlaced) site.report(free, [reportOf('web-3', 'STARTING')]);
    const others = site.on(free === 'n1' ? 'n2' : 'n1');
    site.request(web({ ...port, env: { VERSION: '3' } }));
    site.pass(10_000, 'n1', 'n2');
    expect(site.on(free === 'n1' ? 'n2' : 'n1')).toEqual(others);
    expect(site.states()[others[0] ?? '']).toBe('RUNNING');
  });

  test('waits while the other instance cannot be reached', () => {
    const site = running(2, port, 'n1', 'n2');
    site.request(web({ ...port, env: { VERSION: '2' } }));
    site.stage('n1', 'n2');
    const updated = site.activeOn('n1').length === 0 ? 'n1' : 'n2';
    const other = updated === 'n1' ? 'n2' : 'n1';
    site.report(updated, [], ['web-1', 'web-2']);
    site.converge(updated);
    site.pass(9_500, 'n1', 'n2');
    site.step({ type: 'childLinkClosed', child: updated });
    site.pass(2_000, other);
    site.stage(other);
    expect(site.activeOn(other)).toHaveLength(1);
    site.hello(updated, [reportOf('web-3', 'RUNNING')]);
    site.pass(10_500, 'n1', 'n2');
    site.stage(other);
    expect(site.activeOn(other)).toEqual([]);
  });

  test('waits where the service says start-first, and where the new one would not fit even alone', () => {
    for (const change of [
      { update: { order: 'start-first' } },
      { resources: { cpu: 2 } },
      { placement: { labels: { gpu: 'yes' } } },
    ]) {
      const site = running(1, port);
      site.request(web({ replicas: 1, ...port, ...change, env: { VERSION: '2' } }));
      site.pass(5_000, 'n1');
      expect(site.states()).toEqual({ 'web-1': 'RUNNING', 'web-2': 'REQUESTED' });
    }
  });

  test('keeps the old one when the node refuses the new program', () => {
    const site = running(1);
    site.request(web({ replicas: 1, command: ['wbe'] }));
    site.report('n1', [reportOf('web-2', 'REFUSED', 'wbe: not found')]);
    expect(site.states()).toEqual({ 'web-1': 'RUNNING', 'web-2': 'REQUESTED' });
    site.pass(20_000, 'n1');
    expect(site.on('n1')).toContain('web-1');
  });

  test('is left to the cluster, which stops the old one only for want of room', () => {
    const root = new TestOrchestrator();
    root.cluster('site', ['a']);
    const site = new TestOrchestrator();
    site.node('a');
    for (const VERSION of ['1', '2']) {
      root.request(web({ replicas: 1, ...port, env: { VERSION } }));
      root.converge('site');
      site.fromParent(...(root.told.get('site')?.values() ?? []));
      site.converge('a');
    }
    expect([root.on('site'), site.on('a')]).toEqual([['web-1'], ['web-1.2']]);
  });

  test('also for want of memory or CPU', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.request(web({ replicas: 1, resources: { cpu: 0.8 } }));
    site.request(web({ replicas: 1, resources: { cpu: 0.9 } }));
    site.stage('n1');
    expect(site.on('n1')).toEqual(['web-2']);
  });
});

test('a service shows why its only instance is still starting', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(web({ replicas: 1 }));
  site.report('n1', [reportOf('web-1', 'STARTING', 'nothing listens yet')]);
  const [service] = site.core.state.services.values();
  expect(service && serviceView(service, site.core.viewContext(site.nowMs)).reason).toBe(
    'nothing listens yet',
  );
});

describe('a move', () => {
  test('that cannot happen ends when the instance is told to stay', () => {
    const site = running(1);
    site.request({ type: 'migrateInstance', instance: 'web-1' });
    expect(site.states()).toEqual({ 'web-1': 'MIGRATING', 'web-2': 'REQUESTED' });
    expect(site.request({ type: 'migrateInstance', instance: 'web-1', node: 'n1' })).toMatchObject({
      value: { effect: 'changed' },
    });
    expect(site.states()).toEqual({ 'web-1': 'RUNNING' });
    expect(site.request({ type: 'migrateInstance', instance: 'web-1', node: 'n1' })).toMatchObject({
      value: { effect: 'unchanged' },
    });
  });

  test('is shown from its beginning on', () => {
    const site = running(1);
    site.pass(10_000, 'n1');
    site.request({ type: 'migrateInstance', instance: 'web-1' });
    site.pass(1_000, 'n1');
    const context = site.core.viewContext(site.nowMs);
    const [instance] = site.core.state.instances.values();
    expect(instance && site.nowMs - instanceView(instance, context).sinceMs).toBe(1_000);
  });

  test('away from the only place that the service allows is refused', () => {
    const site = running(1, { placement: { node: 'n1' } }, 'n1', 'n2');
    expect(site.request({ type: 'migrateInstance', instance: 'web-1' })).toMatchObject({
      ok: false,
      error: { code: 'conflict' },
    });
    const other = new TestOrchestrator();
    other.cluster('site', ['a']);
    other.request(web({ replicas: 1, placement: { cluster: 'site', node: 'a' } }));
    expect(other.request({ type: 'migrateInstance', instance: 'web-1' })).toMatchObject({
      error: { code: 'conflict' },
    });
  });
});

test('a refusal counts once, however often it is looked at', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(web({ replicas: 1 }));
  const { observations } = site.core.viewContext(site.nowMs);
  const [instance] = site.core.state.instances.values();
  if (!instance) throw new Error('no instance');
  observations.refused(instance, 'n1', 'no capacity', site.nowMs);
  const [first] = observations.refusalsOf('web-1', site.nowMs);
  observations.refused(instance, 'n1', 'no capacity', site.nowMs + 1);
  expect(observations.refusalsOf('web-1', site.nowMs)).toEqual([first]);
  site.report('n1', [reportOf('web-1', 'REFUSED', 'no capacity')]);
  expect(site.states()).toEqual({ 'web-1': 'REQUESTED' });
});

test('an update that adds a volume waits for a node without proposing a place again and again', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(web());
  site.converge('n1');
  site.request(web({ volumes: [{ name: 'data', path: 'data' }], update: { maxParallel: 2 } }));
  const { length: entries } = site.entries;
  site.pass(5_000, 'n1');
  expect(site.entries).toHaveLength(entries);
  expect(site.view('web-4').reason).toContain('uses the same volumes');
});

describe('an update of a container on a network with a chosen subnet', () => {
  const onNetwork = (image: string, fields: object) => {
    const networks = [{ name: 'back', subnets: [{ subnet: '10.5.0.0/24' }], ...fields }];
    return { runtime: 'container', image, networks };
  };

  test.each([
    [{}, {}, true],
    [{ ipv4Address: '10.5.0.5' }, { ipv4Address: '10.5.0.5' }, false],
    [{}, { internal: true }, false],
  ])(
    'from %j to %j keeps the old instance until the new one runs: %s',
    (before, after, keepsOld) => {
      const site = new TestOrchestrator();
      site.runtimes = ['container'];
      site.node('n1');
      site.request(web({ replicas: 1, ...onNetwork('web:1', before) }));
      site.converge('n1');
      site.request(web({ replicas: 1, ...onNetwork('web:2', after) }));
      site.stage('n1');
      site.pass(5_000, 'n1');
      expect(site.activeOn('n1').includes('web-1')).toBe(keepsOld);
    },
  );
});
