/** What the operator does to the application. application-watch.ts has the invariants. */
import { must } from '../../core/base/assert.ts';
import { chance, pick } from '../../core/base/prng.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { Round } from './round.ts';
import {
  APPLICATION,
  type ApplicationRelease,
  applyRequestOf,
  describeRelease,
  FIXED_MEMBERS,
  type MemberName,
  membersOf,
  OPTIONAL_MEMBERS,
  serviceOf,
  worksAt,
} from './shop-application.ts';
import { type ReleaseDefect, SITE_NAMES } from './shop-services.ts';
import type { Site } from './site.ts';
import { ROLLOUT_MS } from './site-steps.ts';

/** Turns the operator's last good release into the next one. */
export type ReleaseEdit = (round: Round, release: ApplicationRelease) => ApplicationRelease;

function withNew(
  { world }: Round,
  release: ApplicationRelease,
  members: readonly MemberName[],
  defect: ReleaseDefect = {},
): ApplicationRelease {
  const own = { version: world.newId('v'), ...defect };
  return { ...release, ...Object.fromEntries(members.map((member) => [member, own])) };
}

export const changeOne: ReleaseEdit = (round, release) =>
  withNew(round, release, [pick(round.random, membersOf(release))]);

export const changeSeveral: ReleaseEdit = (round, release) => {
  const kept = pick(round.random, membersOf(release));
  const changed = membersOf(release).filter((member) => member !== kept);
  return withNew(round, release, changed);
};

/** Removes a member instead if the release has all of them. */
export const addMember: ReleaseEdit = (round, release) => {
  const absent = OPTIONAL_MEMBERS.filter((member) => !release[member]);
  if (absent.length === 0) return removeMember(round, release);
  return withNew(round, maybeChangeOne(round, release), [pick(round.random, absent)]);
};

/** Adds a member instead if the release has no optional one. */
export const removeMember: ReleaseEdit = (round, release) => {
  const present = OPTIONAL_MEMBERS.filter((member) => release[member]);
  if (present.length === 0) return addMember(round, release);
  const { [pick(round.random, present)]: _, ...others } = release;
  return maybeChangeOne(round, others);
};

const maybeChangeOne: ReleaseEdit = (round, release) =>
  chance(round.random, 0.5) ? changeOne(round, release) : release;

const changeAnything: ReleaseEdit = (round, release) =>
  pick(round.random, [changeOne, changeSeveral, addMember, removeMember])(round, release);

/** The defect is in one member, and comes with other changes that must be undone with it. */
export function withDefect(defect: ReleaseDefect): ReleaseEdit {
  return (round, release) => {
    const next = changeAnything(round, release);
    // A new member that selects no site is no failure: it waits for one, as any new service does.
    const fitting = membersOf(next).filter((one) => !defect.hasMisspeltLabel || release[one]);
    return withNew(round, next, [pick(round.random, fitting)], defect);
  };
}

function isGood(release: ApplicationRelease): boolean {
  return SITE_NAMES.every((site) => worksAt(release, site));
}

export async function install(round: Round): Promise<void> {
  await apply(round, withNew(round, {}, [...FIXED_MEMBERS, 'mail']));
}

async function apply(round: Round, release: ApplicationRelease): Promise<void> {
  const { application, root, trace } = round.world;
  trace.add('operator', `releases ${APPLICATION} ${JSON.stringify(release)}`);
  // A site that is behind may try the current release again if this one fails.
  application.allowSwitch(application.wanted ?? release);
  application.releases.push(release);
  // A release that cannot even start stops nothing.
  if (Object.values(release).every((one) => !one.hasMisspeltLabel && !one.hasMissingArtifact))
    application.allowSwitch(release);
  await round.submit(root, applyRequestOf(release));
}

async function applyEdit(round: Round, edit: ReleaseEdit): Promise<ApplicationRelease> {
  const { releases } = round.world.application;
  const next = edit(round, must(releases.findLast(isGood), 'a good release'));
  await apply(round, next);
  return next;
}

