/**
 * releases/one-number: every command, route and page shows the release that a till really answers
 * with. The till's response is the number of its release, and the database never changes.
 */

import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { RolloutView } from '../../../src/core/model/rollouts/view-schema.ts';
import type { SiteView } from '../../../src/services/sites/core/schema.ts';
import { goTo, TestBrowser } from '../../rig/browser.ts';
import { rowsWith } from '../../rig/browser-actions.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { askWeb, WEB_SPEC } from '../../rig/web.ts';

const SITES = ['graz', 'ulm'];
const OPTIONS = { timeout: 300_000 };
const PATIENCE = { timeout: 60_000, interval: 500 };

let fleet: Deployment;
let browser: TestBrowser;
let page: Page;

beforeAll(async () => {
  const deployment = startDeployment({ clusters: { graz: 1, ulm: 1 } });
  [fleet, browser] = await Promise.all([deployment, TestBrowser.start()]);
  page = await browser.open(await fleet.target('root'));
  for (const site of SITES) await declare(site, '7');
}, OPTIONS.timeout);
afterAll(() => Promise.all([browser?.close(), fleet?.close()]));

async function tendril(line: string, input = ''): Promise<string> {
  const result = await fleet.cliWithInput(input, '--context', 'root', ...line.split(' '));
  expect(result.exitCode, `${line}: ${result.stderr}`).toBe(0);
  return result.stdout;
}

const read = async (line: string) => JSON.parse(await tendril(`${line} -o json`));

function manifest(kind: string, metadata: object, spec: object) {
  return { apiVersion: 'tendril/v1', kind, metadata, spec };
}

function declare(name: string, VAT: string): Promise<string> {
  const site = manifest('Site', { name, labels: { name } }, { values: { VAT } });
  return tendril('apply -f -', JSON.stringify(site));
}

function release(number: number, more = {}): Promise<string> {
  const update = { provenAfter: '1s', maxFailures: 2 };
  const common = { runtime: 'process', replicas: 'per-site', update };
  const env = { VERSION: String(number), VAT: `\${site.values.VAT}` };
  const resources = [
    manifest('Service', { name: 'db' }, { ...common, command: ['sleep', '1d'] }),
    manifest('Service', { name: 'till' }, { ...common, ...WEB_SPEC, env, ...more }),
  ];
  const waves = [
    { name: 'test', sites: 'name=ulm' },
    { name: 'all', approval: 'manual' },
  ];
  const application = manifest('Application', { name: 'shop' }, { resources, rollout: { waves } });
  return tendril('apply -f -', JSON.stringify(application));
}

/** The column `VERSION` in the rows of a table that match. */
function versionsIn(table: string, row: RegExp) {
  const [head = '', ...lines] = table.split('\n');
  const start = head.indexOf('VERSION');
  return lines.filter((line) => row.test(line)).map((line) => line.slice(start).split(' ')[0]);
}

async function listShown(site: string): Promise<Record<string, unknown[]>> {
  const own = (await fleet.api(site).instances()).filter(({ state }) => state === 'RUNNING');
  const atRoot = (await fleet.api('root').instances()).filter(({ child }) => child === site);
  const { waves }: RolloutView = await read('rollout status shop');
  const progress = waves.flatMap((wave) => wave.sites).find(({ name }) => name === site);
  const { services }: SiteView = await read(`get site ${site}`);
  const wide = 'get instances -o wide';
  const status = new RegExp(`^ +${site} +\\S+ +(\\d+)`, 'm');
  await goTo(page, '#/applications/shop');
  const cells = rowsWith(page, 'sites', site).locator('td');
  await cells.first().waitFor();
  const titles = await page
    .getByRole('table', { name: 'sites', exact: true })
    .getByRole('columnheader')
    .allTextContents();
  const onApplication = await cells
    .nth(titles.findIndex((title) => title.startsWith('Running')))
    .textContent();
  await goTo(page, '#/sites');
  const inSiteList = await rowsWith(page, 'sites', site)
    .getByText(/^v\d+$/)
    .allTextContents();
  return {
    till: (await Promise.all(own.map(askWeb))).flatMap((one) => one?.version ?? []),
    'instances at the site': own.map(({ generation }) => generation),
    'instances at the root': atRoot.map(({ generation }) => generation),
    'rollout route': [progress?.version],
    'site route': services.map(({ version }) => version),
    'rollout status': status.exec(await tendril('rollout status shop'))?.slice(1) ?? [],
    'get instances': versionsIn(await tendril(wide), new RegExp(` ${site}[ /]`)),
    'get instances --site': versionsIn(await tendril(`${wide} --site ${site}`), / RUNNING /),
    'application page': [onApplication],
    'site list': inSiteList.map((text) => text.slice(1)),
  };
}

async function expectReleases(expected: Record<string, number>): Promise<void> {
  for (const [site, number] of Object.entries(expected))
    await vi.waitFor(async () => {
      const shown = Object.entries(await listShown(site));
      const distinct = shown.map(([where, all]) => [where, [...new Set(all.map(String))]]);
      expect(distinct, site).toEqual(shown.map(([where]) => [where, [String(number)]]));
    }, PATIENCE);
}

function untilOutput(line: string, pattern: RegExp): Promise<void> {
  return vi.waitFor(async () => expect(await tendril(line)).toMatch(pattern), PATIENCE);
}

test('a held wave, after changes that take no number', OPTIONS, async () => {
  await release(1);
  await untilOutput('history shop', /^1 +current/m);
  await declare('ulm', '19');
  await untilOutput(
    'history shop',
    /^1 +current .*settings\n +changed the value VAT of site\/ulm/m,
  );
  await tendril('restart shop --site ulm --wait');
  await release(2);
  await untilOutput('rollout status shop', /needs approval/);
  await expectReleases({ ulm: 2, graz: 1 });
  await tendril('rollout promote shop');
  await untilOutput('history shop', /^2 +current/m);
});

test('a failure', OPTIONS, async () => {
  await release(3, { command: ['false'] });
  await untilOutput('rollout status shop', /halted/);
  await expectReleases({ ulm: 2, graz: 2 });
  await untilOutput('status', /version 3 was rolled back/);
  await tendril('rollout abort shop');
  for (const where of ['', ' --site ulm'])
    await untilOutput(`history shop${where}`, /^3 +failed.*failed: .*exited.*^2 +current/ms);
});

test('a pin', OPTIONS, async () => {
  await tendril('rollout pin shop --site graz --version 1');
  await release(4);
  await untilOutput('history shop --site ulm', /^4 +current/m);
  await expectReleases({ ulm: 4, graz: 1 });
});

test("a site's own rollback, repeated", OPTIONS, async () => {
  expect(await tendril('rollback shop --site ulm')).toContain('rolling back to version 2');
  expect(await tendril('rollback shop --site ulm')).toContain('unchanged');
  await expectReleases({ ulm: 2, graz: 1 });
  await untilOutput('get sites', /ulm .*rolled back from version 4 to 2/);
});
