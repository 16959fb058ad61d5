/** Random releases that move capacity between the members of an application on a full node. */
import { expect } from 'vitest';
import { chance, integerBetween, Prng, pick, type Random } from '../../../src/core/base/prng.ts';
import type { Print } from '../../../src/core/raft/testing/digest.ts';
import { ApplicationFleet, SECOND, type Versions } from '../application-fleet.ts';

/** The tenths of a core that each member reserves. */
export type Shares = Readonly<Record<string, number>>;

const NODE_SHARES = 20;
export const LAYOUTS = [
  { clusters: 0, nodes: 1, replicas: 1 },
  { clusters: 1, nodes: 1, replicas: 'per-site' },
];

/** Applies a release in which the member `bad` crashes. Returns the version of each member. */
export async function release(
  fleet: ApplicationFleet,
  shares: Shares,
  bad = '',
): Promise<Versions> {
  const versions: Record<string, string> = {};
  const specs: Record<string, object> = {};
  for (const [name, share] of Object.entries(shares)) {
    versions[name] = name === bad ? 'bad' : `size-${share}`;
    specs[name] = { resources: { cpu: share / 10 }, update: { deadline: '20s' } };
  }
  await fleet.apply(versions, specs);
  return versions;
}

export async function startWith(
  layout: (typeof LAYOUTS)[number],
  shares: Shares,
  print: Print = null,
) {
  const fleet = await ApplicationFleet.start({ ...layout, print });
  const versions = await release(fleet, shares);
  await fleet.run(30 * SECOND);
  expect(fleet.versions()).toEqual(versions);
  return { fleet, versions };
}

function randomShares(random: Random, total: number): Shares {
  const names = ['db', ...['till', 'web', 'more'].filter(() => chance(random, 0.7))];
  let left = total;
  const shares = names.map((name, at) => {
    const later = names.length - at - 1;
    const share = later === 0 ? left : integerBetween(random, 1, left - later);
    left -= share;
    return [name, share];
  });
  return Object.fromEntries(shares);
}

export async function runFullNodesSeed(seed: number, print: Print) {
  const random = new Prng(seed);
  const start = await startWith(pick(random, LAYOUTS), randomShares(random, NODE_SHARES), print);
  let { fleet, versions } = start;
  for (let step = 0; step < 4; step += 1) {
    const total = NODE_SHARES + pick(random, [-6, -2, 0, 0, 1]);
    const shares = randomShares(random, total);
    const bad = chance(random, 0.5) ? pick(random, Object.keys(shares)) : '';
    const next = await release(fleet, shares, bad);
    if (bad === '' && total <= NODE_SHARES) versions = next;
    await fleet.run(pick(random, [0, 100, 2_000, 4_000]));
    if (chance(random, 0.3)) await fleet.cutPower();
    await fleet.run(60 * SECOND);
    expect(fleet.versions(), `after ${JSON.stringify({ shares, bad })}`).toEqual(versions);
  }

  return { digest: fleet.scenario.world.trace.digest() };
}
