/** The dashboard of a chain of one-box shops, one of which goes offline. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findAccessibilityProblems, goTo, showView, TestBrowser } from '../rig/browser.ts';
import { confirmAction, openDialog, pressButton, rowsWith } from '../rig/browser-actions.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { TendrilProcess } from '../rig/tendril-process.ts';

const SITES = `apiVersion: tendril/v1
kind: Site
metadata: { name: graz, labels: { country: at } }
---
apiVersion: tendril/v1
kind: Site
metadata: { name: ulm, labels: { country: de } }
spec: { values: { till: seven } }
---
apiVersion: tendril/v1
kind: Site
metadata: { name: jena, labels: { country: de } }
`;

let site: Deployment;
let browser: TestBrowser;
let page: Page;

beforeAll(async () => {
  [site, browser] = await Promise.all([startDeployment(), TestBrowser.start()]);
  await Promise.all(['graz', 'ulm'].map((name) => site.addOrchestrator(name, 'root', true)));
  const applied = await site.cliWithInput(SITES, '--context', 'root', 'apply', '-f', '-');
  expect(applied).toMatchObject({ exitCode: 0 });
  const command = ['sh', '-c', 'echo "open in $SHOP"; exec sleep 1000000'];
  // biome-ignore lint/suspicious/noTemplateCurlyInString: a template of the manifest
  await site.apply('root', 'pos', { command, replicas: 'per-site', env: { SHOP: '${site.name}' } });
  await site.running('root', 'pos', 2, 60_000);
  // This fails from the start, because its alert fires only after a minute.
  await site.apply('graz', 'printer', { command: ['sh', '-c', 'echo out of paper; exit 3'] });
  page = await browser.open(await site.target('root'));
}, 180_000);
afterAll(() => Promise.all([browser?.close(), site?.abandon()]));

const siteNames = () => page.locator('.site-name').allTextContents();
const click = (name: string | RegExp) => page.getByRole('link', { name, exact: true }).click();

test('the first page lists the sites, and keeps its filters in the address', async () => {
  await rowsWith(page, 'sites', 'ulm', 'healthy', 'posv1', 'now').waitFor();
  await rowsWith(page, 'sites', 'jena', 'not joined').waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
  await page.getByLabel('Filter by label').selectOption('country=de');
  await page.getByRole('button', { name: '1 healthy' }).click();
  await showView(page, new URL(page.url()).hash);
  expect(await siteNames()).toEqual(['ulm']);
});

test('a per-site instance has logs and a terminal', async () => {
  await goTo(page, '#/services/pos');
  await rowsWith(page, 'sites', 'ulm', 'running', '1 of 1').waitFor();
  await click('Logs of pos at ulm');
  await page.getByRole('region', { name: 'Output' }).getByText('open in ulm').waitFor();
  const dialog = await openDialog(page, 'Terminal');
  await dialog.getByText('Connected').waitFor();
  await page.keyboard.type('echo shell-in-$SHOP\n');
  await dialog.getByText('shell-in-ulm').waitFor();
  await dialog.getByRole('button', { name: 'Close' }).click();

  await click('pos at ulm');
  await page.getByRole('heading', { level: 1, name: 'pos', exact: true }).waitFor();
  expect(await page.locator('body').textContent()).not.toContain('parent:');
});

test('a node of a site has a terminal', async () => {
  await goTo(page, '#/sites/ulm');
  await rowsWith(page, 'nodes', 'ulm').getByRole('link').click();
  const dialog = await openDialog(page, 'Terminal');
  await dialog.getByText('Connected').waitFor();
  await page.keyboard.type('exit $((6 * 7))\n');
  await dialog.getByText('The shell exited with code 42').waitFor();
  await pressButton(dialog, 'Close');
});

test('stops and starts a service at one site', async () => {
  await goTo(page, '#/services/pos');
  const act = async (verb: string) => {
    await pressButton(rowsWith(page, 'sites', 'ulm'), verb);
    return confirmAction(page.getByRole('dialog'));
  };
  expect(await act('Stop')).toBe('tendril --site ulm stop pos');
  await rowsWith(page, 'sites', 'ulm', 'stopped').waitFor();
  await rowsWith(page, 'sites', 'graz', 'running').waitFor();
  expect(await act('Start')).toBe('tendril --site ulm start pos');
  await rowsWith(page, 'sites', 'ulm', 'running').waitFor();
});

test("a failure of a site's own service is a problem at the root", async () => {
  await goTo(page, '#/');
  await rowsWith(page, 'sites', 'graz', 'failed', 'out of paper').waitFor();
  await page
    .getByRole('list', { name: 'Problems' })
    .getByText(/^Service printer/)
    .waitFor({ timeout: 90_000 });
  expect((await siteNames())[0]).toBe('graz');
}, 150_000);

test('an offline site shows its last known state, and can be revoked and removed', async () => {
  await site.node('ulm').kill();
  await goTo(page, '#/overview');
  await page.getByRole('link', { name: 'Site ulm is offline' }).waitFor();
  await page.getByText('Nodes online1 of 2').waitFor();

  const forwarded: string[] = [];
  await showView(page, '#/sites');
  page.on('request', (sent) => /\/api\/|recursive/.test(sent.url()) && forwarded.push(sent.url()));
  await showView(page, '#/');
  await rowsWith(page, 'sites', 'ulm', 'offline', /\d+s ago/).waitFor();
  await click('ulm');
  await rowsWith(page, 'services', 'pos', 'was running').waitFor();
  await rowsWith(page, 'nodes', 'ulm', 'was ready').waitFor();
  await rowsWith(page, 'values', 'till', 'seven', /site\/ulm/i).waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
  expect(forwarded).toEqual([]);

  const revocation = await openDialog(page, 'Revoke');
  expect(await revocation.getByRole('button', { name: 'Revoke' }).isDisabled()).toBe(true);
  await revocation.getByLabel('Type ulm').fill('ulm');
  expect(await confirmAction(revocation)).toBe('tendril site revoke ulm');
  await page.getByText('ulm is revoked').waitFor();

  const dialog = await openDialog(page, 'Remove');
  await dialog.getByLabel('Type ulm').fill('ulm');
  expect(await confirmAction(dialog)).toBe('tendril site remove ulm');
  await page.getByText('ulm has not joined yet').waitFor();
}, 90_000);

test('the commands of "Add a site" connect a site, which then runs the per-site service', async () => {
  await goTo(page, '#/sites');
  const dialog = await openDialog(page, 'Add a site');
  await dialog.getByLabel('Name').fill('graz');
  await dialog.getByText('There is already a site named graz').waitFor();
  await dialog.getByLabel('Name').fill('bonn');
  await dialog.getByText('tendril up --name bonn').waitFor();
  const lines = await dialog.locator('.command code').allTextContents();
  const [create = [], up = []] = lines.map((line) => line.split(' ').slice(1));
  const tokenFile = join(site.directory, 'token');
  await writeFile(tokenFile, (await site.cli('--context', 'root', ...create)).stdout);
  const bonn = new TendrilProcess({
    name: 'bonn',
    directory: join(site.directory, 'bonn'),
    port: null,
    link: null,
    firstFlags: up.slice(1).map((word) => (word === 'token' ? tokenFile : word)),
    flags: ['--listen', '127.0.0.1:0'],
    env: site.env,
  });
  site.processes.set('bonn', bonn);
  await bonn.start();
  await dialog.getByText('bonn has joined').waitFor();
  await click('Open its page');
  await rowsWith(page, 'services', 'pos', 'running').waitFor();
}, 120_000);
