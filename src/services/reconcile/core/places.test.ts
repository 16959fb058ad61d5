/**
 * Services with one instance for each node or site (places/one-instance-each,
 * places/withdraw-if-excluded).
 */
import { describe, expect, test } from 'vitest';
import { mergeSummaries } from '../../../core/capacity/summaries.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { instanceToRead } from '../../../core/orchestrator/views/views.ts';
import { serviceView } from './service-views.ts';

function viewOf(site: TestOrchestrator) {
  const [service] = site.core.state.services.values();
  if (!service) throw new Error('no service');
  return serviceView(service, site.core.viewContext(site.nowMs));
}

/** The number of assignments of each child. */
function countsOn(site: TestOrchestrator, ...children: readonly string[]): number[] {
  return children.map((child) => site.on(child).length);
}

describe('replicas: per-node', () => {
  test('runs on every suitable node, and nowhere else', () => {
    const site = new TestOrchestrator();
    site.node('n1', { till: 'yes' });
    site.node('n2');
    site.request(web({ replicas: 'per-node', placement: { labels: { till: 'yes' } } }));
    expect(countsOn(site, 'n1', 'n2')).toEqual([1, 0]);
    site.node('n3', { till: 'yes' });
    site.pass(500, 'n1', 'n2', 'n3');
    expect(countsOn(site, 'n1', 'n2', 'n3')).toEqual([1, 0, 1]);
    site.hello('n1'); // without the label
    site.pass(500, 'n1', 'n2', 'n3');
    expect(countsOn(site, 'n1', 'n2', 'n3')).toEqual([0, 0, 1]);
  });

  test('names the device if no node is suitable', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.request(web({ replicas: 'per-node', resources: { devices: { camera: 1 } } }));
    expect(viewOf(site).reason).toMatch(
      /^no eligible node has 1 camera device and the process runtime/,
    );
  });

  test('leaves a drained node, and does not replace a lost one elsewhere', () => {
    const site = new TestOrchestrator();
    for (const node of ['n1', 'n2', 'n3']) site.node(node);
    site.request(web({ replicas: 'per-node' }));
    site.converge('n1', 'n2', 'n3');
    site.request({ type: 'drainChild', child: 'n1', draining: true });
    site.pass(20_000, 'n1', 'n2');
    expect(countsOn(site, 'n1', 'n2', 'n3')).toEqual([0, 1, 1]);
    expect(viewOf(site)).toMatchObject({ running: 1, wanted: 2 });
    site.hello('n3', [reportOf('web-3', 'RUNNING')]);
    expect(viewOf(site)).toMatchObject({ running: 2, wanted: 2, phase: 'RUNNING' });
  });

  test('takes over the instances of a service that had a number, and returns to one', () => {
    const site = new TestOrchestrator();
    for (const node of ['n1', 'n2']) site.node(node);
    site.request(web({ replicas: 1 }));
    site.converge('n1', 'n2');
    site.request(web({ replicas: 'per-node' }));
    site.converge('n1', 'n2');
    expect(Object.keys(site.states())).toEqual(['web-1', 'web-2']);
    site.request(web({ replicas: 1 }));
    site.converge('n1', 'n2');
    expect(Object.keys(site.states())).toEqual(['web-1']);
  });

  test('is updated node by node', () => {
    const site = new TestOrchestrator();
    const nodes = ['n1', 'n2'];
    for (const node of nodes) site.node(node);
    site.request(web({ replicas: 'per-node' }));
    site.converge(...nodes);
    site.request(web({ replicas: 'per-node', env: { VERSION: '2' } }));
    for (let step = 0; step < 3; step += 1) {
      site.converge(...nodes);
      site.pass(10_000, ...nodes);
    }
    expect(Object.keys(site.states())).toEqual(['web-3', 'web-4']);
    expect(countsOn(site, ...nodes)).toEqual([1, 1]);
  });

  test('cannot be scaled, and its instances cannot move', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.request(web({ replicas: 'per-node' }));
    for (const request of [
      { type: 'scaleService', name: 'web', replicas: 3 },
      { type: 'migrateInstance', instance: 'web-1' },
    ] as const)
      expect(site.request(request)).toMatchObject({ error: { code: 'conflict' } });
  });
});

