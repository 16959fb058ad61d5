/** What goes wrong in the chain of shops. */
import { must } from '../../core/base/assert.ts';
import { integerBetween, pick } from '../../core/base/prng.ts';
import { runViews } from '../../features/tasks/core/run-views.ts';
import { TaskQueue } from '../../features/tasks/core/task-queue.ts';
import type { Range } from '../kernel/fault-injector.ts';
import type { Round } from './round.ts';
import { NIGHTLY_TASK } from './shop-services.ts';
import type { ShopWorld } from './shop-world.ts';

const HOUR_MS = 3_600_000;
const SKIPPED_MS = 6 * HOUR_MS;

export async function cutUplink(round: Round, forMs: Range): Promise<void> {
  const repair = round.site.uplink.cut();
  await round.wait(forMs);
  repair();
}

export async function slowUplink(round: Round): Promise<void> {
  const ms = integerBetween(round.random, 300, 1_500);
  round.site.uplink.addLatency(ms);
  await round.wait([20_000, 120_000]);
  round.site.uplink.addLatency(-ms);
}

/** Separates a worker from the orchestrator of its site. */
export async function cutLan(round: Round): Promise<void> {
  const workersOf = (sites = round.world.sites) => sites.flatMap(({ members }) => members.slice(1));
  const here = workersOf([round.site]);
  const box = pick(round.random, here.length > 0 ? here : workersOf());
  round.allowed.failedOver.add(box);
  const repair = box.lan.cut();
  await round.wait([5_000, 90_000]);
  repair();
}

/**
 * Each simulated hour costs seconds of real time. So unless `ticksThroughDays` is set, all clocks
 * skip six hours at a time, as if every process had been busy, and the fleet runs in between.
 */
export async function stayOfflineForDays(round: Round): Promise<void> {
  const { random, site, world } = round;
  const repair = site.uplink.cut();
  await round.wait([120_000, 180_000]);
  const days = world.knobs.ticksThroughDays ? 2 : pick(random, [2, 3, 8]);
  for (let ms = 0; ms < days * 24 * HOUR_MS; ms += SKIPPED_MS) {
    if (world.knobs.ticksThroughDays) await round.wait([SKIPPED_MS, SKIPPED_MS]);
    else skipHours(world);
    await round.wait([10_000, 10_000]);
  }
  repair();
  if (round.isUndisturbed) round.checks.push(() => findMissedNight(world));
}

function skipHours(world: ShopWorld): void {
  for (const { clock } of world.boxes) clock.jump(SKIPPED_MS);
  world.fleetView.restartTimers();
}

function findMissedNight(world: ShopWorld): string | null {
  const queue = must(world.viewOf(world.root), 'the root').state.part(TaskQueue);
  const [last] = runViews(queue, { task: NIGHTLY_TASK, newest: true, limit: 1 });
  const succeeded = last?.parts.filter(({ state }) => state === 'SUCCEEDED').length;
  if (succeeded === world.sites.length) return null;
  return `the last nightly run has succeeded at ${succeeded} sites: ${JSON.stringify(last)}`;
}

/** The micro cloud replaces a member that has been gone for ten minutes. */
export function loseCloudWorker(round: Round): Promise<void> {
  const workers = round.world.sites.at(-1)?.members.slice(1) ?? [];
  return round.keepOff(pick(round.random, workers), 'powerCut', [720_000, 900_000]);
}

/** The database fails again and again, so that its till has to do without it for a while. */
export async function crashDatabase(round: Round): Promise<void> {
  for (let crashes = 0; crashes < 4; crashes += 1) {
    for (const { assignment, box } of round.world.programsAt(round.site, 'db'))
      box.host.crash(assignment.id);
    await round.wait([3_000, 6_000]);
  }
}

/** The box with the database reboots without its data disk, and later with it. */
export async function bootWithoutDisk(round: Round): Promise<void> {
  for (const box of round.site.boxes.filter(({ volumes }) => volumes.hasDataOf('db')))
    for (const isMounted of [false, true]) {
      const rebooted = round.keepOff(box, 'powerCut', [5_000, 30_000]);
      box.volumes.isMounted = isMounted;
      await rebooted;
      if (!isMounted) await round.wait([30_000, 180_000]);
    }
}
