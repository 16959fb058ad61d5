/** The dashboard shows how a self-organising service follows a real user. */
import { rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { findAccessibilityProblems, goTo, TestBrowser } from '../../rig/browser.ts';
import { rowsWith } from '../../rig/browser-actions.ts';
import { startDeployment } from '../../rig/deployment.ts';
import { Network } from '../../rig/network.ts';
import { NetworkUser, SERVICE_FOR_USERS } from '../../rig/network-user.ts';

const POSITIONS: Readonly<Record<string, string>> = {
  'root-1': '48.14,11.58',
  'root-2': '45.46,9.19',
};

test('shows the capacity grid, slow users, and their migration', async () => {
  const loadFile = join(tmpdir(), `tendril-load-${process.pid}.json`);
  await writeFile(loadFile, JSON.stringify({ cpu: 0.1, memory: 0.1, disk: 0.1 }));
  onTestFinished(() => rm(loadFile));
  const network = await Network.open();
  onTestFinished(() => network.close());
  const host = await network.add('user');
  const flags = (name: string) =>
    name === 'root'
      ? ['--dns', '0.0.0.0:53', '--dns-zone', 'edge.test']
      : ['--position', POSITIONS[name] ?? '', '--load-from', loadFile];
  const site = await startDeployment({ nodes: 2, network, flags });
  onTestFinished(() => site.close());
  const browser = await TestBrowser.start();
  onTestFinished(() => browser.close());
  const declare = (max: number) =>
    site.apply('root', 'game', { ...SERVICE_FOR_USERS, selfOrganising: { max, latency: 50 } });

  await declare(1);
  const [first] = await site.running('root', 'game', 1);
  const page = await browser.open(await site.target('root'));
  await goTo(page, '#/services/game');
  const map = page.getByRole('group', { name: 'Map of instances and users' });
  await map.getByText('90% CPU free').waitFor();

  await network.setDelay('user', must(first, 'an instance').node, 100);
  const user = new NetworkUser(host, must(site.root.place, 'a host').address, 'game.edge.test');
  onTestFinished(() => user.stop());
  await map.getByText(/^1 user, \d+ ms$/).waitFor();
  await rowsWith(page, 'groups of users', 'game-1').waitFor();

  await declare(2);
  await rowsWith(page, 'migrations', 'game-1game-2').waitFor();
  await map.locator('.migration', { hasText: 'game-1 to game-2' }).waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
});
