/** Preemption of a container whose `VOLUME` is not in the log yet (preemption/never-data). */
import { expect, test } from 'vitest';
import { summaryOfNode } from '../../../core/capacity/summaries.ts';
import { summary, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';

const CONTAINER = { runtime: 'container', image: 'app', replicas: 1, resources: { cpu: 1 } };
const volumes = [{ name: 'db/image-volumes', id: 'a'.repeat(16), state: 'present' } as const];

function fullBox(): TestOrchestrator {
  const site = new TestOrchestrator();
  site.runtimes = ['container'];
  site.node('box');
  const spec = { maxPriority: 10 };
  site.request({ type: 'applyResource', kind: 'Namespace', name: 'default', labels: {}, spec });
  site.request(web(CONTAINER, 'db'));
  site.converge('box');
  const { total } = summary('box');
  const box = { name: 'box', load: 0, architecture: 'amd64', runtimes: site.runtimes, labels: {} };
  const free = { ...total, cpuMilli: 0 };
  site.report('box', [], [], { summary: summaryOfNode({ ...box, total, free }) });
  return site;
}

const applyUrgent = (site: TestOrchestrator) =>
  site.request(web({ ...CONTAINER, priority: 10 }, 'urgent'));

test('a container without a volume is evicted', () => {
  const site = fullBox();
  applyUrgent(site);
  site.stage('box');
  expect(site.on('box')).toEqual(['urgent-2']);
});

test('a container is not chosen as a victim once its node has reported a volume', () => {
  const site = fullBox();
  site.report('box', [], [], { volumes });
  applyUrgent(site);
  expect(site.on('box')).toEqual(['db-1']);
});

test('a chosen victim is spared if its volume is reported just before the eviction', () => {
  const site = fullBox();
  applyUrgent(site);
  expect(site.on('box')).toEqual(['db-1', 'urgent-2']);
  site.report('box', [], [], { volumes });
  site.stage('box');
  site.pass(2_000, 'box');
  expect(site.on('box')).toEqual(['db-1']);
});
