/** A box that its home has removed may be stolen, so its formed cluster has to lock it out too. */

import { existsSync } from 'node:fs';
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { Network } from '../../rig/network.ts';

const TIMEOUT_MS = 120_000;
vi.setConfig({ testTimeout: 3 * TIMEOUT_MS, hookTimeout: 3 * TIMEOUT_MS });

const TOPOLOGY = `apiVersion: tendril/v1
kind: Topology
metadata: { name: milan }
spec: { regions: { north: { m1: { nodes: { pi1: {}, pi2: {}, pi3: {}, pi4: {} } } } } }
`;

const volumes = [{ name: 'data', path: 'data' }];
const SALES = 'pi4/volumes/db.1/data/sales';

let network: Network;
let site: Deployment;

const tendril = (command: string, input = '') =>
  site.cliWithInput(input, '--context', 'root', ...command.split(' '));
const pathOf = (path: string) => join(site.directory, path);
const listMembers = async () => (await tendril('--site milan-north-m1 get nodes -o name')).stdout;

beforeAll(async () => {
  network = await Network.open();
  site = await startDeployment({ network });
  for (const name of ['pi1', 'pi2', 'pi3', 'pi4']) await site.addNode(name, 'root', [], 'free');
  expect(await tendril('apply -f - --wait', TOPOLOGY)).toMatchObject({ exitCode: 0 });
});

afterAll(async () => {
  await site?.close();
  await network?.close();
});

async function removeAtHome(name: string): Promise<void> {
  expect(await tendril(`node remove ${name} --accept-loss`)).toMatchObject({ exitCode: 0 });
  const hasLeft = async () => {
    const members = await listMembers();
    return members.includes('pi2') && !members.includes(name);
  };
  await site.until(`${name} has left`, hasLeft, TIMEOUT_MS);
}

test('a removed worker leaves its cluster, and cannot join it again', async () => {
  await site.apply('root', 'db', {
    replicas: 1,
    placement: { cluster: 'milan-north-m1', node: 'pi4' },
    volumes,
  });
  await site.running('root', 'db', 1, TIMEOUT_MS);
  await writeFile(pathOf(SALES), 'sold');
  expect((await tendril('node remove pi4')).stderr).toContain('--accept-loss');
  await removeAtHome('pi4');
  const box = site.node('pi4');
  await box.powerCut();
  await rename(pathOf('pi4/cluster'), pathOf('kept'));
  await expect(box.start()).rejects.toThrow('does not recognise this token');
  expect(await listMembers()).not.toContain('pi4');
  await rm(pathOf('pi4/cluster'), { recursive: true });
  await rename(pathOf('kept'), pathOf('pi4/cluster'));
});

test('with a new token, the worker returns with its data', async () => {
  await writeFile(pathOf('token'), await site.token('root', 'free'));
  await site
    .node('pi4')
    .start([
      '--join',
      `https://${site.root.place?.address}:${site.root.port}`,
      '--token-file',
      pathOf('token'),
    ]);
  await site.until('pi4 is back', async () => (await listMembers()).includes('pi4'), TIMEOUT_MS);
  await site.running('root', 'db', 1, TIMEOUT_MS);
  expect(await readFile(pathOf(SALES), 'utf8')).toBe('sold');
});

test('a removed voter leaves too, and the others keep working', async () => {
  await removeAtHome('pi1');
  await site.apply('root', 'web', { replicas: 1 });
  await site.running('root', 'web', 1, TIMEOUT_MS);
});

test('the data of a removed member can be given up', async () => {
  await removeAtHome('pi4');
  await site.apply('root', 'db', { replicas: 1, volumes });
  const removal = await tendril('node remove milan-north-m1/pi4 --accept-loss');
  expect(removal).toMatchObject({ exitCode: 0 });
  const hasMoved = () => ['pi2', 'pi3'].some((name) => existsSync(pathOf(`${name}/volumes/db.1`)));
  await site.until('db has a new volume', hasMoved, TIMEOUT_MS);
});
