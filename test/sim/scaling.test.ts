/** Clusters with a ScalingPolicy grow and shrink with their load, in virtual time (ADR 0025). */
import { expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { Formations } from '../../src/features/micro-clouds/core/orchestrator/formations.ts';
import { topologySpecSchema } from '../../src/features/micro-clouds/core/topology.ts';
import { whyNotFormed } from '../../src/sim/formation/formation-convergence.ts';
import { formationKnobsOf } from '../../src/sim/formation/formation-knobs.ts';
import { FormationWorld } from '../../src/sim/formation/formation-world.ts';
import { policyRequest } from '../../src/sim/formation/scaling-client.ts';
import { ServiceContinuity } from '../../src/sim/formation/service-continuity.ts';
import { series } from '../rig/series.ts';

const MINUTE_MS = 60_000;
const SEEDS = Array.from({ length: series(3, 100) }, (_, at) => at + 1);

test.each(SEEDS)('services run on while a cluster grows and shrinks, seed %i', async (seed) => {
  const world = new FormationWorld({
    ...formationKnobsOf(seed),
    nodes: 6,
    faults: [],
    lossRate: 0,
  });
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
  await world.play(async () => {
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
});

test.each([
  { unit: 'clusters', cluster: 'milan/north/m1', copies: ['milan-north-m1-2'] },
  { unit: 'regions', region: 'milan/north', copies: ['milan-north-2-m1', 'milan-north-2-m2'] },
])('a topology gets more $unit, and keeps those in use', async ({ copies, ...target }) => {
  const world = new FormationWorld({ ...formationKnobsOf(1), nodes: 6, faults: [], lossRate: 0 });
  const settledWith = async (added: readonly string[], free: number) => {
    const times = { withinMs: 10 * MINUTE_MS, restMs: 5_000, everyMs: 1_000 };
    await world.settle(() => whyNotFormed(world), times);
    const { clusters } = must(world.home.process, 'a leader').core.state.part(Formations);
    expect(new Set(clusters.keys())).toEqual(
      new Set(['milan-north-m1', 'milan-north-m2', ...added]),
    );
    expect(world.freeNodes()).toHaveLength(free);
  };
  await world.play(async () => {
    await world.boot();
    const select = 'memory>=1Gi';
    const north = { m1: { select, count: 2 }, m2: { select, count: 1 } };
    const spec = topologySpecSchema.parse({ regions: { north } });
    const ignore = () => undefined;
    world.ask({ type: 'applyResource', kind: 'Topology', name: 'milan', labels: {}, spec }, ignore);
    await world.run(5_000);
    await settledWith([], 3);
    world.load = 0.9;
    const windows = { up: { for: '10s' }, down: { for: '20s' } };
    world.ask(policyRequest('m1', { ...target, ...windows, min: 1, max: 2 }), ignore);
    await world.run(MINUTE_MS);
    await settledWith(copies, target.unit === 'regions' ? 0 : 1);
    world.load = 0.1;
    await world.run(MINUTE_MS);
    // Each simulated cluster declares a service of its own (topology/copies-keep-data).
    await settledWith(copies, target.unit === 'regions' ? 0 : 1);
    return {};
  });
});
