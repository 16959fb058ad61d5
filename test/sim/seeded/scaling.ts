/** A cluster grows and shrinks with its load, while its services keep running (ADR 0048). */
import { expect } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import type { Print } from '../../../src/core/raft/testing/digest.ts';
import { Formations } from '../../../src/features/micro-clouds/core/orchestrator/formations.ts';
import { topologySpecSchema } from '../../../src/features/micro-clouds/core/topology.ts';
import { whyNotFormed } from '../../../src/sim/formation/formation-convergence.ts';
import { formationKnobsOf } from '../../../src/sim/formation/formation-knobs.ts';
import { FormationWorld } from '../../../src/sim/formation/formation-world.ts';
import { policyRequest } from '../../../src/sim/formation/scaling-client.ts';
import { ServiceContinuity } from '../../../src/sim/formation/service-continuity.ts';

const MINUTE_MS = 60_000;

export async function runScalingSeed(seed: number, print: Print) {
  const world = new FormationWorld(
    {
      ...formationKnobsOf(seed),
      nodes: 6,
      faults: [],
      lossRate: 0,
    },
    print,
  );
  const settledWith = async (nodes: number) => {
    await world.settle(() => whyNotFormed(world), {
      withinMs: 10 * MINUTE_MS,
      restMs: 5_000,
      everyMs: 1_000,
    });
    const formations = must(world.home.process, 'a leader').core.state.part(Formations);
    expect(formations.clusters.get('milan-north-m1')?.formation.members).toHaveLength(nodes);
    expect(world.freeNodes()).toHaveLength(6 - nodes);
  };
  return await world.play(async () => {
    await world.boot();
    const spec = topologySpecSchema.parse({
      regions: { north: { m1: { select: 'memory>=1Gi', count: 3 } } },
    });
    const topology = { kind: 'Topology', name: 'milan', labels: {}, spec };
    const ignore = () => undefined;
    world.ask({ type: 'applyResource', ...topology }, ignore);
    await world.run(5_000);
    await settledWith(3);
    const continuity = new ServiceContinuity(world);
    world.load = 0.9;
    const policy = { cluster: 'milan/north/m1', min: 2, max: 5, down: { for: '2m' } };
    world.ask(policyRequest('m1', policy), ignore);
    await world.run(10 * MINUTE_MS);
    await settledWith(5);
    world.load = 0.1;
    await world.run(10 * MINUTE_MS);
    await settledWith(2);
    continuity.end();
    return {};
  });
}
