/** Builds the documentation site, and searches it in Chromium. The first run installs VitePress. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { TestBrowser } from '../../rig/browser.ts';
import { npmEnv } from '../../rig/npm-env.ts';

const SCRIPT = join(import.meta.dirname, '../../../scripts/docs.mjs');

test('a reader finds a page by searching, and opens its example', {
  timeout: 600_000,
}, async () => {
  const site = await mkdtemp(join(tmpdir(), 'tendril-site-'));
  onTestFinished(() => rm(site, { recursive: true }));
  await promisify(execFile)(process.execPath, [SCRIPT, 'build', '--outDir', site], {
    env: npmEnv(),
  });

  const browser = await TestBrowser.start();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.route('**', (route) => {
    const path = join(site, new URL(route.request().url()).pathname.replace(/\/$/, '/index.html'));
    return route.fulfill(existsSync(path) ? { path } : { status: 404 });
  });
  await page.goto('http://localhost/', { waitUntil: 'networkidle' });
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('searchbox').fill('deploy the till');
  await page.getByRole('link', { name: /Deploy the till/ }).click();

  const example = await page.getByRole('link', { name: 'till.yaml' }).getAttribute('href');
  await page.goto(`http://localhost${example}`);
  expect(await page.textContent('body')).toContain('replicas: per-site');
});
