/**
 * An operator releases, pins, aborts and rolls back in Chromium, and two real tills say which
 * version they run. The tests build on each other.
 */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import {
  findAccessibilityProblems,
  findSidewaysOverflow,
  goTo,
  LOOKS,
  showView,
  TestBrowser,
} from '../../rig/browser.ts';
import { confirmAction, openDialog, pressButton, rowsWith } from '../../rig/browser-actions.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { runAtRoot } from '../../rig/wave-shops.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const BOUND_MS = 120_000;
const LONG = 'frankfurtammainhauptbahnhofuntergeschossnord';
const WAVES = [
  { name: 'test', sites: 'ring=lab' },
  { name: 'shops', approval: 'manual' },
];

let fleet: Deployment;
let browser: TestBrowser;
let page: Page;

beforeAll(async () => {
  [fleet, browser] = await Promise.all([startDeployment(), TestBrowser.start()]);
  const names = ['lab', LONG];
  await Promise.all(names.map((name) => fleet.addOrchestrator(name, 'root', true)));
  await apply(
    ...names.map((name) => ({
      kind: 'Site',
      metadata: { name, labels: { ring: name } },
      spec: {},
    })),
  );
  await release('one', 'Open the shops');
  page = await browser.open(await fleet.target('root'));
  page.setDefaultTimeout(BOUND_MS);
});

afterAll(() => Promise.all([browser?.close(), fleet?.abandon()]));

async function apply(...manifests: object[]): Promise<void> {
  const resources = manifests.map((one) => ({ apiVersion: 'tendril/v1', ...one }));
  const request = { body: { resources } };
  const response = await fleet.api('root').transport.json('POST', '/v1/apply', request);
  expect(JSON.stringify(response)).not.toContain('refused');
}

/** The versions differ only far from the start of the script. */
function till(name: string, word: string) {
  const script = `${'// This comment makes the script long.\n'.repeat(10)}
    import { createServer } from 'node:http';
    const word = '${word}';
    if (word === 'broken') { console.error('cannot open the printer'); process.exit(3); }
    createServer((_, response) => response.end(word)).listen(process.env.PORT);`;
  const spec = {
    runtime: 'javascript',
    script,
    replicas: 'per-site',
    ports: [{ name: 'http' }],
    resources: { cpu: '50m', memory: '128Mi' },
    update: { provenAfter: '1s', maxFailures: 1 },
  };
  return { kind: 'Service', metadata: { name }, spec };
}

function release(word: string, subject: string): Promise<void> {
  const commit = { id: Buffer.from(word).toString('hex').padEnd(40, '0'), author: 'Ada', subject };
  const resources = [{ apiVersion: 'tendril/v1', ...till('till', word) }];
  const spec = { commit, resources, rollout: { waves: WAVES } };
  return apply({ kind: 'Application', metadata: { name: 'shop' }, spec });
}

async function untilTill(site: string, word: string, service = 'shop-till'): Promise<void> {
  const ask = async () => {
    const instances = await fleet.api(site).instances(service);
    const [{ address, port } = {}] = instances.flatMap(({ endpoints }) => endpoints);
    return port && (await (await fetch(`http://${address}:${port}`)).text()) === word;
  };
  await fleet.until(`the till of ${site} says ${word}`, ask, BOUND_MS);
}

function untilSite(site: string, running: number, wanted: number, state: string): Promise<void> {
  const cell = (title: string, text: string) =>
    page.locator(`[data-title=${title}]`, { hasText: new RegExp(`^${text}\\b`) });
  return rowsWith(page, 'sites', site)
    .filter({ has: cell('Running', `${running}`) })
    .filter({ has: cell('Wanted', `${wanted}`) })
    .filter({ has: cell('Rollout', state) })
    .waitFor();
}

function untilResult(text: string): Promise<void> {
  return page.getByRole('status', { name: 'Result' }).filter({ hasText: text }).waitFor();
}

function untilRollout(state: string): Promise<void> {
  return page.locator('.facts').getByRole('status').getByText(state).waitFor();
}

function steeringButtons(): Promise<string[]> {
  return page.getByRole('button', { name: /^(Promote|Pause|Resume|Abort)$/ }).allTextContents();
}

async function pin(site: string, version: number): Promise<string> {
  await pressButton(rowsWith(page, 'sites', site), 'Pin');
  await page.getByRole('dialog').getByLabel('Version').selectOption(`${version}`);
  return confirmAction(page.getByRole('dialog'));
}

