/** The shop journey in virtual time: the `shops/` invariants of src/sim/shops. */
import { expect, it } from 'vitest';
import { Prng } from '../../src/core/base/prng.ts';
import {
  BACKUP_KNOBS,
  FLEET_KNOBS,
  IMAGE_KNOBS,
  MACHINE_KNOBS,
  MOVE_KNOBS,
} from '../../src/sim/shops/shop-knobs.ts';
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
import { series } from '../rig/series.ts';
import { knobsOfCase, SHOP_CASE_SEED, SHOP_CASES } from './shop-cases.ts';

const SEEDS = Array.from({ length: series(2, 100) }, (_, at) => at + 1);
const APPLICATION_SEEDS = Array.from({ length: series(0, 20) }, (_, at) => at + 1);
const BACKUP_SEEDS = Array.from({ length: series(0, 20) }, (_, at) => at + 1);
const CAPACITY_SEEDS = Array.from({ length: series(0, 3) }, (_, at) => at + 1);
const MACHINE_SEEDS = Array.from({ length: series(1, 20) }, (_, at) => at + 1);
/** A seed takes 20 s of CPU time, and shares two cores with the tests of real processes. */
const SEED_TIMEOUT_MS = 300_000;
/** Two days take minutes when no clock skips. */
const DAYS_TIMEOUT_MS = series(120_000, 3_600_000);

it.each(SEEDS)(
  'the shops keep their sales and their services with seed %i',
  { timeout: SEED_TIMEOUT_MS },
  async (seed) => {
    const { sales } = await runShopSeed(seed);
    expect(sales).toBeGreaterThan(1_000);
  },
);

it.each(APPLICATION_SEEDS)(
  'the shops run whole releases of their application with seed %i',
  { timeout: SEED_TIMEOUT_MS },
  async (seed) => {
    const { sales } = await runShopSeed(seed, null, { rounds: 0, applicationRounds: 3 });
    expect(sales).toBeGreaterThan(0);
  },
);

it.each(MACHINE_SEEDS)(
  'the shops outlast broken engines, disks and clocks with seed %i',
  { timeout: SEED_TIMEOUT_MS },
  async (seed) => {
    const { sales } = await runShopSeed(seed, null, MACHINE_KNOBS);
    expect(sales).toBeGreaterThan(0);
  },
);

it.each(BACKUP_SEEDS)(
  'the databases come back after snapshots and restores with seed %i',
  { timeout: SEED_TIMEOUT_MS },
  async (seed) => {
    const { sales } = await runShopSeed(seed, null, BACKUP_KNOBS);
    expect(sales).toBeGreaterThan(0);
  },
);

it.each(BACKUP_SEEDS)(
  'no sale is lost when databases move with seed %i',
  { timeout: SEED_TIMEOUT_MS },
  async (seed) => {
    const { sales } = await runShopSeed(seed, null, MOVE_KNOBS);
    expect(sales).toBeGreaterThan(0);
  },
);

it.each(BACKUP_SEEDS)(
  'the shops outlast reboots, revocations and new boxes with seed %i',
  { timeout: SEED_TIMEOUT_MS },
  async (seed) => {
    const { sales } = await runShopSeed(seed, null, FLEET_KNOBS);
    expect(sales).toBeGreaterThan(0);
  },
);

it.each(BACKUP_SEEDS)(
  'slow images are kept and stalled ones rolled back, despite faults, with seed %i',
  { timeout: SEED_TIMEOUT_MS },
  async (seed) => {
    const { sales } = await runShopSeed(seed, null, IMAGE_KNOBS);
    expect(sales).toBeGreaterThan(0);
  },
);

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

it.each(CAPACITY_SEEDS)(
  'the shops keep selling while services compete for capacity with seed %i',
  { timeout: SEED_TIMEOUT_MS },
  async (seed) => {
    const random = new Prng(seed);
    const rounds = [planCapacityRound(random), planCapacityRound(random)];
    const { sales } = await runShopSeed(seed, null, { rounds });
    expect(sales).toBeGreaterThan(0);
  },
);

it.each(Object.entries(SHOP_CASES))('%s', async (_, shopCase) => {
  const { sales } = await runShopSeed(shopCase.seed ?? SHOP_CASE_SEED, null, knobsOfCase(shopCase));
  expect(sales).toBeGreaterThan(0);
});

it(
  'a shop that is offline for days keeps selling, and then gets the update that it has missed',
  async () => {
    const rounds = [{ steps: ['offlineForDays', 'update'], site: 'jena' }] as const;
    const ticksThroughDays = series(0, 1) === 1;
    const { refusedSales, sales } = await runShopSeed(1, null, { rounds, ticksThroughDays });
    expect(refusedSales).toBeLessThan(sales / 10);
  },
  DAYS_TIMEOUT_MS,
);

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
