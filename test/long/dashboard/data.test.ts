/**
 * An operator looks after a shop's data in Chromium. The shop runs a Compose project with Postgres
 * in containers, and its till says which sales there are. Each test continues from the previous.
 */
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { findAccessibilityProblems, goTo, TestBrowser } from '../../rig/browser.ts';
import { commandIn, confirmAction, openDialog, rowsWith } from '../../rig/browser-actions.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { manifestOf, succeeds } from '../../rig/image-site.ts';
import { removeOciContainers } from '../../rig/instance-processes.ts';
import { Network } from '../../rig/network.ts';
import { buildPostgresImage, POSTGRES_DATA } from '../../rig/postgres-image.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const BOUND_MS = 180_000;
const DATA_PAGE = '#/volumes/shop on ulm';

let network: Network;
let fleet: Deployment;
let browser: TestBrowser;
let page: Page;

const tendril = (...words: string[]) => succeeds(fleet.cli('--context', 'root', ...words));
const untilShown = (text: string | RegExp) => page.getByText(text).first().waitFor();
const act = async (button: string) => confirmAction(await openDialog(page, button));
const untilStep = (title: string) =>
  page.locator('[aria-current=step] h2', { hasText: title }).waitFor();

/** The database keeps its data in the named volume. */
async function applyShop(volume: string): Promise<void> {
  const common = { image: 'postgres:16', restart: 'always' };
  const db = {
    ...common,
    environment: { POSTGRES_HOST_AUTH_METHOD: 'trust' },
    volumes: [`${volume}:${POSTGRES_DATA}`],
  };
  const till = {
    ...common,
    command: ['sleep', '1d'],
    stop_signal: 'SIGKILL',
    tmpfs: [POSTGRES_DATA],
  };
  const settings = { backup: { keep: 5 }, defaults: { update: { provenAfter: '1s' } } };
  const project = { services: { db, till }, volumes: { [volume]: {} }, 'x-tendril': settings };
  await writeFile(join(fleet.directory, 'compose.yaml'), JSON.stringify(project));
  await tendril(...'apply -f compose.yaml -p shop --per-site --yes'.split(' '));
}

function query(sql: string): Promise<string> {
  const table = 'create table if not exists sales (item text)';
  const psql = ['psql', '-h', 'db', '-U', 'postgres', '-qAt', '-c', table, '-c', sql];
  const ask = async () => ({
    rows: await tendril('exec', 'shop-till', '--site', 'ulm', '--', ...psql),
  });
  return fleet.until('the till reaches its database', ask, BOUND_MS).then(({ rows }) => rows);
}

const sell = (item: string) => query(`insert into sales values ('${item}')`);
const readSales = async () =>
  (await query('select item from sales order by item')).split('\n').filter(Boolean);

beforeAll(async () => {
  network = await Network.open();
  let hosts = 0;
  fleet = await startDeployment({
    // A new box has the name of the old one, but not its address.
    network: { add: (name) => network.add(`${name}${hosts++}`) },
    env: { DOCKER_HOST: 'unix:///nonexistent' },
    flags: (name) => (name === 'root' ? [] : ['--containers', 'builtin']),
  });
  await tendril('image', 'push', 'postgres:16', '--archive', (await buildPostgresImage()).archive);
  const site = manifestOf('Site', 'ulm', { timeZone: 'Europe/Berlin' });
  await succeeds(fleet.cliWithInput(JSON.stringify(site), '--context', 'root', 'apply', '-f', '-'));
  await fleet.addOrchestrator('ulm', 'root', true);
  await applyShop('pgdata');
  await sell('apple');
  browser = await TestBrowser.start();
  page = await browser.open(await fleet.target('root'));
  page.setDefaultTimeout(BOUND_MS);
});

afterAll(async () => {
  await fleet?.abandon();
  await network?.close();
  await browser?.close();
});

test("an application shows its policy, and a snapshot becomes the site's last copy", async () => {
  await goTo(page, '#/applications/shop');
  const policy = 'daily at 03:00 Europe/Berlin (default), keeps 5, copies to the store';
  await rowsWith(page, 'backups', 'backup pending', policy)
    .getByRole('link', { name: 'ulm' })
    .click();
  expect(await act('Take a snapshot')).toBe('tendril volume snapshot shop --on ulm');
  await untilShown(/Took snapshot \w{8} of shop on ulm/);
  await rowsWith(page, 'snapshots', 'manual', 'local, store').waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
  await goTo(page, '#/sites/ulm');
  await rowsWith(page, 'backups', 'shop', /backed up\d+[sm]/).waitFor();
  expect(await readSales()).toEqual(['apple']);
});

