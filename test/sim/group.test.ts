/**
 * Simulated orchestrators of several replicas with their nodes: the same seeds every time, and
 * seeds that once found a defect.
 */
import { describe, expect, it } from 'vitest';
import { LEADERSHIP_MODES, type LeadershipMode } from '../../src/core/model/views/replicas.ts';
import { GROUP_FAULTS } from '../../src/sim/group/group-faults.ts';
import { once } from './once.ts';
import { runSeed } from './simulations.ts';

const SEEDS = [1, 2, 3, 4, 5];

/** The defect that each of these seeds once found, on demand. See simulation.test.ts. */
const REGRESSIONS = [
  [67, 'instances became ready at two replicas without a leader, and the rollout never ended'],
  [49, 'a replica that started told its local node to run an instance that was stopped before'],
  [14, 'no leader learned what a learner saw of its local node'],
  [83, 'a replica that was restored forgot its children, and did not disconnect them'],
  [56, 'a new leader still missed a child that had connected under another leader'],
  [2018, 'a late report of another replica hid the children that had connected here since'],
  [151_666_740, 'a former voter kept its children, but no leader learned what it saw of them'],
  [184_607_022, 'a learner that knew no commit index announced the members with every step'],
  [270_807_381, 'a replica that had just started ignored what votes said of unknown children'],
  [911_279_621, 'a new leader declared the children of a replica lost that had just ended'],
  [445_066_771, 'a replica that knew a leader before it could vote never reported what it saw'],
  [409_626_811, 'an old desired state of the parent was proposed late, and replaced newer ones'],
  [423_801_886, 'a change between a vote and the news of the new leader was never reported'],
] as const;

const runOnce = once((seed, mode: LeadershipMode) => runSeed('group', seed, mode));

describe.each(LEADERSHIP_MODES)('a replicated orchestrator with leadership %s', (leadership) => {
  const fired = new Set<string>();

  it.each(SEEDS)('recovers with seed %i', async (seed) => {
    const result = await runOnce(seed, leadership);
    for (const fault of Object.keys(result.fired)) fired.add(fault);
  });

  it('has every kind of fault', () => {
    expect([...fired].sort()).toEqual([...GROUP_FAULTS].sort());
  });

  it.each([1, 2])('is the same each time with seed %i', async (seed) => {
    const first = await runOnce(seed, leadership);
    expect(await runSeed('group', seed, leadership)).toEqual(first);
  });
});

it.each(REGRESSIONS)('recovers with seed %i, which once failed: %s', async (seed) => {
  await runOnce(seed, 'on-demand');
});

it('accepts a snapshot of a restored replica, whose fields are in another order', async () => {
  await runOnce(11, 'standing');
});
