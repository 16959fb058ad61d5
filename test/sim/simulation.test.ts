/** Simulated deployments: the same seeds every time. */
import { describe, expect, it } from 'vitest';
import { DEPLOYMENT_FAULTS } from '../../src/sim/deployment/deployment-faults.ts';
import { once } from './once.ts';
import { runShortDeployment } from './simulations.ts';

const SEEDS = [1, 2, 3, 4, 5];

const runOnce = once(runShortDeployment);

describe('a deployment with any faults', () => {
  const fired = new Set<string>();
  const total = { judged: 0, requests: 0 };

  it.each(SEEDS)('recovers with seed %i', async (seed) => {
    const { judged, requests, ...result } = await runOnce(seed);
    total.judged += judged;
    total.requests += requests;
    for (const fault of Object.keys(result.fired)) fired.add(fault);
  });

  it('has every kind of fault, and more reads than changes', () => {
    expect([...fired].sort()).toEqual([...DEPLOYMENT_FAULTS].sort());
    expect(total.judged).toBeGreaterThan(2 * total.requests);
  });

  it.each([1, 2])('is the same each time with seed %i', async (seed) => {
    const [first, second] = [await runOnce(seed), await runShortDeployment(seed)];
    expect(second).toEqual(first);
  });
});
