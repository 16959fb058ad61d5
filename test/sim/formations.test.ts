/** Clusters that are formed from free nodes, in virtual time (ADR 0025). */
import { expect, it } from 'vitest';
import { runFormationSeed } from '../../src/sim/formation/formation-run.ts';
import { series } from '../rig/series.ts';

const SEEDS = Array.from({ length: series(5, 300) }, (_, at) => at + 1);

const ended: Record<string, number> = {};

it.each(SEEDS)(
  'users get the clusters that they want under any faults, with seed %i',
  async (seed) => {
    const run = await runFormationSeed(seed);
    for (const [outcome, count] of Object.entries(run.ended))
      ended[outcome] = (ended[outcome] ?? 0) + count;
  },
);

it('a request to join that arrives late changes nothing (seed 1802)', async () => {
  await runFormationSeed(1802);
});

it('a moved cluster that is recreated keeps its nodes reserved (seed 310291509)', async () => {
  await runFormationSeed(310291509);
});

it('a topology with canaries gives no cluster to another one (seed 60029186)', async () => {
  await runFormationSeed(60029186);
});

it('clusters were formed and changed', () => {
  expect(Object.keys(ended)).toEqual(expect.arrayContaining(['form CREATED', 'change CREATED']));
});
