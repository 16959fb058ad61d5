/** Deleting a service while a site or node is offline (reconcile/deleted-stays-deleted). */
import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { namespaceSchema } from '../../../core/kinds/namespace/schema.ts';
import type { SentAssignment } from '../../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { useOf } from '../../../core/quotas/namespace-use.ts';
import { serviceView, versionViews } from './service-views.ts';

const DELETE = { type: 'deleteService', name: 'web' } as const;
const VOLUME = { volumes: [{ name: 'data', path: 'data' }] };

class Fleet extends TestOrchestrator {
  cut(child: string): void {
    this.step({ type: 'childLinkClosed', child });
  }

  run(ms: number, ...online: readonly string[]): void {
    for (let passed = 0; passed < ms; passed += 500) {
      this.converge(...online);
      this.pass(500);
    }
  }

  get record() {
    return must(this.core.state.services.get('web'), 'web');
  }

  get service() {
    return serviceView(this.record, this.core.viewContext(this.nowMs));
  }

  setNamespace(name: string, quota?: object) {
    const spec = namespaceSchema.shape.spec.parse({ quota });
    this.request({ type: 'applyResource', kind: 'Namespace', name, labels: {}, spec });
  }
}

test.each([{}, VOLUME])('online sites get the new service at once: %j', (more) => {
  const root = new Fleet();
  for (const site of ['jena', 'ulm']) root.cluster(site, ['box']);
  root.request(web({ replicas: 'per-site', ...more }));
  root.run(12_000, 'jena', 'ulm');
  const old = root.on('ulm');
  root.cut('ulm');
  root.request(DELETE);
  root.run(1_000, 'jena');
  expect(root.service).toMatchObject({ reason: 'ulm is offline; 1 still stopping' });

  const next = web({ replicas: 'per-site', command: ['new'], ...more });
  expect(root.request(next)).toMatchObject({ value: { effect: 'created' } });
  root.run(12_000, 'jena');
  expect(root.activeOn('jena')).toHaveLength(1);
  expect(root.service).toMatchObject({
    running: 1,
    reason: expect.stringContaining('ulm'),
  });
  expect(versionViews(root.record, root.core.viewContext(root.nowMs))).toHaveLength(1);
  expect(root.request({ type: 'rollbackService', name: 'web' })).toMatchObject({ ok: false });

  root.cluster('ulm', ['box']);
  root.run(2_000, 'jena', 'ulm');
  expect(root.activeOn('ulm')).toHaveLength(1);
  expect(root.on('ulm')).not.toEqual(old);
  expect(root.service).toMatchObject({ running: 2, reason: '' });
  expect(root.record.specs.size).toBe(1);
});

test('the new instance gets the volume only after the old one has stopped', () => {
  const site = new Fleet();
  site.node('n1');
  site.request(web({ replicas: 1, ...VOLUME }));
  site.run(1_000, 'n1');
  site.node('n2');
  site.cut('n1');
  site.request(DELETE);
  site.request(web({ replicas: 1, ...VOLUME }));
  site.run(120_000, 'n2');
  site.hello('n1', [reportOf('web-1', 'RUNNING')]);
  site.pass(2_000, 'n1', 'n2');
  expect([site.on('n1'), site.on('n2')]).toEqual([[], []]);
  site.run(1_000, 'n1', 'n2');
  expect([site.on('n1'), site.on('n2')]).toEqual([['web-2'], []]);
});

test('a crashing new service does not roll back to the deleted one', () => {
  const site = new Fleet();
  site.node('n1');
  site.request(web({ replicas: 1 }));
  site.run(12_000, 'n1');
  site.cut('n1');
  site.node('n2');
  site.request(DELETE);
  site.request(web({ replicas: 1, command: ['bad'] }));
  site.converge('n2');
  expect(site.service.reason).toBe('n1 is offline and may still run a removed instance');
  site.report('n2', [{ ...reportOf('web-2', 'FAILED'), restarts: 9 }]);
  site.pass(2_000, 'n2');
  expect(site.service).toMatchObject({ failedUpdate: null, spec: { command: ['bad'] } });
});

test('a site does not roll back to a service that its parent has deleted', () => {
  const assignment = (id: string, version: number, program: string): SentAssignment => {
    const fields = { runtime: 'process', command: [program], replicas: 'per-site' };
    return { id, service: 'web', version, spec: serviceSpecSchema.parse(fields) };
  };
  const site = new Fleet();
  site.node('box');
  site.fromParent(assignment('web-1', 1, 'old'));
  site.run(12_000, 'box');
  const [old = ''] = site.on('box');
  site.fromParent(assignment('web-2', 2, 'bad'));
  site.report('box', [], [old]);
  site.pass(1_000, 'box');
  const crash = (id: string) => ({ ...reportOf(id, 'FAILED'), restarts: 9, exitCode: 1 });
  site.report('box', site.on('box').map(crash));
  site.pass(2_000, 'box');
  expect([...(site.told.get('box')?.values() ?? [])]).toMatchObject([
    { spec: { command: ['bad'] } },
  ]);
});

test('a site names the offline node that delays a deletion', () => {
  const site = new Fleet();
  site.node('till');
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['web'] });
  site.fromParent({ id: 'web-1', service: 'web', spec });
  site.run(1_000, 'till');
  site.fromParent();
  site.cut('till');
  site.pass(1_000);

  const root = new Fleet();
  root.cluster('ulm', ['till']);
  root.request(web({ replicas: 1 }));
  root.request(DELETE);
  root.report('ulm', [must(site.reportToParent('web-1'), 'a report')]);
  expect(root.view('web-1').awaitedChild).toBe('ulm/till');
  expect(root.service.reason).toBe('ulm/till is offline; 1 still stopping');
});

test('a deleted service blocks neither its quota nor its namespace', () => {
  const site = new Fleet();
  site.setNamespace('shop', { instances: 2, cpu: '1' });
  site.node('n1');
  const name = 'web.shop';
  site.request(web({ replicas: 1, resources: { cpu: '1' } }, name));
  site.run(1_000, 'n1');
  site.cut('n1');
  site.request({ ...DELETE, name });
  const small = (replicas: number) => web({ replicas, resources: { cpu: '100m' } }, name);
  expect(site.request(small(3))).toMatchObject({ error: { code: 'quota_exceeded' } });
  expect(site.request(small(2))).toMatchObject({ ok: true });
  expect(useOf(site.core.state, 'shop')).toMatchObject({ instances: 2, cpu: 0.2 });
  site.request({ ...DELETE, name });
  const deletion = { type: 'deleteResource', kind: 'Namespace', name: 'shop' } as const;
  expect(site.request(deletion)).toMatchObject({ ok: true });
});

test('a site does not call a service deleted that its parent has only withdrawn', () => {
  const site = new TestOrchestrator();
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['x'] });
  site.node('n1');
  site.fromParent({ id: 'batch-1', service: 'batch', spec });
  const ids = site.on('n1');
  site.fromParent();
  site.report('n1', [], ids);
  site.pass(2_000, 'n1');
  const events = site.core.eventsAfter(0).filter(({ subject }) => subject.startsWith('service/'));
  expect(events.map(({ message }) => message).slice(-2)).toEqual([
    'is no longer assigned to this site',
    'no longer runs at this site',
  ]);
});