test('the instance of a cluster stays while its nodes connect after a restart', () => {
  const site = new TestOrchestrator();
  site.cluster('a', ['a1']);
  site.request(web({ replicas: 'per-node' }));
  site.converge('a');
  const summary = mergeSummaries([]);
  site.report('a', [], [], { summary: { ...summary, isIncomplete: true } });
  site.pass(1_000, 'a');
  expect(countsOn(site, 'a')).toEqual([1]);
  site.report('a', [], [], { summary });
  site.pass(1_000, 'a');
  expect(countsOn(site, 'a')).toEqual([0]);
});

describe('replicas: per-site', () => {
  test('runs once on the own nodes and once in each cluster', () => {
    const site = new TestOrchestrator();
    for (const node of ['n1', 'n2']) site.node(node);
    for (const cluster of ['a', 'b']) site.cluster(cluster, ['x', 'y']);
    site.request(web({ replicas: 'per-site' }));
    const [n1 = 0, n2 = 0, ...clusters] = countsOn(site, 'n1', 'n2', 'a', 'b');
    expect([n1 + n2, ...clusters]).toEqual([1, 1, 1]);
    expect(site.told.get('a')?.values().next().value?.spec.replicas).toBe('per-site');
  });

  test('replaces the instance on the own nodes when its node is lost', () => {
    const site = new TestOrchestrator();
    for (const node of ['n1', 'n2']) site.node(node);
    site.request(web({ replicas: 'per-site' }));
    site.converge('n1', 'n2');
    const [lost = '', other = ''] = site.on('n1').length > 0 ? ['n1', 'n2'] : ['n2', 'n1'];
    site.pass(10_000, other);
    expect(countsOn(site, lost, other)).toEqual([1, 1]);
  });
});

