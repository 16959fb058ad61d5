/** Steps that aim at one site: they change only that site, or cut it off at a chosen moment. */
import { chance, pick } from '../../core/base/prng.ts';
import { isLagging } from '../../releases/core/site-record.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import { runTask } from './operator-steps.ts';
import type { Round } from './round.ts';
import { blobOf, SERVICES, type ServiceName } from './shop-services.ts';
import { keyRequest, valueRequest } from './shop-settings.ts';
import type { Site } from './site.ts';
import { sitesOf } from './uptime.ts';

/** A rollout reaches even the last site within this time, unless another step delays it. */
export const ROLLOUT_MS = 600_000;

/** Any service, with the round's site if the service runs there. */
function pickTarget(round: Round): { readonly service: ServiceName; readonly site: Site } {
  const service = pick(round.random, SERVICES);
  const sites = sitesOf(round.world, service);
  return { service, site: sites.includes(round.site) ? round.site : pick(round.random, sites) };
}

function versionsAt({ world }: Round, site: Site, service: ServiceName): (string | undefined)[] {
  return world.programsAt(site, service).map(({ assignment }) => assignment.spec.env.VERSION);
}

/** The service as the site's orchestrator stores it. */
function recordAt({ world }: Round, site: Site, service: ServiceName) {
  return world.viewOf(site.leader)?.state.servicesOfParent(service)[0];
}

/**
 * Releases a version that works or crashes, and cuts the uplink of the site that is switching to
 * it. `power` also cuts the power of one box, which then boots without the uplink.
 */
export async function interruptUpdate(round: Round, cut: 'uplink' | 'power'): Promise<void> {
  const { random } = round;
  const { service, site: aimedAt } = pickTarget(round);
  const isBad = chance(random, 0.5);
  round.allowed.change(service);
  const version = await round.release(service, isBad ? { crashesAt: 'everywhere' } : {});
  // A bad version reaches only the first site.
  const sites = isBad ? sitesOf(round.world, service) : [aimedAt];
  const findSite = () => sites.find((one) => one.hasDownloaded(blobOf(service, version)));
  const isOver = () => findSite() !== undefined || round.versionOf(service) !== version;
  await round.waitAtMost(ROLLOUT_MS, isOver, 200);
  const site = findSite() ?? aimedAt;
  await round.wait([0, pick(random, [300, 3_000, 15_000])]);
  const repair = site.uplink.cut();
  if (cut === 'power') await round.keepOff(pick(random, site.members), 'powerCut', [1_000, 30_000]);
  // Longer than the outage that shops/no-needless-downtime allows.
  await round.wait([60_000, 90_000]);
  repair();
  if (isBad || round.isUndisturbed)
    round.checks.push(() => {
      const isKept = round.versionOf(service) === version;
      return isKept === isBad ? `${version} ${isKept ? 'is kept' : 'failed'}` : null;
    });
}

/** The rollback has to work without the uplink, and to hold until the root has a new version. */
export async function rollBackOffline(round: Round): Promise<void> {
  const { world } = round;
  const { service, site } = pickTarget(round);
  round.allowed.change(service);
  const version = await round.release(service);
  const runsIt = () => versionsAt(round, site, service).includes(version);
  await round.waitAtMost(ROLLOUT_MS, () => runsIt() || round.versionOf(service) !== version);
  await round.wait([0, 30_000]);
  const repair = site.uplink.cut();
  const record = recordAt(round, site, service);
  const name = record?.key ?? service;
  // If another release has followed, the rollback rightly leads to this version.
  const isSuperseded = record && record.specs.get(record.generation)?.env.VERSION !== version;
  const { ok } = await world.request(site, { type: 'rollbackService', name });
  await round.wait([40_000, 60_000]);
  const hasRolledBack = ok && !runsIt();
  if (round.isUndisturbed && !hasRolledBack)
    throw new SimulationFailure(`${site.name} still runs ${version} after a rollback`);
  repair();
  const repaired = recordAt(round, site, service);
  // Any other request for the service may make a new version, which ends the rollback.
  const isAlone =
    !round.has('restartService') && !round.has('rollback') && !round.has('changeOneShop');
  if (
    isAlone &&
    !isSuperseded &&
    hasRolledBack &&
    repaired &&
    isLagging(repaired) &&
    (await round.waitAtMost(60_000, runsIt))
  )
    throw new SimulationFailure(`${site.name} has returned to ${version} after a rollback`);
  await round.release(service);
}

/** Changes one shop's payment key or tax rate. Only that shop's till may restart. */
export async function changeSettings(round: Round): Promise<void> {
  const { allowed, random, site, world } = round;
  const edition = world.newId('edition');
  allowed.change('till', site);
  await round.submit(world.root, pick(random, [keyRequest, valueRequest])(site, edition));
  if (round.isUndisturbed && world.specOf('till')?.env.CRASHES_AT === '')
    round.checks.push(() => {
      const tills = world.programsAt(site, 'till');
      const hasIt = tills.every(({ settings }) => settings.some((one) => one.endsWith(edition)));
      return hasIt ? null : `a till at ${site.name} lacks ${edition}`;
    });
}

/** fleet-view.ts checks that the service stays stopped, and that this raises no alert. */
export async function stopAndStart(round: Round): Promise<void> {
  const { allowed } = round;
  const { service, site } = pickTarget(round);
  await round.waitUntil(() => recordAt(round, site, service) !== undefined);
  const name = recordAt(round, site, service)?.key ?? service;
  allowed.change(service, site);
  allowed.stopped = { service, site };
  await round.submit(site, { type: 'stopService', name });
  await round.wait([10_000, 150_000]);
  await round.submit(site, { type: 'startService', name });
  allowed.stopped = null;
}

/** The site goes offline before or during its part of a run, and the result has to count. */
export async function runTaskOffline(round: Round): Promise<void> {
  const { random, site, world } = round;
  const id = world.newId('run');
  const runsIt = () =>
    site.boxes.some(({ host }) => host.tasks.running().some((task) => task.includes(id)));
  const cutOff = async () => {
    if (chance(random, 0.5)) await round.waitAtMost(30_000, runsIt);
    const repair = site.uplink.cut();
    await round.wait([90_000, 200_000]);
    repair();
  };
  await Promise.all([cutOff(), runTask(round, 'per-site', id)]);
}
