/** Nodes that lack an engine (placer/engine-features-need-engine), a runtime or a device. */
import { describe, expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { readSpec } from '../../src/core/model/spec/stored-spec.ts';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import { serviceView } from '../../src/services/reconcile/core/service-views.ts';
import { CALM_DEPLOYMENT } from '../../src/sim/deployment/deployment-knobs.ts';
import { DeploymentWorld } from '../../src/sim/deployment/deployment-world.ts';
import { series } from '../rig/series.ts';
import { Scenario } from './scenario.ts';

const UNPINNED = { runtime: 'container', image: 'till:1' };
const PINNED = { ...UNPINNED, imageDigest: `sha256:${'a'.repeat(64)}` };
const DATA = { volumes: [{ name: 'data', path: '/data' }] };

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

describe.each(
  [
    { clusters: 1, replicas: 'per-site' },
    { clusters: 0, replicas: 1 },
    { clusters: 1, replicas: 1 },
    { clusters: 1, replicas: 'per-node' },
    { clusters: 2, replicas: 'per-site' },
  ].slice(0, series(1, 5)),
)('with $clusters sites and replicas: $replicas', ({ clusters, replicas }) => {
  test('a release that needs an engine leaves the running version alone', async () => {
    const s = await Scenario.boot({ clusters }, 1, 'container', (site) => site !== 'c2');
    const release = async (program: object, VERSION: string) => {
      const common = { replicas, env: { VERSION }, update: { deadline: '30s' } };
      const [kept, changed] = [
        { ...PINNED, ...common },
        { ...program, ...common },
      ];
      await s.apply('db', { ...changed, ...DATA });
      await s.apply('web', { ...changed, update: { ...common.update, strategy: 'recreate' } });
      await s.world.submit(
        s.root,
        applicationRequest('shop', { db: { ...kept, ...DATA }, till: changed }),
      );
      await s.world.submit(
        s.root,
        applicationRequest('renamed', { db: kept, [`v${VERSION}`]: changed }),
      );
      await s.world.run(15_000);
    };
    await release(PINNED, '1');
    const { host } = must(s.world.nodes[0], 'the node');
    const before = host.running();
    expect(before).toHaveLength(6);
    await release(UNPINNED, '2');
    expect(host.running()).toEqual(before);
    const { core } = must(s.root.driver, 'the root');
    for (const name of ['db', 'renamed-v2']) {
      const view = serviceView(
        must(core.state.services.get(name), name),
        core.viewContext(s.root.clock.nowMs()),
      );
      expect(view.reason, name).toMatch(/needs Docker or Podman.*tendril image push/);
    }
    await s.world.run(60_000);
    expect(host.running()).toEqual(before);
  });
});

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

test.each(
  [
    { clusters: 2, replicas: 'per-site', added: PROCESS },
    { clusters: 1, replicas: 'per-site', added: CAMERA },
    { clusters: 2, replicas: 'per-node', added: PROCESS },
    { clusters: 0, replicas: 'per-site', added: CAMERA },
    { clusters: 0, replicas: 'per-node', added: CAMERA },
    { clusters: 2, replicas: 'per-site', added: { ...PINNED, resources: { cpu: 8 } } },
  ].slice(0, series(4, 6)),
)('places/replacement-waits: case %#, $replicas', async ({ added, clusters, replicas }) => {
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
