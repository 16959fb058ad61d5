/** Labels that operators change while a node runs. */
import { expect, test } from 'vitest';
import { must } from '../../base/assert.ts';
import { limits } from '../../base/limits/limits.ts';
import type { LabelChanges } from '../../model/labels.ts';
import type { SummaryGroup } from '../../model/messages/summary.ts';
import { parseSelector } from '../../model/selector.ts';
import { TestOrchestrator, web } from '../testing/site.ts';
import { childView } from '../views/views.ts';
import { maySelect } from './child-labels.ts';

const WITH_GPU = web({ replicas: 1, placement: { labels: { gpu: 'nvidia' } } });

function label(site: TestOrchestrator, node: string, labels: LabelChanges) {
  const answer = site.request({ type: 'labelNode', node, labels });
  site.core.assertPlacer();
  site.step({ type: 'timePassed' });
  return answer;
}

const labelsOf = (site: TestOrchestrator, node: string) =>
  childView(node, site.core.viewContext(site.nowMs)).summary?.groups[0]?.labels;

test('a changed label counts for placement, views and the parent', () => {
  const site = new TestOrchestrator();
  site.node('n1', { site: 'north' });
  site.request(WITH_GPU);
  expect(site.on('n1')).toEqual([]);
  expect(label(site, 'n1', { gpu: 'nvidia', site: null })).toMatchObject({
    value: { effect: 'changed' },
  });
  expect(site.on('n1')).toEqual(['web-1']);
  expect(labelsOf(site, 'n1')).toEqual({ gpu: 'nvidia' });
  site.step({ type: 'uplinkOpened', session: 's' });
  expect(site.saidToParent.at(-1)?.summary?.groups[0]?.labels).toEqual({ gpu: 'nvidia' });
  expect(label(site, 'n1', { gpu: 'nvidia' })).toMatchObject({ value: { effect: 'unchanged' } });
});

test('a service for each node comes and goes with a label', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(web({ replicas: 'per-node', placement: { labels: { till: 'yes' } } }));
  label(site, 'n1', { till: 'yes' });
  expect(site.on('n1')).toHaveLength(1);
  label(site, 'n1', { till: null });
  expect(site.on('n1')).toEqual([]);
});

test('the node is told its changed labels at each hello and after each change', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  const told = () => site.saidToChildren.flatMap(({ labels }) => (labels ? [labels] : []));
  expect(told()).toEqual([{}]);
  label(site, 'n1', { site: 'north' });
  label(site, 'n1', { old: null });
  site.nowMs += 1;
  site.hello('n1');
  const both = { site: 'north', old: null };
  expect(told()).toEqual([{}, { site: 'north' }, both, both]);
});

test('a cluster has only trusted labels, and a node not too many', () => {
  const site = new TestOrchestrator();
  site.node('n1', { own: 'yes' });
  site.cluster('garching', ['g1']);
  expect(label(site, 'garching', { a: 'b' })).toMatchObject({
    error: { code: 'invalid_request' },
  });
  const all = Object.fromEntries(Array.from({ length: limits.labels }, (_, i) => [`k${i}`, '']));
  label(site, 'n1', all);
  expect(labelsOf(site, 'n1')).toEqual(all);
  expect(label(site, 'n1', { more: '' })).toMatchObject({ error: { code: 'limit_reached' } });
});

const TRUSTED = { 'trusted/zone': 'pci' };
const IN_ZONE = web({ replicas: 1, placement: { labels: TRUSTED } });

const summaryOf = (site: TestOrchestrator, child: string) =>
  must(childView(child, site.core.viewContext(site.nowMs)).summary, 'a summary');

/** Whether a task or a secret with `select: trusted/zone=pci` would go to the cluster. */
function isSelected(site: TestOrchestrator, name: string): boolean {
  const selector = parseSelector('trusted/zone=pci');
  const child = { name, kind: 'cluster', cluster: name, summary: summaryOf(site, name) } as const;
  return selector.ok && maySelect(selector.value, child);
}

function clusterThatReports(group: Partial<SummaryGroup>): TestOrchestrator {
  const site = new TestOrchestrator();
  site.cluster('garching', ['g1']);
  const summary = summaryOf(site, 'garching');
  const groups = summary.groups.map((own) => ({ ...own, ...group }));
  site.report('garching', [], [], { summary: { ...summary, groups } });
  site.request(IN_ZONE);
  return site;
}

test('labels/trusted-by-request: a node cannot claim a trusted label', () => {
  const site = new TestOrchestrator();
  site.node('liar', { ...TRUSTED, site: 'north' });
  site.node('n1');
  site.request(IN_ZONE);
  expect(labelsOf(site, 'liar')).toEqual({ site: 'north' });
  label(site, 'n1', TRUSTED);
  expect([site.on('liar'), site.on('n1')]).toEqual([[], ['web-1']]);
});

test.for([{ labels: TRUSTED }, { unclearLabels: ['trusted/zone'] }, { unclearLabels: ['*'] }])(
  'labels/trusted-via-cluster: a cluster that reports %j needs the label itself',
  (group) => {
    const site = clusterThatReports(group);
    expect([site.on('garching'), isSelected(site, 'garching')]).toEqual([[], false]);
    label(site, 'garching', TRUSTED);
    expect([site.on('garching'), isSelected(site, 'garching')]).toEqual([['web-1'], true]);
  },
);

test('labels/trusted-via-cluster: the label of a cluster is not enough', () => {
  const site = clusterThatReports({});
  label(site, 'garching', TRUSTED);
  expect([site.on('garching'), isSelected(site, 'garching')]).toEqual([[], false]);
});
