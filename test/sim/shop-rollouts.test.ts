/** Seeds of `npm run sim -- shop-rollouts`. */
import { expect, it } from 'vitest';
import { runRolloutSeed } from '../../src/sim/rollouts/rollout-run.ts';
import { series } from '../rig/series.ts';

const SEEDS = Array.from({ length: series(2, 40) }, (_, at) => at + 1);

/** In 606, a fix followed an unreported rollback. In 768, a switch began as the window opened. */
const FOUND = [606, 768];

it.each([...SEEDS, ...FOUND])('shops/activate-when-allowed: seed %i', async (seed) => {
  expect((await runRolloutSeed(seed)).activations).toBeGreaterThan(1);
});
