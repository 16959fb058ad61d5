import { expect, test } from 'vitest';
import { must } from '../../base/assert.ts';
import type { Reading } from '../../model/messages/readings.ts';
import type { ReadingSubject } from '../../model/views/readings-view.ts';
import { ChangeFeed } from '../state/change-feed.ts';
import { StepBudget } from '../step-budget.ts';
import { TestOrchestrator, web } from '../testing/site.ts';
import { ReadingSums } from './reading-sums.ts';

const GIB = 2 ** 30;
const READING: Reading = {
  cpuMilli: 30,
  totalCpuMilli: 100,
  memoryBytes: GIB / 8,
  totalMemoryBytes: GIB / 4,
  diskPercent: 10,
  loadPercent: 20,
};
const WEB = { kind: 'service', name: 'web' } as const;

function seriesOf(site: TestOrchestrator, subject: ReadingSubject) {
  return site.core.viewContext(site.nowMs).readings.view(subject, site.nowMs).series;
}

function lastOf(site: TestOrchestrator, subject: ReadingSubject) {
  const series = Object.entries(seriesOf(site, subject));
  return Object.fromEntries(series.map(([figure, values]) => [figure, values.at(-1)]));
}

function reportInstances(site: TestOrchestrator, child: string, ids = site.on(child)): void {
  site.report(child, [], [], { readings: { instances: ids.map((id) => ({ ...READING, id })) } });
}

test('nodes and clusters add up, with the fullest disk and the mean load of all cores', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.cluster('garching', ['a', 'b', 'c']);
  const total = { ...READING, totalCpuMilli: 3000 };
  site.report('n1', [], [], { use: { cpu: 50, memory: 25, disk: 70, load: 100 } });
  site.report('garching', [], [], { readings: { total, instances: [] } });
  site.pass(3_000, 'n1', 'garching');
  expect(lastOf(site, { kind: 'cluster', name: 'garching' })).toEqual(total);
  expect(lastOf(site, { kind: 'node', name: 'n1' })).toEqual({
    cpuMilli: 500,
    totalCpuMilli: 1000,
    memoryBytes: GIB / 4,
    totalMemoryBytes: GIB,
    diskPercent: 70,
    loadPercent: 100,
  });
  expect(lastOf(site, { kind: 'all' })).toEqual({
    cpuMilli: 530,
    totalCpuMilli: 4000,
    memoryBytes: 0.375 * GIB,
    totalMemoryBytes: 1.25 * GIB,
    diskPercent: 70,
    loadPercent: 40,
  });
});

test('a cluster that is away has gaps, and its history stays', () => {
  const site = new TestOrchestrator();
  site.cluster('garching', ['a']);
  site.report('garching', [], [], { readings: { total: READING, instances: [] } });
  site.pass(3_000, 'garching');
  site.pass(180_000);
  const { cpuMilli } = seriesOf(site, { kind: 'cluster', name: 'garching' });
  expect([cpuMilli[0], ...cpuMilli.slice(-2)]).toEqual([30, null, null]);
});

test('a service is the sum of its instances, and a child cannot report those of others', () => {
  const site = new TestOrchestrator();
  for (const name of ['n1', 'n2']) site.node(name);
  site.request(web());
  site.converge('n1', 'n2');
  reportInstances(site, 'n1', [...site.on('n1'), ...site.on('n2'), 'invented-1']);
  reportInstances(site, 'n2');
  site.pass(3_000, 'n1', 'n2');
  expect(lastOf(site, WEB)).toMatchObject({ cpuMilli: 60, totalCpuMilli: 200 });
  site.request({ type: 'deleteService', name: 'web' });
  site.converge('n1', 'n2');
  expect(seriesOf(site, WEB).cpuMilli).toEqual([]);
});

test("a cluster reports its sum, and the use of the parent's instances by their ids", () => {
  const root = new TestOrchestrator();
  root.cluster('garching', ['n1']);
  root.request(web({ replicas: 1 }));
  const site = new TestOrchestrator();
  site.node('n1');
  site.fromParent(...must(root.told.get('garching'), 'assignments').values());
  site.converge('n1');
  site.report('n1', [], [], { use: { cpu: 50, memory: 25, disk: 70 } });
  reportInstances(site, 'n1');
  site.pass(5_000, 'n1');
  const reports = site.saidToParent.filter((message) => message.type === 'report');
  const readings = must(reports.findLast((report) => report.readings)?.readings, 'readings');
  root.report('garching', [], [], { readings });
  root.pass(3_000, 'garching');
  expect(lastOf(root, WEB)).toEqual(READING);
  expect(lastOf(root, { kind: 'cluster', name: 'garching' })).toMatchObject({ cpuMilli: 500 });
});

test('above the limit, a service has its present use but no history', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  const names = ['a', 'b', 'c'];
  for (const name of names) site.request(web({ replicas: 1 }, name));
  const sums = new ReadingSums(
    { ...site.core.viewContext(site.nowMs), feed: new ChangeFeed(), budget: new StepBudget() },
    2,
  );
  const instances = site.on('n1').map((id) => ({ ...READING, id }));
  sums.reported('n1', { readings: { instances } }, site.nowMs);
  sums.timePassed(site.nowMs);
  const lengthOf = (name: string) =>
    sums.view({ kind: 'service', name }, site.nowMs).series.cpuMilli.length;
  expect(names.map(lengthOf)).toEqual([1, 1, 0]);
  expect(sums.latest(site.nowMs).services.size).toBe(3);
});
