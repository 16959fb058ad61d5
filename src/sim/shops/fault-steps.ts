/** What goes wrong in the chain of shops. */
import { must } from '../../core/base/assert.ts';
import { integerBetween, pick } from '../../core/base/prng.ts';
import { CodedError } from '../../core/model/errors.ts';
import { runViews } from '../../features/tasks/core/run-views.ts';
import { TaskQueue } from '../../features/tasks/core/task-queue.ts';
import type { Range } from '../kernel/fault-injector.ts';
import type { Box } from './box.ts';
import type { Round } from './round.ts';
import { NIGHTLY_TASK } from './shop-services.ts';
import type { ShopWorld } from './shop-world.ts';

const HOUR_MS = 3_600_000;
const SKIPPED_MS = 6 * HOUR_MS;
const MACHINE_FAULT_MS: Range = [20_000, 240_000];
const CLOCK_ERRORS_MS = [0.2, 5, 30 * 24, 5 * 365 * 24].map((hours) => hours * HOUR_MS);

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

/** Like `systemctl stop docker`, this ends the containers too. */
export async function stopEngine(round: Round): Promise<void> {
  const { host } = pickFaultyBox(round, 'loses its engine');
  host.isEngineDown = true;
  for (const { id, runtime } of host.instances.values())
    if (runtime === 'container') host.crash(id);
  await round.wait(MACHINE_FAULT_MS);
  host.isEngineDown = false;
}

export async function hangEngine(round: Round): Promise<void> {
  const { host } = pickFaultyBox(round, 'has a hung engine');
  host.engineHang = round.wait(MACHINE_FAULT_MS);
  await host.engineHang;
  host.engineHang = null;
}

/** Every write of `tendril` and every start fails. The volumes are on another disk. */
export async function makeDiskReadOnly(round: Round): Promise<void> {
  const { host, part } = pickFaultyBox(round, 'has a read-only disk');
  part.disk.failure = new CodedError('data_dir_read_only', 'simulated');
  host.findings = { DiskUnwritable: 'the data directory is read-only' };
  host.init.startFailureRate = 1;
  await round.wait(MACHINE_FAULT_MS);
  part.disk.failure = null;
  host.findings = {};
  host.init.startFailureRate = 0;
}

/** `tendril` can still write, because it has a reserve (ADR 0039). */
export async function fillDisk(round: Round): Promise<void> {
  const { host } = pickFaultyBox(round, 'has a full disk');
  host.isDiskFull = true;
  await round.wait(MACHINE_FAULT_MS);
  host.isDiskFull = false;
}

function pickFaultyBox(round: Round, fault: string): Box {
  const box = round.pickBox();
  box.note(fault);
  return box;
}

/** Sets the wall clock to a wrong time, and later corrects it. Neither may stop an instance. */
export async function stepClock(round: Round, box: Box): Promise<void> {
  const errorMs = pick(round.random, CLOCK_ERRORS_MS);
  const stepMs = pick(round.random, [errorMs, errorMs, -errorMs, -box.clock.nowMs()]);
  const byMs = Math.max(stepMs, -box.clock.nowMs()); // no clock is before 1970
  box.note(`has its clock set by ${byMs} ms`);
  box.clock.skewMs += byMs;
  await round.wait(MACHINE_FAULT_MS);
  box.clock.skewMs -= byMs;
}

export async function bootWithWrongClock(round: Round): Promise<void> {
  const box = round.pickBox();
  await Promise.all([round.keepOff(box, 'powerCut', [5_000, 15_000]), stepClock(round, box)]);
}
