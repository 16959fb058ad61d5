/** state/bounded-instances */
import { beforeAll, expect, test } from 'vitest';
import { serviceView } from '../../services/reconcile/core/service-views.ts';
import { must } from '../base/assert.ts';
import { limits } from '../base/limits/limits.ts';
import { serviceSpecSchema } from '../model/spec/service.ts';
import { OrchestratorState } from '../orchestrator/state/state.ts';
import { TestOrchestrator, web } from '../orchestrator/testing/site.ts';
import { setLimits } from '../raft/testing/small-limits.ts';

const SITES = Array.from({ length: 5 }, (_, at) => `site${at}`);

beforeAll(() => setLimits({ instances: 20 }));

test('per-site services stop at the limit of their namespace, and continue when there is room', () => {
  const root = new TestOrchestrator();
  const { state } = root.core;
  root.request({ type: 'applyResource', kind: 'Namespace', name: 'shop', labels: {}, spec: {} });
  for (const site of SITES) root.cluster(site, ['box']);
  const services = limits.instances / SITES.length;
  for (let at = 0; at <= services; at += 1) root.request(web({ replicas: 'per-site' }, `s${at}`));
  root.request(web({ replicas: 1 }, 'single'));
  root.request(web({ replicas: 'per-site' }, 'till.shop'));

  const waiting = [`s${services}`, 'single'];
  expect([...waiting, 'till.shop'].map((key) => state.countOf(key))).toEqual([0, 0, SITES.length]);
  for (const key of waiting)
    expect(
      serviceView(must(state.services.get(key), key), root.core.viewContext(root.nowMs)).reason,
    ).toContain('the namespace default has reached the limit of 20 instances');

  for (const name of ['s0', 's1']) root.request({ type: 'deleteService', name });
  for (const site of SITES) root.report(site);
  root.pass(1_000, ...SITES);
  root.pass(1_000, ...SITES);
  expect(waiting.map((key) => state.countOf(key))).toEqual([SITES.length, 1]);

  const restored = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), state.hash);
  expect(restored.countInNamespaceOf('single')).toBe(limits.instances - SITES.length + 1);
});

test('a site counts the services of its parent in their own namespace', () => {
  const site = new TestOrchestrator();
  site.node('box');
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['serve'] });
  site.fromParent({ id: 'shop_till-1', service: 'till.shop', spec });
  const counts = ['web', 'web.shop', 'parent:web.shop.2', 'parent:web.2'].map((key) =>
    site.core.state.countInNamespaceOf(key),
  );
  expect(counts).toEqual([0, 1, 1, 0]);
});
