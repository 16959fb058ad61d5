/** tasks/bounded-works */
import { expect, test } from 'vitest';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { taskKind } from './kinds/task/kind.ts';
import { taskSchema } from './kinds/task/schema.ts';
import { taskLimits } from './limits.ts';
import { workOf } from './task.ts';
import { TaskQueue } from './task-queue.ts';

const FULL = { error: { code: 'limit_reached', what: expect.stringContaining('at most 32 MiB') } };
const CONFIGS = Array.from({ length: 8 }, (_, at) => ({
  name: 'prices',
  folder: `p${at}`,
  onChange: 'none',
}));

function parseTask(more: object) {
  const header = { apiVersion: 'tendril/v1', kind: 'Task', metadata: { name: 'dump' } };
  return taskSchema.parse({ ...header, spec: { runtime: 'process', command: ['dump'], ...more } });
}

function createRoot() {
  const root = new TestOrchestrator({ entriesPerSnapshot: Infinity });
  root.isChecked = false; // its checks serialise the whole state
  const spec = { data: { list: 'x'.repeat(250_000) } };
  root.request({ type: 'applyResource', kind: 'Config', name: 'prices', labels: {}, spec });
  /** Submits runs with 2 MB of configs. Those with the same argument share their work. */
  const submit = (prefix: string, words: readonly string[]) => {
    const distinct = [...new Set(words)];
    return root.request({
      type: 'submitRuns',
      works: distinct.map((word) => workOf(parseTask({ command: [word], configs: CONFIGS }).spec)),
      runs: words.map((word, at) => ({
        id: `${prefix}${at}`,
        name: 'dump',
        work: distinct.indexOf(word),
      })),
    });
  };
  return { root, submit, queue: root.core.state.part(TaskQueue) };
}

const numbered = (prefix: string, length: number) =>
  Array.from({ length }, (_, at) => `${prefix}${at}`);

test('unfinished runs are limited, and a shared work counts once', () => {
  const { queue, submit } = createRoot();
  expect(submit('a', numbered('a', 300))).toMatchObject(FULL);
  expect(queue.runs.size).toBe(0);
  expect(submit('b', numbered('b', 15))).toMatchObject({ ok: true });
  expect(submit('c', Array(1_000).fill('c'))).toMatchObject({ ok: true });
  expect(submit('d', ['d'])).toMatchObject(FULL);
  expect(submit('e', ['c'])).toMatchObject({ ok: true });
}, 60_000);

test('the oldest finished runs make room', () => {
  const { queue, root, submit } = createRoot();
  submit('a', numbered('a', 16));
  for (const id of ['a5', 'a3', 'a4']) root.request({ type: 'cancelRun', id });
  expect(submit('b', numbered('b', 4))).toMatchObject(FULL);
  expect(queue.runs.size).toBe(16);
  expect(submit('b', numbered('b', 2))).toMatchObject({ ok: true });
  expect(['a5', 'a3', 'a4'].filter((id) => queue.runs.has(id))).toEqual(['a4']);
  expect(queue.storedBytes).toBeLessThan(taskLimits.namespaceRunsBytes);

  const { state } = root.core;
  const restored = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), state.hash);
  expect(restored.part(TaskQueue).storedBytes).toBe(queue.storedBytes);
}, 60_000);

test('the default parameters of a task count for each run', () => {
  const { root } = createRoot();
  const parameters = Object.fromEntries(numbered('P', 10).map((key) => [key, 'x'.repeat(4_000)]));
  const { metadata, spec } = parseTask({ parameters });
  root.request(taskKind.applyRequest({ ...metadata, spec }));
  const runs = numbered('r', 1_000).map((id) => ({ id, name: 'dump' }));
  expect(root.request({ type: 'submitRuns', runs, works: [] })).toMatchObject(FULL);
}, 60_000);

test('the parts that a rolling run holds back count until the run ends', () => {
  const { queue, root } = createRoot();
  const works = [workOf(parseTask({ parallel: 10_000, rolling: 1 }).spec)];
  const submit = (id: string) =>
    root.request({ type: 'submitRuns', runs: [{ id, name: 'dump', work: 0 }], works });
  expect(numbered('a', 27).map(submit).slice(-2)).toMatchObject([{ ok: true }, FULL]);
  root.request({ type: 'cancelRun', id: 'a0' });
  expect(queue.openParts).toBe(250_000);
  expect(submit('b')).toMatchObject({ ok: true });

  const { state } = root.core;
  const restored = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), state.hash);
  expect(restored.part(TaskQueue).openParts).toBe(queue.openParts);
}, 60_000);

test('runs for every site count with all their parts, and all of them are placed', () => {
  const { queue, root } = createRoot();
  const sites = numbered('s', 300);
  for (const site of sites) root.cluster(site, ['box']);
  root.pass(20_000, ...sites);
  const works = [workOf(parseTask({ parallel: 'per-site', rolling: 1 }).spec)];
  const submit = (count: number) => {
    const runs = numbered('r', count).map((id) => ({ id, name: 'dump', work: 0 }));
    return root.request({ type: 'submitRuns', runs, works });
  };
  expect(submit(1_000)).toMatchObject(FULL);
  expect(submit(100)).toMatchObject({ ok: true });
  expect(queue.openParts).toBe(30_000);
}, 60_000);
