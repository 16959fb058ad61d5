/** Nodes that lack an engine (placer/engine-features-need-engine), a runtime or a device. */
import { expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { readSpec } from '../../src/core/model/spec/stored-spec.ts';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import { CALM_DEPLOYMENT } from '../../src/sim/deployment/deployment-knobs.ts';
import { DeploymentWorld } from '../../src/sim/deployment/deployment-world.ts';
import { checkReleaseWithoutEngine, PINNED, UNPINNED } from './missing-engine.ts';
import { Scenario } from './scenario.ts';

test('only the node with an engine gets what needs one, and others take another variant', async () => {
  const s = await Scenario.boot({}, 2, 'container', (site, n) => site !== 'c2' || n !== 2);
  await s.apply('pinned', { ...PINNED, replicas: 'per-node' });
  await s.apply('pulled', { ...UNPINNED, replicas: 3 });
  const variants = [{ ...UNPINNED, architecture: 'amd64' }, PINNED];
  const spec = readSpec({ variants, replicas: 'per-node' });
  await s.world.submit(s.root, { type: 'applyService', name: 'either', labels: {}, spec });
  await s.world.run(3_000);
  expect(s.places('pinned')).toHaveLength(4);
  expect(s.places('either')).toHaveLength(4);
  expect(s.places('pulled')).toEqual(['c2/n2', 'c2/n2', 'c2/n2']);
});

// test/long/fleet/sim-release-layouts.test.ts has more layouts.
test('a release that needs an engine leaves the running version alone', () =>
  checkReleaseWithoutEngine(1, 'per-site'));

const CAMERA = { ...PINNED, resources: { devices: { camera: 1 } } };

/** Only the site c2, if there is one, has a node with processes and many cores. */
async function bootUnequalSites(clusters: number, replicas: string) {
  const world = new DeploymentWorld({ ...CALM_DEPLOYMENT, seed: 7, nodesPerCluster: 0, clusters });
  const total = { cpuMilli: 2_000, memoryBytes: 2 ** 31, diskBytes: 2 ** 33 };
  const plain = { total, runtimes: ['container'], labels: {}, architecture: 'amd64' } as const;
  const [first = world.root, second] = world.clusters;
  world.addNode(first, 'n1', plain);
  if (second)
    world.addNode(second, 'n1', {
      ...plain,
      total: { ...total, cpuMilli: 16_000 },
      runtimes: ['container', 'process'],
    });
  await world.boot();
  const release = async (members: Record<string, object>) => {
    const specs = Object.entries(members).map(([name, spec]) => [
      name,
      { ...spec, replicas, update: { deadline: '30s' } },
    ]);
    await world.submit(world.root, applicationRequest('shop', Object.fromEntries(specs)));
    await world.run(90_000);
  };
  return { world, release, host: must(world.nodes[0], 'the first node').host };
}

const PROCESS = { runtime: 'process', command: ['scan'] };

test.each([
  { clusters: 2, replicas: 'per-site', added: PROCESS },
  { clusters: 1, replicas: 'per-site', added: CAMERA },
  { clusters: 2, replicas: 'per-node', added: PROCESS },
  { clusters: 0, replicas: 'per-site', added: CAMERA },
  { clusters: 0, replicas: 'per-node', added: CAMERA },
  { clusters: 2, replicas: 'per-site', added: { ...PINNED, resources: { cpu: 8 } } },
])('places/replacement-waits: case %#, $replicas', async ({ added, clusters, replicas }) => {
  const { host, release, world } = await bootUnequalSites(clusters, replicas);
  await release({ db: PINNED, old: PINNED });
  const before = host.running();
  expect(before).toHaveLength(2);
  await release({ db: PINNED, added });
  expect(host.running()).toEqual(before);
  const { state } = must(world.root.driver, 'the root').core;
  const failed = state.services.get('shop-old')?.versions?.find((one) => one.outcome === 'failed');
  expect(failed?.reason).toMatch(/runtime process|camera|cores|resources/);
});

test('a member that a site has always skipped does not hold back a removal', async () => {
  const { host, release } = await bootUnequalSites(2, 'per-site');
  await release({ db: PINNED, old: PINNED });
  await release({ db: PINNED, old: PINNED, scanner: PROCESS });
  await release({ db: PINNED, scanner: PROCESS });
  expect(host.running()).toEqual([expect.stringMatching(/^shop-db/)]);
});
