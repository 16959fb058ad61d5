/** Simulated tasks under faults: no run is lost, and no result is recorded twice. */
import { expect, it } from 'vitest';
import { runSeed } from './simulations.ts';

it.each([1, 2, 3])('every run ends with seed %i', async (seed) => {
  await runSeed('tasks', seed);
});

it('is the same each time', async () => {
  const [first, second] = [await runSeed('tasks', 3), await runSeed('tasks', 3)];
  expect(second).toEqual(first);
});
