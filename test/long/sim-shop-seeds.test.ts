/** Seeds of the shop simulation that once failed, and take too long for the fast tier. */
import { it } from 'vitest';
import { runSeed } from '../sim/simulations.ts';

it.each([
  ['shops', 39, 'a site retried a version that it had rolled back'],
  ['shops', 63, 'a site retried a version that it had rolled back'],
  ['shop-applications', 5, 'the rollback of an application went wrong'],
  ['shop-applications', 8, 'the rollback of an application went wrong'],
  ['shop-applications', 117, 'a member waited for the download of an overlapping release'],
] as const)('%s with seed %i, which once failed: %s', { timeout: 600_000 }, async (name, seed, _) => {
  await runSeed(name, seed);
});
