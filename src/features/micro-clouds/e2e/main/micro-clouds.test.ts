/**
 * Clusters are formed from free nodes, changed and dissolved, while a service keeps answering. Each
 * node is a real process with a network of its own (constellations, section 5.3.1, on a small
 * scale).
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../../../../test/rig/deployment.ts';
import { Network } from '../../../../../test/rig/network.ts';
import { PROGRAM } from '../../../../../test/rig/tendril-process.ts';

const NODES = ['pi1', 'pi2', 'pi3', 'pi4', 'pi5'];
const TIMEOUT = '90s';

let network: Network;
let site: Deployment;

beforeAll(async () => {
  network = await Network.open();
  site = await startDeployment({ network, flags: () => ['--log-level', 'debug'] });
  for (const name of NODES) await site.addNode(name, 'root', [], 'free');
});

afterAll(async () => {
  await site?.close();
  await network?.close();
});

async function tendril(...words: string[]): Promise<string> {
  const { exitCode, stderr, stdout } = await site.cli('--context', 'root', ...words);
  expect(exitCode, stderr).toBe(0);
  return stdout;
}

const OWN_SERVICE = `apiVersion: tendril/v1
kind: Service
metadata: { name: own }
spec: { runtime: process, command: [sleep, '1000000'] }
`;

const CONFIG = `apiVersion: tendril/v1
kind: Config
metadata: { name: motd }
spec: { nodes: { select: region=north }, data: { text: Welcome } }
`;

/** As a user beside the cluster, who cannot reach the root. */
function inCluster(...words: string[]): Promise<string> {
  return atSite('--context', 'milan-north-m1', ...words);
}

async function atSite(...words: string[]): Promise<string> {
  const [program = '', ...prefix] = site.node('pi5').place?.command ?? [];
  const { stdout } = await promisify(execFile)(
    program,
    [...prefix, process.execPath, PROGRAM, ...words],
    { env: site.env },
  );
  return stdout;
}

async function applyTopology(regions: string): Promise<string> {
  const file = join(site.directory, 'milan.yaml');
  const head = 'apiVersion: tendril/v1\nkind: Topology\nmetadata: { name: milan }\n';
  await writeFile(file, `${head}spec:\n  regions:\n${regions}`);
  return tendril('apply', '-f', file, '--wait', '--timeout', TIMEOUT);
}

const namesOf = async (kind: string) =>
  (await tendril('get', kind, '-o', 'name')).trim().split('\n').toSorted();

test('a topology forms clusters, which run services', async () => {
  const output = await applyTopology(
    '    north: { m1: { nodes: { pi1: {}, pi2: {}, pi3: { name: third } } } }\n' +
      '    south: { m2: { select: os=linux, count: 1, labels: { purpose: water } } }\n',
  );
  expect(output).toBe('topology/milan created\ntopology/milan is ready\n');
  expect(await namesOf('clusters')).toEqual(['cluster/milan-north-m1', 'cluster/milan-south-m2']);
  expect(await namesOf('nodes')).toContain('node/milan-north-m1/third');
  await site.apply('root', 'web', { replicas: 1, placement: { labels: { region: 'south' } } });
  const [instance] = await site.running('root', 'web', 1);
  expect(instance?.child).toBe('milan-south-m2');
});

test('the same topology in another order starts nothing', async () => {
  const output = await applyTopology(
    '    south: { m2: { labels: { purpose: water }, count: 1, select: os=linux } }\n' +
      '    north: { m1: { nodes: { pi3: { name: third }, pi2: {}, pi1: {} } } }\n',
  );
  expect(output).toBe('topology/milan unchanged\ntopology/milan is ready\n');
});

test('a region can be selected for a command and for a config', async () => {
  const output = await tendril(
    ...['run', '--on', 'region=north', '--parallel', 'per-node', '--rolling', '1'],
    ...['--', 'echo', 'here'],
  );
  const nodes = ['pi1', 'pi2', 'third'].map((name) => `milan-north-m1/${name}`);
  expect(output.match(/^\S+(?= +\| here$)/gm)?.toSorted()).toEqual(nodes);
  const manifest = join(site.directory, 'motd.yaml');
  await writeFile(manifest, CONFIG);
  await tendril('apply', '-f', manifest);
  const has = (node: string) => existsSync(join(site.directory, node, 'configs/motd/text'));
  await site.until('all have it', () => ['pi1', 'pi2', 'pi3'].every(has), 10_000);
  expect(['pi4', 'pi5'].filter(has)).toEqual([]);
});

