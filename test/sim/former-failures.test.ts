/** Seeds that once failed, in the simulations whose seeds take seconds each. */
import { it } from 'vitest';
import { LEADERSHIP_MODES } from '../../src/core/model/views/replicas.ts';
import { runSeed } from './simulations.ts';

it.each([
  ['deployments', 26, 'the checker expected a version that the site had rolled back'],
  ['deployments', 29, 'a watch missed why a moving instance waits'],
  ['deployments', 7_000_004, 'the checker expected instances at a drained site'],
  ['deployments', 7_000_008, 'the checker expected a site to replace a missing copy'],
  ['deployments', 7_000_173, 'the checker took a superseded version for a rollback'],
  ['deployments', 7_000_384, "the checker refused a rollout that a site's rollback had halted"],
  ['deployments', 7_000_481, 'the checker expected volumes of an instance that never started'],
  ['deployments', 7_000_497, 'the checker missed the capacity of a staged instance'],
  ['deployments', 7_100_004, 'the checker refused a rollback that failed in turn'],
  ['deployments', 101_325_264, 'an instance kept a version that its new child never had'],
  ['deployments', 782_334_129, 'a rollback never reached a drained site'],
  ['shop-rollouts', 216, 'a member that was added again started at all sites at once'],
  ['shop-rollouts', 278, 'the monitor refused a switch inside the window after a reboot'],
  ['shop-machines', 7_000_003, 'the ping of a hung engine woke a process that had ended'],
  ['shop-applications', 117, 'a member waited for the download of an overlapping release'],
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
