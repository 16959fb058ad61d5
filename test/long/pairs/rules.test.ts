/** The search of src/features/pairs/core/rules.test.ts, with more faults in one run. */
import { expect, test } from 'vitest';
import {
  explore,
  FAULTS,
  type ModelOptions,
} from '../../../src/features/pairs/core/testing/model.ts';

test.each<[string, ModelOptions]>([
  ['any two faults', { faults: FAULTS, budget: 2 }],
  [
    'the router and a forced takeover',
    {
      faults: ['cut', 'partition', 'uplink', 'force'],
      budget: 2,
      offline: 'router',
      mayDiverge: true,
    },
  ],
])('the rules hold with %s', { timeout: 900_000 }, (_, options) => {
  const { states, trace } = explore(options);
  expect(trace).toEqual([]);
  expect(states).toBeGreaterThan(100_000);
});
