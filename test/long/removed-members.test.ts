/** A box that its home has removed may be stolen, so its formed cluster has to lock it out too. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { Network } from '../rig/network.ts';

const TIMEOUT_MS = 120_000;
vi.setConfig({ testTimeout: 3 * TIMEOUT_MS, hookTimeout: 3 * TIMEOUT_MS });

const TOPOLOGY = `apiVersion: tendril/v1
kind: Topology
metadata: { name: milan }
spec: { regions: { north: { m1: { nodes: { pi1: {}, pi2: {}, pi3: {}, pi4: {} } } } } }
`;

let network: Network;
let site: Deployment;

const tendril = (command: string, input = '') =>
  site.cliWithInput(input, '--context', 'root', ...command.split(' '));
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
  expect(await tendril(`node remove ${name}`)).toMatchObject({ exitCode: 0 });
  const hasLeft = async () => {
    const members = await listMembers();
    return members.includes('pi2') && !members.includes(name);
  };
  await site.until(`${name} has left`, hasLeft, TIMEOUT_MS);
}

test('a removed worker leaves its cluster, and cannot join it again', async () => {
  await removeAtHome('pi4');
  const box = site.node('pi4');
  await box.kill();
  await rm(join(site.directory, 'pi4/cluster'), { recursive: true });
  await expect(box.start()).rejects.toThrow('does not recognise this token');
  expect(await listMembers()).not.toContain('pi4');
});

test('the founder, which is a voter, leaves too', () => removeAtHome('pi1'));

test('the other members keep working, and their volumes need consent to a removal', async () => {
  await site.apply('root', 'db', { replicas: 1, volumes: [{ name: 'data', path: 'data' }] });
  await site.running('root', 'db', 1, TIMEOUT_MS);
  expect((await tendril('node remove pi2')).stderr).toContain('--accept-loss');
});
