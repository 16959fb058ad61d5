/**
 * No automatic step takes a node with a volume from its formed cluster
 * (volumes/no-silent-replacement, ADR 0030).
 */
import { expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import { Formations } from '../../src/features/micro-clouds/core/orchestrator/formations.ts';
import { topologySpecSchema } from '../../src/features/micro-clouds/core/topology.ts';
import { formationKnobsOf } from '../../src/sim/formation/formation-knobs.ts';
import { FormationWorld } from '../../src/sim/formation/formation-world.ts';
import { policyRequest } from '../../src/sim/formation/scaling-client.ts';
import { specOf } from './scenario.ts';

const MINUTE_MS = 60_000;
const CLUSTER = 'milan-north-m1';

interface Cloud {
  readonly world: FormationWorld;
  readonly ask: (request: ClientRequest) => Promise<void>;
  readonly members: () => readonly string[];
  /** The machines that run an instance of `db`. */
  readonly hosts: () => readonly string[];
}

/** Three members, two spare nodes, and a service with a volume. `on`: where it runs. */
async function withCloud(
  on: (members: readonly string[]) => object,
  play: (cloud: Cloud) => Promise<void>,
) {
  const world = new FormationWorld({ ...formationKnobsOf(1), nodes: 5, faults: [], lossRate: 0 });
  const ask = async (request: ClientRequest) => {
    world.ask(request, () => undefined);
    await world.run(30_000);
  };
  const members = () =>
    must(world.home.process, 'a leader')
      .core.state.part(Formations)
      .clusters.get(CLUSTER)
      ?.formation.members.map(({ node }) => node) ?? [];
  const hosts = () =>
    world.machines.flatMap(({ name, running }) =>
      [...running].some((id) => id.startsWith('db-')) ? name : [],
    );
  await world.play(async () => {
    await world.boot();
    const cluster = { select: 'memory>=1Gi', count: 3 };
    const topology = topologySpecSchema.parse({ regions: { north: { m1: cluster } } });
    await ask({
      type: 'applyResource',
      kind: 'Topology',
      name: 'milan',
      labels: {},
      spec: topology,
    });
    const spec = specOf({ volumes: [{ name: 'data', path: 'data' }], ...on(members()) });
    await ask({ type: 'applyService', name: 'db', labels: {}, spec });
    await play({ world, ask, members, hosts });
    return {};
  });
}

const anyMember = () => ({ placement: { cluster: CLUSTER } });

test('a member with a volume is waited for, and its service starts nowhere else', () =>
  withCloud(anyMember, async ({ hosts, members, world }) => {
    const [before, [holder = '']] = [members(), hosts()];
    world.machine(holder).kill();
    await world.run(13 * MINUTE_MS);
    expect(members()).toEqual(before);
    expect(hosts().filter((name) => name !== holder)).toEqual([]);
    world.machine(holder).start();
    await world.run(MINUTE_MS);
    expect(hosts()).toEqual([holder]);
  }));

const shrink = policyRequest('m1', {
  cluster: 'milan/north/m1',
  min: 1,
  max: 3,
  down: { for: '1m' },
});

test('a cluster shrinks around the volume of a deleted service', () =>
  withCloud(
    (members) => ({ placement: { cluster: CLUSTER, node: members.at(-1) } }),
    async ({ ask, hosts, members, world }) => {
      const holders = hosts();
      await ask({ type: 'deleteService', name: 'db' });
      world.load = 0.01;
      await ask(shrink);
      await world.run(6 * MINUTE_MS);
      expect(members()).toEqual(holders);
    },
  ));

test('a cluster with a volume on each node does not shrink', () =>
  withCloud(
    () => ({ ...anyMember(), replicas: 'per-node' }),
    async ({ ask, hosts, members, world }) => {
      world.load = 0.01;
      await ask(shrink);
      await world.run(4 * MINUTE_MS);
      expect(members()).toHaveLength(3);
      expect(hosts()).toEqual(members());
    },
  ));

test('a cleanup policy does not end an orphaned cluster that holds a volume', () =>
  withCloud(anyMember, async ({ ask, members, world }) => {
    await ask({ type: 'deleteService', name: 'db' });
    await ask({ type: 'orphanTopology', name: 'milan' });
    const spec = { orphans: MINUTE_MS };
    await ask({ type: 'applyResource', kind: 'CleanupPolicy', name: 'default', labels: {}, spec });
    await world.run(4 * MINUTE_MS);
    expect(members()).toHaveLength(3);
  }));
