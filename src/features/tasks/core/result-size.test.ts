import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { TaskChanges } from './changes.ts';
import { taskKind } from './kinds/task/kind.ts';
import { taskSchema } from './kinds/task/schema.ts';
import { taskLimits } from './limits.ts';
import type { TaskReport } from './task-messages.ts';
import { TaskQueue } from './task-queue.ts';

/** A root whose only site responds to each run with the given results of its nodes. */
function createRoot(parallel: number | string) {
  const root = new TestOrchestrator({ entriesPerSnapshot: 1_000 });
  root.cluster('ulm', ['box']);
  root.pass(20_000, 'ulm');
  const spec = { runtime: 'process', command: ['dump'], parallel };
  const header = { apiVersion: 'tendril/v1', kind: 'Task', metadata: { name: 'dump' } };
  const task = taskSchema.parse({ ...header, spec });
  root.request(taskKind.applyRequest({ ...task.metadata, spec: task.spec }));
  const run = (id: string, places: TaskReport['places']) => {
    root.request({ type: 'submitRuns', runs: [{ id, name: 'dump' }], works: [] });
    root.report('ulm', [], [], { tasks: [{ id: `${id}.0.1`, outcome: 'succeeded', places }] });
  };
  return { root, run, queue: root.core.state.part(TaskQueue) };
}

function placesWith(length: number, text: string): TaskReport['places'] {
  return Array.from({ length }, () => ({ outcome: 'succeeded', reason: text.repeat(1_000) }));
}

test('a result that exceeds a log entry is shortened, or it would block all tasks', () => {
  const { queue, root, run } = createRoot('per-site');
  // Each invalid byte in a message is decoded as this character, which takes three bytes.
  run('a', placesWith(2_000, '\ufffd'));
  for (const entry of root.entries)
    expect(Buffer.byteLength(entry)).toBeLessThan(limits.logEntryBytes);
  expect(queue.runs.get('a')?.parts[0]?.end?.places).toHaveLength(2_000);
});

test('a part that runs on one node keeps no results of further nodes', () => {
  const { queue, run } = createRoot(1);
  run('a', placesWith(10, 'x'));
  expect(queue.runs.get('a')?.parts[0]?.end).toMatchObject({ state: 'SUCCEEDED' });
  expect(queue.runs.get('a')?.parts[0]?.end?.places).toBeUndefined();
});

test('large results displace only each other, also after a restart', () => {
  const { queue, root, run } = createRoot('per-site');
  run('small', placesWith(1, 'x'));
  for (let at = 0; at < 40; at += 1) run(`large-${at}`, placesWith(2_000, 'x'));
  const snapshot = JSON.stringify(root.core.state);
  expect(snapshot.length).toBeLessThan(taskLimits.largeResultsBytes + taskLimits.taskReportBytes);
  expect(queue.runs.has('small')).toBe(true);
  expect(must(queue.runs.get('large-39'), 'the last run').endedAtMs).toBeDefined();

  const restored = OrchestratorState.fromJSON(JSON.parse(snapshot), root.core.state.hash);
  for (const one of [queue, restored.part(TaskQueue)]) one.removeLargeRuns(new TaskChanges());
  expect([...restored.part(TaskQueue).runs.keys()]).toEqual([...queue.runs.keys()]);
}, 60_000);
