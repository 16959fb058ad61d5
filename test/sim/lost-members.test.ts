/** Members of a formed cluster that are gone for long get a successor from the pool (ADR 0025). */
import { expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { Formations } from '../../src/features/micro-clouds/core/orchestrator/formations.ts';
import { topologySpecSchema } from '../../src/features/micro-clouds/core/topology.ts';
import { whyNotFormed } from '../../src/sim/formation/formation-convergence.ts';
import { formationKnobsOf } from '../../src/sim/formation/formation-knobs.ts';
import { FormationWorld } from '../../src/sim/formation/formation-world.ts';
import { series } from '../rig/series.ts';

const MINUTE_MS = 60_000;

const topology = (cluster: object) => {
  const spec = topologySpecSchema.parse({ regions: { north: { m1: cluster } } });
  return { type: 'applyResource', kind: 'Topology', name: 'milan', labels: {}, spec } as const;
};

function openWorld(seed: number): FormationWorld {
  return new FormationWorld({ ...formationKnobsOf(seed), nodes: 5, faults: [], lossRate: 0 });
}

const membersOf = ({ home }: FormationWorld) =>
  must(home.process, 'a leader')
    .core.state.part(Formations)
    .clusters.get('milan-north-m1')
    ?.formation.members.map(({ node }) => node) ?? [];

const settle = (world: FormationWorld) =>
  world.settle(() => whyNotFormed(world), {
    withinMs: 10 * MINUTE_MS,
    restMs: 5_000,
    everyMs: 1_000,
  });

const SEEDS = Array.from({ length: series(1, 100) }, (_, at) => at + 1);

test.each(SEEDS)('another node takes its place after 10 minutes, with seed %i', async (seed) => {
  const world = openWorld(seed);
  await world.play(async () => {
    await world.boot();
    world.ask(topology({ select: 'memory>=1Gi', count: 3 }), () => undefined);
    await world.run(5_000);
    await settle(world);
    const before = membersOf(world);
    const lost = must(before[seed % before.length], 'a member');
    world.machine(lost).kill();
    await world.run(9 * MINUTE_MS);
    expect(membersOf(world)).toEqual(before);
    await world.run(3 * MINUTE_MS);
    const now = membersOf(world);
    expect(now).toHaveLength(3);
    expect(now).not.toContain(lost);
    world.machine(lost).start();
    await settle(world);
    expect(world.freeNodes()).toContain(lost);
    return {};
  });
});

test('a node that the topology names is waited for', async () => {
  const world = openWorld(1);
  await world.play(async () => {
    await world.boot();
    world.ask(topology({ nodes: { n1: {}, n2: {}, n3: {} } }), () => undefined);
    await world.run(5_000);
    await settle(world);
    world.machine('n2').kill();
    await world.run(15 * MINUTE_MS);
    expect(membersOf(world)).toEqual(['n1', 'n2', 'n3']);
    world.machine('n2').start();
    await settle(world);
    return {};
  });
});
