import { expect, it } from 'vitest';
import { must } from '../../../../../core/base/assert.ts';
import { TestOrchestrator } from '../../../../../core/orchestrator/testing/site.ts';
import { TaskQueue } from '../../task-queue.ts';
import { taskKind } from './kind.ts';
import type { TaskView } from './schema.ts';
import { taskSchema } from './schema.ts';

const HOUR_MS = 3_600_000;

function declare(site: TestOrchestrator, name: string, more: object = {}) {
  const spec = { runtime: 'process', command: ['sort'], ...more };
  const header = { apiVersion: 'tendril/v1', kind: 'Task', metadata: { name } };
  const { metadata, spec: parsed } = taskSchema.parse({ ...header, spec });
  return site.request(taskKind.applyRequest({ ...metadata, spec: parsed }));
}

/** Each hour. */
const hourly = (_schedule: unknown, afterMs: number) =>
  (Math.floor(afterMs / HOUR_MS) + 1) * HOUR_MS;

const runsOf = ({ core }: TestOrchestrator) => [...core.state.part(TaskQueue).runs.keys()];

it('is refused if tasks would start each other for ever', () => {
  const site = new TestOrchestrator();
  expect(declare(site, 'a', { after: ['b'] })).toMatchObject({ ok: true });
  expect(declare(site, 'b', { after: ['c'] })).toMatchObject({ ok: true });
  expect(declare(site, 'c', { after: ['a'] })).toMatchObject({
    error: { what: 'these tasks would trigger each other in a cycle: c after a after b after c' },
  });
});

it('is refused without its contents, which cannot be deleted before it', () => {
  const site = new TestOrchestrator();
  const uses = { configs: [{ name: 'settings' }] };
  expect(declare(site, 'a', uses)).toMatchObject({
    error: { what: 'task a uses something that does not exist: config settings' },
  });
  const spec = { data: { LEVEL: 'info' } };
  site.request({ type: 'applyResource', kind: 'Config', name: 'settings', labels: {}, spec });
  expect(declare(site, 'a', uses)).toMatchObject({ ok: true });
  expect(site.request({ type: 'deleteResource', kind: 'Config', name: 'settings' })).toMatchObject({
    error: { what: 'config settings is used by task a' },
  });
});

it('is refused with a wrong selector, which would select all nodes', () => {
  expect(() => declare(new TestOrchestrator(), 'a', { select: 'memory>>2GB' })).toThrow(
    'expected one condition',
  );
});

it('starts at its times, and makes up once for those that it has missed', () => {
  const site = new TestOrchestrator({ nextStart: hourly });
  site.node('n1');
  declare(site, 'report', { schedule: { cron: '0 * * * *', overlap: 'queue' } });
  site.step({ type: 'timePassed' });
  expect(runsOf(site)).toEqual([]);
  site.nowMs += 5 * HOUR_MS;
  site.step({ type: 'timePassed' });
  site.step({ type: 'timePassed' });
  expect(runsOf(site)).toEqual(['report-1']);
  site.nowMs += HOUR_MS;
  site.step({ type: 'timePassed' });
  expect(runsOf(site)).toEqual(['report-1', 'report-2']);
  const view: TaskView = must(taskKind.view('report', site.core.viewContext(site.nowMs)), 'view');
  expect(view.lastRun?.id).toBe('report-2');
});

it('starts at its times after the clock was set back', () => {
  const site = new TestOrchestrator({ nextStart: hourly });
  site.nowMs = 100 * HOUR_MS;
  declare(site, 'report', { schedule: { cron: '0 * * * *', overlap: 'queue' } });
  site.nowMs -= 50 * HOUR_MS;
  site.step({ type: 'timePassed' });
  expect(runsOf(site)).toEqual([]);
  site.nowMs += HOUR_MS;
  site.step({ type: 'timePassed' });
  expect(runsOf(site)).toEqual(['report-1']);
});

it.each([
  ['skip', ['report-1'], undefined],
  ['replace', ['report-1', 'report-2'], 'CANCELLED'],
])('with overlap %s, its next start finds the last run open', (overlap, runs, state) => {
  const site = new TestOrchestrator({ nextStart: hourly });
  declare(site, 'report', { schedule: { cron: '0 * * * *', overlap } });
  for (let hour = 0; hour < 2; hour += 1) {
    site.nowMs += HOUR_MS;
    site.step({ type: 'timePassed' });
  }
  expect(runsOf(site).sort()).toEqual(runs);
  expect(site.core.state.part(TaskQueue).runs.get('report-1')?.parts[0]?.end?.state).toBe(state);
});
