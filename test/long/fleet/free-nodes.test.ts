/** Free nodes join a pool, are found by a query, and get no work; real processes. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

let site: Deployment;

beforeAll(async () => {
  site = await startDeployment({ nodes: 1, clusters: { garching: 1 } });
  const north = ['--label', 'site=north', '--position', '48.25,11.65'];
  await site.addNode('pi', 'root', north, 'free');
  await site.addNode('mini', 'garching', ['--memory', '512Mi'], 'free');
});

afterAll(async () => {
  await site?.close();
});

const TOPOLOGY = `apiVersion: tendril/v1
kind: Topology
metadata: { name: milan }
spec: { regions: { north: { m1: { nodes: { a: {}, b: {} } } } } }
`;

/** What the command prints, without the colours and the context. */
async function tendril(...words: string[]) {
  const { exitCode, stdout, stderr } = await site.cli('--context', 'root', ...words);
  expect(exitCode, stderr).toBe(0);
  return { stdout, stderr };
}

test('a query finds free nodes by what they have, also those of clusters', async () => {
  const selector = 'os=linux,site=north,memory>=2GB,cores:2';
  const { stdout } = await tendril('query', '-l', selector, '--near', '48.14,11.58');
  expect(stdout).toMatch(/^NAME .*\npi +\S+ +2 +2Gi .* 13 km\n$/);
  expect(await tendril('query', '--all', '-o', 'name')).toEqual({
    stdout: 'node/pi\nnode/garching/mini\n',
    stderr: '',
  });
  expect(await tendril('query', '--all', '-l', 'memory>=4GB')).toEqual({
    stdout: '',
    stderr: 'No free node matches. The nearest is pi. It lacks memory>=4GB (has 2Gi).\n',
  });
  const profile = await readFile(join(site.directory, 'pi/documents/node.json'), 'utf8');
  expect(JSON.parse(profile)).toMatchObject({ parent: { isFree: true } });
});

test('no service runs on a free node', async () => {
  await site.apply('root', 'everywhere', { replicas: 'per-node' });
  const instances = await site.running('root', 'everywhere', 2);
  expect(instances.map(({ child }) => child).sort()).toEqual(['garching', 'root-1']);
  expect((await tendril('get', 'nodes', '--no-headers')).stdout).toMatch(/^pi +free /m);
  const id = instances.find(({ child }) => child === 'root-1')?.id ?? '';
  await expect(site.api('root').migrate(id, { node: 'pi' })).rejects.toThrow('pi is a free node');
});

test('a label that is changed counts for queries, placement and templates', async () => {
  const found = async () => (await tendril('query', '-l', 'site=south', '-o', 'name')).stdout;
  expect(await found()).toBe('');
  await tendril('node', 'label', 'pi', 'site=south');
  expect(await found()).toBe('node/pi\n');

  await site.apply('root', 'till', {
    command: ['sh', '-c', 'echo till $TILL; sleep 1000000'],
    env: { TILL: `\${node.labels.till}` },
    placement: { labels: { shop: 'yes' } },
  });
  await tendril('node', 'label', 'root-1', 'shop=yes', 'till=7');
  const [instance] = await site.running('root', 'till', 1);
  const hasPrinted = async () => (await tendril('logs', instance?.id ?? '')).stdout === 'till 7\n';
  await site.until('the service has printed the label', hasPrinted, 10_000);
});

test('nodes that find another orchestrator at the address of their cluster say so', async () => {
  const url = `https://127.0.0.1:${site.cluster('root').port}`;
  for (const name of ['a', 'b']) await site.addNode(name, 'root', ['--public-url', url], 'free');
  const file = join(site.directory, 'milan.yaml');
  await writeFile(file, TOPOLOGY);
  await tendril('apply', '-f', file);
  const isTold = async () =>
    (await tendril('describe', 'topology', 'milan')).stdout.includes(
      `a different orchestrator is listening at ${url}; start each node with its own --listen`,
    );
  await site.until('an operation says so', isTold, 20_000);
});

test('a free node that joins again with the token of a worker gets work', async () => {
  const mini = site.node('mini');
  await mini.stop();
  const url = `https://127.0.0.1:${site.cluster('garching').port}`;
  await mini.start(['--join', url, '--token', await site.token('garching', 'worker')]);
  const runsThere = async () => {
    const instances = await site.api('garching').instances();
    return instances.some(({ child, state }) => child === 'mini' && state === 'RUNNING');
  };
  await site.until('an instance runs on mini', runsThere, 15_000);
});
