/**
 * Releases from Git, through two waves and each shop's maintenance window. A till gets its permit
 * to stop only when its turn has come, so an early switch violates property 2.
 */
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { RolloutSiteView, RolloutView } from '../../../src/core/model/rollouts/view-schema.ts';
import { GitServer } from '../../rig/git-server.ts';
import { PAYLOAD_BYTES } from './application.ts';
import { bootWith, cutLink } from './faults.ts';
import { GitReleases, TEST_SHOP } from './git-releases.ts';
import { checkProperties, type Journey } from './journey.ts';
import { nameOf, PROJECT, SERVICES, type ShopName, SITES } from './layout.ts';
import { readEvidence, waitForAlert, waitForSales } from './properties.ts';
import { waitForRelease } from './site-operations.ts';

export const SMALL_SHOP = 'jena';
const OFFLINE_SHOP = 'ulm';
const SECOND_WAVE = [SMALL_SHOP, OFFLINE_SHOP] as const;
const TILL = nameOf('till', 'compose');

/** None of these has summer time, which could skip a window. */
const TIME_ZONES = { ulm: 'Asia/Kathmandu', graz: 'America/Phoenix', jena: 'Asia/Tokyo' };
const MINUTE_MS = 60_000;
const WINDOW_MS = 120 * MINUTE_MS;
/**
 * The minutes until a window opens. A site that boots offline waits three minutes for its parent,
 * so `soon` leaves some time in which only the window holds the release.
 */
const OPENINGS = { open: -10, soon: 5, closed: 180 };
/** How often the till has to renew its lease while the update waits. */
const RENEWALS = 20;

/** Needs the Compose project, with its data in volumes. */
export async function releaseFromGit(journey: Journey): Promise<void> {
  const { application, monitor, timeline } = journey;
  const server = await GitServer.start();
  try {
    const git = new GitReleases(journey, server);
    application.project.commit = (folder, paths) => git.commit(folder, paths);
    for (const step of [deployFirstCommit, stopBadRelease, releaseInWindows, predictSmallShop]) {
      timeline.note(`STEP ${step.name}`);
      await step(journey, git);
      await checkProperties(journey);
      monitor.revokePermits();
    }
  } finally {
    server.close();
  }
}

async function deployFirstCommit(journey: Journey, git: GitReleases): Promise<void> {
  const { application, chain } = journey;
  await chain.open(application.format);
  await application.declare();
  await setWindows(journey, SITES, 'closed');
  for (const service of SERVICES) await application.release(service);
  await git.declareSource();
  await waitForSites(journey, SITES, { state: 'active', commit: git.head });
  await waitForCompletion(journey);
}

async function stopBadRelease(journey: Journey, git: GitReleases): Promise<void> {
  const { application } = journey;
  const good = git.head;
  await setWindows(journey, SECOND_WAVE, 'open');
  await application.release('till', 'crashes');
  await git.announce();
  await waitForSites(journey, SITES, { state: 'staged', commit: good });
  permitSwitch(journey, TEST_SHOP);
  await setWindows(journey, [TEST_SHOP], 'open');
  await waitForAlert(journey, 'UpdateFailed', TILL);
  await git.waitForSource('rolled-back');
  await waitForSites(journey, SITES, { state: 'active', commit: good });
  await waitForCompletion(journey);
  const hasTried = (site: ShopName) =>
    readEvidence(journey, site, 'starts').some((one) => Number(one) !== application.wanted.till);
  expect(SITES.filter(hasTried), 'the shops that started the bad release').toEqual([TEST_SHOP]);
}

