import { expect, test } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import { type Summary, summarySchema } from '../model/messages/summary.ts';
import { mergeSummaries, summaryOfNode } from './summaries.ts';
import { SummaryTree } from './summary-tree.ts';

/** No two have the same labels, position or resources. */
function unlike(number: number, { cpuMilli = 1_000 + number, load = 0.5 } = {}) {
  const name = `n${number}`;
  const total = { cpuMilli, memoryBytes: 2 ** 30 + number, diskBytes: 0 };
  const summary = summaryOfNode({
    name,
    total,
    free: total,
    load,
    architecture: 'amd64',
    runtimes: ['process'],
    labels: { serial: name, tier: 'edge' },
    position: { latitude: 48 + (number % 10) / 10, longitude: 11 + number / 1_000 },
  });
  return { name, summary };
}

function merge(tree: SummaryTree, children: readonly { name: string; summary: Summary }[]) {
  tree.begin(children);
  for (let steps = 1; ; steps += 1) {
    const summary = tree.advance();
    if (summary) return { steps, summary };
  }
}

const many = (length: number) => Array.from({ length }, (_, number) => unlike(number));

test('few children are merged in one step, as without the tree', () => {
  const children = many(50);
  const summary = mergeSummaries(children.map((child) => child.summary));
  expect(merge(new SummaryTree(), children)).toEqual({ steps: 1, summary });
});

test('many children take many steps, and a change of one takes few (summary/merge-fixed-children, summary/bounded-steps)', () => {
  const tree = new SummaryTree();
  const children = many(1_000);
  const first = merge(tree, children);
  expect(first.steps).toBeGreaterThan(12);

  const changed = [unlike(0, { cpuMilli: 64_000 }), ...children.slice(1, -1)];
  const { steps, summary } = merge(tree, changed);
  expect(steps).toBeLessThan(first.steps / 2);
  const { free, load, nodeNames, nodes, total } = mergeSummaries(changed.map((one) => one.summary));
  expect(summarySchema.parse(summary)).toMatchObject({ free, load, nodeNames, nodes, total });
  const points = summary.groups.flatMap((group) => group.points);
  expect(points.length).toBeLessThanOrEqual(limits.summaryPointsInAll);
  expect(points.reduce((sum, { count }) => sum + count, 0)).toBe(999);
  expect(points.some((point) => point.free.cpuMilli === 64_000)).toBe(true);
  expect(summary.groups.every(({ labels }) => labels.tier === 'edge')).toBe(true);
});

test('a change of the load needs no merge', () => {
  const tree = new SummaryTree();
  const children = many(200);
  const before = merge(tree, children).summary;
  const { summary } = merge(tree, [unlike(0, { load: 200.5 }), ...children.slice(1)]);
  expect(summary.load).toBe(1.5);
  expect(summary.groups).toBe(before.groups);
});

test('a merge that is given up leaves nothing behind (summary/merge-fixed-children)', () => {
  const tree = new SummaryTree();
  tree.begin(many(300));
  expect(tree.advance()).toBeNull();
  expect(merge(tree, many(3)).summary.nodeNames).toEqual(['n0', 'n1', 'n2']);
});
