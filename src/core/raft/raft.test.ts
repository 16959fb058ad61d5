/**
 * Simulated runs of many seeds. Invariants are checked after every step, and each group has to
 * recover in the end.
 */
import { describe, expect, it } from 'vitest';
import { pick } from '../base/prng.ts';
import { CALM, Cluster } from './testing/cluster.ts';
import { ACTIONS, EVENTS, FAULTS } from './testing/faults.ts';
import { idleHour } from './testing/idle-hour.ts';
import { type RunName, runs } from './testing/runs.ts';
import type { SimulatedReplica } from './testing/simulated-replica.ts';

const SEEDS: Readonly<Record<RunName, number>> = {
  anyFault: 150,
  leaderChurn: 50,
  compaction: 50,
  rejoin: 20,
  isolatedLeader: 20,
  transfer: 20,
  highLatency: 15,
  resize: 30,
  competingGateways: 30,
  quiescence: 20,
  packetLoss: 20,
  interruptedLeaders: 50,
  stoppedLeaders: 30,
  slowReplica: 10,
  idleLeader: 20,
  largeEntries: 15,
  growingStalls: 10,
  busyIsolatedLeader: 5,
};

/**
 * At the longest election timeout: two until a follower campaigns, and three without a response.
 */
const SILENT_WITHIN_MS = 5 * 3_000;

/**
 * Seeds that once failed, with the defect that they found. After a change of the simulation they
 * test something else.
 */
const REGRESSIONS: readonly (readonly [RunName, number, string])[] = [
  [
    'packetLoss',
    7001068,
    'the wait for a response doubled each time, even if only small messages were lost',
  ],
];

describe('simulated runs', () => {
  const fired = new Set<string>();
  let acknowledged = 0;
  let reads = 0;

  it.each(Object.entries(SEEDS))('of kind %s keep all invariants and recover', (name, seeds) => {
    for (let seed = 1; seed <= seeds; seed += 1) {
      const cluster = played(name as RunName, seed);
      acknowledged += cluster.invariants.acknowledged.size;
      reads += cluster.readsDone;
      for (const what of cluster.fired.keys()) fired.add(what);
    }
  });

  it('include every kind of fault, action and event', () => {
    expect([...FAULTS, ...ACTIONS, ...EVENTS].filter((what) => !fired.has(what))).toEqual([]);
    expect(acknowledged).toBeGreaterThan(20_000);
    expect(reads).toBeGreaterThan(1_000);
  });

  it.each(REGRESSIONS)('of kind %s with seed %i, which once failed: %s', (name, seed) => {
    played(name, seed);
  });

  it.each([7, 8, 9])('with seed %i are the same each time', (seed) => {
    for (const name of ['anyFault', 'compaction', 'competingGateways'] as const)
      expect(played(name, seed).digest.value, name).toBe(played(name, seed).digest.value);
  });
});

function played(name: RunName, seed: number): Cluster {
  try {
    return runs[name](seed);
  } catch (error) {
    throw new Error(
      `${name}, seed ${seed}: ${error instanceof Error ? error.stack : String(error)}`,
    );
  }
}

it.each([
  ['streams', 50],
  ['streams', 5],
  ['datagrams', 50],
] as const)(
  'holds no election in an idle hour over %s with a round trip of %i ms that lose one packet in fifty',
  (links, roundTripMs) => {
    const hour = idleHour({ seed: 1, voters: 3, roundTripMs, lossRate: 0.02, links });
    expect(hour.elections).toBe(0);
    expect(hour.lost).toBeGreaterThan(100);
  },
);

/**
 * A client turns to another replica, which ends the idle time of the group
 * (raft/wake-restores-timeout).
 */
function stopWhileNeeded(cluster: Cluster, leader: string): void {
  cluster.stop(leader, 60_000, false);
  cluster.read([...cluster.members.keys()].findLast((id) => id !== leader) ?? '');
}

