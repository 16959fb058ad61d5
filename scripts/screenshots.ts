/**
 * `npm run screenshots`: photographs the dashboard of a real deployment for docs/dashboard/. With
 * `-- FOLDER [PATTERN]`, it writes every view of an empty, a healthy and a broken fleet there
 * instead, for a review. The pattern selects pictures by name, such as `broken-sites-light`.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { READINGS_PATH, readingsViewSchema } from '../src/core/model/views/readings-view.ts';
import {
  openDialog,
  pasteManifest,
  previewManifest,
  readManifest,
} from '../test/rig/browser-actions.ts';
import type { Deployment } from '../test/rig/deployment.ts';

const [REVIEW_FOLDER, PATTERN = ''] = process.argv.slice(2);
const FOLDER = REVIEW_FOLDER ?? 'docs/dashboard';
const DOCUMENTED = /^(broken-(sites|offline-site|not-placed|per-site)|waves-rollout)-light$/;
const WANTED = REVIEW_FOLDER ? new RegExp(PATTERN) : DOCUMENTED;
/** The charts get one reading a minute. */
const READINGS = 6;
const QUALITY = 70;

/** The address of each view, or the steps that lead to it. */
type Scenes = Readonly<Record<string, string | ((page: Page) => Promise<void>)>>;

// The rig finds the repository from its place in dist/chunks/.
const { LOOKS, showView, TestBrowser } = await import('../test/rig/browser.ts');
const { startDeployment } = await import('../test/rig/deployment.ts');
const { breakShowcase, startShowcase } = await import('../test/rig/showcase.ts');
const { reachSecondWave, startWaveShops } = await import('../test/rig/wave-shops.ts');

await mkdir(FOLDER, { recursive: true });
const { site, views } = await startShowcase();
try {
  const { 'not-placed': _, ...healthy } = views;
  const dialogs = { editor: showEditor, apply: showPreview, terminal: showTerminal };
  await photographFleet('healthy', site, { ...healthy, ...dialogs });
  await breakShowcase(site);
  const api = site.api('root');
  await site.until(
    'the charts have readings',
    async () => {
      const { series } = readingsViewSchema.parse(await api.transport.json('GET', READINGS_PATH));
      return series.cpuMilli.length >= READINGS;
    },
    2 * READINGS * 60_000,
  );
  await site.node('garching-2').kill();
  await photographFleet('broken', site, views);
} finally {
  await site.abandon();
}

const empty = await startDeployment();
try {
  const lists = Object.entries(views).filter(([, address]) => /^#\/[\w-]+$/.test(address));
  await photographFleet('empty', empty, { ...Object.fromEntries(lists), sites: '#/sites' });
} finally {
  await empty.abandon();
}

// Waves need more sites than the showcase has.
const shops = await startWaveShops();
try {
  await reachSecondWave(shops);
  await photographFleet('waves', shops, { rollouts: '#/rollouts', rollout: '#/rollouts/shop' });
} finally {
  await shops.abandon();
}

async function photographFleet(state: string, fleet: Deployment, scenes: Scenes): Promise<void> {
  for (const [look, options] of Object.entries(LOOKS)) {
    const due = Object.entries(scenes).filter(([view]) => WANTED.test(`${state}-${view}-${look}`));
    if (due.length === 0) continue;
    const browser = await TestBrowser.start();
    try {
      const page = await browser.open(await fleet.target('root'), options);
      for (const [view, scene] of due) {
        await (typeof scene === 'string' ? showView(page, scene) : scene(page));
        const name = `${REVIEW_FOLDER ? `${state}-` : ''}${view}-${look}.webp`;
        await writeFile(join(FOLDER, name), await photograph(page));
      }
    } finally {
      await browser.close();
    }
  }
}

async function showEditor(page: Page): Promise<void> {
  await showView(page, '#/services');
  const dialog = await openDialog(page, 'Apply a file');
  const head = 'apiVersion: tendril/v1\nkind: Service\nmetadata: { name: pos }\n';
  await pasteManifest(dialog, `${head}spec:\n  runtime: container\n  im`);
  await dialog.getByRole('status').getByText('Line').waitFor();
  await page.keyboard.press('Control+Space');
  await dialog.getByRole('listbox').waitFor();
}

async function showPreview(page: Page): Promise<void> {
  await showView(page, '#/services/web');
  const dialog = await openDialog(page, 'Edit');
  const manifest = await readManifest(dialog);
  await previewManifest(dialog, manifest.replace('128Mi', '256Mi'));
  await dialog.locator('ins').waitFor();
}

async function showTerminal(page: Page): Promise<void> {
  await showView(page, views.instance ?? '');
  const dialog = await openDialog(page, 'Terminal');
  await dialog.getByText('Connected').waitFor();
  await page.keyboard.type('uname -sm\n');
  await dialog.getByText('Linux').waitFor();
}

/** Playwright itself writes only PNG and JPEG, which are larger. */
async function photograph(page: Page): Promise<Buffer> {
  const session = await page.context().newCDPSession(page);
  const { data } = await session.send('Page.captureScreenshot', {
    format: 'webp',
    quality: QUALITY,
  });
  return Buffer.from(data, 'base64');
}
