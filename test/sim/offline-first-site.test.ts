/** A rollout without waves, whose first site goes offline before its verdict (ADR 0151). */
import { describe, expect, test } from 'vitest';
import { Scenario } from './scenario.ts';
import { WaveFleet } from './wave-fleet.ts';

const COMMON = {
  health: { readiness: { command: ['check'], interval: '2s', threshold: 1 } },
  update: { provenAfter: '4s', deadline: '100s' },
};

describe.each(['', 'north/'])('at the sites %sa and b', (region) => {
  async function releaseHangingTill() {
    const fleet = await WaveFleet.start([`${region}a`, `${region}b`], COMMON);
    await fleet.release({ db: '2', till: 'hangs' }, 5);
    const [first = ''] = fleet.sitesThatRan('hangs');
    return { fleet, first };
  }

  test('a site that returns in time keeps the release from the next one', async () => {
    const { fleet, first } = await releaseHangingTill();
    fleet.cutOff(first);
    await fleet.run(80);
    fleet.reconnect(first);
    await fleet.run(50);
    expect([fleet.sitesThatRan('hangs'), fleet.running()]).toEqual([
      [first],
      `${region}a:11 ${region}b:11`,
    ]);
  });

  test('a site that stays offline is skipped after the deadline', async () => {
    const { fleet, first } = await releaseHangingTill();
    fleet.cutOff(first);
    await fleet.run(120);
    expect(fleet.sitesThatRan('hangs')).toHaveLength(2);
  });

  test('a restarted parent waits for the site to reconnect', async () => {
    const { fleet, first } = await releaseHangingTill();
    const parent = fleet.world.orchestrator(region ? 'north' : 'root');
    parent.cutPower();
    fleet.cutOff(first);
    parent.start();
    await fleet.run(45);
    expect(fleet.sitesThatRan('hangs')).toEqual([first]);
  });
});

/** Lets time pass, and cuts the power of each node that starts the version `hangs`. */
async function takeDownNodes(fleet: WaveFleet, seconds: number): Promise<void> {
  for (let step = 0; step < 4 * seconds; step++) {
    await fleet.run(0.25);
    const versions = fleet.versionsByNode();
    for (const [at, node] of fleet.world.nodes.entries())
      if (versions[at]?.includes('hangs')) node.cutPower();
  }
}

test.each([
  [['a', 'b', 'c'], 'per-site', 'db'],
  [['a', 'b', 'c'], 'per-site', 'till'],
  [['a', 'b', 'c'], 'per-node', 'till'],
  [['north/a', 'north/b', 'south/c'], 'per-site', 'till'],
  [['north/a', 'south/b', 'west/c'], 'per-site', 'till'],
])(
  'at %j, a %s release whose %s takes down its node reaches one site for each deadline',
  async (sites, replicas, member) => {
    const fleet = await WaveFleet.start(sites, { ...COMMON, replicas });
    await fleet.release({ db: '2', till: '2', [member]: 'hangs' }, 0);
    await takeDownNodes(fleet, 90);
    expect(fleet.sitesThatRan('hangs')).toHaveLength(1);
    await takeDownNodes(fleet, 40);
    expect(fleet.sitesThatRan('hangs')).toHaveLength(2);
  },
);

test('a per-node release that takes down its node spares the next one for a deadline', async () => {
  const scenario = await Scenario.boot({ clusters: 1 });
  const { nodes } = scenario.world;
  const release = (VERSION: string) =>
    scenario.apply('agent', { ...COMMON, replicas: 'per-node', env: { VERSION } });
  const findUpdated = () => nodes.filter((_, at) => scenario.versionsByNode()[at]?.includes('2'));
  await release('1');
  await scenario.world.run(15_000);
  await release('2');
  await scenario.world.until(() => findUpdated().length > 0, 10_000, 'a node starts the release');
  findUpdated()[0]?.cutPower();
  await scenario.world.run(90_000);
  expect(findUpdated()).toHaveLength(0);
  await scenario.world.run(50_000);
  expect(findUpdated()).toHaveLength(2);
});

test('a site whose node was already offline delays no release', async () => {
  const fleet = await WaveFleet.start(['a', 'b'], COMMON);
  fleet.world.nodes[0]?.cutPower();
  await fleet.run(15);
  await fleet.release('2', 15);
  expect(fleet.running()).toBe('b:22');
});

test('once a site has proved the version, an offline one delays no release', async () => {
  const fleet = await WaveFleet.start(['a', 'b', 'c'], COMMON);
  await fleet.release('2', 0);
  while (fleet.sitesThatRan('2').length < 2) await fleet.run(0.25);
  fleet.cutOff('b');
  await fleet.run(70);
  expect(fleet.versionsAt('c')).toBe('2 2');
});

test('a site replaces the instance of a node that it loses during the trial', async () => {
  const scenario = await Scenario.boot({ clusters: 1 }, 2);
  const release = (VERSION: string) =>
    scenario.apply('till', { ...COMMON, replicas: 'per-site', env: { VERSION } });
  const findUpdated = () => scenario.versionsByNode().findIndex((one) => one.includes('2'));
  await release('1');
  await scenario.world.run(15_000);
  await release('2');
  await scenario.world.until(() => findUpdated() >= 0, 10_000, 'a node starts the release');
  scenario.world.nodes[findUpdated()]?.cutPower();
  await scenario.world.run(40_000);
  expect(scenario.versionsByNode().flat()).toEqual(['2']);
});
