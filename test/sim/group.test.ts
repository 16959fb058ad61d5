/**
 * Simulated orchestrators of several replicas with their nodes: the same seeds every time.
 */
import { describe, expect, it } from 'vitest';
import { LEADERSHIP_MODES, type LeadershipMode } from '../../src/core/model/views/replicas.ts';
import { GROUP_FAULTS } from '../../src/sim/group/group-faults.ts';
import { once } from './once.ts';
import { runSeed } from './simulations.ts';

const SEEDS = [1, 2, 3, 4, 5];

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

it('accepts a snapshot of a restored replica, whose fields are in another order', async () => {
  await runOnce(11, 'standing');
});
