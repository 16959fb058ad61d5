/** Members of a formed cluster that are gone for long get a successor from the pool (ADR 0048). */
import { expect, test } from 'vitest';
import { MINUTE_MS, membersOf, openWorld, settle, topology } from './seeded/lost-members.ts';
import { runSeed } from './simulations.ts';

test('another node takes its place after 10 minutes', async () => {
  await runSeed('lost-members', 1);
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
