/** Random releases and crashes while a till takes one update lock after another (ADR 0026). */
import { expect } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { integerBetween, Prng, pick } from '../../../src/core/base/prng.ts';
import type { Print } from '../../../src/core/raft/testing/digest.ts';
import { LockingPrograms } from '../../../src/sim/locking-programs.ts';
import { ApplicationFleet, FIRST, SECOND, type Versions } from '../application-fleet.ts';

export const MINUTE = 60 * SECOND;
export const SHOP = { clusters: 1, nodes: 1, replicas: 'per-site' };
export const ROOT = { clusters: 0, nodes: 1, replicas: 1 };
export const TWO_NODES = { clusters: 1, nodes: 2, replicas: 1 };
export const LAYOUTS = [SHOP, ROOT, TWO_NODES];

/** With two nodes, the till does not fit beside its database. */
export async function openShop(
  layout: (typeof LAYOUTS)[number],
  till: object = {},
  print: Print = null,
) {
  const isSpread = layout.nodes > 1;
  const cpu = (cores: number) => (isSpread ? { resources: { cpu: cores } } : {});
  // The deadline is shorter than the lock, and must not run during it.
  const update = { deadline: '40s' };
  const more = {
    db: { update, ...cpu(1.3) },
    till: { update: { ...update, maxLock: '2m' }, ...cpu(0.8), ...till },
  };
  const fleet = await ApplicationFleet.start({ ...layout, isSpread, print }, FIRST, more);
  const { world } = fleet.scenario;
  const programs = new LockingPrograms(world.clock, world.nodes);
  const id = must(programs.ids[0], 'a till');
  const node = must(
    world.nodes.find(({ host }) => host.running().includes(id)),
    'its node',
  );
  expect(node.host.running().some((one) => one.includes('-db-'))).toBe(!fleet.isSpread);
  const setWindow = (fromMs: number, toMs: number) => {
    const [from, to] = [fromMs, toMs].map((ms) =>
      new Date(world.clock.nowMs() + ms).toISOString().slice(11, 16),
    );
    const spec = { timeZone: 'UTC', maintenanceWindows: [{ from, to }] };
    return world.submit(world.root, {
      type: 'applyResource',
      kind: 'Site',
      name: 'c1',
      labels: {},
      spec,
    });
  };
  return {
    fleet,
    id,
    node,
    programs,
    setWindow,
    world,
    site: world.clusters[0] ?? world.root,
    apply: (changes: Versions) => fleet.apply({ ...FIRST, ...changes }, more),
    lock: (ttlMs = 2 * MINUTE) => programs.request(id, ttlMs),
  };
}

export async function runUpdateLocksSeed(seed: number, print: Print) {
  const random = new Prng(seed);
  const layout = must(LAYOUTS[seed % LAYOUTS.length], 'a layout');
  const till = pick(random, [
    {},
    { ports: [{ name: 'http' }] },
    { ports: [{ name: 'http', hostPort: 8081 }] },
    layout.nodes > 1 ? {} : { dependsOn: [{ service: 'db', condition: 'started', restart: true }] },
  ]);
  const { apply, fleet, node, programs, setWindow, site } = await openShop(layout, till, print);
  const pay = (ms: number) => fleet.run(ms, () => programs.pay(random));
  if (layout !== ROOT && seed % 2 === 0) await setWindow(-MINUTE, 120 * MINUTE);
  const versions: Record<string, string> = { ...FIRST };
  for (let version = 2; version < 6; version++) {
    for (const _ of [1, 2]) versions[pick(random, Object.keys(FIRST))] = `${version}`;
    await apply(versions);
    await pay(integerBetween(random, 0, 5 * SECOND));
    const machine = pick(random, [node, site]);
    machine[pick(random, ['kill', 'cutPower'] as const)]();
    await pay(integerBetween(random, 0, 5 * SECOND));
    machine.start();
    await pay(integerBetween(random, 2 * SECOND, 30 * SECOND));
  }
  await pay(2 * MINUTE);
  expect([fleet.versions(), programs.violations]).toEqual([versions, []]);
  expect(Math.min(programs.granted, programs.refused)).toBeGreaterThan(0);
  programs.refused = 0;
  await pay(25 * SECOND);
  expect(programs.refused).toBe(0);

  return { digest: fleet.scenario.world.trace.digest() };
}
