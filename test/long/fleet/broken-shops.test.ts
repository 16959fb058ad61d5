/** Programs that each lack one fix for shops. The simulation of the shops has to find each. */
import { expect, it } from 'vitest';
import { firstFound, loadBroken, seedsUpTo } from '../../sim/broken-program.ts';
import { knobsOfCase, SHOP_CASE_SEED, SHOP_CASES } from '../../sim/shop-cases.ts';

it.each(Object.entries(SHOP_CASES))('finds the bug without which %s', async (_, shopCase) => {
  const { runShopSeed } = await loadBroken<typeof import('../../../src/sim/shops/shop-run.ts')>(
    'src/sim/shops/shop-run.ts',
    ...shopCase.reverts,
  );
  // A step picks its service and its durations at random, so not every seed shows the bug.
  const seeds = seedsUpTo(12, shopCase.seed ?? SHOP_CASE_SEED);
  const run = (seed: number) => runShopSeed(seed, null, knobsOfCase(shopCase));
  expect(await firstFound(seeds, run, shopCase.caught), 'no seed finds it').not.toBe(null);
});