it('a pause of 100 ms on a busy machine does not delay the replacement of a stopped leader half a minute later', () => {
  const replacedMs = Array.from({ length: 21 }, (_, at) => {
    const cluster = new Cluster({ ...CALM, seed: at + 1, voters: 3 });
    expect(cluster.runUntil(() => cluster.leader() !== null, 10_000)).toBe(true);
    cluster.run(10_000);
    const leader = cluster.leader()?.id ?? '';
    cluster.read(leader); // an idle leader would not notice the pause
    for (const id of cluster.members.keys()) if (id !== leader) cluster.stop(id, 100, false);
    cluster.run(30_000);
    const { elections } = cluster.invariants;
    const stoppedAtMs = cluster.nowMs;
    stopWhileNeeded(cluster, leader);
    expect(cluster.runUntil(() => cluster.invariants.elections > elections, 10_000)).toBe(true);
    return cluster.nowMs - stoppedAtMs;
  });
  const median = replacedMs.sort((a, b) => a - b)[10];
  expect(median).toBeLessThan(400);
});

it('a distant voter does not delay the replacement of a stopped leader', () => {
  const cluster = new Cluster({ ...CALM, seed: 1, voters: 5 });
  expect(cluster.runUntil(() => cluster.leader() !== null, 10_000)).toBe(true);
  const leader = cluster.leader()?.id ?? '';
  const [far = ''] = [...cluster.members.keys()].filter((id) => id !== leader);
  for (const near of cluster.members.keys())
    for (const [from, to] of [
      [far, near],
      [near, far],
    ] as const)
      if (near !== far) cluster.network.slow(from, to, 300);
  cluster.run(10_000);
  const { elections } = cluster.invariants;
  stopWhileNeeded(cluster, leader);
  expect(cluster.runUntil(() => cluster.invariants.elections > elections, 1_000)).toBe(true);
});

it.each(['a leader', 'a follower'])(
  '%s without peers soon reports them as unresponsive, even if the election timeout has grown',
  (who) => {
    const cluster = new Cluster({ ...CALM, seed: 1, voters: 3 });
    expect(cluster.runUntil(() => cluster.leader() !== null, 10_000)).toBe(true);
    const ids = [...cluster.members.keys()];
    for (const from of ids)
      for (const to of ids) if (from !== to) cluster.network.slow(from, to, 300);
    cluster.run(20_000);
    const leader = cluster.leader()?.id ?? '';
    const left = who === 'a leader' ? leader : (ids.find((id) => id !== leader) ?? '');
    const others = ids.filter((id) => id !== left);
    for (const other of others) cluster.stop(other, 60_000, false);
    expect(
      cluster.runUntil(
        () => cluster.member(left).raft?.status.unresponsive.size === others.length,
        SILENT_WITHIN_MS,
      ),
    ).toBe(true);
  },
);

it.each([3, 5])(
  'on demand, %i voters with slow disks elect one leader, which may wait for the remaining votes',
  (voters) => {
    const cluster = new Cluster({ ...CALM, seed: 1, leadership: 'on-demand', voters });
    const members = [...cluster.members.values()];
    for (const member of members) member.syncMs = 70;
    const wake = (member: SimulatedReplica) => cluster.step(member, { type: 'leadershipWanted' });
    const isQuiesced = () => members.every(({ status }) => status?.isQuiesced);
    for (let round = 0; round < 10; round += 1) {
      // Load for some minutes makes the election timeout short again.
      for (let times = 0; times < 600; times += 1) {
        wake(cluster.leader() ?? pick(cluster.random, members));
        cluster.run(300);
      }
      expect(cluster.runUntil(isQuiesced, 20_000)).toBe(true);
      const { elections } = cluster.invariants;
      wake(pick(cluster.random, members));
      expect(cluster.runUntil(isQuiesced, 20_000)).toBe(true);
      expect(cluster.invariants.elections - elections).toBe(1);
    }
  },
);

it('a single replica leads and commits at once', () => {
  const cluster = new Cluster({ ...CALM, seed: 1, voters: 1 });
  cluster.run(10);
  const names = cluster.propose('r1', 3);
  cluster.run(10);
  expect([...cluster.invariants.acknowledged.keys()]).toEqual(names);
});
