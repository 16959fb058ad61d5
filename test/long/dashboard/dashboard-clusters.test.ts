/** The dashboard with a cluster of the next release, and with hostile answers. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { goTo, showView, TestBrowser } from '../../rig/browser.ts';
import { confirmAction, openDialog, rowsWith } from '../../rig/browser-actions.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { useNextRelease } from '../../rig/next-release.ts';

const next = useNextRelease();

let site: Deployment;
let browser: TestBrowser;

beforeAll(async () => {
  [site, browser] = await Promise.all([
    startDeployment({
      clusters: { newer: 1 },
      program: (name) => (name === 'root' ? undefined : next.program),
    }),
    TestBrowser.start(),
  ]);
  await site.apply('root', 'web');
  await site.running('root', 'web', 1);
}, 120_000);

afterAll(() => Promise.all([browser?.close(), site?.abandon()]));

async function openPage(): Promise<Page> {
  const page = await browser.open(await site.target('root'));
  onTestFinished(() => page.close());
  return page;
}

/** The cluster reports this state instead of its own. */
async function report(page: Page, views: readonly object[]): Promise<void> {
  const puts = views.map((data) => `event: put\ndata: ${JSON.stringify(data)}\n\n`);
  const body = `${puts.join('')}event: synced\ndata: {}\n\n`;
  await page.route(/\/api\/watch/, (route) => route.fulfill({ body }));
}

function refusal(status: number, code: string, message: string) {
  return { status, json: { error: { code, message, hint: '', details: [] } } };
}

test('each view opens in a cluster of the next release', async () => {
  const page = await openPage();
  const pages = ['nodes/newer-1', 'services/parent:web', 'instances/web-1.1', 'decisions/1'];
  const lists = ['', 'sites', 'nodes', 'services', 'instances', 'events', 'tasks', 'decisions'];
  for (const view of [...lists, ...pages, 'micro-clouds']) {
    await showView(page, `#/@newer/${view}`);
    expect.soft(await page.locator('h1').textContent(), view).not.toMatch(/Not found|has failed/);
  }
  await goTo(page, '#/@newer/instances');
  await rowsWith(page, 'instances', 'web-1.1').getByText('running').waitFor();
}, 120_000);

test('neither a cluster nor a link signs the user out, or hides the button for it', async () => {
  const page = await openPage();
  await page.route(/\/api\//, (route) => route.fulfill(refusal(401, 'unauthenticated', 'Run me')));
  await showView(page, '#code=x');
  await goTo(page, '#/@newer');
  await page.getByText('Run me').waitFor();
  expect(await page.getByRole('button', { name: 'Sign out' }).count()).toBe(1);
});

test('the name of a node leads no request out of its cluster', async () => {
  const page = await openPage();
  const name = '../../../../../tokens';
  const view = { ...(await site.api('newer').child('node', 'newer-1')), name };
  await report(page, [{ kind: 'child', name, view }]);
  const sent: string[] = [];
  page.on('request', (request) => sent.push(request.url()));
  await goTo(page, `#/@newer/nodes/${encodeURIComponent(name)}`);
  await page.getByText('The request was not sent').first().waitFor();
  expect(sent.filter((url) => url.includes('tokens'))).toEqual([]);
});

test('the id of a waiting machine cannot turn its approval into a revocation', async () => {
  const page = await openPage();
  const id = '5be1c0d6a3f2/../../../../../clusters/newer/revocation#';
  const items = [{ id, member: 'ulm', serial: 's1', macAddresses: [], address: '', reason: '' }];
  await page.route(/\/api\/enrolments$/, (route) => route.fulfill({ json: { items } }));
  await goTo(page, '#/@newer/sites');
  const dialog = await openDialog(page, 'Approve');
  await dialog.getByRole('button', { name: 'Approve' }).click();
  await dialog.getByText('The request was not sent').waitFor();
});

test('a view that fails at a malformed answer says so, and the others work', async () => {
  const page = await openPage();
  await page.evaluate("addEventListener('error', (event) => event.preventDefault())");
  await page.route(/\/api\/decisions/, (route) => route.fulfill({ json: { items: [null] } }));
  await goTo(page, '#/@newer/decisions');
  await page.getByRole('heading', { name: 'This view has failed' }).waitFor();
  await goTo(page, '#/@newer/nodes');
  await rowsWith(page, 'nodes', 'newer-1').waitFor();
});

test('only a virtual machine has the option to migrate live', async () => {
  const page = await openPage();
  await goTo(page, '#/instances/web-1');
  expect(await (await openDialog(page, 'Migrate')).getByRole('checkbox').count()).toBe(0);

  const [service] = await site.api('root').services();
  const migration = { id: 'web-2', phase: 'failed', problem: 'the target has no room' };
  const instance = { ...(await site.api('root').instance('web-1')), migration };
  await report(page, [
    { kind: 'service', name: 'web', view: { ...service, spec: { runtime: 'vm' } } },
    { kind: 'instance', name: 'web-1', view: instance },
  ]);
  await page.route(/\/migrate$/, (route) => route.fulfill({ json: {} }));
  await goTo(page, '#/@newer/instances/web-1');
  await page.getByText(migration.problem).waitFor();
  const dialog = await openDialog(page, 'Migrate');
  await dialog.getByLabel('Live').check();
  const sent = page.waitForRequest(/\/migrate$/);
  expect(await confirmAction(dialog)).toBe('tendril --site newer migrate web-1 --live');
  expect((await sent).postDataJSON()).toEqual({ live: true });
});
