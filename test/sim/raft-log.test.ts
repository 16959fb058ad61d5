/**
 * Simulated replicated logs with their drivers: the same seeds every time, and seeds that once
 * found a defect.
 */
import { describe, expect, it } from 'vitest';
import { RAFT_FAULTS } from '../../src/sim/raft/raft-faults.ts';
import { once } from './once.ts';
import { runSeed } from './simulations.ts';

const SEEDS = 150;
/** A run takes some 30 ms. A test for each would take as long again. */
const SEEDS_PER_TEST = 50;

/** The events that the replicas and the network cause themselves. */
const EVENTS = ['answerLost', 'compaction', 'snapshotRestored', 'tornWrite'] as const;

/**
 * The defect that each of these seeds once found. After a change of the simulation they test
 * something else.
 */
const REGRESSIONS = [
  [30, 'a replica that had slept refused a leader, because of a change that was not committed'],
  [467, 'a former leader did the same'],
  [141, 'a learner that was restored from an old snapshot refused a leader that is not in it'],
  [728, 'a voter that lacked entries refused the candidate that needed its vote'],
  [861, 'a replica that had been away refused a leader that had joined since'],
] as const;

const runOnce = once((seed) => runSeed('raft', seed));

it('a replicated log recovers though two of its replicas reach each other only through others', async () => {
  for (let seed = 1; seed <= 10; seed += 1) await runSeed('raft-relays', seed);
});

it('a replicated log recovers though its replicas form a chain', async () => {
  for (let seed = 1; seed <= 6; seed += 1) await runSeed('raft-chain', seed);
});

describe('a replicated log with any faults', () => {
  const fired = new Set<string>();
  let judged = 0;

  it.each(Array.from({ length: SEEDS / SEEDS_PER_TEST }, (_, at) => 1 + at * SEEDS_PER_TEST))(
    'recovers with seed %i and the next ones',
    async (first) => {
      for (let seed = first; seed < first + SEEDS_PER_TEST; seed += 1) {
        const result = await runOnce(seed);
        judged += result.judged;
        for (const what of Object.keys({ ...result.fired, ...result.seen })) fired.add(what);
      }
    },
  );

  it('has every kind of fault and event', () => {
    expect([...RAFT_FAULTS, ...EVENTS].filter((what) => !fired.has(what))).toEqual([]);
    expect(judged).toBeGreaterThan(50 * SEEDS);
  });

  it.each(REGRESSIONS)('recovers with seed %i, which once failed: %s', async (seed) => {
    await runOnce(seed);
  });

  it.each([4, 11, 29])('is the same each time with seed %i', async (seed) => {
    const first = await runOnce(seed);
    expect(await runSeed('raft', seed)).toEqual(first);
  });
});
