/** Seeds of `npm run sim -- shop-rollouts`. */
import { it } from 'vitest';
import { runSeed } from './simulations.ts';

/**
 * In 2 and 18, a fix was blamed for an earlier failure. In 606, a fix followed an unreported
 * rollback. In 768, a switch began as the window opened.
 */
const SEEDS = [1, 2, 18, 606, 768];

it.each(SEEDS)('shops/activate-when-allowed: seed %i', async (seed) => {
  await runSeed('shop-rollouts', seed);
});