test('a cluster that ends gives its work to the others, and its nodes return', async () => {
  await site.apply('root', 'web', { replicas: 1 });
  const output = await applyTopology(
    '    north: { m1: { nodes: { pi1: {}, pi2: {}, pi3: { name: third }, pi4: {} } } }\n',
  );
  expect(output).toContain('topology/milan is ready');
  const [instance] = await site.running('root', 'web', 1, 30_000);
  expect(instance?.child).toBe('milan-north-m1');
});

test('the users of a cluster need no root, and their services run without it', async () => {
  await atSite('--context', 'root', 'context', 'add', '--site', 'milan-north-m1');
  // Otherwise the orchestrator would have to vouch for them.
  expect(await inCluster('events')).not.toContain('cannot reach it over UDP');
  await network.cut(['root']);
  try {
    const manifest = join(site.directory, 'own.yaml');
    await writeFile(manifest, OWN_SERVICE);
    await inCluster('apply', '-f', manifest, '--wait', '--timeout', TIMEOUT);
    expect(await inCluster('get', 'instances', '--no-headers')).toMatch(/^own-\d+ +RUNNING/m);
    await inCluster('delete', 'service', 'own');
  } finally {
    await network.heal();
  }
});

test('the clusters of a topology go on without it, and it finds them again', async () => {
  const clusters = await tendril('get', 'clusters', '-o', 'name');
  expect(await tendril('delete', 'topology', 'milan', '--orphan')).toBe(
    'topology/milan deleted, its clusters keep running\n',
  );
  expect(await tendril('get', 'topologies')).toMatch(/^milan +ORPHANED/m);
  const output = await applyTopology(
    '    north: { m1: { nodes: { pi1: {}, pi2: {}, pi3: { name: third }, pi4: {} } } }\n',
  );
  expect(output).toBe('topology/milan changed\ntopology/milan is ready\n');
  expect(await tendril('get', 'clusters', '-o', 'name')).toBe(clusters);
});

test('canaries wait for the user, and the command does not', async () => {
  const output = await applyTopology(
    '    north: { m1: { select: os=linux, count: 1 } }\n  strategy: { type: canary }\n',
  );
  expect(output).toContain('topology/milan has canaries that are ready');
  expect(await tendril('topology', 'revert', 'milan', '--wait', '--timeout', TIMEOUT)).toBe(
    'topology/milan is ready\n',
  );
});

test('a deleted topology leaves nothing on its nodes', async () => {
  await tendril('delete', 'service', 'web');
  await tendril('delete', 'topology', 'milan', '--timeout', TIMEOUT);
  expect(await tendril('get', 'topologies', '--no-headers')).toBe('');
  await site.until(
    'all nodes are free',
    async () => {
      const { items } = await site.api('root').nodes();
      return items.filter(({ state }) => state === 'free').length === NODES.length;
    },
    60_000,
  );
  for (const name of NODES)
    expect(await readdir(join(site.directory, name))).not.toContain('cluster');
  const hasConfig = (name: string) => existsSync(join(site.directory, name, 'configs/motd'));
  await site.until('no node has the config', () => !NODES.some(hasConfig), 10_000);
});

test('the protocol monitor accepts all of these formations, but not without a join', async () => {
  const check = async (isKept: (line: string) => boolean) => {
    for (const { log, name } of site.processes.values()) {
      const lines = log.map((line) => JSON.stringify(line)).filter(isKept);
      await writeFile(join(site.directory, `${name}.log`), lines.join('\n'));
    }
    return site.cli('topology', 'check', ...['root', ...NODES].map((name) => `${name}.log`));
  };
  const all = await check(() => true);
  expect(all.stdout).toMatch(/^All \d{2,} messages follow the formation protocol\.\n$/);
  expect(all.exitCode).toBe(0);

  const broken = await check((line) => !line.includes('"type":"join","node":"pi2"'));
  expect(broken.stdout).toMatch(/^pi[123]\.log:\d+: .* does not allow "cluster → pi2: formation"/);
  expect(broken.exitCode).toBe(1);

  const silent = await check((line) => !line.includes('"level":"debug"'));
  expect(silent.stderr).toContain('--log-level debug');
});
