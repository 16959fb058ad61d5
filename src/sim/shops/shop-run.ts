/**
 * One simulated run of the shop journey (ADR 0004). It has several rounds, in each of which a few
 * operator actions and faults overlap. shops/no-lost-sale (sales.ts), shops/no-needless-downtime
 * (uptime.ts) and shops/accurate-fleet-view (fleet-view.ts) hold all the time. After each round,
 * shops/accurate-root-view (root-view.ts), shops/own-secrets-only (shop-settings.ts) and
 * shops/directory-matches-relay (routing.ts) hold too.
 * Rounds can also change an application, whose invariants are in application-watch.ts.
 */
import { Prng, type Random } from '../../core/base/prng.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { RunSummary } from '../kernel/simulated-world.ts';
import { install } from './application-steps.ts';
import { findDifferences } from './root-view.ts';
import { Round } from './round.ts';
import { type ShopKnobs, shopKnobsOf } from './shop-knobs.ts';
import { nightlyRequest, SERVICES } from './shop-services.ts';
import { findForeignSettings, keyRequest, valueRequest } from './shop-settings.ts';
import { ShopWorld } from './shop-world.ts';
import {
  needsApplication,
  planApplicationRound,
  planBackupRound,
  planFleetRound,
  planImageRound,
  planMachineRound,
  planMoveRound,
  planRound,
  type RoundPlan,
  STEPS,
} from './steps.ts';

const SALE_EVERY_MS = 2_000;
/** Steps begin within this time. It is about as long as an update of one site takes. */
const STEPS_BEGIN_WITHIN_MS = 100_000;
/** A rollout may first run into its deadline, and then be rolled back site by site. */
const SETTLING = { withinMs: 30 * 60_000, restMs: 20_000, everyMs: 2_000 };

interface ShopResult {
  readonly sales: number;
  readonly refusedSales: number;
  /** How often each step was taken. */
  readonly fired: Readonly<Record<string, number>>;
}

/** `own` replaces knobs of the seed, for example to choose the steps. */
export async function runShopSeed(
  seed: number,
  print: Print = null,
  own: Partial<ShopKnobs> = {},
): Promise<ShopResult & RunSummary<ShopKnobs>> {
  const world = new ShopWorld({ ...shopKnobsOf(seed), ...own }, print);
  return await world.play(() => play(world));
}

async function play(world: ShopWorld): Promise<ShopResult> {
  const { clock, knobs, sales, uptime } = world;
  const random = new Prng(knobs.seed ^ 0x5409);
  await world.complete(
    open(new Round(world, random, { steps: [], site: 'ulm' })),
    600_000,
    'the shops open',
  );
  await settle(world);
  const tick = (): void => {
    sales.sell();
    uptime.checkServices();
    world.fleetView.check();
    world.application.check();
    world.application.undoHaltedMigration();
    clock.startTimer(SALE_EVERY_MS, tick);
  };
  tick();
  const fired: Record<string, number> = {};
  for (const plan of planRounds(knobs, random)) {
    if (needsApplication(plan) && world.application.releases.length === 0) {
      const round = new Round(world, random, plan);
      world.uptime.allowed = round.allowed;
      await world.complete(install(round), 600_000, 'the application is applied');
      await settle(world);
    }
    await playRound(world, random, plan);
    for (const name of plan.steps) fired[name] = (fired[name] ?? 0) + 1;
  }
  return { sales: sales.acknowledged, refusedSales: sales.refused, fired };
}

function planRounds(knobs: ShopKnobs, random: Random): readonly RoundPlan[] {
  if (typeof knobs.rounds !== 'number') return knobs.rounds;
  // With a generator of their own, the later kinds of rounds do not affect the earlier ones.
  const own = new Prng(knobs.seed ^ 0xa991);
  return [
    ...Array.from({ length: knobs.rounds }, () => planRound(random)),
    ...Array.from({ length: knobs.applicationRounds }, () => planApplicationRound(own)),
    ...Array.from({ length: knobs.machineRounds }, () => planMachineRound(own)),
    ...Array.from({ length: knobs.backupRounds }, () => planBackupRound(own)),
    ...Array.from({ length: knobs.moveRounds }, () => planMoveRound(own)),
    ...Array.from({ length: knobs.imageRounds }, () => planImageRound(own)),
    ...Array.from({ length: knobs.fleetRounds }, () => planFleetRound(own)),
  ];
}

function settle(world: ShopWorld): Promise<void> {
  const whyNot = () => [...world.application.findDifferences(), ...findDifferences(world)];
  return world.settle(whyNot, SETTLING);
}

async function open(round: Round): Promise<void> {
  await round.world.join();
  const { root, sites } = round.world;
  for (const site of sites)
    for (const request of [valueRequest(site, 'first'), keyRequest(site, 'first')])
      await round.submit(root, request);
  await round.submit(root, nightlyRequest());
  for (const service of SERVICES) await round.release(service);
}

async function playRound(world: ShopWorld, random: Random, plan: RoundPlan): Promise<void> {
  const { knobs, sales, sites, trace } = world;
  const { steps } = plan;
  const round = new Round(world, random, plan);
  world.uptime.allowed = round.allowed;
  trace.add('round', `${steps.join(', ')} at ${round.site.name}`);
  const played = steps.map(async (name) => {
    await round.wait([0, steps.length > 1 ? STEPS_BEGIN_WITHIN_MS : 0]);
    trace.add('step', `${name} begins`);
    await STEPS[name].run(round);
    trace.add('step', `${name} is over`);
  });
  const withinMs = knobs.ticksThroughDays ? 3 * 86_400_000 : 3_600_000;
  try {
    await world.complete(Promise.all(played), withinMs, 'all steps are over');
    await settle(world);
    sales.checkDatabases();
    const before = sites.map((site) => sales.countAt(site));
    await world.run(2 * SALE_EVERY_MS);
    const problems = [
      ...sites.flatMap((site, at) =>
        sales.countAt(site) === before[at]
          ? `shops/no-needless-downtime: ${site.name} cannot sell`
          : [],
      ),
      ...findForeignSettings(world),
      ...world.application.findLostVolumes(),
      ...round.checks.flatMap((check) => check() ?? []),
    ];
    if (problems.length > 0) throw new SimulationFailure(problems.join('\n'));
  } catch (error) {
    trace.add('round', `fails: ${steps.join(', ')} at ${round.site.name}`);
    throw error;
  }
}
