/** Random releases of an application, with power cuts and broken uplinks (ADR 0022). */
import { expect } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { chance, integerBetween, Prng, pick, type Random } from '../../../src/core/base/prng.ts';
import type { Print } from '../../../src/core/raft/testing/digest.ts';
import { ApplicationFleet, FIRST, SECOND, type Versions } from '../application-fleet.ts';

const RENAMED = expect.arrayContaining(['web', 'front']);
export const LAYOUTS = [
  { clusters: 0, nodes: 1, replicas: 1 },
  { clusters: 1, nodes: 2, replicas: 1 },
  { clusters: 1, nodes: 1, replicas: 'per-site' },
];
export const running = (...names: string[]) => ({
  phase: 'RUNNING',
  known: names.map((name) => `shop-${name}`),
});

/** Keeps or changes each member, and now and then adds, removes or renames one. */
function nextVersions(random: Random, before: Versions, version: string): Versions {
  const names = ['db', 'till', pick(random, ['web', 'web', 'front']), 'more'];
  const chosen = names.filter((name) => name === 'db' || chance(random, 0.8));
  const next = chosen.map((name) => [name, (chance(random, 0.5) && before[name]) || version]);
  return Object.fromEntries(next);
}

export async function runApplicationsSeed(seed: number, print: Print) {
  const random = new Prng(seed);
  const layout = { ...pick(random, LAYOUTS), print };
  if (layout.clusters > 0) layout.clusters = integerBetween(random, 1, 2);
  const fleet = await ApplicationFleet.start(layout);
  const sites = fleet.scenario.world.clusters.map(({ name }) => name);
  const good: Versions[] = [FIRST];
  const checkPorts = () => {
    for (const site of sites) expect(Object.keys(fleet.versions(site))).not.toEqual(RENAMED);
  };
  for (let step = 2; step < 6; step += 1) {
    const next = nextVersions(random, must(good.at(-1), 'a version'), String(step));
    if (chance(random, 0.6)) good.push(next);
    const bad = good.at(-1) === next ? {} : { [pick(random, Object.keys(next))]: 'bad' };
    await fleet.apply({ ...next, ...bad });
    for (let fault = 0; fault < 2; fault += 1) {
      await fleet.run(pick(random, [0, 100, 500, 2_000, 8_000, 15_000]), checkPorts);
      const site = pick(random, ['', ...sites]);
      if (chance(random, 0.25)) await fleet.cutPower(site);
      else if (site) fleet.scenario[pick(random, ['cutOff', 'reconnect'] as const)](site);
    }
    await fleet.run(SECOND);
  }
  for (const site of sites) fleet.scenario.cutOff(site);
  await fleet.run(45 * SECOND, checkPorts);
  const places = layout.replicas === 1 ? [''] : sites;
  for (const site of places) expect(good).toContainEqual(fleet.versions(site));
  await fleet.reconnect();
  const last = nextVersions(random, must(good.at(-1), 'a version'), 'last');
  await fleet.apply(last);
  await fleet.run(80 * SECOND, checkPorts);
  for (const site of places) expect(fleet.versions(site)).toEqual(last);
  expect(fleet.view).toMatchObject(running(...Object.keys(last).sort()));

  return { digest: fleet.scenario.world.trace.digest() };
}