describe('an update of clusters', () => {
  const clusters = ['a', 'b', 'c'];
  const version = (value: string) =>
    web({ replicas: 'per-site', env: { VERSION: value }, update: { deadline: '1m' } });
  const versionsOf = (site: TestOrchestrator) =>
    clusters.map((name) => [...(site.told.get(name)?.values() ?? [])][0]?.spec.env.VERSION);

  /** A cluster reports that it has begun when it acknowledges the new spec. */
  const begin = (site: TestOrchestrator, name: string) =>
    site.report(name, [reportOf(site.on(name)[0] ?? '', 'STARTING', 'no answer')]);

  function updating(): TestOrchestrator {
    const site = new TestOrchestrator();
    for (const name of clusters) site.cluster(name, ['x']);
    site.request(version('1'));
    site.converge(...clusters);
    site.pass(11_000, ...clusters);
    site.request(version('2'));
    begin(site, 'a');
    return site;
  }

  test('goes from one to the next, and waits until each is ready', () => {
    const site = updating();
    expect(versionsOf(site)).toEqual(['2', '1', '1']);
    expect(viewOf(site).reason).toBe('a: no answer; 0 of 3 have the new version; not yet: a, b, c');
    site.pass(11_000, ...clusters);
    expect(versionsOf(site)).toEqual(['2', '1', '1']);
    site.converge('a');
    site.pass(10_000, ...clusters);
    expect(versionsOf(site)).toEqual(['2', '2', '1']);
    expect(Object.keys(site.states())).toHaveLength(3);
  });

  test('begins anew with each version', () => {
    const site = updating();
    const update = (value: string) => {
      site.request(version(value));
      for (const name of clusters) {
        begin(site, name);
        site.pass(2_000, ...clusters);
        site.converge(name);
        site.pass(11_000, ...clusters);
      }
    };
    for (const value of ['2', '3', '4']) update(value);
    expect(versionsOf(site)).toEqual(['4', '4', '4']);
    expect(viewOf(site).failedUpdate).toBeNull();
  });

  test('passes over one that is offline, which follows later', () => {
    const site = updating();
    site.step({ type: 'childLinkClosed', child: 'b' });
    site.converge('a');
    site.pass(20_000, 'a', 'c');
    expect(versionsOf(site)).toEqual(['2', '1', '2']);
    site.converge('c');
    site.pass(11_000, 'a', 'c');
    expect(viewOf(site)).toMatchObject({
      phase: 'UPDATING',
      reason: 'b is offline; 2 of 3 have the new version; not yet: b',
    });
    const id = site.on('b')[0] ?? '';
    site.cluster('b', ['x']);
    site.report('b', [reportOf(id, 'RUNNING')]);
    site.pass(1_000, ...clusters);
    expect(versionsOf(site)).toEqual(['2', '2', '2']);
  });

  test('names a site that was lost after it got the new version', () => {
    const site = updating();
    site.pass(80_000, 'b', 'c');
    expect(versionsOf(site)).toEqual(['2', '1', '1']);
    expect(viewOf(site).reason).toMatch(/^a went silent during the switch/);
    site.request({ type: 'steerRollout', kind: 'Service', name: 'web', action: 'skip' });
    site.pass(1_000, 'b', 'c');
    site.converge('b');
    site.pass(11_000, 'b', 'c');
    expect(versionsOf(site)).toEqual(['2', '2', '2']);
    expect(viewOf(site).reason).toMatch(/^a has been offline for 1m /);
  });

  test('leaves the addresses of instances that are ready', () => {
    const site = updating();
    const [id = ''] = site.on('a');
    const endpoint = { name: 'http', address: '10.0.0.1', port: 80 };
    site.report('a', [{ ...reportOf(id, 'STARTING', '1 of 2'), endpoints: [endpoint] }]);
    expect(site.view(id)).toMatchObject({ ready: false, endpoints: [endpoint] });
  });

  test('ends where it fails, and returns there', () => {
    const site = updating();
    site.pass(61_000, ...clusters);
    expect(versionsOf(site)).toEqual(['1', '1', '1']);
    expect(viewOf(site).failedUpdate?.reason).toMatch(/^web-\d+ on a was not ready.*no answer/);
  });
});

test('a restart reaches clusters, one after the other', () => {
  const site = new TestOrchestrator();
  const clusters = ['a', 'b'];
  for (const name of clusters) site.cluster(name, ['x']);
  site.request(web({ replicas: 'per-site' }));
  site.converge(...clusters);
  site.pass(11_000, ...clusters);
  site.request({ type: 'restartService', name: 'web' });
  const restarts = () =>
    clusters.map((name) => site.told.get(name)?.values().next().value?.restart);
  expect(restarts()).toEqual([2, undefined]);
  site.converge('a');
  site.pass(11_000, ...clusters);
  expect(restarts()).toEqual([2, 2]);
});

test('a cluster replaces its instances when the parent restarts them', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  const spec = serviceSpecSchema.parse({
    runtime: 'process',
    command: ['web'],
    replicas: 'per-node',
    update: { provenAfter: '0s' },
  });
  site.fromParent({ id: 'web-7', service: 'web', spec });
  site.converge('n1');
  site.fromParent({ id: 'web-7', service: 'web', spec, restart: 2 });
  for (let step = 0; step < 3; step += 1) site.converge('n1');
  expect(Object.keys(site.states())).toEqual(['web-7.2']);
  site.fromParent({ id: 'web-7', service: 'web', spec, restart: 2 });
  expect(Object.keys(site.states())).toEqual(['web-7.2']);
});