async function releaseInWindows(journey: Journey, git: GitReleases): Promise<void> {
  const { application, timeline } = journey;
  const oldRelease = application.wanted.till;
  const untilMs = await setWindows(journey, SITES, 'closed');
  await application.release('till');
  await git.announce();
  await waitForSites(journey, SITES, { state: 'staged' });
  await waitForSites(journey, [TEST_SHOP], { untilMs });
  await waitForSales(journey, SITES);
  permitSwitch(journey, TEST_SHOP);
  await setWindows(journey, [TEST_SHOP], 'open');
  // A site names its window only once the version has been released to its wave.
  await waitForSites(journey, SECOND_WAVE, { state: 'staged', untilMs });

  const opensAtMs = await setWindows(journey, [OFFLINE_SHOP], 'soon');
  const isOpen = () => Date.now() >= opensAtMs;
  await waitForSites(journey, [OFFLINE_SHOP], { state: 'staged', untilMs: opensAtMs });
  const cut = cutLink(OFFLINE_SHOP);
  timeline.note(`FAULT cut link and power cut (${OFFLINE_SHOP})`);
  await cut.strike(journey);
  await bootWith(journey, OFFLINE_SHOP, (box) => box.addHardwareClock());
  await waitForRelease(journey, OFFLINE_SHOP, 'till', oldRelease);
  permitSwitch(journey, OFFLINE_SHOP, isOpen);
  await waitForSales(journey, SITES);
  await waitForSites(journey, [OFFLINE_SHOP], { state: 'offline' });

  await switchAfterPayment(journey, SMALL_SHOP);
  await timeline.waitAtMost(OPENINGS.soon * MINUTE_MS, isOpen);
  timeline.note(`WINDOW of ${OFFLINE_SHOP} is open`);
  await waitForRelease(journey, OFFLINE_SHOP, 'till', application.wanted.till);
  await waitForSales(journey, SITES);
  timeline.note(`HEAL cut link (${OFFLINE_SHOP})`);
  await cut.heal(journey);
  await waitForSites(journey, SITES, { state: 'active', commit: git.head });
  await waitForCompletion(journey);
}

/** The shop's window opens while its till holds an update lock. */
async function switchAfterPayment(journey: Journey, site: ShopName): Promise<void> {
  const { application, chain, evidence, monitor, timeline } = journey;
  const waitForLeases = (count: number, isUpdateWaiting: boolean) =>
    timeline.waitFor(`the till at ${site} gets ${count} leases`, () => {
      const { length } = readEvidence(journey, site, 'leases').filter(
        (lease) => JSON.parse(lease).isUpdateWaiting === isUpdateWaiting,
      );
      return length >= count ? [] : [`it has got ${length}`];
    });
  const payment = join(evidence, `${site}.payment`);
  await writeFile(payment, '');
  await waitForLeases(1, false);
  await setWindows(journey, [site], 'open');
  const holder = monitor.find({ site, service: 'till' })[0]?.instance;
  await waitForSites(journey, [site], {
    reason: expect.stringContaining(`${holder} holds an update lock: payment`),
  });
  expect.soft(await chain.tryTendril('rollout', 'status', PROJECT)).toContain(holder);
  await waitForLeases(RENEWALS, true);
  permitSwitch(journey, site);
  timeline.note(`PAYMENT at ${site} ends`);
  await rm(payment);
  await waitForRelease(journey, site, 'till', application.wanted.till);
}

