import { describe, expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import type { InstanceReport } from '../../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { serviceView } from './service-views.ts';

const viewOf = ({ core, nowMs }: TestOrchestrator) =>
  serviceView(must(core.state.services.get('web'), 'web'), core.viewContext(nowMs));
const crashed = (id: string, restarts = 1) => ({
  ...reportOf(id, 'FAILED', 'exited with code 1'),
  restarts,
});
const idAt = (root: TestOrchestrator, child: string) => must(root.on(child).at(-1), 'an instance');

describe('a service at every site', () => {
  const version = (VERSION: string, update = {}) =>
    web({ replicas: 'per-site', env: { VERSION }, update });
  function twoSites(): TestOrchestrator {
    const root = new TestOrchestrator();
    for (const name of ['jena', 'ulm']) root.cluster(name, ['box']);
    root.request(version('1'));
    expect(viewOf(root).phase).toBe('STARTING');
    root.converge('jena', 'ulm');
    root.pass(11_000, 'jena', 'ulm');
    return root;
  }

  test('is degraded while it is down at one site, and has failed when it is down at all', () => {
    const root = twoSites();
    root.report('ulm', [crashed(idAt(root, 'ulm'))]);
    expect(viewOf(root)).toMatchObject({ phase: 'DEGRADED', reason: 'ulm: exited with code 1' });
    root.report('jena', [crashed(idAt(root, 'jena'))]);
    expect(viewOf(root)).toMatchObject({
      phase: 'FAILED',
      reason: 'jena: exited with code 1; also down: ulm',
    });
  });

  test('shows the age and the last report of an offline site, which gets one event', () => {
    const root = twoSites();
    root.pass(30_000, 'jena');
    expect(viewOf(root).phase).toBe('RUNNING');
    root.pass(180_000, 'jena');
    const offline = 'ulm has been offline for 3m (last report: ready)';
    expect(viewOf(root)).toMatchObject({ phase: 'DEGRADED', reason: offline });
    const events = root.core.eventsAfter(0).filter(({ subject }) => subject === 'cluster/ulm');
    expect(events.filter(({ message }) => message.startsWith('lost'))).toHaveLength(1);
    root.report('jena', [crashed(idAt(root, 'jena'))]);
    expect(viewOf(root)).toMatchObject({
      phase: 'FAILED',
      reason: `jena: exited with code 1; ${offline}`,
    });
  });

  test('has not failed while all sites are offline (health/offline-is-not-down)', () => {
    const root = twoSites();
    root.report('ulm', [crashed(idAt(root, 'ulm'))]);
    root.pass(70_000);
    expect(viewOf(root).phase).toBe('DEGRADED');
  });

  test('skips an offline site only once the version has worked at the others', () => {
    const root = twoSites();
    root.pass(90_000, 'jena');
    root.request(version('2'));
    root.report('jena', [reportOf(idAt(root, 'jena'), 'STARTING')]);
    root.converge('jena');
    root.pass(2_000, 'jena');
    expect(viewOf(root).phase).toBe('UPDATING');
    expect(viewOf(root).skipped).toBeUndefined();
    root.pass(10_000, 'jena');
    expect(viewOf(root)).toMatchObject({
      phase: 'DEGRADED',
      skipped: { count: 1, reasons: ['ulm has been offline for 1m (last report: ready)'] },
    });
  });

  test('does not wait for an offline site that has rolled back an earlier version', () => {
    const root = twoSites();
    const rolledBack = { version: 1, reason: 'it crashed' };
    root.report('ulm', [{ ...reportOf(idAt(root, 'ulm'), 'RUNNING'), rolledBack }]);
    root.pass(10_000, 'jena');
    root.request(version('2'));
    root.converge('jena');
    root.pass(12_000, 'jena');
    expect(viewOf(root).skipped).toMatchObject({ count: 1 });
  });

  test('keeps a version whose site was offline for longer than the deadline', () => {
    const root = twoSites();
    root.request(version('2', { deadline: '30s' }));
    root.report('jena', [reportOf(idAt(root, 'jena'), 'STARTING')]);
    root.pass(50_000);
    root.cluster('jena', ['box']);
    root.pass(1_000, 'jena');
    expect(viewOf(root).failedUpdate).toBeNull();
  });

  test('skips a site that is offline when the service is created', () => {
    const root = new TestOrchestrator();
    for (const name of ['jena', 'ulm']) root.cluster(name, ['box']);
    root.pass(35_000, 'jena');
    root.request(version('1'));
    expect(viewOf(root).skipped).toBeUndefined();
    root.converge('jena');
    expect(viewOf(root).skipped).toEqual({ count: 1, reasons: ['ulm is offline'] });
  });

  test('stays halted between the crashes of a version that must not roll back', () => {
    const root = twoSites();
    root.request(version('2', { rollback: 'manual' }));
    const id = idAt(root, 'jena');
    for (const report of [crashed(id, 4), { ...reportOf(id, 'RUNNING'), restarts: 5 }]) {
      root.report('jena', [report]);
      root.pass(1_000, 'jena', 'ulm');
      expect(viewOf(root)).toMatchObject({
        phase: 'DEGRADED',
        halted: `${id} on jena has failed 5 times: exited with code 1`,
      });
    }
    root.request(version('3'));
    expect(viewOf(root).halted).toBeUndefined();
  });

  test.each(['stopped', 'offline'])(
    'stays halted if the failed site is %s (halts/outlast-the-site)',
    (how) => {
      const root = twoSites();
      root.request(version('2', { rollback: 'manual' }));
      const id = idAt(root, 'jena');
      root.report('jena', [crashed(id, 4)]);
      const sent = root.versions.get('ulm');
      if (how === 'stopped')
        root.report('jena', [{ ...reportOf(id, 'STOPPED'), stoppedBy: 'ann' }]);
      root.pass(120_000, 'ulm', ...(how === 'stopped' ? ['jena'] : []));
      expect(root.versions.get('ulm')).toBe(sent);
      expect(viewOf(root).halted).toContain('has failed 5 times');
    },
  );

  test('halts among the sites that get a manual version after it has worked elsewhere', () => {
    const root = new TestOrchestrator();
    const sites = ['graz', 'jena', 'ulm'];
    for (const name of sites) root.cluster(name, ['box']);
    root.request(version('1'));
    root.converge(...sites);
    root.pass(12_000, ...sites);
    root.pass(60_000, 'jena');
    root.request(version('2', { rollback: 'manual' }));
    root.converge('jena');
    root.pass(12_000, 'jena');
    root.reconnect('ulm');
    root.reconnect('graz');
    const id = idAt(root, 'ulm');
    for (const report of [reportOf(id, 'RUNNING'), crashed(id, 4), reportOf(id, 'RUNNING')]) {
      root.report('ulm', [report]);
      root.pass(1_000, ...sites);
    }
    expect([...must(root.told.get('graz'), 'graz').values()]).toMatchObject([{ version: 1 }]);
    expect(viewOf(root).halted).toContain('on ulm has failed 5 times');
  });

  test('is degraded, not failed, if one site behind a region is down', () => {
    const region = new TestOrchestrator();
    for (const name of ['jena', 'ulm']) region.cluster(name, ['box']);
    const root = new TestOrchestrator();
    root.cluster('south', ['box']);
    root.request(version('1'));
    const id = idAt(root, 'south');
    const spec = serviceSpecSchema.parse({
      runtime: 'process',
      command: ['web'],
      replicas: 'per-site',
    });
    region.fromParent({ id, service: 'web', spec });
    const forward = () => {
      region.pass(1_000, 'jena');
      root.report('south', [must<InstanceReport>(region.reportToParent(id), 'a report')]);
      return viewOf(root);
    };
    region.converge('jena');
    region.report('ulm', [crashed(idAt(region, 'ulm'))]);
    expect(forward()).toMatchObject({
      phase: 'DEGRADED',
      reason: 'south: ulm: exited with code 1',
    });
    region.converge('ulm');
    region.pass(70_000, 'jena');
    expect(forward()).toMatchObject({
      phase: 'DEGRADED',
      skipped: { reasons: ['south: ulm has been offline for 1m (last report: ready)'] },
    });
  });
});

test('a service with a replica count is scaling only while the count changes', () => {
  const root = new TestOrchestrator();
  root.request(web({ replicas: 2 }));
  expect(viewOf(root).phase).toBe('REQUESTED');
  root.node('n1');
  root.pass(1_000, 'n1');
  root.report('n1', [reportOf('web-1', 'RUNNING')]);
  expect(viewOf(root).phase).toBe('STARTING');
  root.converge('n1');
  root.request(web({ replicas: 3 }));
  expect(viewOf(root).phase).toBe('SCALING');
  root.converge('n1');
  root.report('n1', [crashed('web-2')]);
  expect(viewOf(root)).toMatchObject({ phase: 'DEGRADED', reason: 'exited with code 1' });
  root.pass(10_000);
  expect(viewOf(root)).toMatchObject({
    phase: 'FAILED',
    reason: expect.stringMatching(/^n1 is offline/),
  });
});
