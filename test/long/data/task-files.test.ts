/** What the nodes of a site keep of the tasks that the root has given them. */
import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

const WAIT_MS = 120_000;

let edge: Deployment;
beforeAll(async () => {
  edge = await startDeployment({ clusters: { ulm: 2 } });
}, 300_000);
afterAll(() => edge?.close());

const tendril = (words: string) => edge.cli('--context', 'root', ...words.split(' '));

test('a cancelled run has the output of each node of a site', { timeout: 300_000 }, async () => {
  const command = ['sh', '-c', 'echo at $NODE; exec sleep 600'];
  const env = { NODE: `\${node.name}` };
  const spec = { runtime: 'process', command, env, parallel: 'per-node' } as const;
  await edge.api('root').runs.submit([{ id: 'each', name: 'each', spec }]);
  const running = () => [...edge.processes.values()].filter((one) => one.instances().length > 0);
  await edge.until('both parts begin', () => running().length === 2, WAIT_MS);
  const expected = running().map(({ name }) => `==> ${name} <==\nat ${name}\n`);
  await tendril('task cancel each');
  await edge.until('both parts stop', () => running().length === 0, WAIT_MS);
  expect(await tendril('task logs each')).toMatchObject({ stderr: '', stdout: expected.join('') });
});

test('artifacts/expired-bytes-go: inputs and outputs', { timeout: 300_000 }, async () => {
  await writeFile(join(edge.directory, 'offer'), 'half price\n');
  expect((await tendril('object set offer offer --ttl 30s')).exitCode).toBe(0);
  const spec = {
    runtime: 'process' as const,
    command: ['sh', '-c', 'tr a-z A-Z < in > out'],
    inputs: [{ object: 'offer', path: 'in' }],
    outputs: [{ object: 'loud', path: 'out', ttl: '30s' }],
  };
  await edge.api('root').runs.submit([{ id: 'shout', name: 'shout', spec }]);
  expect((await tendril('task wait shout')).stdout).toBe('shout SUCCEEDED\n');
  const folders = [...edge.processes.values()].map(({ directory }) => directory);
  const findFiles = () =>
    `${spawnSync('grep', ['-rliD', 'skip', 'half price', ...folders]).stdout}`;
  expect(findFiles()).toContain('/blobs/');
  await expect.poll(findFiles, { timeout: WAIT_MS, interval: 3_000 }).toBe('');
});