async function predictSmallShop(journey: Journey, git: GitReleases): Promise<void> {
  const { application, monitor } = journey;
  const [fitting, large] = [git.head, [TEST_SHOP, OFFLINE_SHOP] as const];
  const opensAtMs = await setWindows(journey, SITES, 'open');
  git.isTillLarge = true;
  await application.release('till');
  const before = monitor.find();
  const plan = await git.plan();
  const planOf = (site: ShopName) => plan.sites.find(({ name }) => name === site);
  expect
    .soft(plan)
    .toMatchObject({ exitCode: 1, failures: [], lastWindowClosesAtMs: opensAtMs + WINDOW_MS });
  expect.soft(planOf(SMALL_SHOP)?.problems).toMatchObject([{ service: TILL, kind: 'capacity' }]);
  for (const site of large) {
    expect.soft(planOf(site)?.problems).toEqual([]);
    expect.soft(planOf(site)?.downloadBytes ?? 0).toBeGreaterThan(PAYLOAD_BYTES);
    permitSwitch(journey, site);
  }

  await git.announce();
  await waitForSites(journey, large, { state: 'active', commit: git.head });
  await waitForSites(journey, [SMALL_SHOP], {
    state: 'failed',
    reason: expect.stringContaining('memory'),
    commit: fitting,
  });
  await waitForCompletion(journey);
  await waitForSales(journey, SITES);
  for (const site of SITES) {
    const restarts = monitor
      .find({ site })
      .filter((one) => !before.includes(one))
      .map(({ service }) => ({ service: nameOf(service, 'compose'), action: 'restart', count: 1 }));
    expect.soft(planOf(site)?.changes, `the plan for ${site}`).toMatchObject(restarts);
  }

  git.isTillLarge = false;
  await application.release('till');
  for (const site of SITES) permitSwitch(journey, site);
  await git.announce();
  await waitForCompletion(journey);
}

/** Lets the shop's current till stop. In the second wave, the test shop has to be ahead. */
function permitSwitch({ application, monitor }: Journey, site: ShopName, isDue = () => true): void {
  monitor.scan();
  const [till] = monitor.find({ site, service: 'till' });
  const tested = { site: TEST_SHOP, service: 'till', release: application.wanted.till } as const;
  monitor.permit(
    (one) => one === till && isDue() && (site === TEST_SHOP || monitor.find(tested).length > 0),
  );
}

/** Gives each of these shops one window, and returns the time at which it opens. */
async function setWindows(
  { application, timeline }: Journey,
  sites: readonly ShopName[],
  opening: keyof typeof OPENINGS,
): Promise<number> {
  const opensAtMs = (Math.floor(Date.now() / MINUTE_MS) + OPENINGS[opening]) * MINUTE_MS;
  const schedules = sites.map((site) => {
    const timeZone = TIME_ZONES[site];
    const { format } = new Intl.DateTimeFormat('en-GB', { timeZone, timeStyle: 'short' });
    const window = { from: format(opensAtMs), to: format(opensAtMs + WINDOW_MS) };
    return [site, { timeZone, maintenanceWindows: [window] }];
  });
  timeline.note(`WINDOW of ${sites.join(', ')}: ${opening}`);
  await application.scheduleMaintenance(Object.fromEntries(schedules));
  return opensAtMs;
}

function waitForSites(
  journey: Journey,
  sites: readonly ShopName[],
  wanted: Partial<RolloutSiteView>,
): Promise<void> {
  return waitForRollout(journey, `shows ${sites} as ${JSON.stringify(wanted)}`, ({ waves }) => {
    const shown = waves.flatMap((wave) => wave.sites);
    return sites.every((name) =>
      shown.some((one) => expect.objectContaining({ name, ...wanted }).asymmetricMatch(one)),
    );
  });
}

function waitForCompletion(journey: Journey): Promise<void> {
  return waitForRollout(journey, 'is complete', ({ state }) => state === 'complete');
}

async function waitForRollout(
  { chain, timeline }: Journey,
  goal: string,
  holds: (view: RolloutView) => boolean,
): Promise<void> {
  let last = '';
  await timeline.waitFor(`the rollout ${goal}`, async () => {
    const view = await chain.tryGet<RolloutView>(`rollouts/${PROJECT}`);
    const line = summariseRollout(view);
    if (line !== last) timeline.note(`  ${line}`);
    last = line;
    return holds(view) ? [] : [JSON.stringify(view)];
  });
}

function summariseRollout({ state, version, waves }: RolloutView): string {
  const sites = waves
    .flatMap((wave) => wave.sites)
    .map((one) => `${one.name} ${one.state} on ${one.version}${one.reason && ` (${one.reason})`}`);
  return `version ${version} is ${state}: ${sites.join(', ')}`;
}
