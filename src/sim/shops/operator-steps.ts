/** What the operator does to the chain of shops. */
import { chance, pick } from '../../core/base/prng.ts';
import { encodeCommand } from '../../core/orchestrator/state/commands.ts';
import { taskSpecSchema, workOf } from '../../features/tasks/core/task.ts';
import { TaskQueue } from '../../features/tasks/core/task-queue.ts';
import type { Box } from './box.ts';
import type { Round } from './round.ts';
import type { ReleaseDefect, ServiceName } from './shop-services.ts';
import type { ShopWorld } from './shop-world.ts';
import type { Site } from './site.ts';

export function pickPerSiteService({ random }: Round): ServiceName {
  return pick(random, ['db', 'db', 'till']);
}

export async function update(round: Round, service: ServiceName): Promise<void> {
  round.allowed.change(service);
  const version = await round.release(service);
  if (round.isUndisturbed)
    round.checks.push(() => (round.versionOf(service) === version ? null : `${version} failed`));
}

/** A release that cannot even start stops nothing, so only one that crashes is allowed to. */
export async function releaseBadVersion(round: Round, defect: ReleaseDefect): Promise<void> {
  const service = pickPerSiteService(round);
  if (defect.crashesAt) round.allowed.change(service);
  const version = await round.release(service, defect);
  // The other sites keep a version that worked for them while the one site was skipped.
  if (defect.crashesAt === round.site.name && !round.isUndisturbed) return;
  round.checks.push(() => (round.versionOf(service) === version ? `${version} is kept` : null));
}

export async function replaceInstances(
  round: Round,
  type: 'restartService' | 'rollbackService',
): Promise<void> {
  const name = pickPerSiteService(round);
  round.allowed.change(name);
  // Without an earlier version that worked, a rollback is refused.
  await round.world.request(round.world.root, { type, name });
}

export async function cordon(round: Round, at: Box | Site, child: string): Promise<void> {
  // A micro cloud may have replaced the box.
  await round.world.request(at, { type: 'cordonChild', child, cordoned: true });
  await round.wait([10_000, 180_000]);
  await round.world.request(at, { type: 'cordonChild', child, cordoned: false });
}

export async function drain(round: Round): Promise<void> {
  const { site, world } = round;
  const box = round.pickBox();
  round.allowed.drained.add(box);
  await world.request(site, {
    type: 'drainChild',
    child: box.name,
    draining: true,
    isForced: true,
  });
  await round.wait([10_000, 120_000]);
  await world.request(site, { type: 'drainChild', child: box.name, draining: false });
  await world.request(site, { type: 'cordonChild', child: box.name, cordoned: false });
}

/** Restarts one box after the other, as `tendril upgrade` does. The version stays the same. */
export async function upgrade(round: Round): Promise<void> {
  const { root, sites } = round.world;
  const expectRestart = (at: typeof root | undefined, child: string) =>
    round.world.tryRequest(at, { type: 'expectRestart', child });
  await round.keepOff(root, 'orderly', [1_000, 5_000]);
  for (const site of sites)
    for (const box of site.members) {
      if (box === site.boxes[0]) await expectRestart(root, site.name);
      await expectRestart(site.leader, box.name);
      await round.keepOff(box, 'orderly', [1_000, 5_000]);
      await round.wait([3_000, 5_000]);
    }
}

export async function deleteAndApply(round: Round): Promise<void> {
  const { world } = round;
  const name = pickPerSiteService(round);
  round.allowed.change(name);
  round.allowed.deleted.add(name);
  await round.submit(world.root, { type: 'deleteService', name });
  await round.wait([0, 20_000]);
  await round.release(name);
}

/**
 * The sites get a service that the backup lacks. While one site is offline, the restored root then
 * deletes another service, and so issues a version number of the lost log a second time. `as`: only
 * a copy of the data directory shows the root that it was restored.
 */
export async function backUpAndRestore(round: Round, as: 'copy' | 'snapshot'): Promise<void> {
  const { allowed, random, site, world } = round;
  const { content } = world.root.disk;
  allowed.change('kiosk');
  allowed.change('signs');
  await round.release('kiosk');
  await round.wait([10_000, 20_000]);
  const backup = await whileRootIsStopped(round, () => structuredClone(content));
  await round.release('signs');
  if (chance(random, 0.5)) {
    allowed.change('db');
    await round.release('db');
  }
  await round.wait([30_000, 200_000]);
  const repair = site.uplink.cut();
  await whileRootIsStopped(round, () => {
    Object.assign(content, backup);
    if (as === 'copy') content.entries.push(recoveryEntry(world));
  });
  await round.submit(world.root, { type: 'deleteService', name: 'kiosk' });
  await round.wait([5_000, 120_000]);
  repair();
}

/** What server/replica/recover.ts appends to the log of a copied data directory. */
function recoveryEntry(world: ShopWorld): Uint8Array {
  const { clock, name } = world.root;
  const epoch = world.newId('epoch');
  const command = { type: 'recovered', id: name, name, former: [name], epoch } as const;
  return new TextEncoder().encode(encodeCommand({ atMs: clock.nowMs(), command }));
}

async function whileRootIsStopped<T>(round: Round, work: () => T): Promise<T> {
  const { root } = round.world;
  const start = root.shutDown('orderly');
  await round.waitUntil(() => !root.isUp);
  const result = work();
  start();
  return result;
}

export async function runTask(
  round: Round,
  parallel: 1 | 'per-site',
  id = round.world.newId('run'),
): Promise<void> {
  const { world } = round;
  const spec = { runtime: 'process', command: ['sleep', '15000', '0'], retries: 3, parallel };
  const works = [workOf(taskSpecSchema.parse(spec))];
  await round.submit(world.root, { type: 'submitRuns', works, runs: [{ id, name: id, work: 0 }] });
  const ranAt = new Set<Site>();
  const runOf = () => world.viewOf(world.root)?.state.part(TaskQueue).runs.get(id);
  await round.waitUntil(() => {
    for (const { host, site } of world.boxes)
      if (site && host.tasks.running().some((task) => task.includes(id))) ranAt.add(site);
    return world.root.orchestrator !== null && (runOf()?.endedAtMs !== undefined || !runOf());
  });
  const run = runOf();
  if (!run) return; // a restore has taken it back
  const hasSucceeded = run.parts.every(({ end }) => end?.state === 'SUCCEEDED');
  const wanted = parallel === 1 ? 1 : world.sites.length;
  round.checks.push(() => {
    if (!hasSucceeded) return round.has('offlineForDays') ? null : `${id} has failed`;
    return ranAt.size < wanted ? `${id} has succeeded, but ran at ${ranAt.size} sites` : null;
  });
}
