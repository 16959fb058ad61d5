/** The dashboard of real processes: each view in each look, and what goes wrong around it. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  findAccessibilityProblems,
  findSidewaysOverflow,
  goTo,
  LOOKS,
  showView,
  signIn,
  TestBrowser,
  untilConnection,
} from '../../rig/browser.ts';
import type { Deployment } from '../../rig/deployment.ts';
import { breakShowcase, type Showcase, startShowcase } from '../../rig/showcase.ts';
import { TcpProxy } from '../../rig/tcp-proxy.ts';

let site: Deployment;
let views: Showcase['views'];
let browser: TestBrowser;
let root: { readonly server: string; readonly token: string };

beforeAll(async () => {
  [{ site, views }, browser] = await Promise.all([startShowcase(), TestBrowser.start()]);
  await breakShowcase(site);
  root = await site.target('root');
}, 300_000);

afterAll(() => Promise.all([browser?.close(), site?.abandon()]));

test.each(['light', 'phone-dark'] as const)(
  'axe finds nothing, no cell is cut off, and nothing is wider than the screen: %s',
  async (look) => {
    const page = await browser.newPage(LOOKS[look]);
    await page.goto(root.server);
    await page.getByLabel('Token').waitFor();
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await signIn(page, root.token);
    for (const [view, address] of Object.entries(views)) {
      await showView(page, address);
      expect.soft(await page.locator('h1').textContent(), view).not.toMatch(/Not found|has failed/);
      expect.soft(await findAccessibilityProblems(page), view).toEqual([]);
      expect.soft(await findSidewaysOverflow(page), view).toEqual([]);
    }
    await page.close();
  },
  300_000,
);

test('a failed release and a failing site do not look healthy', async () => {
  const page = await browser.open(root);
  await goTo(page, '#/rollouts/shop');
  await page.locator('.facts').getByRole('status').getByText('rolled back').waitFor();
  await goTo(page, '#/overview');
  const rows = page.getByRole('list', { name: 'Sites and nodes' }).getByRole('listitem');
  await rows.filter({ hasText: /graz.*failed/ }).waitFor();
  await page.close();
});

test('dashboard/reconnect-equals-reload: after a lost connection, the page shows what has changed meanwhile', async () => {
  const wire = await TcpProxy.open(() => site.root.port ?? 0);
  await site.apply('root', 'before');
  const page = await browser.open({ ...root, server: `https://127.0.0.1:${wire.port}` });
  const instanceOf = (name: string) => page.getByRole('link', { name: new RegExp(`^${name}-`) });
  await goTo(page, '#/instances');
  await instanceOf('before').waitFor();

  wire.refuse();
  await untilConnection(page, 'Reconnecting');
  await page.getByText('last known state').waitFor();
  await site.remove('root', 'before');
  await site.apply('root', 'after');
  expect(await instanceOf('before').count()).toBe(1);

  wire.heal();
  await untilConnection(page, 'Live');
  await instanceOf('after').waitFor();
  expect(await instanceOf('before').count()).toBe(0);
  await page.close();
  await wire.close();
});

test('a token that expires leads to the form, and a new one back to the view', async () => {
  const page = await browser.open(root);
  await goTo(page, '#/nodes');
  await page.getByRole('button', { name: 'Sign out' }).click();
  await page.getByLabel('Token').fill('not-a-token');
  await page.keyboard.press('Enter');
  await page.getByRole('alert').getByText('This is not a complete token').waitFor();

  await signIn(page, (await site.api('root').createToken({ role: 'viewer', ttl: '10s' })).token);
  await page
    .getByRole('alert')
    .getByText(/expired|does not recognise/)
    .waitFor();
  expect(await page.getByRole('table').count()).toBe(0);
  await signIn(page, root.token);
  await page.getByRole('table', { name: 'nodes' }).waitFor();
  await page.close();
});

test('dashboard/server-clock: ages are right in a browser whose clock is a year ahead', async () => {
  const page = await browser.newPage();
  await page.clock.setSystemTime(Date.now() + 365 * 86_400_000);
  await page.goto(`${root.server}/#/nodes/paris-1`);
  await signIn(page, root.token);
  const ages = await page.locator('time').allTextContents();
  expect(ages.length).toBeGreaterThan(0);
  expect(ages.filter((age) => age.includes('d'))).toEqual([]);
  await page.close();
});

test('the charts show readings, and a node that ends becomes a problem', async () => {
  const page = await browser.open(root);
  await goTo(page, '#/overview');
  await page
    .getByRole('img', { name: 'Memory over time' })
    .locator('canvas')
    .waitFor({ timeout: 100_000 });
  await site.node('garching-2').kill();
  await page.getByRole('link', { name: /^garching ×2: 1 (offline|lost)/ }).waitFor();
  const more = page.getByRole('list', { name: 'Problems' }).getByRole('button', { name: /more$/ });
  if (await more.isVisible()) await more.click();
  await page.getByRole('link', { name: /Node garching\/garching-2 is (offline|lost)/ }).click();
  await page.getByText('The node is not connected').waitFor();
  await page.close();
});
