/**
 * One question for all shops, from the command line and in Chromium, and forms that lose nothing.
 * Two of the three shops are below a region. The tests build on each other.
 */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { findSidewaysOverflow, goTo, PHONE, signIn, TestBrowser } from '../../rig/browser.ts';
import {
  confirmAction,
  openDialog,
  pasteManifest,
  pressButton,
  readManifest,
  rowsWith,
} from '../../rig/browser-actions.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { succeeds } from '../../rig/image-site.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const BOUND_MS = 120_000;
const ULM = {
  kind: 'Site',
  metadata: { name: 'ulm', labels: { tier: 'big' } },
  spec: { region: 'south' },
};

let fleet: Deployment;
let browser: TestBrowser;
let page: Page;

beforeAll(async () => {
  [fleet, browser] = await Promise.all([startDeployment(), TestBrowser.start()]);
  await fleet.addOrchestrator('south', 'root', false);
  await Promise.all([
    fleet.addOrchestrator('jena', 'root', true),
    fleet.addOrchestrator('graz', 'south', true),
    fleet.addOrchestrator('ulm', 'south', true),
  ]);
  await apply(ULM, till('one'), {
    kind: 'Task',
    metadata: { name: 'greet' },
    spec: { runtime: 'process', command: ['printenv', 'WHO'], parameters: { WHO: null } },
  });
  await apply(till('two'));
  page = await browser.open(await fleet.target('root'));
  page.setDefaultTimeout(BOUND_MS);
});

afterAll(() => Promise.all([browser?.close(), fleet?.abandon()]));

function till(release: string) {
  const spec = {
    runtime: 'process',
    command: ['sh', '-c', `echo "<b>release ${release}</b> in $SHOP"; exec sleep 9999`],
    replicas: 'per-site',
    // biome-ignore lint/suspicious/noTemplateCurlyInString: a template of Tendril
    env: { SHOP: '${site.name}' },
    update: { provenAfter: '1s', maxParallel: 3 },
  };
  return { kind: 'Service', metadata: { name: 'till' }, spec };
}

function apply(...manifests: object[]) {
  const text = manifests.map((one) => JSON.stringify({ apiVersion: 'tendril/v1', ...one }));
  const words = ['--context', 'root', 'apply', '-f', '-', '--wait', '--yes'];
  return succeeds(fleet.cliWithInput(text.join('\n---\n'), ...words));
}

const exec = (flags: string, script: string) =>
  fleet.cli('--context', 'root', 'exec', 'till', ...flags.split(' '), '--', 'sh', '-c', script);

test('each shop answers once, under its own name', async () => {
  const { exitCode, stderr, stdout } = await exec('--all-sites', 'printf "I am $SHOP"');
  expect(stdout.trimEnd().split('\n').sort()).toEqual([
    'jena       | I am jena',
    'south/graz | I am graz',
    'south/ulm  | I am ulm',
  ]);
  expect([exitCode, stderr]).toEqual([0, '3 succeeded, 0 failed, 0 offline\n']);
  expect((await exec('-l tier=big', 'echo $SHOP')).stdout).toBe('south/ulm | ulm\n');
  expect(await exec('-l tier=none', 'true')).toMatchObject({ exitCode: 3 });
  expect(await exec('--selector=', 'true')).toMatchObject({ exitCode: 2, stdout: '' });
  expect(await exec('--all-sites', 'head -c 100000 /dev/zero')).toMatchObject({ exitCode: 0 });
  expect(await exec('--all-sites -i', 'true')).toMatchObject({ exitCode: 2 });
});

test('debug/every-site-accounted: --parallel 1 takes turns, and failures are named', async () => {
  const script = 'echo $SHOP; case $SHOP in jena) exit 3;; graz) sleep 999;; esac';
  const run = await exec('--all-sites --parallel 1 --timeout 8s -o json', script);
  const events = run.stdout.trimEnd().split('\n');
  expect(events.map((line) => Object.values(JSON.parse(line)).join(' '))).toEqual([
    'sites jena,south/graz,south/ulm',
    'output jena jena',
    'exited jena 3',
    'output south/graz graz',
    'failed south/graz timed out',
    'output south/ulm ulm',
    'exited south/ulm 0',
  ]);
  expect(run.exitCode).toBe(1);
  const left = async () => (await exec('--all-sites', 'pgrep -fx "sleep 999"')).stdout === '';
  await fleet.until('the command that timed out is killed', left, BOUND_MS);
});

