/** Seeds of `npm run sim -- shop-rollouts`. */
import { expect, it } from 'vitest';
import { runRolloutSeed } from '../../src/sim/rollouts/rollout-run.ts';
import { series } from '../rig/series.ts';

const SEEDS = Array.from({ length: series(2, 40) }, (_, at) => at + 1);

it.each(SEEDS)('shops/activate-when-allowed: seed %i', async (seed) => {
  expect((await runRolloutSeed(seed)).activations).toBeGreaterThan(1);
});
