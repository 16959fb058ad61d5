/** tasks/bounded-comparisons, tasks/bounded-starts, and what reports may store (ADR 0012). */
import { expect, onTestFinished, test } from 'vitest';
import { must } from '../../../../core/base/assert.ts';
import { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { TestOrchestrator } from '../../../../core/orchestrator/testing/site.ts';
import { taskLimits } from '../limits.ts';
import { declaredTaskSchema, taskSpecSchema, workOf } from '../task.ts';
import type { TaskReport } from '../task-messages.ts';
import { TaskQueue } from '../task-queue.ts';
import { TaskSchedules } from './task-schedules.ts';

const PROGRAM = { runtime: 'process', command: ['sort'] };
const EACH_MINUTE = { schedule: { cron: '* * * * *' } };

const numbered = (prefix: string, length: number) =>
  Array.from({ length }, (_, at) => `${prefix}${at}`);

function createRoot(nodes: number) {
  const nextStart = (_: unknown, afterMs: number) => afterMs + 60_000;
  const root = new TestOrchestrator({ entriesPerSnapshot: Infinity, nextStart });
  root.isChecked = false; // its checks serialise the whole state
  const names = numbered('n', nodes);
  for (const name of names) root.node(name);
  const { state } = root.core;
  const queue = state.part(TaskQueue);
  const apply = (kind: string, name: string, spec: object) =>
    expect(root.request({ type: 'applyResource', kind, name, labels: {}, spec })).toMatchObject({
      ok: true,
    });
  const declare = (name: string, more: object = {}) =>
    apply('Task', name, declaredTaskSchema.parse({ ...PROGRAM, ...more }));
  const submit = (prefix: string, specs: readonly object[]) =>
    root.request({
      type: 'submitRuns',
      works: specs.map((more) => workOf(taskSpecSchema.parse({ ...PROGRAM, ...more }))),
      runs: specs.map((_, work) => ({ id: `${prefix}${work}`, name: 'sort', work })),
    });
  const partOf = (id: string) => must(queue.runs.get(id)?.parts[0], id);
  const finish = (id: string, report: Partial<TaskReport>) => {
    const { attempt, child = '' } = partOf(id);
    root.report(child, [], [], { tasks: [{ id: `${id}.0.${attempt}`, ...report }] });
  };
  const tick = (ms = 500) => {
    root.nowMs += ms;
    for (const link of root.core.viewContext(root.nowMs).observations.children.values())
      link.lastHeardMs = root.nowMs;
    root.step({ type: 'timePassed' });
  };
  return { apply, declare, finish, partOf, queue, root, state, submit, tick };
}

const impossible = (count: number) => numbered('a=v', count).map((select) => ({ select }));

test('a round compares a limited number of demands, and later rounds reach the others', () => {
  const { taskComparisons } = taskLimits;
  Object.assign(taskLimits, { taskComparisons: 50 });
  onTestFinished(() => {
    Object.assign(taskLimits, { taskComparisons });
  });
  const { queue, state, submit, tick } = createRoot(10);
  // Leases have their own limit, and skip cordoned children without a comparison.
  for (const member of state.children.values()) member.cordoned = true;
  submit('r', impossible(100));
  const compared = new Set<string>();
  for (const heap of queue.waiting.heaps()) {
    const { demand } = must(heap.peek(), 'a part');
    const { key, since } = demand;
    Object.defineProperty(demand, 'since', { get: () => compared.add(key) && since });
  }
  tick();
  expect(compared.size).toBeLessThanOrEqual(5);
  for (let round = 0; round < 22; round += 1) tick();
  expect(compared.size).toBe(100);
});

test('demands that no child meets do not starve another namespace', () => {
  const { apply, declare, queue, root, submit } = createRoot(110);
  apply('Namespace', 'team', {});
  declare('sort.team');
  submit('r', impossible(1_000));
  const id = queue.newRunId('sort.team');
  root.request({ type: 'submitRuns', runs: [{ id, name: 'sort.team' }], works: [] });
  expect(queue.runs.get(id)?.parts[0]?.child).toBeDefined();
}, 60_000);

test('due tasks start in several entries, in which namespaces take turns', () => {
  const { apply, declare, queue, root, state, tick } = createRoot(0);
  apply('Namespace', 'team', {});
  for (const name of [...numbered('t', 60), 'late.team']) declare(name, EACH_MINUTE);
  const init = { nextStart: () => 0 };
  const context = {
    ...root.core.viewContext(root.nowMs),
    clock: { correct: () => 0 },
    init,
    state,
  };
  const due = new TaskSchedules(context as never).due();
  expect(due).toHaveLength(taskLimits.taskStarts);
  expect(due[1]?.task).toBe('late.team');
  tick(60_000);
  expect(queue.runs.size).toBe(61);
});

test('starting a task does not scan the secrets', () => {
  const { apply, declare, queue, state, tick } = createRoot(0);
  const names = numbered('k', 16);
  for (const name of names) apply('Secret', name, { text: 't', digest: name, digests: { A: 'a' } });
  declare('t', { ...EACH_MINUTE, secrets: names.map((name) => ({ name })) });
  const resourcesOf = state.resourcesOf.bind(state);
  let scans = 0;
  state.resourcesOf = (kind) => {
    if (kind === 'Secret') scans += 1;
    return resourcesOf(kind);
  };
  tick(60_000);
  expect(queue.runs.size).toBe(1);
  expect(scans).toBeLessThan(3);

  state.restore(JSON.parse(JSON.stringify(new OrchestratorState(state.hash))));
  expect(state.secretsProviding('k0')).toEqual([]);
});

test('followers start in several entries, once for each success', () => {
  const { declare, queue, root, tick } = createRoot(1);
  declare('first', { resources: { cpu: 0.1 } });
  for (const name of numbered('t', 60)) declare(name, { after: ['first'], select: 'a=b' });
  const ids = numbered('r', 3);
  root.request({ type: 'submitRuns', runs: ids.map((id) => ({ id, name: 'first' })), works: [] });
  const starts = new Map<object, number>();
  const add = queue.add.bind(queue);
  queue.add = (run, atMs, changes) => {
    starts.set(changes, (starts.get(changes) ?? 0) + 1);
    add(run, atMs, changes);
  };
  const tasks = ids.map((id) => ({ id: `${id}.0.1`, outcome: 'succeeded' as const }));
  root.report('n0', [], [], { tasks });
  tick();
  expect(queue.open).toBe(180);
  expect(Math.max(...starts.values())).toBe(taskLimits.taskStarts);
});

test('a part keeps a limited amount of refusals', () => {
  const { finish, partOf, submit } = createRoot(taskLimits.taskRefusals + 1);
  submit('r', [{}]);
  const refuse = () => finish('r0', { outcome: 'refused', reason: 'x'.repeat(1_000) });
  for (let count = 1; count < taskLimits.taskRefusals; count += 1) refuse();
  expect(JSON.stringify(partOf('r0').refusals).length).toBeLessThan(3_000);
  refuse();
  expect(partOf('r0').end?.reason).toContain('100 attempts were refused');
});

test('reported failures and durations are clamped', () => {
  const { finish, partOf, submit } = createRoot(1);
  submit('r', [{ resources: { cpu: 0.1 } }, { resources: { cpu: 0.1 } }]);
  finish('r0', { outcome: 'failed', failures: -5, ranMs: -1 });
  finish('r1', { outcome: 'failed', failures: 1e9, ranMs: 1e300 });
  expect(partOf('r0')).toMatchObject({ failures: 1, end: { state: 'FAILED', ranMs: 0 } });
  expect(partOf('r1')).toMatchObject({ failures: 1, end: { ranMs: 365 * 24 * 3_600_000 } });
});