test('a restore is followed across a reload, and can be undone', async () => {
  await sell('bread');
  await goTo(page, DATA_PAGE);
  await rowsWith(page, 'snapshots', 'manual').getByRole('button', { name: 'Restore' }).click();
  await untilShown('replaces shop/pgdata with snapshot');
  await confirmAction(page.getByRole('dialog'));
  await untilShown('The restore of shop on ulm is in progress');
  await page.reload();
  await untilShown('Restored shop on ulm from snapshot');
  expect(await readSales()).toEqual(['apple']);

  await act('Undo the restore');
  await rowsWith(page, 'snapshots', 'before-restore').nth(1).waitFor();
  await untilShown('Restored shop on ulm from snapshot');
  expect(await readSales()).toEqual(['apple', 'bread']);
});

test('a viewer sees the snapshots, but no buttons', async () => {
  const token = await fleet.token('root', 'viewer');
  const viewer = await browser.open({ ...(await fleet.target('root')), token });
  await goTo(viewer, DATA_PAGE);
  await rowsWith(viewer, 'snapshots', 'manual').waitFor();
  expect(await viewer.getByRole('button', { name: /Restore|Take a snapshot/ }).count()).toBe(0);
  await goTo(viewer, '#/sites/ulm');
  await rowsWith(viewer, 'backups', 'shop').waitFor();
  expect(await viewer.getByRole('link', { name: 'Replace the box' }).count()).toBe(0);
  await viewer.close();
});

test('a renamed volume adopts the data of its old name', async () => {
  await applyShop('sales');
  await untilShown('shop on ulm is waiting for its data');
  expect(await act('Adopt shop/pgdata as shop/sales')).toBe(
    'tendril volume adopt shop/pgdata shop/sales --on ulm',
  );
  await untilShown('shop/sales gets the data of shop/pgdata on ulm');
  await rowsWith(page, 'volumes', 'shop/pgdata').waitFor({ state: 'detached' });
  expect(await readSales()).toEqual(['apple', 'bread']);
});

test('a dead box is replaced, with a reload at each step', async () => {
  await sell('cheese');
  await act('Take a snapshot');
  await untilShown('Took snapshot');
  await sell('dates');
  const old = fleet.node('ulm');
  await old.powerCut();
  await removeOciContainers(must(old.uid, 'the box has run'));
  fleet.processes.set('dead', old); // so that the deployment cleans up after it too
  await rm(old.directory, { recursive: true });

  await untilShown('Snapshots can be taken and restored once it has reconnected');
  await page.getByRole('link', { name: 'Replace the box' }).click();
  await untilStep('Lock out the old box');
  const dialog = await openDialog(page, 'Lock out the box');
  await dialog.getByLabel('Type ulm to confirm').fill('ulm');
  expect(await confirmAction(dialog)).toBe('tendril site replace ulm');
  const lost = await page.locator('.replace-token').textContent();

  await page.reload();
  await untilStep('Join the new box');
  await act('Create a new token');
  const token = (await page.locator('.replace-token').textContent()) ?? '';
  expect(token).not.toBe(lost);
  expect((await fleet.api('root').tokens()).filter(({ name }) => name === 'ulm')).toHaveLength(1);
  const parent = `https://${fleet.root.place?.address}:${fleet.root.port}`;
  expect(await commandIn(page)).toBe(`tendril up --parent ${parent} --name ulm --token-file token`);
  expect(await findAccessibilityProblems(page)).toEqual([]);
  await fleet.addOrchestrator('ulm', 'root', true, token);

  await untilStep('Restore the data');
  await page.reload();
  await act('Restore the latest backup');
  await untilShown('Restored shop on ulm from snapshot');
  await page.reload();
  await untilShown('ulm is healthy');
  expect(await readSales()).toEqual(['apple', 'bread', 'cheese']);
});

test('a shop whose volume is gone starts empty once the loss is accepted', async () => {
  await tendril('stop', 'shop-db');
  const isStopped = async () =>
    (await fleet.api('root').services()).some(({ phase }) => phase === 'STOPPED');
  await fleet.until('the database has stopped', isStopped, BOUND_MS);
  await rm(join(fleet.node('ulm').directory, 'volumes/shop.1/sales'), { recursive: true });
  await tendril('start', 'shop-db');
  await goTo(page, DATA_PAGE);
  await rowsWith(page, 'volumes', 'missing').waitFor();
  expect(await act('Start without shop/sales')).toBe(
    'tendril volume accept-loss shop/sales --on ulm',
  );
  await untilShown('Accepted the loss of shop/sales on ulm');
  await sell('eggs');
  expect(await readSales()).toEqual(['eggs']);
});
