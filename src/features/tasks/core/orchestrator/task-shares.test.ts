/** How namespaces share the room for tasks (features/tasks/core/fair-share.ts). */
import { expect, test } from 'vitest';
import { TestOrchestrator } from '../../../../core/orchestrator/testing/site.ts';
import { taskSpecSchema, workOf } from '../task.ts';

function twoTeams(): TestOrchestrator {
  const site = new TestOrchestrator();
  for (const name of ['shop', 'blog'])
    site.request({ type: 'applyResource', kind: 'Namespace', name, labels: {}, spec: {} });
  const queue = { kind: 'Queue', name: 'default.shop', labels: {}, spec: { order: 'priority' } };
  site.request({ type: 'applyResource', ...queue });
  return site;
}

function submit(site: TestOrchestrator, namespace: string, id: string, more: object): void {
  const spec = taskSpecSchema.parse({ runtime: 'process', command: ['sort'], ...more });
  const work = workOf({ ...spec, queue: `default.${namespace}` });
  const runs = [{ id: `${namespace}_${id}`, name: `sort.${namespace}`, work: 0 }];
  expect(site.request({ type: 'submitRuns', runs, works: [work] })).toMatchObject({ ok: true });
}

const leased = (site: TestOrchestrator) =>
  site.saidToChildren.flatMap(({ tasks }) => tasks?.start.map(({ id }) => id) ?? []);

test('a priority counts within its namespace, and passes no task of another one', () => {
  const site = twoTeams();
  const resources = { cpu: 1 };
  submit(site, 'blog', 'first', { resources });
  submit(site, 'shop', 'low', { resources, priority: 999 });
  submit(site, 'shop', 'high', { resources, priority: 1_000 });
  site.node('n1');
  const expected = ['blog_first.0.1', 'shop_high.0.1', 'shop_low.0.1'];
  for (const id of expected) site.report('n1', [], [], { tasks: [{ id, outcome: 'succeeded' }] });
  expect(leased(site)).toEqual(expected);
});

test('a long line of one namespace leaves half of the room to another one', () => {
  const site = twoTeams();
  const resources = { cpu: 0.25 };
  submit(site, 'shop', 'many', { resources, parallel: 100 });
  submit(site, 'blog', 'late', { resources, parallel: 100 });
  site.node('n1');
  expect(leased(site).map((id) => id.slice(0, 4))).toEqual(['shop', 'blog', 'shop', 'blog']);
});
