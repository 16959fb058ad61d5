/**
 * The case of RODS, simulated: a task of 100 s is ahead of fifty tasks of one second, and a node
 * runs one at a time.
 */
import { assert } from '../../src/core/base/assert.ts';
import { TestOrchestrator } from '../../src/core/orchestrator/testing/site.ts';
import type { QueueOrder } from '../../src/features/tasks/core/orders.ts';
import { taskSpecSchema, workOf } from '../../src/features/tasks/core/task.ts';

const SHORT_TASKS = 50;
const LONG_MS = 100_000;
const SHORT_MS = 1_000;
const NODE = 'n1';

/** How long the tasks waited on average, in seconds. */
export function meanWaitSeconds(order: QueueOrder): number {
  const site = new TestOrchestrator();
  site.node(NODE);
  const queue = { kind: 'Queue', name: 'default', labels: {}, spec: { order } };
  site.request({ type: 'applyResource', ...queue });
  const runs = [
    runOf('long', LONG_MS, 0),
    ...Array.from({ length: SHORT_TASKS }, (_, index) => runOf(`short-${index}`, SHORT_MS, 1)),
  ];
  site.request({
    type: 'submitRuns',
    runs: runs.map((run, work) => ({ id: run.id, name: run.id, work })),
    works: runs.map(({ work }) => work),
  });
  const submittedMs = site.nowMs;
  const waitsMs: number[] = [];
  while (waitsMs.length < runs.length) {
    const next = site.saidToChildren.flatMap(({ tasks }) => tasks?.start ?? [])[waitsMs.length];
    assert(next !== undefined, 'the node has a task');
    waitsMs.push(site.nowMs - submittedMs);
    site.pass(next.id.startsWith('long') ? LONG_MS : SHORT_MS, NODE);
    site.report(NODE, [], [], { tasks: [{ id: next.id, outcome: 'succeeded', exitCode: 0 }] });
  }
  return waitsMs.reduce((sum, waitMs) => sum + waitMs, 0) / waitsMs.length / 1_000;
}

function runOf(id: string, expected: number, priority: number) {
  const spec = taskSpecSchema.parse({
    runtime: 'process',
    command: ['true'],
    resources: { cpu: 1 },
    expected: `${expected}ms`,
    priority,
  });
  return { id, work: workOf(spec) };
}
