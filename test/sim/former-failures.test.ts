/** Seeds that once failed, in the simulations whose seeds take seconds each. */
import { it } from 'vitest';
import { LEADERSHIP_MODES } from '../../src/core/model/views/replicas.ts';
import { runSeed } from './simulations.ts';

it.each([
  ['deployments', 26, 'the checker expected a version that the site had rolled back'],
  ['deployments', 29, 'a watch missed why a moving instance waits'],
  ['users', 3, 'two assignments moved the same users in a loop'],
  ['users', 4, 'a site exceeded its maximum while its share shrank'],
  ['shop-applications', 5, 'the rollback of an application went wrong'],
  ['shop-applications', 8, 'the rollback of an application went wrong'],
  ['shops', 39, 'a site retried a version that it had rolled back'],
  ['shops', 63, 'a site retried a version that it had rolled back'],
] as const)(
  '%s with seed %i, which once failed: %s',
  { timeout: 600_000 },
  async (name, seed, _) => {
    await runSeed(name, seed);
  },
);

it.each(LEADERSHIP_MODES)(
  'a read is not stale if a follower is ahead of its %s leader',
  async (mode) => {
    await runSeed('group', 51, mode);
  },
);
