/** A worker of a formed cluster that becomes a voter (ADR 0048). */
import { expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { topologySpecSchema } from '../../src/features/micro-clouds/core/topology.ts';
import { whyNotFormed } from '../../src/sim/formation/formation-convergence.ts';
import { formationKnobsOf } from '../../src/sim/formation/formation-knobs.ts';
import { FormationWorld } from '../../src/sim/formation/formation-world.ts';
import { HOME } from '../../src/sim/formation/home.ts';

const TIMES = { withinMs: 1_800_000, restMs: 5_000, everyMs: 1_000 };

test('it restarts offline after an attempt to join as a voter has failed', async () => {
  const world = new FormationWorld({ ...formationKnobsOf(1), nodes: 3, faults: [], lossRate: 0 });
  const apply = (voters: number) => {
    const m1 = { nodes: { n1: {}, n2: {}, n3: {} }, voters };
    const spec = topologySpecSchema.parse({ regions: { north: { m1 } } });
    const topology = { kind: 'Topology', name: 'milan', labels: {}, spec } as const;
    world.ask({ type: 'applyResource', ...topology }, () => undefined);
  };
  await world.play(async () => {
    await world.boot();
    apply(1);
    await world.run(5_000);
    await world.settle(() => whyNotFormed(world), TIMES);
    const worker = must(
      world.machines.find(({ process }) => process?.part?.kind === 'worker'),
      'a worker',
    );
    apply(3);
    const isPromoted = () =>
      worker.process?.received?.members.some(
        ({ isVoter, node }) => isVoter && node === worker.name,
      ) === true;
    await world.until(isPromoted, 60_000, 'the worker receives its new role');
    const ends = [HOME, 'n1', 'n2', 'n3'].map((other) => world.cut(worker.name, other));
    await world.run(5_000);
    worker.kill();
    worker.start();
    await world.run(10_000);
    expect(worker.process?.part?.kind).toBe('worker');
    for (const end of ends) end();
    await world.settle(() => whyNotFormed(world), TIMES);
    expect(worker.process?.part?.kind).toBe('voter');
    return {};
  });
});
