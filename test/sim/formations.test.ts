/** Clusters that are formed from free nodes, in virtual time (ADR 0048). */
import { expect, it } from 'vitest';
import { runSeed } from './simulations.ts';

const SEEDS = [1, 2, 3, 4, 5];

const ended: Record<string, number> = {};

it.each(SEEDS)(
  'users get the clusters that they want under any faults, with seed %i',
  async (seed) => {
    const run = await runSeed('formations', seed);
    for (const [outcome, count] of Object.entries(run.ended))
      ended[outcome] = (ended[outcome] ?? 0) + count;
  },
);

it('a request to join that arrives late changes nothing (seed 1802)', async () => {
  await runSeed('formations', 1802);
});

it('a moved cluster that is recreated keeps its nodes reserved (seed 310291509)', async () => {
  await runSeed('formations', 310291509);
});

it('a topology with canaries gives no cluster to another one (seed 60029186)', async () => {
  await runSeed('formations', 60029186);
});

it('a member that joined but never started is forgotten (seed 38)', async () => {
  await runSeed('formations', 38);
});

it('the last copy of the authority outlasts a change of the voters (seed 83)', async () => {
  await runSeed('formations', 83);
});

it('clusters were formed and changed', () => {
  expect(Object.keys(ended)).toEqual(expect.arrayContaining(['form CREATED', 'change CREATED']));
});
