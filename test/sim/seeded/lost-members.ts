/** A formed cluster loses a member, and gets a successor from the pool (ADR 0048). */
import { expect } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import type { Print } from '../../../src/core/raft/testing/digest.ts';
import { Formations } from '../../../src/features/micro-clouds/core/orchestrator/formations.ts';
import { topologySpecSchema } from '../../../src/features/micro-clouds/core/topology.ts';
import { whyNotFormed } from '../../../src/sim/formation/formation-convergence.ts';
import { formationKnobsOf } from '../../../src/sim/formation/formation-knobs.ts';
import { FormationWorld } from '../../../src/sim/formation/formation-world.ts';

export const MINUTE_MS = 60_000;

export const topology = (cluster: object) => {
  const spec = topologySpecSchema.parse({ regions: { north: { m1: cluster } } });
  return { type: 'applyResource', kind: 'Topology', name: 'milan', labels: {}, spec } as const;
};

export function openWorld(seed: number, print: Print = null): FormationWorld {
  return new FormationWorld(
    { ...formationKnobsOf(seed), nodes: 5, faults: [], lossRate: 0 },
    print,
  );
}

export const membersOf = ({ home }: FormationWorld) =>
  must(home.process, 'a leader')
    .core.state.part(Formations)
    .clusters.get('milan-north-m1')
    ?.formation.members.map(({ node }) => node) ?? [];

export const settle = (world: FormationWorld) =>
  world.settle(() => whyNotFormed(world), {
    withinMs: 10 * MINUTE_MS,
    restMs: 5_000,
    everyMs: 1_000,
  });

export async function runLostMembersSeed(seed: number, print: Print) {
  const world = openWorld(seed, print);
  return await world.play(async () => {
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
}