/** Unless another step interferes, the root has to keep a good release and to drop a bad one. */
export async function release(round: Round, edit: ReleaseEdit): Promise<ApplicationRelease> {
  const { application } = round.world;
  const next = await applyEdit(round, edit);
  if (round.isUndisturbed)
    round.checks.push(() => {
      const isKept = describeRelease(application.wanted ?? {}) === describeRelease(next);
      return isKept === isGood(next)
        ? null
        : `shops/application-converges: [${describeRelease(next)}] ${isKept ? 'is kept' : 'failed'}`;
    });
  return next;
}

export async function rollBack(round: Round): Promise<void> {
  const { application, root } = round.world;
  const earlier = application.wanted;
  await applyEdit(round, changeAnything);
  await round.wait([0, ROLLOUT_MS]);
  await round.world.request(root, { type: 'rollbackApplication', name: APPLICATION });
  application.allowSwitch(application.wanted ?? {});
  if (round.isUndisturbed)
    round.checks.push(() =>
      application.wanted === earlier
        ? null
        : `shops/application-converges: the rollback has led to [${describeRelease(application.wanted ?? {})}]`,
    );
}

/**
 * Releases a version that works or crashes, and cuts the uplink of a site as soon as a member has
 * stopped or started there. `power` also cuts the power of the box with the application.
 */
export async function interruptRelease(round: Round, cut: 'uplink' | 'power'): Promise<void> {
  const { random, world } = round;
  const { application } = world;
  const isBad = chance(random, 0.5);
  const next = await release(
    round,
    isBad ? withDefect({ crashesAt: 'everywhere' }) : changeAnything,
  );
  const before = new Map(world.sites.map((site) => [site, application.describeSite(site)]));
  // A bad release reaches only the first site.
  const findSite = () =>
    (isBad ? world.sites : [round.site]).find(
      (site) => application.describeSite(site) !== before.get(site),
    );
  await round.waitAtMost(ROLLOUT_MS, () => !!findSite() || application.wanted !== next, 200);
  const site = findSite() ?? round.site;
  await round.wait([0, pick(random, [300, 3_000, 15_000])]);
  const repair = site.uplink.cut();
  if (cut === 'power') await round.keepOff(homeAt(round, site), 'powerCut', [1_000, 30_000]);
  // Longer than the switch that shops/whole-application allows.
  await round.wait([70_000, 100_000]);
  repair();
}

function homeAt(round: Round, site: Site) {
  const [migration] = round.world.application.programsOf(site, 'migrate');
  return must(migration, 'a migration').box;
}

/** The site returns to its previous release without the uplink, until the root has a new one. */
export async function rollBackOffline(round: Round): Promise<void> {
  const { site, world } = round;
  const { application } = world;
  const earlier = application.describeSite(site);
  const next = await applyEdit(round, changeSeveral);
  const isOver = () => application.releaseAt(site) === next || application.wanted !== next;
  await round.waitAtMost(ROLLOUT_MS, isOver);
  await round.wait([20_000, 40_000]);
  const repair = site.uplink.cut();
  await round.waitUntil(() => site.leader !== undefined);
  const [db] = world.viewOf(site.leader)?.state.servicesOfParent(serviceOf('db')) ?? [];
  // If another step has kept the release from the site, the rollback goes further back.
  if (application.releaseAt(site) !== next)
    for (const one of application.releases) application.allowSwitch(one);
  await world.request(site, { type: 'rollbackApplication', name: db?.application ?? APPLICATION });
  await round.wait([70_000, 100_000]);
  const actual = application.describeSite(site);
  if (round.isUndisturbed && actual !== earlier)
    throw new SimulationFailure(
      `shops/whole-application: ${site.name} runs [${actual}] after a rollback to [${earlier}]`,
    );
  repair();
  await round.wait([0, 60_000]);
  await release(round, changeOne);
}
