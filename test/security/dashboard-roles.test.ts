/** The dashboard of a developer, of a provider, and of an administrator with several namespaces. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findAccessibilityProblems, PHONE, showView, TestBrowser } from '../rig/browser.ts';
import {
  commandIn,
  confirmAction,
  openDialog,
  pressButton,
  previewManifest,
  rowsWith,
} from '../rig/browser-actions.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

let site: Deployment;
let browser: TestBrowser;

const manifest = (kind: string, name: string, spec: object = {}) =>
  JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name }, spec });
const SLEEP = { runtime: 'process', command: ['sleep', '1000000'] };

beforeAll(async () => {
  const deployment = startDeployment({ clusters: { ulm: 1 } });
  [site, browser] = await Promise.all([deployment, TestBrowser.start()]);
  const manifests = [
    ...['shop', 'lab'].map((name) => manifest('Namespace', name)),
    ...['web', 'web.shop', 'web.lab'].map((name) => manifest('Service', name, SLEEP)),
    ...['db.shop', 'db.lab'].map((name) => manifest('Secret', name, { data: { KEY: 'hunter2' } })),
    ...['backup.shop', 'backup.lab'].map((name) => manifest('Task', name, SLEEP)),
  ];
  const words = ['--context', 'root', 'apply', '-f', '-', '--wait'];
  expect(await site.cliWithInput(manifests.join('\n---\n'), ...words)).toMatchObject({
    exitCode: 0,
  });
});
afterAll(() => Promise.all([browser?.close(), site?.close()]));

/** `refused` collects the requests of the page that the API refuses. */
async function openAs(name: string, ...flags: string[]) {
  const { stdout } = await site.cli('--context', 'root', 'user', 'create', name, ...flags);
  const token = /tdl1\.\S+/.exec(stdout)?.[0] ?? '';
  const page = await browser.open({ ...(await site.target('root')), token });
  const refused: string[] = [];
  page.on('response', (answer) => answer.status() >= 400 && refused.push(answer.url()));
  return { page, refused };
}

const viewsOf = (page: Page) =>
  page.getByRole('navigation', { name: 'Views' }).getByRole('link').allTextContents();

/** The buttons beside the title of each view. */
async function buttonsAt(page: Page, ...addresses: string[]): Promise<string[]> {
  const buttons: string[] = [];
  for (const address of addresses) {
    await showView(page, address);
    expect(await page.locator('main').textContent(), address).not.toMatch(/lab\b|lacks/);
    buttons.push(...(await page.locator('.page-head button').allTextContents()));
  }
  return buttons;
}

test('a developer works in her namespace, and nothing is refused', async () => {
  const { page, refused } = await openAs('ada', '--role', 'developer', '--namespace', 'shop');
  await page.getByText('ada (developer in shop)').waitFor();
  expect(await buttonsAt(page, '#/', '#/nodes', '#/micro-clouds', '#/events')).toEqual([]);
  expect(
    await buttonsAt(page, '#/sites/ulm', '#/overview', '#/@ulm', '#/@ulm/nodes/ulm-1'),
  ).toEqual([]);
  const [instance] = await site.running('root', 'web.shop', 1);
  expect(await buttonsAt(page, '#/services/web.shop', `#/instances/${instance?.id}`)).toEqual([
    'Search logs',
    'Run a command',
    'Scale',
    'Restart',
    'Stop',
    'Edit',
    'Delete',
    'Terminal',
    'Migrate',
  ]);
  await buttonsAt(page, '#/alerts', '#/configs', '#/tokens', '#/secrets');
  expect(await rowsWith(page, 'secrets').allTextContents()).toEqual([
    expect.stringMatching(/^db\.shop(?!.*hunter2).*KEY/),
  ]);
  expect(await buttonsAt(page, '#/decisions', '#/tasks')).toEqual(['Verify', 'Apply a file']);
  const dialog = await openDialog(page, 'Apply a file');
  await previewManifest(dialog, manifest('Task', 'report', SLEEP));
  await pressButton(dialog, 'Apply');
  expect(await commandIn(dialog)).toBe('tendril apply -f - -n shop');
  await pressButton(dialog, 'Done');
  await rowsWith(page, 'tasks', 'report.shop').waitFor();
  expect(refused).toEqual([]);
  await page.close();
});

