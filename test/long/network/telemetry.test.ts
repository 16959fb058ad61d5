/** The export with real processes, through outages of a site and of the collector. */
import { existsSync } from 'node:fs';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { findAccessibilityProblems, showView, TestBrowser } from '../../rig/browser.ts';
import { TracedTree, WAIT_MS } from '../../rig/traced-tree.ts';

let tree: TracedTree;
beforeAll(async () => {
  tree = await TracedTree.open({ nodes: 1, wires: true });
});
afterAll(() => tree?.close());

test('reads, copies and stops are traced too', async () => {
  const spec = { runtime: 'process', command: ['sleep', '1000000'], placement: { site: 'eu' } };
  await tree.team.apply('Service', 'till', spec);
  await tree.site.running('root', 'till.retail', 1);
  const logs = 'GET /v1/instances/:id/logs';
  expect(await tree.exportedPath(await tree.traced('logs', 'retail_till-1'), /logs$/)).toEqual(
    ['root', 'eu', 'eu/shop'].map((at) => `${at}: ${logs}`),
  );
  const copy = await tree.traced('cp', import.meta.filename, 'till:copy');
  expect(await tree.exportedPath(copy, /^cp relayed/)).toHaveLength(4);
  expect(await tree.exportedPath(await tree.traced('stop', 'till'), /^received/)).toHaveLength(5);
});

test('a site that is offline buffers across a crash, and exports when it returns', async () => {
  const { collector, site } = tree;
  await tree.applyExporter({ signals: ['traces', 'events', 'output'] });
  await tree.untilDescribed('shop', /^ +\(here\) +output/m);
  site.wire('shop').refuse();
  await site.apply('shop', 'own', { command: ['sh', '-c', 'seq 3; exec sleep 1000000'] });
  await tree.untilDescribed('shop', /output +3 \(.*the site is offline/s);
  await tree.untilDescribed('root', /Problems:\n +eu\/shop: /);
  await site.node('shop').kill();
  await site.node('shop').start();
  await site.api('shop').transport.json('POST', '/v1/services/own/stop');
  expect(tree.linesOf('own')).toEqual([]);
  site.wire('shop').heal();
  const has = (name: string) =>
    collector.spans.some((one) => one.name === name && one.resource['tendril.site'] === 'eu/shop');
  const isComplete = () =>
    has('POST /v1/apply') && has('POST /v1/services/:name/stop') && tree.linesOf('own').length >= 3;
  await site.until('the collector has all records', isComplete, WAIT_MS);
  expect(tree.linesOf('own').slice(0, 3)).toEqual(['1', '2', '3']);
  expect((await site.cli('--context', 'shop', 'get', 'traces')).stdout).toContain('POST apply');
});

test('while the collector is down, the oldest records are dropped, and describe says so', async () => {
  const { collector, site } = tree;
  collector.status = 503;
  await tree.applyExporter({ signals: ['events', 'output'], buffer: '64Ki' });
  const command = ['sh', '-c', 'seq 2000; exec sleep 1000000'];
  await site.apply('root', 'chatty', { command, placement: { node: 'root-1' } });
  await tree.untilDescribed('root', /\(here\) +output +\d+ \([^)]*\) +\d{4}.*with status 503/s);
  await tree.untilDescribed('root', /is dropping records/);
  collector.status = 200;
  await tree.applyExporter({ signals: ['events', 'output'], buffer: '65Ki' }); // ends the back-off
  await site.until('the last line arrives', () => tree.linesOf('chatty').includes('2000'), WAIT_MS);
  const dropped = 2_000 - tree.linesOf('chatty').length;
  await tree.untilDescribed('root', new RegExp(`\\(here\\) +output +0 +${dropped} `));
});

test('the dashboard shows a trace through the levels, and why the export fails', async () => {
  const { collector, site } = tree;
  collector.status = 503;
  await tree.traced('start', 'till');
  const browser = await TestBrowser.start();
  onTestFinished(() => browser.close());
  const page = await browser.open(await site.target('root'));
  const rowOf = (table: string, name: RegExp) =>
    page.getByRole('table', { name: table }).getByRole('row', { name }).first();
  await showView(page, '#/traces');
  await rowOf('buffers', /events.*status 503/).waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
  await rowOf('traces', /apply service\/till/)
    .getByRole('link')
    .click();
  await rowOf('steps', /eu\/shop.*running on shop/).waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
});

test('a worker has stored nothing, and deleting the exporter deletes all buffers', async () => {
  const { site } = tree;
  const filesOf = async (name: string) =>
    (await readdir(site.node(name).directory, { recursive: true })).join();
  expect(await filesOf('root-1')).not.toMatch(/telemetry|spans/);
  expect(await filesOf('shop')).toContain('telemetry/');
  await site.cli('--context', 'root', 'delete', 'exporter', 'default');
  for (const name of ['root', 'eu', 'shop'])
    await site.until(
      `${name} has no buffers`,
      async () => !(await filesOf(name)).includes('telemetry/'),
      WAIT_MS,
    );
});

test('buffers that a crash has left behind are deleted at the next start', async () => {
  const { site } = tree;
  const shop = site.node('shop');
  const buffers = join(shop.directory, 'telemetry');
  await shop.kill();
  await mkdir(join(buffers, 'events'), { recursive: true });
  await writeFile(join(buffers, 'events', '1.jsonl'), '{}\n');
  await shop.start();
  await site.until('the buffers are gone', () => !existsSync(buffers), WAIT_MS);
});
