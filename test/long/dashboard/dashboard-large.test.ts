/** The real API over a backend in memory: 10,000 of everything, and HTML as text. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ApiRig, startApi } from '../../../src/api/testing/api-rig.ts';
import { ADMIN } from '../../../src/api/testing/memory-backend.ts';
import { must } from '../../../src/core/base/assert.ts';
import type { Summary } from '../../../src/core/model/messages/summary.ts';
import type { RolloutSiteView, RolloutView } from '../../../src/core/model/rollouts/view-schema.ts';
import { PAGE_PATH } from '../../../src/core/model/views/page.ts';
import { siteViewOf } from '../../../src/services/sites/testing/site-view.ts';
import { findAccessibilityProblems, goTo, TestBrowser } from '../../rig/browser.ts';
import { rowsWith } from '../../rig/browser-actions.ts';
import { ensureBuilt } from '../../rig/tendril-process.ts';
import { until } from '../../rig/until.ts';

const COUNT = 10_000;
const HTML = '<img src=x onerror="throw 1"><b>bold</b>';
const TYPES: Record<string, string> = {
  '.js': 'text/javascript',
  '.css': 'text/css',
  '': 'text/html',
};

let rig: ApiRig;
let server: Server;
let browser: TestBrowser;
let page: Page;

beforeAll(async () => {
  [rig, browser] = await Promise.all([startApi(), TestBrowser.start(), ensureBuilt()]);
  for (let number = 1; number <= COUNT; number++) {
    rig.backend.putChild(`n${number}`, 'node', number === 7_777 ? 'lost' : 'ready');
    Object.assign(must(rig.backend.child(`n${number}`), 'the node'), {
      summary: summaryOf(number),
    });
    rig.backend.putInstance(`web-${number}`, 'web');
  }
  // Without a Content-Security-Policy, so that injected HTML would run.
  server = createServer((request, response) => {
    const [path, asset = 'index.html'] = PAGE_PATH.exec(request.url ?? '') ?? [];
    if (path === undefined) return rig.api.handler(request, response);
    response.setHeader('content-type', TYPES[extname(path)] ?? 'image/svg+xml');
    void readFile(join(import.meta.dirname, '../../../dist/web', asset)).then((bytes) =>
      response.end(bytes),
    );
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  page = await browser.open({ server: `http://127.0.0.1:${port}`, token: ADMIN });
});

afterAll(async () => {
  server?.close();
  await Promise.all([browser?.close(), rig?.close()]);
});

/** A grid over Europe. */
function summaryOf(number: number): Summary {
  const total = { cpuMilli: 4_000, memoryBytes: 2 ** 33, diskBytes: 2 ** 36 };
  const group = {
    architecture: 'arm64',
    runtimes: ['process'],
    unclearLabels: [],
    radiusKm: 0,
    labels: number === 1 ? { note: HTML } : {},
    position: { latitude: 42 + (number % 100) / 8, longitude: number / 400 },
    largest: total,
    points: [{ free: total, count: 1 }],
  };
  return {
    nodes: 1,
    total,
    free: total,
    load: 0,
    groups: [group],
    nodeNames: [],
    namesComplete: false,
  };
}

test('the overview draws few elements for 10,000 nodes, and shows the lost one', async () => {
  await page.getByRole('link', { name: 'Node n7777 is lost' }).waitFor();
  const map = page.getByRole('group', { name: 'Map of the nodes' });
  const lost = map.getByRole('link', { name: 'lost' });
  await lost.waitFor();
  expect(await page.locator('*').count()).toBeLessThan(2_000);
  // Each click zooms in on the nodes of the mark, until the lost node has its own.
  while ((await lost.getAttribute('aria-label')) !== 'n7777: lost') await lost.press('Enter');
  await lost.press('Enter');
  await page.getByText('The node is not connected').waitFor();
});

test('the list of 10,000 instances is paged, so that it shows each cause in full', async () => {
  await goTo(page, '#/instances');
  await page.getByRole('button', { name: 'Show more (9,950 remaining)' }).waitFor();
  const wrapping = "getComputedStyle(document.querySelector('td.wraps')).whiteSpace";
  expect(await page.evaluate(wrapping)).toBe('normal');
  await page.getByRole('columnheader').first().getByRole('button').press('Enter');
  await page.keyboard.press('Enter');
  await rowsWith(page, 'instances', `web-${COUNT}`).waitFor();
  await page.keyboard.type('/web-4321');
  await page.getByText('1 of 10,000 instances').waitFor();
});

test('the list of 10,000 nodes scrolls, sorts and filters by keyboard', async () => {
  const link = (number: number) =>
    page.getByRole('link', { name: `n${number}`, exact: true }).first();
  await goTo(page, '#/nodes');
  await page.getByText('10,000 nodes').waitFor();
  expect(await page.getByRole('row').count()).toBeLessThan(100);
  const rows = page.getByRole('region', { name: 'Table of nodes' });
  await rows.press('End');
  await link(COUNT).waitFor();
  await rows.press('Home');
  await link(2).waitFor();
  for (const key of ['Tab', 'Enter', 'Enter']) await page.keyboard.press(key);
  await link(COUNT).waitFor();
  await page.keyboard.type('/n4321');
  await page.getByText('1 of 10,000 nodes').waitFor();
  await link(4_321).waitFor();
});

test('a hidden tab has no watch, and catches up when it is shown', async () => {
  const setHidden = (value: boolean) =>
    page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${value}, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'))`);
  await goTo(page, '#/events');
  await setHidden(true);
  await until('the watch has ended', () => rig.backend.listeners === 0, 10_000);
  rig.backend.putEvent('happened meanwhile');
  await setHidden(false);
  await page.getByText('happened meanwhile').waitFor();
});