test('a shop that lacks a value for the service is named', async () => {
  const { spec } = till('one');
  const scale = {
    kind: 'Service',
    metadata: { name: 'scale' },
    // biome-ignore lint/suspicious/noTemplateCurlyInString: a template of Tendril
    spec: { ...spec, env: { ID: '${site.values.ID}' } },
  };
  const ulm = { ...ULM, spec: { ...ULM.spec, values: { ID: '7' } } };
  const resources = [ulm, scale].map((one) => ({ apiVersion: 'tendril/v1', ...one }));
  await fleet.api('root').transport.json('POST', '/v1/apply', { body: { resources } });
  await fleet.running('ulm', 'scale', 1);
  const words = ['--context', 'root', 'exec', 'scale', '--all-sites', '--', 'printenv', 'ID'];
  const ask = () => fleet.cli(...words).then((run) => run.stdout.includes('| 7') && run);
  const { exitCode, stderr } = await fleet.until('ulm answers', ask, BOUND_MS);
  expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/jena: .*\n.*south\/graz: /)]);
  await succeeds(fleet.cli('--context', 'root', 'delete', 'service', 'scale', '--yes'));
});

test('the browser searches the logs of an earlier release at all shops', async () => {
  await goTo(page, '#/services/till');
  const dialog = await openDialog(page, 'Search logs');
  await dialog.locator('input:focus').fill('RELEASE ONE');
  await page.keyboard.press('Enter');
  const matches = await dialog.getByRole('region', { name: 'Matches' }).innerText();
  expect(matches.match(/<b>release .*/g)?.sort()).toEqual(
    ['graz', 'jena', 'ulm'].map((shop) => `<b>release one</b> in ${shop}`),
  );
  await page.keyboard.press('Escape');
});

test('a typed manifest survives Escape, Back, a reload and an expired session', async () => {
  const typed = 'kind: Config # half written';
  await goTo(page, '#/services');
  await pasteManifest(await openDialog(page, 'Apply a file'), typed);
  const expire = async (token?: string) => {
    await page.evaluate(() => sessionStorage.setItem('tendril-token', 'expired'));
    await page.reload();
    await signIn(page, token ?? (await fleet.target('root')).token);
  };
  const leave = async () => {
    await page.goBack();
    await page.goForward();
  };
  for (const interrupt of [
    () => page.keyboard.press('Escape'),
    leave,
    () => page.reload(),
    expire,
  ]) {
    await interrupt();
    expect(await readManifest(await openDialog(page, 'Apply a file'))).toContain(typed);
  }
  await pressButton(page.getByRole('dialog'), 'Discard changes');
  await page.reload();
  const dialog = await openDialog(page, 'Apply a file');
  expect(await readManifest(dialog)).not.toContain(typed);

  // A user with other rights must not see it.
  await pasteManifest(dialog, typed);
  await expire(await fleet.token('root', 'viewer'));
  expect(await page.evaluate(() => JSON.stringify(sessionStorage))).not.toContain('half written');
  await expire();
});

test('a name that the orchestrator would refuse gets no commands', async () => {
  await goTo(page, '#/sites');
  const dialog = await openDialog(page, 'Add a site');
  await dialog.getByLabel('Name of the site').fill('München');
  expect(await dialog.getByRole('alert').innerText()).toContain('lower-case letters');
  expect(await dialog.innerText()).not.toContain('tendril up');
  await page.keyboard.press('Escape');
});

test('a task runs with its parameter', async () => {
  await goTo(page, '#/tasks/greet');
  const dialog = await openDialog(page, 'Run now');
  await dialog.getByLabel('WHO').fill('Ada $(id)');
  await pressButton(dialog, 'Run');
  await rowsWith(page, 'parts', 'succeeded', 'Ada $(id)').waitFor();
  expect(page.url()).toContain('#/runs/greet-');
});

test('an offline shop is named, also on a phone', async () => {
  await fleet.node('graz').kill();
  const run = await fleet.until(
    'graz is offline',
    () => exec('--all-sites --timeout 20s', 'true').then((one) => one.exitCode === 7 && one),
    BOUND_MS,
  );
  expect(run.stderr).toBe('warning: south/graz: offline\n2 succeeded, 0 failed, 1 offline\n');

  await page.setViewportSize(PHONE);
  await goTo(page, '#/services/till');
  const dialog = await openDialog(page, 'Run a command');
  await dialog.getByLabel('Shell command').fill('echo "open in $SHOP"');
  await dialog.getByLabel('Labels of the sites').fill('tier=none');
  await pressButton(dialog, 'Run');
  expect(await dialog.getByRole('alert').innerText()).toContain('a site with these labels');
  await dialog.getByLabel('Labels of the sites').fill('');
  expect(await dialog.getByRole('alert').count()).toBe(0);
  await pressButton(dialog, 'Run');
  await dialog.getByText('2 succeeded, 0 failed, 1 offline').waitFor();
  await rowsWith(page, 'results', 'south/ulm', 'succeeded', 'open in ulm').waitFor();
  await rowsWith(page, 'results', 'south/graz', 'offline').waitFor();
  expect(await findSidewaysOverflow(page)).toEqual([]);
  await page.keyboard.press('Escape');
});

test('deleting the service stops it at the shops', async () => {
  page.once('dialog', (question) => question.accept());
  await confirmAction(await openDialog(page, 'Delete'));
  const isGone = async () => (await fleet.api('jena').instances()).length === 0;
  expect(await fleet.until('the till of jena has stopped', isGone, BOUND_MS)).toBe(true);
});
