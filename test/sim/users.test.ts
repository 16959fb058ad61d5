/** Self-organising services with users, in virtual time. */
import { describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { Scenario } from './scenario.ts';
import { runSeed } from './simulations.ts';

const SEEDS = [1, 2];

const GAME = {
  ports: [{ hostPort: 8_080 }],
  selfOrganising: { min: 1, max: 6, latency: '5ms', idleAfter: '1m' },
};
const WEST = { latitude: 48, longitude: 11 };
const EAST = { latitude: 48, longitude: 11.3 };

describe('self-organising services under any faults', () => {
  const total = { moves: 0, idle: 0 };

  it.each(SEEDS)(
    'keep the `self-organising/` invariants and serve all users in the end, with seed %i',
    async (seed) => {
      const { idle, moves } = await runSeed('users', seed);
      total.moves += moves;
      total.idle += idle;
    },
  );

  it('move users and end instances', () => {
    expect(total.moves).toBeGreaterThan(0);
    expect(total.idle).toBeGreaterThan(0);
  });
});

/** A site in the west and one in the east, 22 km apart. */
async function twoSites(names: readonly string[] = ['a', 'b', 'c']): Promise<Scenario> {
  const s = await Scenario.boot({}, 0);
  for (const [at, position] of [WEST, EAST].entries())
    for (const name of names)
      s.world.addNode(s.world.orchestrator(`c${at + 1}`), name, {
        position,
        runtimes: ['process'],
        architecture: 'amd64',
      });
  for (const node of s.world.nodes) {
    await s.world.join(node);
    node.start();
  }
  await s.world.run(10_000);
  s.world.users.roundTrip = { lastMileMs: 2, msPerKm: 0.5 };
  return s;
}

it('users who are too far from a site get an instance at another one', async () => {
  const s = await twoSites();
  await s.apply('game', { ...GAME, placement: { near: WEST, policy: 'nearest' } });
  const user = s.world.users.add('game', EAST);
  const isServedWell = () => user.latencyMs !== null && user.latencyMs < 5;
  await s.world.until(isServedWell, 60_000, 'the user has a short round trip');
  expect(user.destination?.node?.name).toMatch(/^c2/);
});

describe('the last instance that `max` allows starts without a wait', () => {
  /** The time from the first site's report of its users until the second site has an instance. */
  async function timeToAdd(s: Scenario): Promise<number> {
    const { core } = must(s.root.driver, 'a root');
    const instances = () => core.state.instancesOf('game');
    const { observations } = core.viewContext(s.root.clock.nowMs());
    const hasNeed = () => instances().some((one) => observations.reportOf(one)?.usage?.users[0]);
    await s.world.until(hasNeed, 30_000, 'the site reports its users');
    const sinceMs = s.world.clock.nowMs();
    await s.world.until(() => instances().some(({ child }) => child === 'c2'), 30_000, 'it starts');
    return s.world.clock.nowMs() - sinceMs;
  }

  async function applyInWest(s: Scenario, max: number): Promise<void> {
    const selfOrganising = { ...GAME.selfOrganising, max };
    await s.apply('game', {
      ...GAME,
      selfOrganising,
      placement: { near: WEST, policy: 'nearest' },
    });
    await s.settled();
  }

  it.each([2, 3])('if the only box of a site is overloaded, with max %i', async (max) => {
    const s = await twoSites(['a']);
    await applyInWest(s, max);
    const user = s.world.users.add('game', WEST);
    await s.world.until(() => user.latencyMs !== null, 10_000, 'the user is served');
    must(user.destination?.node, 'a node').host.use = { cpu: 95, memory: 10, disk: 10 };
    expect(await timeToAdd(s)).toBeLessThan(100);
    // self-organising/share-needs-node
    expect(s.root.driver?.core.state.instances.get('game-1')?.raisedAtMs).toBeUndefined();
  });

  it('if the free nodes of a site are too far from its users', async () => {
    const s = await twoSites();
    await applyInWest(s, 2);
    s.world.users.add('game', { ...EAST, longitude: 11.5 });
    expect(await timeToAdd(s)).toBeLessThan(400);
  });

  it('at the overloaded site, if that has a free node', async () => {
    const s = await twoSites();
    await applyInWest(s, 2);
    const user = s.world.users.add('game', WEST);
    await s.world.until(() => user.latencyMs !== null, 10_000, 'the user is served');
    const first = must(user.destination?.node, 'a node');
    first.host.use = { cpu: 95, memory: 10, disk: 10 };
    await s.world.until(() => user.destination?.node !== first, 15_000, 'the user has moved');
    expect(user.destination?.node?.name).toMatch(/^c1/);
  });
});

it('users leave an overloaded instance if every site refuses a new one', async () => {
  const s = await twoSites();
  // All six nodes use the port, which the root cannot see in the summaries of the sites.
  const selfOrganising = { ...GAME.selfOrganising, max: 100, idleAfter: '1h' };
  await s.apply('game', { ...GAME, replicas: 6, selfOrganising });
  await s.settled();
  const user = s.world.users.add('game', WEST);
  await s.world.until(() => user.latencyMs !== null, 10_000, 'the user is served');
  const first = must(user.destination?.node, 'a node');
  first.host.use = { cpu: 99, memory: 10, disk: 10 };
  await s.world.until(() => user.destination?.node !== first, 60_000, 'the user has moved');
  expect(s.views('game').map(({ state }) => state)).toEqual(Array(6).fill('RUNNING'));
});

it('loads that change cause few messages between sites', async () => {
  const s = await twoSites();
  await s.apply('game', { ...GAME, replicas: 6, selfOrganising: { min: 6, max: 6 } });
  await s.world.run(30_000);
  const { carried } = s.world.network;
  const before = carried.bytes;
  for (let second = 0; second < 60; second += 1) {
    for (const [at, { host }] of s.world.nodes.entries())
      host.use = { cpu: (second + at) % 40 < 20 ? 10 : 60, memory: 10, disk: 10 };
    await s.world.run(1_000);
  }
  expect((carried.bytes - before) / s.world.nodes.length / 60).toBeLessThan(300);
});

it('a broken update stops one of the copies of a site at most, and is taken back', async () => {
  const s = await Scenario.boot({}, 0);
  const site = s.world.orchestrator('c1');
  for (const [name, position] of [
    ['west', WEST],
    ['east', EAST],
  ] as const)
    s.world.addNode(site, name, { position, runtimes: ['process'], architecture: 'amd64' });
  for (const node of s.world.nodes) {
    await s.world.join(node);
    node.start();
  }
  await s.world.run(10_000);
  s.world.users.roundTrip = { lastMileMs: 2, msPerKm: 0.5 };
  await s.apply('game', GAME);
  const users = [WEST, EAST].map((position) => s.world.users.add('game', position));
  const areServedWell = () => users.every(({ latencyMs }) => latencyMs !== null && latencyMs < 5);
  await s.world.until(areServedWell, 120_000, 'each user has an instance nearby');
  await s.world.run(10_000);
  for (const { host } of s.world.nodes) host.init.startFailureRate = 1;
  await s.apply('game', { ...GAME, env: { VERSION: '2' } });
  const outcomeOf = (version: number) =>
    s.root.driver?.core.state.services.get('game')?.versions?.[version - 1]?.outcome;
  for (let second = 0; outcomeOf(2) !== 'failed'; second += 1) {
    expect(second).toBeLessThan(400);
    await s.world.run(1_000);
    expect(users.some(({ latencyMs }) => latencyMs !== null)).toBe(true);
  }
  for (const { host } of s.world.nodes) host.init.startFailureRate = 0;
  await s.world.until(areServedWell, 120_000, 'both copies run again');
});

it('the root sends users to a site whose orchestrator restarts', async () => {
  const s = await Scenario.boot({ clusters: 1 });
  await s.apply('game', GAME);
  await s.settled();
  const { clock, driver } = s.root;
  const addresses = () => driver?.core.directoryOf('game', clock.nowMs())?.destinations.length;
  const site = s.world.orchestrator('c1');
  site.kill();
  // Its nodes try to connect more and more seldom.
  await s.world.run(25_000);
  site.start();
  for (let passedMs = 0; passedMs < 30_000; passedMs += 100) {
    await s.world.run(100);
    expect(addresses()).toBe(1);
  }
});
