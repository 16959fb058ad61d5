/** The shop journey in virtual time: the `shops/` invariants of src/sim/shops. */
import { expect, it } from 'vitest';
import { Prng } from '../../src/core/base/prng.ts';
import { IMAGE_KNOBS } from '../../src/sim/shops/shop-knobs.ts';
import { runShopSeed } from '../../src/sim/shops/shop-run.ts';
import {
  planApplicationRound,
  planBackupRound,
  planCapacityRound,
  planFleetRound,
  planImageRound,
  planMachineRound,
  planMoveRound,
  planRound,
  STEPS,
} from '../../src/sim/shops/steps.ts';
import { checkDaysOffline } from './offline-shop.ts';
import { knobsOfCase, SHOP_CASE_SEED, SHOP_CASES } from './shop-cases.ts';
import { runSeed } from './simulations.ts';

/** A seed takes 20 s of CPU time, and shares two cores with the tests of real processes. */
const SEED_TIMEOUT_MS = 300_000;

it.each([1, 2])(
  'the shops keep their sales and their services with seed %i',
  { timeout: SEED_TIMEOUT_MS },
  async (seed) => {
    await runSeed('shops', seed);
  },
);

it('the shops outlast broken engines, disks and clocks', { timeout: SEED_TIMEOUT_MS }, async () => {
  await runSeed('shop-machines', 1);
});

it('a slow image outlasts the deadline, and a stalled one is rolled back', async () => {
  const rounds = [
    { steps: ['slowImage'], site: 'jena' },
    { steps: ['stalledImage'], site: 'jena' },
  ] as const;
  const { refusedSales, sales } = await runShopSeed(1, null, { ...IMAGE_KNOBS, rounds });
  expect(refusedSales).toBeLessThan(sales / 100);
});

it('an urgent service preempts only the autoscaled one that fills a shop', async () => {
  const rounds = [{ steps: ['alarmInRushHour'], site: 'jena' }] as const;
  expect(await runShopSeed(1, null, { rounds })).toMatchObject({ refusedSales: 0 });
});

it.each(Object.entries(SHOP_CASES))('%s', async (_, shopCase) => {
  const { sales } = await runShopSeed(shopCase.seed ?? SHOP_CASE_SEED, null, knobsOfCase(shopCase));
  expect(sales).toBeGreaterThan(0);
});

it('a shop that is offline for days keeps selling, and then gets the update that it has missed', async () => {
  await checkDaysOffline({ ticksThroughDays: false });
});

it('a site updates and rolls back its application as a whole', {
  timeout: SEED_TIMEOUT_MS,
}, async () => {
  const rounds = [
    { steps: ['addMember', 'cutUplink'], site: 'jena' },
    { steps: ['crashingMember', 'powerCut'], site: 'ulm' },
    { steps: ['removeMember', 'killBox'], site: 'graz' },
    { steps: ['powerCutInRelease'], site: 'jena' },
    { steps: ['rollbackApplication'], site: 'jena' },
    { steps: ['rollbackApplicationWhileOffline'], site: 'graz' },
  ] as const;
  const { sales } = await runShopSeed(1, null, { rounds });
  expect(sales).toBeGreaterThan(1_000);
});

it('random rounds use every step', () => {
  const random = new Prng(1);
  const plans = Array.from({ length: 500 }, () => [
    planRound,
    planApplicationRound,
    planBackupRound,
    planCapacityRound,
    planFleetRound,
    planImageRound,
    planMachineRound,
    planMoveRound,
  ]).flat();
  const used = new Set(plans.flatMap((plan) => plan(random).steps));
  expect([...used].sort()).toEqual(Object.keys(STEPS).sort());
});

it('is the same each time', async () => {
  const run = () => runShopSeed(4, null, { rounds: 2 });
  expect(await run()).toEqual(await run());
});
