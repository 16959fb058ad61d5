import { expect, it } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import { summarySchema } from '../model/messages/summary.ts';
import { summaryOfNode } from './summaries.ts';
import { limitDeviceKinds } from './summary-kinds.ts';
import { ZERO } from './vectors.ts';

let count = 0;
function inventVector() {
  const kinds = Array.from({ length: limits.deviceKinds }, () => [`kind-${count++}`, 1]);
  return { ...ZERO, devices: Object.fromEntries(kinds) };
}

function inventNode() {
  const properties = { name: 'n1', architecture: 'amd64', runtimes: [], labels: {}, load: 0 };
  const total = inventVector();
  return summaryOfNode({ ...properties, total, free: total });
}

it('leaves the summary of a node alone', () => {
  const summary = inventNode();
  expect(limitDeviceKinds(summary)).toBe(summary);
});

it('limits the kinds in all parts of a summary together', () => {
  const inventGroups = () =>
    Array.from({ length: limits.summaryGroups }, inventNode)
      .flatMap(({ groups }) => groups)
      .map((group) => ({ ...group, reclaimable: [{ priority: 0, free: inventVector() }] }));
  const unavailable = { groups: inventGroups(), nodeNames: [], namesComplete: true };
  const trimmed = limitDeviceKinds({ ...inventNode(), groups: inventGroups(), unavailable });
  const kinds = new Set(JSON.stringify(summarySchema.parse(trimmed)).match(/kind-\d+/g));
  expect(kinds.size).toBeLessThanOrEqual(limits.summaryDeviceKinds);
  expect(kinds.size).toBeGreaterThan(limits.deviceKinds);
});