test('the output of an assignment is that of the newest instance that runs', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  const assign = (VERSION: string) => {
    const spec = { runtime: 'process', command: ['web'], replicas: 'per-node', env: { VERSION } };
    site.fromParent({ id: 'web-7', service: 'web', spec: serviceSpecSchema.parse(spec) });
  };
  const read = () => instanceToRead('web-7', site.core.viewContext(site.nowMs))?.id;
  assign('1');
  site.converge('n1');
  assign('2');
  expect(site.on('n1')).toEqual(['web-7.1', 'web-7.2']);
  expect(read()).toBe('web-7.1');
  site.converge('n1');
  expect(read()).toBe('web-7.2');
});

test('a cluster runs an assignment for each place on all of its nodes', () => {
  const site = new TestOrchestrator();
  for (const node of ['n1', 'n2']) site.node(node);
  const spec = serviceSpecSchema.parse({
    runtime: 'process',
    command: ['web'],
    replicas: 'per-node',
  });
  site.fromParent({ id: 'web-7', service: 'web', spec });
  expect(countsOn(site, 'n1', 'n2')).toEqual([1, 1]);
  site.converge('n1');
  expect(site.reportToParent('web-7')).toMatchObject({
    state: 'STARTING',
    reason: expect.stringContaining('1 of 2 instances are ready'),
  });
  site.converge('n2');
  expect(site.reportToParent('web-7')?.state).toBe('RUNNING');
});

describe('the reason that a site reports for a per-node service', () => {
  const warning = 'disk use exceeds resources.disk (1Gi)';

  function siteWith(...nodes: readonly string[]): TestOrchestrator {
    const site = new TestOrchestrator();
    for (const node of nodes) site.node(node);
    const spec = { runtime: 'process', command: ['web'], replicas: 'per-node' };
    site.fromParent({ id: 'web-7', service: 'web', spec: serviceSpecSchema.parse(spec) });
    site.converge(...nodes);
    return site;
  }

  test('blames its nodes only if none of them can run the service', () => {
    expect(JSON.stringify(siteWith('n1').saidToParent)).not.toContain('no eligible node');
    const site = new TestOrchestrator();
    site.node('n1');
    const resources = { devices: { camera: 1 } };
    const spec = { runtime: 'process', command: ['web'], replicas: 'per-node', resources };
    site.fromParent({ id: 'web-7', service: 'web', spec: serviceSpecSchema.parse(spec) });
    expect(site.reportToParent('web-7')?.reason).toContain('no eligible node has 1 camera');
  });

  test('has the warning of a running instance while it lasts', () => {
    const site = siteWith('n1');
    site.report('n1', [reportOf('web-7.1', 'RUNNING', warning)]);
    expect(site.reportToParent('web-7')).toMatchObject({ state: 'RUNNING', reason: warning });
    site.report('n1', [reportOf('web-7.1', 'RUNNING')]);
    expect(site.reportToParent('web-7')?.reason).toBe('');
  });

  test('has the warnings of several nodes', () => {
    const site = siteWith('n1', 'n2');
    site.report('n1', [reportOf('web-7.1', 'RUNNING', 'killed, restarted')]);
    site.report('n2', [reportOf('web-7.2', 'RUNNING', warning)]);
    expect(site.reportToParent('web-7')?.reason).toBe(
      `killed, restarted (web-7.1); ${warning} (web-7.2)`,
    );
  });

  test.each([
    [['n1'], 'A volume is missing'],
    [['n1', 'n2'], 'A volume is missing (web-7.1; 1 of 2 instances are ready)'],
  ])('starts with the cause of a failure on %j', (nodes, reason) => {
    const site = siteWith(...nodes);
    site.report('n1', [reportOf('web-7.1', 'FAILED', 'A volume is missing')]);
    expect(site.reportToParent('web-7')).toMatchObject({ state: 'FAILED', reason });
  });
});

test('a reason that starts with the name of its site does not repeat the name', () => {
  const site = new TestOrchestrator();
  site.cluster('ulm', ['x']);
  site.request(web({ replicas: 'per-site' }));
  site.report('ulm', [reportOf('web-1', 'STARTING', 'ulm is cordoned')]);
  expect(viewOf(site).reason).toBe('ulm is cordoned');
});