test('dashboard/no-html-injection: HTML in names, labels, events and addresses stays text', async () => {
  rig.backend.putChild(HTML, 'node', 'lost');
  rig.backend.putInstance(HTML, HTML);
  rig.backend.putEvent(HTML, `service/${HTML}`);
  const named = encodeURIComponent(HTML);
  const views = [
    ['', 'root'],
    ['nodes', 'Nodes'],
    ['nodes/n1', 'n1'],
    [`instances/${named}`, HTML],
    ['events', 'Events'],
    [`@${named}`, 'No connection'],
  ] as const;
  for (const [address, name] of views) {
    await goTo(page, `#/${address}`);
    await page.getByRole('heading', { level: 1, name }).waitFor();
    await page.getByText(HTML).first().waitFor();
    expect(await page.locator('img, b').count(), address).toBe(0);
  }
});

function putShop(number: number, isOffline = number % 100 === 0): void {
  const services = Array.from({ length: 20 }, (_, at) => ({
    name: `service-${at}`,
    declaredAt: 'here' as const,
    version: 3,
    state: 'RUNNING',
    ready: 1,
    wanted: 1,
    reason: '',
  }));
  const site = siteViewOf(`shop-${number}`, {
    labels: { wave: `${number % 4}` },
    counts: { nodes: 1, onlineNodes: 1, services: 20, readyServices: 20 },
    services,
  });
  if (isOffline) Object.assign(site, { state: 'offline', health: 'unknown', offlineSinceMs: 0 });
  if (number === 777) Object.assign(site, { health: 'failed', reason: HTML });
  rig.backend.putSite(site);
}

test('1,000 sites with 20 services each are listed problems first, and filtered', async ({
  annotate,
}) => {
  for (let number = 1; number <= 1_000; number++) putShop(number);
  await goTo(page, '#/');
  const startMs = performance.now();
  await page.reload();
  await page.getByText('1,000 sites').waitFor();
  await annotate(`first view of 1,000 sites: ${Math.round(performance.now() - startMs)} ms`);
  const names = () => page.locator('.site-name').allTextContents();
  expect((await names()).slice(0, 3)).toEqual(['shop-777', 'shop-100', 'shop-200']);
  expect(await page.locator('*').count()).toBeLessThan(3_000);
  expect(await page.locator('img, b').count(), 'dashboard/no-html-injection').toBe(0);

  await page.getByRole('link', { name: '10 sites are offline' }).click();
  await page.getByText('10 of 1,000 sites').waitFor();
  putShop(999, true);
  await rowsWith(page, 'sites', 'shop-999').getByRole('link', { name: 'wave=3' }).click();
  await page.getByText('250 of 1,000 sites').waitFor();
  await page.getByRole('button', { name: 'Show more (200 remaining)' }).click();
  await expect.poll(async () => (await names()).length).toBe(100);
  await page.keyboard.type('/shop-99');
  await expect.poll(names).toEqual(['shop-999', 'shop-99', 'shop-991', 'shop-995']);
}, 120_000);

test("a site's page shows the state of its pair, and since when", async () => {
  const boxes = { active: 'box-a', standby: HTML, takeover: 'manual', problem: '' } as const;
  const pair = { ...boxes, state: 'resyncing', sinceMs: Date.now() - 3 * 3_600_000 } as const;
  rig.backend.putSite(siteViewOf('shop-1', { pair }));
  await goTo(page, '#/sites/shop-1');
  await page.getByText('resyncing for 3h').waitFor();
  await page.getByText(`active: box-a, standby: ${HTML}, takeover: manual`).waitFor();
  rig.backend.putSite(siteViewOf('shop-1', { pair, state: 'offline', offlineSinceMs: 0 }));
  await page.getByText('resyncing at the last contact').waitFor();
});

test('a rollout to 1,000 sites has a mark for each, and lists failures first and in full', async () => {
  const reason = `${HTML} ${'cannot open the printer; '.repeat(8)}the end`;
  const sites = Array.from({ length: 1_000 }, (_, at): RolloutSiteView => {
    const name = `shop-${at}`;
    if (at === 177) return { name, state: 'failed', version: 1, reason };
    if (at % 90 === 50)
      return { name, state: 'offline', version: 1, reason: 'the site is offline' };
    if (at < 200) return { name, state: 'active', version: 2, reason: '' };
    return { name, state: 'staged', version: 1, reason: 'waiting for the release' };
  });
  const json: RolloutView = {
    kind: 'Service',
    name: 'shop',
    version: 2,
    state: 'progressing',
    reason: 'wave early is soaking',
    startedAtMs: Date.now(),
    waves: [
      { name: 'test', state: 'complete', sites: sites.slice(0, 3) },
      {
        name: 'early',
        state: 'soaking',
        untilMs: Date.now() + 500_000,
        sites: sites.slice(3, 200),
      },
      { name: 'shops', state: 'queued', sites: sites.slice(200) },
    ],
  };
  const spec = { runtime: 'process', command: ['true'] };
  const resources = [
    { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'shop' }, spec },
  ];
  const headers = { authorization: `Bearer ${ADMIN}` };
  await page.request.post(new URL('/v1/apply', page.url()).href, { headers, data: { resources } });
  await page.route('**/v1/rollouts/shop?kind=Service', (route) => route.fulfill({ json }));
  await goTo(page, '#/rollouts/shop');
  await rowsWith(page, 'sites').first().getByText(reason).waitFor();
  expect(await page.locator('.wave-marks > span').count()).toBe(1_000);
  const timer = page.getByRole('timer');
  await timer.filter({ hasNotText: String(await timer.textContent()) }).waitFor();
  await page.keyboard.press('/');
  await page.keyboard.type('shop-999');
  await rowsWith(page, 'sites', 'shop-999', 'waiting for the release').waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
});
