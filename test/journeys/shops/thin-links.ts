/** Releases of the till's image over slow links that are cut again and again. */
import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { permitReplacement, update } from './action.ts';
import { routerOf, settleAll } from './chain.ts';
import { cutLink, powerCut } from './faults.ts';
import { checkProperties, type Journey } from './journey.ts';
import { BOXES, HQ, nameOf, type ShopName, SITES } from './layout.ts';
import { waitForAlert, waitForSales } from './properties.ts';
import { waitForRelease } from './site-operations.ts';

const KILOBITS = 256;
const CUT_MS = 8_000;
/** Early enough to interrupt even the smallest release. */
const FIRST_CUT_BYTES = 2_000;
/** More than a link carries between two cuts, so the download finishes only if it resumes. */
const NEW_DATA_BYTES = 400_000;
/** Also loses its power during a download. */
const UNLUCKY_SITE = 'ulm';

interface LinkTrouble {
  /** A link is cut whenever it has carried this much towards its site. */
  readonly bytesBetweenCuts: number;
  readonly cutsMin: number;
  /** Includes packet headers, handshakes, heartbeats and retransmissions. */
  readonly bytesMax: number;
}

/** Needs the Compose project on boxes without Docker. */
export async function releaseOverThinLinks(journey: Journey): Promise<void> {
  const { monitor, timeline } = journey;
  const repairs = await Promise.all(SITES.map((site) => slowDown(journey, site)));
  for (const step of [changeOneLine, addData, rollBackOffline]) {
    timeline.note(`STEP ${step.name}`);
    await step(journey);
    await checkProperties(journey);
    monitor.revokePermits();
  }
  await settleAll(repairs.map((repair) => repair()));
}

/** Limits the link in both directions, until the result is called. */
async function slowDown({ chain: { network } }: Journey, site: ShopName) {
  const router = routerOf(site);
  await network.setDelay(router, HQ, 100);
  await network.limitRate(router, KILOBITS / 1000);
  const removeLimit = await network.limitDownlink(router, KILOBITS);
  return async () => {
    await network.setDelay(router, HQ, 0);
    await network.limitRate(router, 1000);
    await removeLimit();
  };
}

function changeOneLine(journey: Journey): Promise<void> {
  return releaseWithCuts(journey, { bytesBetweenCuts: 20_000, bytesMax: 200_000, cutsMin: 1 });
}

async function addData(journey: Journey): Promise<void> {
  await journey.application.tillImage.addData(NEW_DATA_BYTES);
  // With this many cuts, a site receives up to 2.5 times the data. The layer is far larger still.
  const trouble = { bytesBetweenCuts: 90_000, cutsMin: 3, bytesMax: 4 * NEW_DATA_BYTES };
  await releaseWithCuts(journey, trouble);
}

async function releaseWithCuts(journey: Journey, trouble: LinkTrouble): Promise<void> {
  const released = update(journey, 'till');
  const wanted = journey.application.wanted.till;
  // The release becomes the wanted one after its push, right before it is applied.
  await Promise.race([
    released,
    journey.timeline.waitFor('the image is pushed', () =>
      journey.application.wanted.till === wanted ? ['it is not'] : [],
    ),
  ]);
  await settleAll([released, ...SITES.map((site) => cutUntilUpdated(journey, site, trouble))]);
}

async function cutUntilUpdated(journey: Journey, site: ShopName, trouble: LinkTrouble) {
  const { application, chain, monitor, timeline } = journey;
  const [router, release] = [routerOf(site), application.wanted.till];
  const isUpdated = () => monitor.find({ site, service: 'till', release }).length > 0;
  const startMs = performance.now();
  const before = await chain.network.readDownlinkBytes(router);
  let [bytes, cuts] = [0, 0];
  for (;;) {
    const next = cuts === 0 ? FIRST_CUT_BYTES : bytes + trouble.bytesBetweenCuts;
    await timeline.waitFor(`the download at ${site} advances`, async () => {
      bytes = (await chain.network.readDownlinkBytes(router)) - before;
      return isUpdated() || bytes >= next ? [] : [`it has received ${bytes} bytes`];
    });
    expect(bytes, `the bytes that ${site} has received`).toBeLessThan(trouble.bytesMax);
    if (isUpdated()) break;
    // The router forgets its connections when its interface goes down.
    await chain.network.unplug(router);
    timeline.note(`FAULT cut ${++cuts} of the link (${site}), after ${bytes} bytes`);
    if (site === UNLUCKY_SITE && cuts === 3) await cyclePower(journey, site);
    await delay(CUT_MS);
    await waitForSales(journey, [site]);
    timeline.note(`HEAL link (${site})`);
    await chain.network.plugIn(router);
  }
  const seconds = Math.round((performance.now() - startMs) / 1000);
  const figure = `${site}: release ${release} took ${seconds} s, ${bytes} bytes and ${cuts} cuts`;
  timeline.note(figure);
  process.stdout.write(`${figure}\n`);
  expect(cuts, figure).toBeGreaterThanOrEqual(trouble.cutsMin);
}

/** The first site that stops its till for a bad image loses its link, and later its power. */
async function rollBackOffline(journey: Journey): Promise<void> {
  const { application, monitor, timeline } = journey;
  const tills = monitor.find({ service: 'till' });
  permitReplacement(journey, 'till');
  await application.release('till', 'crashes');
  const { site } = await timeline.retry('a site tries the bad image', async () => {
    const stopped = tills.find((one) => !monitor.find().includes(one));
    return must(stopped, 'a till that has stopped');
  });
  const cut = cutLink(site);
  timeline.note(`FAULT cut link (${site})`);
  await cut.strike(journey);
  await waitForRelease(journey, site, 'till', application.wanted.till);
  await cyclePower(journey, site);
  await waitForSales(journey, SITES);
  timeline.note(`HEAL cut link (${site})`);
  await cut.heal(journey);
  await waitForAlert(journey, 'UpdateFailed', nameOf('till', application.format));
}

async function cyclePower(journey: Journey, site: ShopName): Promise<void> {
  journey.timeline.note(`FAULT power cut (${BOXES[site]})`);
  const cuts = BOXES[site].map(powerCut);
  for (const cut of cuts) await cut.strike?.(journey);
  for (const cut of cuts) await cut.heal?.(journey);
}
