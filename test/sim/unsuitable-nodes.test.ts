/** The rollback of a release that has reached places where the earlier version cannot run. */
import { describe, expect, test } from 'vitest';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import { CALM_DEPLOYMENT } from '../../src/sim/deployment/deployment-knobs.ts';
import { DeploymentWorld } from '../../src/sim/deployment/deployment-world.ts';
import { series } from '../rig/series.ts';
import { Scenario } from './scenario.ts';

const CONTAINER = { runtime: 'container', image: 'till:1', resources: { cpu: 1.5 } };
const PROCESS = { runtime: 'process', command: ['till'], resources: { cpu: 0.1 } };
const DATABASE = { ...PROCESS, volumes: [{ name: 'data', path: 'data' }] };

/** Three nodes of two cores, of which the first has no container runtime. */
async function boot(clusters: number): Promise<Scenario> {
  const world = new DeploymentWorld({ ...CALM_DEPLOYMENT, seed: 7, nodesPerCluster: 0, clusters });
  for (const at of [0, 1, 2])
    world.addNode(world.clusters[at % clusters] ?? world.root, `n${at + 1}`, {
      total: { cpuMilli: 2_000, memoryBytes: 2 ** 31, diskBytes: 2 ** 33 },
      runtimes: at === 0 ? ['process'] : ['container', 'process'],
      labels: {},
      architecture: 'amd64',
    });
  await world.boot();
  return new Scenario(world);
}

/** For each node, the versions of its running instances, such as `12` during a switch. */
const versionsOf = (s: Scenario) => s.versionsByNode().map((versions) => versions.join(''));

describe.each(
  [
    { clusters: 1, replicas: 'per-node', isApplication: false },
    { clusters: 3, replicas: 'per-site', isApplication: true },
    { clusters: 0, replicas: 'per-node', isApplication: true },
    { clusters: 0, replicas: 'per-node', isApplication: false },
    { clusters: 2, replicas: 'per-node', isApplication: true },
    { clusters: 3, replicas: 'per-site', isApplication: false },
  ].slice(0, series(2, 6)),
)('rollouts/skip-unsuitable-nodes: %j', ({ clusters, isApplication, replicas }) => {
  const running = (...versions: string[]) =>
    versions.map((one) => (isApplication ? one + one : one));

  async function release(s: Scenario, program: object, VERSION: string): Promise<void> {
    const common = { replicas, env: { VERSION }, update: { deadline: '30s' } };
    const members = { till: { ...program, ...common }, db: { ...DATABASE, ...common } };
    if (isApplication) await s.world.submit(s.root, applicationRequest('shop', members));
    else await s.apply('till', members.till);
  }

  async function releaseToAllNodes(): Promise<Scenario> {
    const s = await boot(clusters);
    await release(s, CONTAINER, '1');
    await s.world.run(20_000);
    await release(s, PROCESS, '2');
    await s.world.until(() => versionsOf(s).every((one) => one.includes('2')), 90_000, 'all run 2');
    return s;
  }

  test('an automatic rollback reaches the other nodes, and holds no capacity', async () => {
    const s = await releaseToAllNodes();
    const lastUpdated = clusters === 2 ? 'n2' : 'n3';
    await s.keepCrashing('2', 30_000, lastUpdated);
    await s.world.run(60_000);
    expect(versionsOf(s)).toEqual(running('2', '1', '1'));
    await s.apply('report', { resources: { cpu: 1 } }, s.world.clusters[0]);
    await s.world.run(5_000);
    expect(s.places('report')).toEqual([s.world.nodes[0]?.name]);
  });

  test('a manual rollback outlasts a power cut, and the next release reaches all', async () => {
    const s = await releaseToAllNodes();
    await s.world.run(30_000);
    const type = isApplication ? 'rollbackApplication' : 'rollbackService';
    await s.world.submit(s.root, { type, name: isApplication ? 'shop' : 'till' });
    await s.world.run(2_000);
    for (const machine of s.world.machines()) machine.cutPower();
    await s.world.run(1_000);
    for (const machine of s.world.machines()) machine.start();
    await s.world.run(90_000);
    expect(versionsOf(s)).toEqual(running('2', '1', '1'));
    const reasons = s.views(isApplication ? 'shop-till' : 'till').map(({ reason }) => reason);
    expect(reasons.join()).toContain('has no runtime container');
    await release(s, PROCESS, '3');
    await s.world.run(90_000);
    expect(versionsOf(s)).toEqual(running('3', '3', '3'));
  });
});

test('a skipped node keeps a member that only the newer version has', async () => {
  const s = await boot(2);
  const release = async (programs: Record<string, object>, VERSION: string) => {
    const members = Object.entries(programs).map(([name, program]) => [
      name,
      { ...program, replicas: 'per-node', env: { VERSION }, update: { deadline: '30s' } },
    ]);
    await s.world.submit(s.root, applicationRequest('shop', Object.fromEntries(members)));
    await s.world.run(90_000);
  };
  await release({ till: CONTAINER }, '1');
  await release({ till: PROCESS, db: DATABASE }, '2');
  await s.world.submit(s.root, { type: 'rollbackApplication', name: 'shop' });
  await s.world.run(120_000);
  expect(versionsOf(s)).toEqual(['22', '1', '1']);
  await release({ till: PROCESS }, '3');
  expect(versionsOf(s)).toEqual(['3', '3', '3']);
});

test('`strategy: recreate` rolls back once the unsuitable node is drained', async () => {
  const s = await boot(0);
  const common = { replicas: 'per-node', update: { strategy: 'recreate' } };
  await s.apply('till', { ...CONTAINER, ...common, env: { VERSION: '1' } });
  await s.world.run(20_000);
  await s.apply('till', { ...PROCESS, ...common, env: { VERSION: '2' } });
  await s.world.run(30_000);
  await s.world.submit(s.root, { type: 'rollbackService', name: 'till' });
  await s.world.run(20_000);
  expect(versionsOf(s)).toEqual(['2', '2', '2']);
  await s.world.submit(s.root, { type: 'drainChild', child: 'n1', draining: true });
  await s.world.run(20_000);
  expect(versionsOf(s)).toEqual(['', '1', '1']);
});
