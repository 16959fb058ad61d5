/** A rollout to real shops, as Chromium and a terminal show it. The tests build on each other. */
import { stripVTControlCharacters } from 'node:util';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { findAccessibilityProblems, goTo, LOOKS, PHONE, TestBrowser } from '../../rig/browser.ts';
import { confirmAction, openDialog, rowsWith } from '../../rig/browser-actions.ts';
import type { Deployment } from '../../rig/deployment.ts';
import { GitServer } from '../../rig/git-server.ts';
import { applicationFiles, GitTeam } from '../../rig/git-team.ts';
import { RunningCli } from '../../rig/running-cli.ts';
import { PROGRAM } from '../../rig/tendril-process.ts';
import { reachSecondWave, runAtRoot, startWaveShops, writeRelease } from '../../rig/wave-shops.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 400_000 });

let fleet: Deployment;
let browser: TestBrowser;
let page: Page;

beforeAll(async () => {
  [fleet, browser] = await Promise.all([startWaveShops(), TestBrowser.start()]);
  page = await browser.open(await fleet.target('root'));
});

afterAll(() => Promise.all([browser?.close(), fleet?.abandon()]));

function untilSite(hasText: RegExp): Promise<void> {
  return rowsWith(page, 'sites', hasText).waitFor();
}

async function act(button: string): Promise<string> {
  return confirmAction(await openDialog(page, button));
}

test('the page follows a rollout, and --wait ends at a window that is hours away', async () => {
  await goTo(page, '#/applications/shop');
  await untilSite(/graz.*1 \([\da-f]{8}\)1active/);
  const log = await reachSecondWave(fleet);
  expect(log).toMatch(/application\/shop: the maintenance window of linz opens in \dh/);
  await untilSite(/graz.*2 \([\da-f]{8}\)2active in wave early/);
  await untilSite(/linz.*1 \([\da-f]{8}\)2staged in wave early.*maintenance window.*\(in \dh/);
  await untilSite(/ulm.*staged in wave shops.*released/);
  await untilSite(/bonn.*pinned to version 1/);
  expect(await findAccessibilityProblems(page)).toEqual([]);
});

test('a viewer with a phone sees the rollout, windows and pins, but no actions', async () => {
  const { token } = await fleet.api('root').createToken({ role: 'viewer' });
  const phone = await browser.open({ ...(await fleet.target('root')), token }, LOOKS['phone-dark']);
  await goTo(phone, '#/rollouts');
  await rowsWith(phone, 'rollouts', 'progressing', '2 of 5').getByRole('link').press('Enter');
  await phone.getByRole('link', { name: 'linz' }).press('Enter');
  await phone.getByText(/daily \d\d:00–\d\d:00/).waitFor();
  await goTo(phone, '#/sites/bonn');
  await phone.getByRole('link', { name: 'shop to version 1' }).press('Enter');
  await phone.getByRole('region', { name: 'Wave early' }).waitFor();
  expect(await phone.getByRole('button', { name: /Pause|Abort|Pin|Unpin/ }).count()).toBe(0);
  expect(await phone.evaluate('document.documentElement.scrollWidth')).toBe(PHONE.width);
  expect(await findAccessibilityProblems(phone)).toEqual([]);
  await phone.close();
});

test('--wait ends at a pause, and follows --now to the end', async () => {
  expect(await act('Pause')).toBe('tendril rollout pause application/shop');
  const log = await runAtRoot(fleet, 'apply -f shop.yaml --wait', 7);
  expect(log).toContain('rollout resume application/shop');
  await act('Resume');
  const urgent = await runAtRoot(fleet, 'apply -f shop.yaml --now --wait', 7);
  expect(urgent).toMatch(/is now urgent.*bonn: pinned to version 1/s);
  await untilSite(/ulm.*active/);
});

test('a terminal of 80 columns shows one bar until a wave needs approval', async () => {
  const file = await writeRelease(fleet, 'Round prices');
  const line = `stty cols 80; ${process.execPath} ${PROGRAM} apply -f ${file} --wait`;
  const terminal = new RunningCli(fleet, 'script', ['-qec', line, '/dev/null']);
  expect(await terminal.exitCode).toBe(7);
  const { input } = await terminal.shows(/application\/shop: wave early needs approval/);
  const shown = stripVTControlCharacters(input);
  expect(shown).toMatch(/█+░+ shop 1\/4 sites, wave early needs approval/);
  // Each bar is overwritten, so none of them ends with a line break.
  expect(shown).not.toMatch(/░[^\r]*\r?\n/);
  expect(shown.split(/[\r\n]/).filter((one) => one.length > 80)).toEqual([]);
  await goTo(page, '#/rollouts/shop');
  await page.getByRole('region', { name: 'Wave early' }).getByText('awaiting approval').waitFor();
  await act('Promote');
  await untilSite(/graz.*active/);
});

test('a halt ends --wait, and the page shows its cause and aborts the rollout', async () => {
  const file = await writeRelease(fleet, 'Print logos', 'echo cannot open the printer; exit 3');
  const log = await runAtRoot(fleet, `apply -f ${file} --wait`, 1);
  expect(log).toContain('The rollout has halted');
  await untilSite(/lab.*failed.*code 3/);
  expect(await findAccessibilityProblems(page)).toEqual([]);
  await act('Abort');
  await page
    .getByText(/aborted by/)
    .first()
    .waitFor();
});

test('an application shows its commit, its drift and a failed sync', async () => {
  const server = await GitServer.start();
  onTestFinished(() => server.close());
  const team = new GitTeam(fleet, server);
  await team.create();
  const repository = server.createRepository('menu');
  const id = repository.commit('Add the menu', applicationFiles('menu', 'echo 1'));
  await team.declare('menu', repository.url);
  await team.sync('menu', { state: 'synced' });
  await goTo(page, '#/applications/menu.team');
  await page.getByText(repository.url).waitFor();
  await page
    .getByRole('list', { name: 'History' })
    .getByText(`${id.slice(0, 8)} Add the menu by Ada`)
    .waitFor();
  await team.run('apply -f -', Object.values(applicationFiles('menu', 'echo 2')).join('\n---\n'));
  await page.getByText('The application differs from its commit').waitFor();
  expect(await page.getByText('The last sync failed').count()).toBe(0);
  repository.commit('Break the file', { 'app.yaml': '{' });
  await team.sync('menu', { state: 'failed' });
  await page.getByText('The last sync failed').waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
});