test('a provider sees machines, and nothing of their users', async () => {
  const { page, refused } = await openAs('pat', '--role', 'provider');
  expect(await viewsOf(page)).toEqual([
    'Tendril',
    'Sites',
    'Alerts',
    'Overview',
    'Nodes',
    'Events',
    'Tokens',
    'Micro clouds',
    'Traces',
  ]);
  const views = [
    '#/',
    '#/sites/ulm',
    '#/overview',
    '#/nodes',
    '#/micro-clouds',
    '#/events',
    '#/traces',
    '#/alerts',
    '#/tokens',
    '#/@ulm/nodes/ulm-1',
    '#/services',
  ];
  expect(await buttonsAt(page, ...views)).toEqual([
    'Revoke',
    'Remove',
    'Apply a file',
    'Create a token',
    'Drain',
  ]);
  await page.getByText('Your roles do not allow this view').waitFor();
  expect(refused).toEqual([]);
  await page.close();
});

test('a user of one cluster finds the way there', async () => {
  const { page, refused } = await openAs('uli', '--role', 'provider', '--in-site', 'ulm');
  expect(await buttonsAt(page, '#/')).toEqual([]);
  await page.getByRole('link', { name: 'ulm', exact: true }).click();
  await page.getByRole('link', { name: 'Nodes' }).waitFor();
  expect(refused).toEqual([]);
  await page.close();
});

test('the chosen namespace limits the lists, and does not move an edited service', async () => {
  const page = await browser.open(await site.target('root'), { viewport: PHONE });
  await showView(page, '#/services');
  const namesIn = (table: string) => rowsWith(page, table).getByRole('link').allTextContents();
  expect(await namesIn('services')).toEqual(['web', 'web.lab', 'web.shop']);
  await page.getByLabel('Namespace').selectOption('lab');
  await rowsWith(page, 'services', 'web.shop').waitFor({ state: 'detached' });
  expect(await namesIn('services')).toEqual(['web.lab']);
  expect(await findAccessibilityProblems(page)).toEqual([]);
  await showView(page, '#/tasks');
  expect(await namesIn('tasks')).toEqual(['backup.lab']);
  for (const service of ['web', 'web.shop']) {
    await showView(page, `#/services/${service}`);
    const dialog = await openDialog(page, 'Edit');
    await pressButton(dialog, 'Preview');
    await dialog.getByText('unchanged').waitFor();
  }
  await page.close();
});

test('an administrator finds a user by keyboard, revokes her token, and sees the record', async () => {
  await site.cli('--context', 'root', 'user', 'create', 'eve', '--role', 'viewer');
  const page = await browser.open(await site.target('root'));
  const search = async (text: string, ...keys: string[]) => {
    await page.keyboard.press('Control+k');
    await page.getByRole('dialog').getByLabel('Name').fill(text);
    expect(await findAccessibilityProblems(page)).toEqual([]);
    for (const key of [...keys, 'Enter']) await page.keyboard.press(key);
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  };
  await search('service web', 'ArrowDown', 'ArrowDown');
  await page.getByRole('heading', { level: 1, name: 'web.lab' }).waitFor();
  await search('users');
  await rowsWith(page, 'users', 'eve', 'viewer').waitFor();
  await search('tokens');
  await pressButton(rowsWith(page, 'tokens', 'user eve'), 'Revoke');
  expect(await confirmAction(page.getByRole('dialog'))).toMatch(/^tendril token revoke \w+/);
  await rowsWith(page, 'tokens', 'user eve').waitFor({ state: 'detached' });
  await search('audit');
  await rowsWith(page, 'records').first().getByText('revoke token/').waitFor();
  await page.close();
});
