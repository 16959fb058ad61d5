/** Sites that each ignore one gate. The simulation of rollouts has to find each. */
import { expect, it } from 'vitest';
import { firstFound, loadBroken, seedsUpTo } from '../sim/broken-program.ts';

it.each([
  {
    gate: 'its window',
    file: 'src/services/maintenance/core/holds.ts',
    find: 'local(SiteClock).findWindowHold()',
    replace: 'undefined',
    caught: /"outsideWindow":[1-9]/,
  },
  {
    gate: 'its wave',
    file: 'src/services/maintenance/core/switches.ts',
    find: "hasActivation(service, 'held')",
    replace: 'false',
    caught: /"unreleased":[1-9]/,
  },
])('finds a site that ignores $gate', async (fault) => {
  const { runRolloutSeed } = await loadBroken<
    typeof import('../../src/sim/rollouts/rollout-run.ts')
  >('src/sim/rollouts/rollout-run.ts', fault);
  const found = await firstFound(seedsUpTo(12), runRolloutSeed, fault.caught);
  expect(found, 'no seed finds it').not.toBe(null);
});
