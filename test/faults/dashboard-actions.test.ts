/** A first service in the dashboard, from its file to a terminal. The others are in test/long. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { goTo, TestBrowser } from '../rig/browser.ts';
import {
  commandIn,
  confirmAction,
  editorIn,
  openDialog,
  pressButton,
  rowsWith,
} from '../rig/browser-actions.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { manifestOf, succeeds } from '../rig/image-site.ts';

const MANIFESTS = `apiVersion: tendril/v1
kind: Config
metadata: { name: motd }
spec: { data: { text: Welcome } }
---
apiVersion: tendril/v1
kind: Service
metadata: { name: web }
spec:
  runtime: process
  command: [sh, -c, 'echo "<b>started</b>"; touch log; exec tail -f log']
  replicas: 2
  resources: { cpu: 1.5 }
`;

let site: Deployment;
let browser: TestBrowser;

beforeAll(async () => {
  [site, browser] = await Promise.all([startDeployment({ rootWorks: true }), TestBrowser.start()]);
});
afterAll(() => Promise.all([browser?.close(), site?.close()]));

test('applies a file, explains a missing instance, scales, and shows logs and a terminal', async () => {
  const page = await browser.open(await site.target('root'));
  await page.getByRole('link', { name: 'Services', exact: true }).click();
  let dialog = await openDialog(page, 'Apply a file');
  const file = { name: 'my web.yaml', mimeType: 'text/yaml', buffer: Buffer.from(MANIFESTS) };
  const [chooser] = await Promise.all([
    page.waitForEvent('filechooser'),
    pressButton(dialog, 'Open a file'),
  ]);
  await chooser.setFiles(file);
  await editorIn(dialog).getByText('Welcome').waitFor();
  await dialog.getByText("tendril diff -f 'my web.yaml'").waitFor();
  await pressButton(dialog, 'Preview');
  await dialog
    .getByRole('listitem')
    .filter({ hasText: /service\/web.*will be created/ })
    .waitFor();
  expect(await site.api('root').services()).toEqual([]);
  expect(await commandIn(dialog)).toBe("tendril apply -f 'my web.yaml'");
  await pressButton(dialog, 'Apply');
  await pressButton(dialog, 'Done');

  await goTo(page, '#/');
  await page.getByRole('link', { name: /Service web .* not placed/ }).click();
  const why = page.locator('.notice', { hasText: '1 instance is not placed' });
  await why
    .getByRole('listitem')
    .getByText('root has no capacity: the instance needs 1.5 cores, 0.5 free')
    .waitFor();
  expect(await why.textContent()).toContain('Lower resources in the manifest');

  dialog = await openDialog(page, 'Scale');
  await dialog.getByLabel('Instances').fill('1');
  expect(await confirmAction(dialog)).toBe('tendril scale web 1');
  await why.waitFor({ state: 'detached' });
  await rowsWith(page, 'instances', 'running').getByRole('link', { name: /^web-/ }).click();
  const logs = page.getByRole('region', { name: 'Output' });
  await logs.getByText('<b>started</b>').waitFor();

  dialog = await openDialog(page, 'Terminal');
  await dialog.getByText('Connected').waitFor();
  await page.keyboard.type('echo answer-$((6 * 7)) | tee -a log\n');
  await dialog.getByText('answer-42').waitFor();
  await logs.getByText('answer-42').waitFor();
  await page.keyboard.type('exit 3\n');
  await dialog.getByText('The shell exited with code 3').waitFor();
});

test('the preview warns of a volume that would start empty', async () => {
  const manifestWith = (volume: string) =>
    JSON.stringify(
      manifestOf('Service', 'db', {
        runtime: 'process',
        command: ['sleep', '1d'],
        volumes: [{ name: volume, path: 'data' }],
      }),
    );
  await succeeds(site.cliWithInput(manifestWith('data'), 'apply', '-f', '-', '--wait'));
  const hasVolume = async () => (await site.api('root').volumes()).some(({ id }) => id);
  await site.until('the root knows the volume', hasVolume, 15_000);
  const page = await browser.open(await site.target('root'));
  await page.getByRole('link', { name: 'Services', exact: true }).click();
  const dialog = await openDialog(page, 'Apply a file');
  const [chooser] = await Promise.all([
    page.waitForEvent('filechooser'),
    pressButton(dialog, 'Open a file'),
  ]);
  const buffer = Buffer.from(manifestWith('date'));
  await chooser.setFiles({ name: 'db.json', mimeType: 'application/json', buffer });
  await editorIn(dialog).getByText('date').waitFor();
  await pressButton(dialog, 'Preview');
  await dialog
    .getByText('The volume db/date would start empty; the data stays in db/data.')
    .waitFor();
  await dialog.getByRole('button', { name: 'Apply anyway' }).waitFor();
});
