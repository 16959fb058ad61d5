/** Simulated clusters that gossip, with any faults: the same seeds every time. */
import { describe, expect, it } from 'vitest';
import { GOSSIP_FAULTS } from '../../src/sim/gossip/gossip-faults.ts';
import { timeFormation } from '../../src/sim/gossip/healthy-runs.ts';
import { once } from './once.ts';
import { runSeed } from './simulations.ts';

const SEEDS = [1, 2, 3, 4];

const runOnce = once((seed) => runSeed('gossip', seed));

describe('a cluster that gossips', () => {
  const fired = new Set<string>();

  it.each(SEEDS)('agrees on who is alive with seed %i', async (seed) => {
    const result = await runOnce(seed);
    for (const fault of Object.keys(result.fired)) fired.add(fault);
  });

  it('has every kind of fault', () => {
    expect([...fired].sort()).toEqual([...GOSSIP_FAULTS].sort());
  });

  it.each([1, 2])('is the same each time with seed %i', async (seed) => {
    const first = await runOnce(seed);
    expect(await runSeed('gossip', seed)).toEqual(first);
  });
});

it.each([1, 2, 64, 65, 500])('%i members know all within 3 log2 N periods', async (members) => {
  const { periods } = await timeFormation(members, 1);
  expect(periods).toBeLessThanOrEqual(Math.max(2, 3 * Math.log2(members)));
});
