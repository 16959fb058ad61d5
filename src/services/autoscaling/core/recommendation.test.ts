import { expect, it } from 'vitest';
import { autoscaleSchema } from '../../../core/model/autoscale.ts';
import { recommend } from './recommendation.ts';

const rules = autoscaleSchema.parse({ min: 2, max: 10, cpu: '50%' });

it.each([
  ['is proportional to the load', 3, [100, 100, 100], 6],
  ['rounds up', 3, [60, 60, 60], 4],
  ['ignores a load just above the target', 3, [55, 54, 55], 3],
  ['ignores a load just below the target', 10, Array(10).fill(45), 10],
  ['depends on the total load, however it is spread', 3, [150, 0, 0], 3],
  ['is at least min', 3, [0, 0, 0], 2],
  ['shows that max is too low', 3, [900, 900, 900], 11],
  ['counts an unknown load as zero when growing', 4, [100, 100, undefined, undefined], 4],
  ['counts an unknown load as the target when shrinking', 4, [10, undefined, undefined], 3],
  ['stays without any measurement', 4, [], 4],
])('the recommendation %s', (_, count, cpus, expected) => {
  const loads = cpus.map((cpu) => ({ cpu }));
  expect(recommend(rules, count, loads).count).toBe(expected);
});

it('the metric that needs the most instances decides, and a missing one prevents shrinking', () => {
  const both = { ...rules, connections: 10 };
  expect(recommend(both, 2, Array(2).fill({ cpu: 5, connections: 25 }))).toEqual({
    count: 5,
    metric: 'connections',
    load: { cpu: 5, connections: 25 },
  });
  expect(recommend(both, 4, Array(4).fill({ cpu: 5 })).count).toBe(4);
});
