/** A deployment whose first node cannot run containers, and the tests of rollbacks in it. */
import { expect, test } from 'vitest';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import { CALM_DEPLOYMENT } from '../../src/sim/deployment/deployment-knobs.ts';
import { DeploymentWorld } from '../../src/sim/deployment/deployment-world.ts';
import { Scenario } from './scenario.ts';

export const CONTAINER = { runtime: 'container', image: 'till:1', resources: { cpu: 1.5 } };
export const PROCESS = { runtime: 'process', command: ['till'], resources: { cpu: 0.1 } };
export const DATABASE = { ...PROCESS, volumes: [{ name: 'data', path: 'data' }] };

/** Three nodes of two cores, of which the first has no container runtime. */
export async function boot(clusters: number): Promise<Scenario> {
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
export const versionsOf = (s: Scenario) => s.versionsByNode().map((versions) => versions.join(''));

interface RollbackLayout {
  readonly clusters: number;
  readonly isApplication: boolean;
  readonly replicas: string;
}

export function testRollbacks({ clusters, isApplication, replicas }: RollbackLayout): void {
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
}
