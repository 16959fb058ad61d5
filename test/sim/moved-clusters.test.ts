/** A cluster that moves to another topology of the same file keeps running (ADR 0048). */
import { expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { Formations } from '../../src/features/micro-clouds/core/orchestrator/formations.ts';
import { topologySpecSchema } from '../../src/features/micro-clouds/core/topology.ts';
import { whyNotFormed } from '../../src/sim/formation/formation-convergence.ts';
import { formationKnobsOf } from '../../src/sim/formation/formation-knobs.ts';
import { FormationWorld } from '../../src/sim/formation/formation-world.ts';

const TIMES = { withinMs: 600_000, restMs: 5_000, everyMs: 1_000 };

const topology = (name: string, cluster: string, ...nodes: readonly string[]) => {
  const regions = {
    north: { [cluster]: { nodes: Object.fromEntries(nodes.map((node) => [node, {}])) } },
  };
  return { name, labels: {}, spec: topologySpecSchema.parse({ regions }) };
};

test('only the labels of its nodes change', async () => {
  const world = new FormationWorld({ ...formationKnobsOf(1), nodes: 4, faults: [], lossRate: 0 });
  const apply = async (...items: ReturnType<typeof topology>[]) => {
    world.ask({ type: 'applyTopologies', items }, () => undefined);
    await world.run(5_000);
    await world.settle(() => whyNotFormed(world), TIMES);
  };
  const cluster = () =>
    must(
      must(world.home.process, 'a leader')
        .core.state.part(Formations)
        .clusters.get('milan-north-m1'),
      'the cluster',
    );
  await world.play(async () => {
    await world.boot();
    await apply(topology('milan', 'm1', 'n1', 'n2', 'n3'));
    const { firstNumber } = cluster().formation;
    await apply(topology('milan', 'm2', 'n4'), topology('rome', 'm1', 'n1', 'n2', 'n3'));
    expect(cluster()).toMatchObject({ topology: 'rome', formation: { firstNumber } });
    for (const { labels } of cluster().formation.members) expect(labels.topology).toBe('rome');
    return {};
  });
});
