/** Updates and rollbacks on a node of two cores that has no capacity to spare, in virtual time. */
import { describe, expect, it } from 'vitest';
import { chance, integerBetween, Prng, pick, type Random } from '../../src/core/base/prng.ts';
import { series } from '../rig/series.ts';
import { ApplicationFleet, SECOND, type Versions } from './application-fleet.ts';
import { Scenario } from './scenario.ts';

/** The tenths of a core that each member reserves. */
type Shares = Readonly<Record<string, number>>;

const NODE_SHARES = 20;
const LAYOUTS = [
  { clusters: 0, nodes: 1, replicas: 1 },
  { clusters: 1, nodes: 1, replicas: 'per-site' },
];

/** Applies a release in which the member `bad` crashes. Returns the version of each member. */
async function release(fleet: ApplicationFleet, shares: Shares, bad = ''): Promise<Versions> {
  const versions: Record<string, string> = {};
  const specs: Record<string, object> = {};
  for (const [name, share] of Object.entries(shares)) {
    versions[name] = name === bad ? 'bad' : `size-${share}`;
    specs[name] = { resources: { cpu: share / 10 }, update: { deadline: '20s' } };
  }
  await fleet.apply(versions, specs);
  return versions;
}

async function startWith(layout: (typeof LAYOUTS)[number], shares: Shares) {
  const fleet = await ApplicationFleet.start(layout);
  const versions = await release(fleet, shares);
  await fleet.run(30 * SECOND);
  expect(fleet.versions()).toEqual(versions);
  return { fleet, versions };
}

describe.each(LAYOUTS)('with $clusters sites', (layout) => {
  it('rolls back a release that gave the capacity of a removed member to another', async () => {
    const { fleet, versions } = await startWith(layout, { db: 10, till: 10 });
    await release(fleet, { db: 20 }, 'db');
    await fleet.cutOnReceipt();
    await fleet.run(40 * SECOND);
    expect(fleet.versions()).toEqual(versions);
  });

  it('applications/fit-as-a-whole: stops nothing for a release that is too large', async () => {
    const { fleet, versions } = await startWith(layout, { db: 8, web: 8 });
    await release(fleet, { db: 11, web: 11 });
    await fleet.run(40 * SECOND, () => expect(fleet.versions()).toEqual(versions));
    expect(fleet.view.failedUpdate).toBeTruthy();
  });

  it.each<Shares>([{ db: 5, till: 10 }, { db: 10 }])(
    'rollouts/hold-rollback-capacity: another service waits until %j has worked',
    async (smaller) => {
      const { fleet, versions } = await startWith(layout, { db: 10, till: 10 });
      const report = { resources: { cpu: 0.5 }, env: { VERSION: '1' } };
      const { clusters, root } = fleet.scenario.world;
      await fleet.scenario.apply('report', report, clusters[0] ?? root);
      await release(fleet, smaller, 'db');
      await fleet.run(40 * SECOND);
      expect(fleet.versions()).toEqual(versions);
      const next = await release(fleet, smaller);
      await fleet.run(40 * SECOND);
      expect(fleet.versions()).toEqual({ ...next, report: '1' });
    },
  );
});

it('rollouts/hold-rollback-capacity: the update of another service waits, too', async () => {
  const { fleet, versions } = await startWith({ clusters: 0, nodes: 1, replicas: 1 }, { db: 15 });
  const applyReport = (cpu: number) =>
    fleet.scenario.apply('report', { resources: { cpu }, env: { VERSION: String(cpu) } });
  await applyReport(0.5);
  await fleet.run(15 * SECOND);
  await release(fleet, { db: 10 }, 'db');
  await applyReport(1);
  await fleet.run(40 * SECOND);
  expect(fleet.versions()).toEqual({ ...versions, report: '0.5' });
});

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

it.each(Array.from({ length: series(2, 60) }, (_, at) => at + 1))(
  'runs the last release that fits and works, however capacity moves between members: seed %i',
  async (seed) => {
    const random = new Prng(seed);
    const start = await startWith(pick(random, LAYOUTS), randomShares(random, NODE_SHARES));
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
  },
);

it('holds no capacity on a node that is too small for the rollback anyway', async () => {
  const s = await Scenario.boot({ clusters: 0 }, 2);
  const onFirst = (cpu: number) => ({ resources: { cpu }, placement: { node: 'n1' } });
  await s.apply('db', onFirst(1.5));
  await s.apply('camera', { resources: { cpu: 1.5 } });
  await s.settled();
  const smaller = { replicas: 2, resources: { cpu: 0.2 }, placement: { policy: 'spread' } };
  await s.apply('camera', { ...smaller, update: { provenAfter: '1h' } });
  await s.world.run(10 * SECOND);
  expect(s.places('camera')).toContain('n1');
  await s.apply('report', onFirst(0.2));
  await s.world.until(() => s.places('report').length > 0, 10 * SECOND, 'report runs');
});
