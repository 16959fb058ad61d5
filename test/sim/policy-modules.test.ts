/** Simulated deployments whose policy modules answer late, at random, or not at all. */
import { it } from 'vitest';
import { LEADERSHIP_MODES } from '../../src/core/model/views/replicas.ts';
import { runSeed } from './simulations.ts';

it('a deployment recovers', async () => {
  await runSeed('policy-modules', 1);
});

it.each(LEADERSHIP_MODES)('replicas with leadership %s recover', async (mode) => {
  await runSeed('group-policy-modules', 1, mode);
});
