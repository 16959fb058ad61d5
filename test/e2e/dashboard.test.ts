/** The dashboard in a real browser (ADR 0044). Further cases are in test/long. */
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findAccessibilityProblems, measureFirstView, TestBrowser } from '../rig/browser.ts';
import { editorIn, openDialog } from '../rig/browser-actions.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { RunningCli } from '../rig/running-cli.ts';

const EDITOR = /assets\/editor-\w+\.js$/;

let site: Deployment;
let browser: TestBrowser;
let proxy: RunningCli;

beforeAll(async () => {
  const flags = (name: string) => (name === 'garching-1' ? ['--position', '48.25,11.65'] : []);
  [site, browser] = await Promise.all([
    startDeployment({ clusters: { garching: 1 }, flags }),
    TestBrowser.start(),
  ]);
  proxy = RunningCli.start(site, 'dashboard');
});

afterAll(async () => {
  proxy?.child.kill();
  await Promise.all([browser?.close(), site?.close()]);
});

test('the link of `tendril dashboard` leads from the root to an instance', async ({ annotate }) => {
  const [link] = await proxy.shows(/http:\S+#code=\S+(?=\n)/);
  const page = await browser.newPage();
  const heading = (name: string | RegExp) =>
    page.getByRole('heading', { level: 1, name }).waitFor();
  const editors: string[] = [];
  page.on('request', (sent) => EDITOR.test(sent.url()) && editors.push(sent.url()));
  await page.goto(link);
  await heading('Sites');
  expect(page.url(), 'dashboard/no-token-leak').not.toContain('code');

  await site.apply('root', 'large', { replicas: 2, resources: { cpu: 0.1, memory: '1200Mi' } });
  await page.getByRole('link', { name: /Service large .* not placed/ }).waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
  const { tookMs, bytes } = await measureFirstView(page);
  await annotate(`first view at 10 Mbit/s and 50 ms: ${Math.round(tookMs)} ms, ${bytes} bytes`);

  await page.getByRole('link', { name: 'Overview' }).click();
  await page.getByRole('link', { name: 'garching/garching-1: ready' }).waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
  const tree = page.getByRole('list', { name: 'Sites and nodes' });
  await tree.getByRole('link', { name: 'garching', exact: true }).click();
  await page.getByRole('link', { name: 'Open site dashboard' }).click();
  await heading('garching');
  await tree.getByRole('link', { name: 'garching-1', exact: true }).press('Enter');
  await heading('garching-1');
  const running = page
    .getByRole('table', { name: 'instances' })
    .getByRole('row', { name: 'running' });
  await running.getByRole('link').first().click();
  await heading(/large/);
  await page.getByRole('navigation', { name: 'Breadcrumbs' }).getByText('root').click();
  await heading('Sites');

  await page.getByRole('link', { name: 'Services', exact: true }).click();
  await heading('Services');
  expect(editors).toEqual([]);
  await editorIn(await openDialog(page, 'Apply a file')).waitFor();
  expect(editors).toHaveLength(1);
});

test('the page starts with 50 KB, and has 250 KB without the terminal and the editor', () => {
  const read = (path: string) => readFileSync(join(import.meta.dirname, '../../dist', path));
  const sizeOf = (paths: readonly string[]) =>
    paths.reduce((sum, path) => sum + read(`${path}.br`).length, 0);
  const { outputs }: { outputs: string[] } = JSON.parse(`${read('.web.json')}`);
  const files = outputs.filter((path) => !/\.(br|gz)$|terminal/.test(path) && !EDITOR.test(path));
  const named = files.filter((path) => read('web/index.html').includes(basename(path)));
  expect(named.length).toBeGreaterThanOrEqual(3);
  expect(sizeOf(files)).toBeLessThanOrEqual(250_000);
  // One import of a schema as a value would add 25 KB.
  expect(sizeOf(named)).toBeLessThanOrEqual(50_000);
  expect(sizeOf(outputs.filter((path) => EDITOR.test(path)))).toBeLessThanOrEqual(140_000);
});