test('a wave is promoted, and the history shows the commit and the changed line', async () => {
  await goTo(page, '#/applications/shop');
  await untilSite(LONG, 1, 1, 'active');
  await untilRollout('complete');
  expect(await steeringButtons()).toEqual([]);
  await release('two', 'Add vouchers');
  await untilRollout('awaiting approval');
  await untilSite('lab', 2, 2, 'active');
  await untilSite(LONG, 1, 2, 'staged');
  await untilTill(LONG, 'one');
  expect(await steeringButtons()).toEqual(['Promote', 'Pause', 'Abort']);
  expect(await findAccessibilityProblems(page)).toEqual([]);
  await confirmAction(await openDialog(page, 'Promote'));
  await untilResult('Wave shops gets version 2.');
  await untilTill(LONG, 'two');
  await untilRollout('complete');
  const newest = page.getByRole('list', { name: 'History' }).getByRole('listitem').first();
  expect(await newest.textContent()).toMatch(/Add vouchers by Ada.*- .*'one'.*\n\+ .*'two'/s);
});

test('a site is pinned and unpinned', async () => {
  expect(await pin('lab', 1)).toBe('tendril rollout pin application/shop --site lab --version 1');
  await untilResult('lab is pinned to version 1.');
  await untilTill('lab', 'one');
  await untilSite('lab', 1, 1, 'pinned');
  await confirmAction(await openDialog(page, 'Unpin'));
  await untilResult('lab follows the rollout again.');
  await untilTill('lab', 'two');
  await untilSite('lab', 2, 2, 'active');
});

test('a failed release halts, and no page needs scrolling sideways on a phone', async () => {
  await release('broken', 'Print logos');
  await untilRollout('halted');
  await rowsWith(page, 'sites', 'lab', 'code 3').waitFor();
  await page.getByRole('listitem').filter({ hasText: 'Version 3failed' }).waitFor();
  expect(await steeringButtons()).toEqual(['Resume', 'Abort']);
  const phone = await browser.open(await fleet.target('root'), LOOKS['phone-light']);
  const lists =
    'sites applications rollouts alerts overview services nodes instances events tokens audit';
  const details = ['applications/shop', 'services/shop-till', `sites/${LONG}`, `@${LONG}/nodes`];
  for (const view of [...lists.split(' '), ...details]) {
    await showView(phone, `#/${view}`);
    expect.soft(await findSidewaysOverflow(phone), view).toEqual([]);
  }
  await goTo(phone, '#/applications/shop');
  await rowsWith(phone, 'sites', 'lab', 'failed').getByText('code 3').waitFor();
  expect(await findAccessibilityProblems(phone)).toEqual([]);
  await phone.close();
});

test('an abort keeps the cause, and names the failed version beside the good one', async () => {
  await confirmAction(await openDialog(page, 'Abort'));
  await untilResult('Version 3 is aborted.');
  await untilRollout('rolled back');
  await untilTill('lab', 'two');
  await page
    .getByRole('listitem')
    .filter({ hasText: /Version 3failed.*code 3/ })
    .waitFor();
  await goTo(page, '#/rollouts');
  await rowsWith(page, 'rollouts', 'rolled back', '3 failed, back to 2').getByRole('link').click();
});

test('a rollback that a colleague has made meanwhile says that nothing changed', async () => {
  const dialog = await openDialog(page, 'Roll back');
  await dialog.getByLabel('Version').selectOption('1');
  await runAtRoot(fleet, 'rollback shop --to 1');
  await confirmAction(dialog);
  await untilResult('Nothing changedshop is already on version 1.');
  await untilTill(LONG, 'one');
});

test('a lone service is pinned and rolled back on its page', async () => {
  await apply(till('scale', 'one'));
  await goTo(page, '#/rollouts/scale');
  await rowsWith(page, 'versions', /^1current/).waitFor();
  await apply(till('scale', 'two'));
  await rowsWith(page, 'versions', /^2current/).waitFor();
  await pin('lab', 2);
  await untilResult('lab is pinned to version 2.');
  await confirmAction(await openDialog(page, 'Roll back'));
  await untilResult('scale is rolling back to version 1.');
  await untilTill(LONG, 'one', 'scale');
  await untilSite('lab', 2, 2, 'pinned');
  await untilTill('lab', 'two', 'scale');
});
