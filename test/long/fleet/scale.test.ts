/** The scenarios of `bench scale` in small trees, and bad input for large ones (ADR 0006). */
import { expect, test } from 'vitest';
import { runTree } from '../../../bench/scale/run-tree.ts';
import { SCENARIOS } from '../../../bench/scale/scenarios.ts';
import { VirtualTree } from '../../../bench/scale/virtual-tree.ts';
import { must } from '../../../src/core/base/assert.ts';
import { limits } from '../../../src/core/base/limits/limits.ts';
import { serviceSpecSchema } from '../../../src/core/model/spec/service.ts';
import { deploymentKnobsOf } from '../../../src/sim/deployment/deployment-knobs.ts';
import { runDeployment } from '../../../src/sim/deployment/deployment-run.ts';

test('ten times the nodes below the same children add few messages at the root', () => {
  const messagesWith = (clusters: number) => {
    const { scenarios } = runTree({ regions: 2, clusters, nodes: 40 * clusters }, () => {});
    return Object.values(scenarios).map(({ rates, seconds }) => rates.root.messages * seconds);
  };
  const [few, many] = [messagesWith(2), messagesWith(20)];
  for (const [at, messages] of many.entries())
    expect(messages).toBeLessThanOrEqual(3 * must(few[at], 'the same scenarios'));
});

test('1,000 nodes join in one second, and the parent hears of it a few times', () => {
  const tree = new VirtualTree({ regions: 1, clusters: 1, nodes: 1_000 });
  SCENARIOS.join(tree);
  expect(tree.levels.region.totals.messages).toBeLessThan(20);
  SCENARIOS['service on every node'](tree);
});

test('a new root gets the hello of a region with many instances in parts', () => {
  const tree = new VirtualTree({ regions: 1, clusters: 1, nodes: 50 });
  const { levels, root } = tree;
  SCENARIOS.join(tree);
  const spec = serviceSpecSchema.parse({
    runtime: 'process',
    command: ['web'],
    replicas: limits.replicas,
    resources: { cpu: 0.01, memory: '16Mi' },
  });
  for (const name of ['a', 'b']) root.request({ type: 'applyService', name, labels: {}, spec });
  const areAllReady = () => {
    const { observations, state } = root.core.viewContext(root.nowMs);
    const ready = [...state.instances.values()].filter((one) => observations.isReady(one));
    return ready.length === 2 * limits.replicas;
  };
  tree.passUntil('all instances are ready', areAllReady);

  levels.root.largestMessageBytes = 0;
  root.replace();
  tree.passUntil('the new root knows all instances', areAllReady);
  expect(levels.root.largestMessageBytes).toBeGreaterThan(limits.reportPartBytes / 2);
  expect(levels.root.largestMessageBytes).toBeLessThan(1.1 * limits.reportPartBytes);
  expect(tree.nodes.reduce((sum, { starts }) => sum + starts, 0)).toBe(2 * limits.replicas);
});

test.each([1, 2, 3])('a deployment with faults works with clocks a day apart: %i', async (seed) => {
  const run = await runDeployment({
    ...deploymentKnobsOf(seed),
    idleMs: 10_000,
    skewMs: 86_400_000,
  });
  expect(run.judged).toBeGreaterThan(0);
});
