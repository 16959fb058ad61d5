/** Clusters with a ScalingPolicy grow and shrink with their load, in virtual time (ADR 0048). */

import { describe, expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { FRUGAL_HEARTBEAT_MS } from '../../src/core/model/messages/heartbeat.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import { scalingPolicyKind } from '../../src/features/micro-clouds/core/kinds/scaling-policy/kind.ts';
import { Formations } from '../../src/features/micro-clouds/core/orchestrator/formations.ts';
import { topologySpecSchema } from '../../src/features/micro-clouds/core/topology.ts';
import { whyNotFormed } from '../../src/sim/formation/formation-convergence.ts';
import { formationKnobsOf } from '../../src/sim/formation/formation-knobs.ts';
import { FormationWorld } from '../../src/sim/formation/formation-world.ts';
import { OWN_SERVICE } from '../../src/sim/formation/formed-group.ts';
import { HOME } from '../../src/sim/formation/home.ts';
import { policyRequest } from '../../src/sim/formation/scaling-client.ts';
import { specOf } from '../sim/scenario.ts';
import { runSeed } from '../sim/simulations.ts';

const MINUTE_MS = 60_000;

test.each([1, 2, 3])('services run on while a cluster grows and shrinks, seed %i', async (seed) => {
  await runSeed('scaling', seed);
});

const [ORIGINAL, COPY] = ['milan-north-m1', 'milan-north-m1-2'];
const CLUSTERS = { unit: 'clusters', cluster: 'milan/north/m1' };
const ONE_NODE = { select: 'memory>=1Gi', count: 1 };

/** A topology that a policy has grown from one unit to two. */
class GrownTopology {
  readonly world = new FormationWorld({
    ...formationKnobsOf(1),
    nodes: 4,
    faults: [],
    lossRate: 0,
  });

  static async play(
    target: object,
    scenario: (milan: GrownTopology) => Promise<void>,
    north: object = { m1: ONE_NODE },
  ): Promise<void> {
    const milan = new GrownTopology();
    const { world } = milan;
    await world.play(async () => {
      await world.boot();
      await milan.apply({ regions: { north } });
      world.load = 0.9;
      const windows = { up: { for: '10s' }, down: { for: '20s' } };
      await milan.submit(policyRequest('m1', { ...target, ...windows, min: 1, max: 2 }));
      await world.run(30_000);
      await scenario(milan);
      return {};
    });
  }

  get formations(): Formations {
    return must(this.world.home.process, 'a leader').core.state.part(Formations);
  }

  get clusters(): string[] {
    return [...this.formations.clusters.keys()].sort();
  }

  get failure(): string | undefined {
    return this.formations.operationOf('milan')?.reason;
  }

  membersOf(cluster: string) {
    return this.formations.clusters.get(cluster)?.formation.members ?? [];
  }

  machinesOf(cluster: string) {
    return this.world.machines.filter(({ folder }) => folder?.group.name === cluster);
  }

  leaderOf(cluster: string) {
    return must(this.machinesOf(cluster)[0]?.folder?.group.leader, `the leader of ${cluster}`);
  }

  /** Sends the request to the home, or directly to a formed cluster. */
  async submit(request: ClientRequest, cluster?: string): Promise<void> {
    const to = () => (cluster ? this.leaderOf(cluster) : this.world.home.process);
    const results: unknown[] = [];
    this.world.request('user', to, request, (result) => results.push(result));
    await this.world.run(15_000);
    expect(results).toMatchObject([{ ok: true }]);
  }

  apply(written: object): Promise<void> {
    const spec = topologySpecSchema.parse(written);
    return this.submit({
      type: 'applyResource',
      kind: 'Topology',
      name: 'milan',
      labels: {},
      spec,
    });
  }

  /** Changes the topology without its policy, which takes back what the policy has added. */
  async reset(): Promise<void> {
    await this.submit(scalingPolicyKind.deleteRequest('m1'));
    await this.apply({ regions: { north: { m1: { ...ONE_NODE, retention: '2h' } } } });
  }

  /** Each simulated cluster begins with a service of its own. */
  empty(cluster: string): Promise<void> {
    return this.submit({ type: 'deleteService', name: OWN_SERVICE }, cluster);
  }

  /** Leaves a volume on each node, of which the home learns only from the cluster's report. */
  async storeData(cluster: string): Promise<void> {
    const spec = specOf({ replicas: 'per-node', volumes: [{ name: 'data', path: 'data' }] });
    await this.submit({ type: 'applyService', name: 'db', labels: {}, spec }, cluster);
    await this.submit({ type: 'deleteService', name: 'db' }, cluster);
  }

  /** Applies a service with a volume at the cluster, and returns how many instances then run. */
  async runDatabase(cluster: string): Promise<number> {
    const spec = specOf({ volumes: [{ name: 'data', path: 'data' }] });
    await this.submit({ type: 'applyService', name: 'till', labels: {}, spec }, cluster);
    const running = this.machinesOf(cluster).flatMap((machine) => [...machine.running]);
    return running.filter((id) => id.startsWith('till-')).length;
  }

  /** Returns a function that reconnects the cluster and lets it follow its home. */
  disconnect(cluster: string): () => Promise<void> {
    const ends = this.machinesOf(cluster).map(({ name }) => this.world.cut(name, HOME));
    return async () => {
      for (const end of ends) end();
      await this.world.run(MINUTE_MS);
    };
  }

  /** Gives the cluster an instance that cannot move, so that dissolving it has to wait. */
  pin(cluster: string): Promise<void> {
    const spec = specOf({ placement: { cluster } });
    return this.submit({ type: 'applyService', name: 'pinned', labels: {}, spec });
  }
}

test.each([
  { ...CLUSTERS, copies: [COPY] },
  { unit: 'regions', region: 'milan/north', copies: ['milan-north-2-m1', 'milan-north-2-m2'] },
])('a policy adds $unit, and removes them once they are empty', ({ copies, ...target }) =>
  GrownTopology.play(
    target,
    async (milan) => {
      const { world } = milan;
      const declared = [ORIGINAL, 'milan-north-m2'];
      await milan.submit(world.service('shop', 8));
      expect([...(milan.machinesOf(copies[0] ?? '')[0]?.running ?? [])].join()).toContain('shop');
      world.load = 0.1;
      await world.run(30_000);
      expect(milan.clusters).toEqual([...declared, ...copies].sort());
      for (const copy of copies) await milan.empty(copy);
      await world.run(2 * MINUTE_MS);
      expect(milan.clusters).toEqual(declared);
      expect(world.freeNodes()).toHaveLength(2);
      expect(whyNotFormed(world)).toEqual([]);
    },
    { m1: ONE_NODE, m2: ONE_NODE },
  ),
);

describe('topology/keeps-data', () => {
  test.each([false, true])('a change keeps an offline copy (new leader: %s)', (isNewLeader) =>
    GrownTopology.play(CLUSTERS, async (milan) => {
      await milan.empty(COPY);
      const reconnect = milan.disconnect(COPY);
      await milan.storeData(COPY);
      if (isNewLeader) milan.world.home.stop();
      milan.world.home.start();
      await milan.world.run(MINUTE_MS);
      await milan.reset();
      await reconnect();
      expect(milan.machinesOf(COPY)).toHaveLength(1);
      expect(milan.failure).toBe(`${COPY} is offline and may hold volumes`);
    }),
  );

  test('a user can give up an offline copy by removing it', () =>
    GrownTopology.play(CLUSTERS, async (milan) => {
      milan.disconnect(COPY);
      await milan.submit({ type: 'removeChild', child: COPY, acceptsLoss: true });
      await milan.reset();
      await milan.world.run(MINUTE_MS);
      expect(milan.clusters).toEqual([ORIGINAL]);
    }));

  test.each([
    [{ leadership: 'on-demand' }, 'rolling'],
    [{ labels: { tier: 'b' } }, 'recreate'],
  ])('a change to %j does not form a copy with a volume again', (change, type) =>
    GrownTopology.play(CLUSTERS, async (milan) => {
      await milan.storeData(COPY);
      const m1 = { ...ONE_NODE, ...change };
      await milan.apply({ regions: { north: { m1 } }, strategy: { type } });
      expect(milan.failure).toBe(`${COPY} holds a volume`);
    }),
  );

  const removals: Record<string, (milan: GrownTopology) => Promise<void>> = {
    change: (milan) => milan.reset(),
    scale: ({ world }) => {
      world.load = 0.1;
      return world.run(FRUGAL_HEARTBEAT_MS + 40_000);
    },
    dissolve: async (milan) => {
      await milan.submit({ type: 'orphanTopology', name: 'milan' });
      const policy = { kind: 'CleanupPolicy', name: 'default', labels: {} };
      await milan.submit({ type: 'applyResource', ...policy, spec: { orphans: MINUTE_MS } });
      await milan.world.run(3 * MINUTE_MS);
    },
  };

  test.each(Object.entries(removals))('a copy goes offline during a %s', (action, remove) =>
    GrownTopology.play(CLUSTERS, async (milan) => {
      await milan.empty(COPY);
      await milan.pin(COPY);
      await remove(milan);
      expect(milan.formations.operationOf('milan')).toMatchObject({ action, state: 'IN_PROGRESS' });
      const reconnect = milan.disconnect(COPY);
      await milan.storeData(COPY);
      await milan.submit({ type: 'deleteService', name: 'pinned' });
      await reconnect();
      expect(milan.machinesOf(COPY)).toHaveLength(1);
      await milan.submit({ type: 'deleteResource', kind: 'Topology', name: 'milan' });
      expect(milan.machinesOf(COPY)).toEqual([]);
    }),
  );

  /** Cuts the cluster off while the home commits its `nth` decision about it from now. */
  function cutAtDecision(milan: GrownTopology, cluster: string, nth: number) {
    let reconnect: (() => Promise<void>) | undefined;
    const numbers = new Set([milan.formations.clusters.get(cluster)?.formation.number]);
    milan.world.home.onCommit = () => {
      numbers.add(milan.formations.clusters.get(cluster)?.formation.number);
      if (numbers.size > nth) reconnect ??= milan.disconnect(cluster);
    };
    return () => must(reconnect, 'a decision')();
  }

  test.each(Object.entries(removals))('a volume overtakes the decision of a %s', (_, remove) =>
    GrownTopology.play(CLUSTERS, async (milan) => {
      await milan.empty(COPY);
      const reconnect = cutAtDecision(milan, COPY, 1);
      await remove(milan);
      await milan.storeData(COPY);
      await reconnect();
      await milan.world.run(4 * MINUTE_MS); // the node's queries of its home have backed off
      expect(milan.machinesOf(COPY)).toHaveLength(1);
      expect(await milan.runDatabase(COPY)).toBe(1);
    }),
  );

  test('a cluster that has agreed to its end creates no volume', () =>
    GrownTopology.play(CLUSTERS, async (milan) => {
      await milan.empty(COPY);
      const reconnect = cutAtDecision(milan, COPY, 2);
      milan.world.load = 0.1;
      await milan.world.until(() => milan.membersOf(COPY).length === 0, MINUTE_MS, 'the end');
      expect(await milan.runDatabase(COPY)).toBe(0);
      await reconnect();
      expect(milan.machinesOf(COPY)).toEqual([]);
    }));

  test('a volume overtakes the decision to release a node', () =>
    GrownTopology.play({ cluster: 'milan/north/m1' }, async (milan) => {
      const reconnect = cutAtDecision(milan, ORIGINAL, 1);
      await milan.reset();
      await milan.storeData(ORIGINAL);
      await reconnect();
      const [one = '', other = ''] = milan.machinesOf(ORIGINAL).map(({ name }) => name);
      milan.world.cut(one, other);
      await milan.world.run(MINUTE_MS);
      expect(milan.machinesOf(ORIGINAL)).toHaveLength(2);
    }));

  test('a cluster that never finishes forming creates no volume, and is undone', async () => {
    const milan = new GrownTopology();
    const { world } = milan;
    await world.play(async () => {
      await world.boot();
      world.cut('n1', 'n2');
      await milan.apply({ regions: { north: { m1: { nodes: { n1: {}, n2: {} }, voters: 1 } } } });
      const reconnect = milan.disconnect(ORIGINAL);
      expect(await milan.runDatabase(ORIGINAL)).toBe(0);
      await world.run(3 * MINUTE_MS);
      await reconnect();
      expect(milan.formations.operationOf('milan')?.state).toBe('FAILED');
      expect(world.freeNodes()).toHaveLength(4);
      return {};
    });
  });

  test('a cluster that may create volumes is not founded again while it is offline', async () => {
    const milan = new GrownTopology();
    const { world } = milan;
    await world.play(async () => {
      await world.boot();
      let reconnect: (() => Promise<void>) | undefined;
      world.home.onCommit = () => {
        const { formation } = milan.formations.clusters.get(ORIGINAL) ?? {};
        if (formation && !formation.closed) reconnect ??= milan.disconnect(ORIGINAL);
      };
      await milan.apply({ regions: { north: { m1: ONE_NODE } } });
      const { group } = must(milan.machinesOf(ORIGINAL)[0]?.folder, 'a founder');
      await world.run(3 * MINUTE_MS);
      expect(milan.failure).not.toBe('');
      expect(milan.membersOf(ORIGINAL)).toHaveLength(1);
      expect(milan.machinesOf(ORIGINAL)[0]?.folder?.group).toBe(group);
      await reconnect?.();
      expect(world.freeNodes()).toHaveLength(4);
      return {};
    });
  });

  test.each([false, true])('a change keeps an added node (offline: %s)', (isOffline) =>
    GrownTopology.play({ cluster: 'milan/north/m1' }, async (milan) => {
      const reconnect = isOffline ? milan.disconnect(ORIGINAL) : null;
      await milan.storeData(ORIGINAL);
      await milan.reset();
      await reconnect?.();
      // A node that is cut off from its cluster asks its home whether it is still a member.
      const [one = '', other = ''] = milan.machinesOf(ORIGINAL).map(({ name }) => name);
      milan.world.cut(one, other);
      await milan.world.run(MINUTE_MS);
      expect(milan.machinesOf(ORIGINAL)).toHaveLength(2);
      expect(milan.failure).toMatch(isOffline ? /is offline/ : /holds a volume/);
    }),
  );

  test('undoing a failed growth keeps a new node that has got a volume', () =>
    GrownTopology.play({ cluster: 'milan/north/m1' }, async (milan) => {
      const { world } = milan;
      const [works = '', fails = ''] = world.freeNodes();
      await milan.submit(scalingPolicyKind.deleteRequest('m1'));
      for (const { name } of world.machines) world.cut(fails, name);
      await milan.apply({ regions: { north: { m1: { ...ONE_NODE, count: 4, voters: 1 } } } });
      await milan.storeData(ORIGINAL);
      await world.run(2 * MINUTE_MS);
      expect(milan.failure).toContain(fails);
      expect(milan.formations.clusterOf(works)).toMatchObject({ isSettled: true });
      expect(world.freeNodes()).toEqual([fails]);
      await milan.apply({ regions: { north: { m1: { ...ONE_NODE, count: 2 } } } });
      expect(milan.formations.operationOf('milan')?.state).toBe('CREATED');
    }));
});
