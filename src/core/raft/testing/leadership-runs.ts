/** Directed runs in which leaders are replaced, or have to stay. */
import { assert, must } from '../../base/assert.ts';
import { chance, integerBetween, Prng, pick } from '../../base/prng.ts';
import type { ReplicaId } from '../membership.ts';
import type { Cluster } from './cluster.ts';
import type { Print } from './digest.ts';
import { begin, elected, others, timeoutMs } from './directed-run.ts';
import { CALM_NETWORK } from './network.ts';
import { settle } from './settle.ts';
import type { SimulatedReplica } from './simulated-replica.ts';
import { withLimits } from './small-limits.ts';

/**
 * A replica that cannot hear the leader campaigns again and again. When it is reachable again, the
 * leader has to stay (pre-vote: 9.6; voters that hear a leader: 4.2.3).
 */
export function rejoin(seed: number, print: Print = null): Cluster {
  const random = new Prng(seed ^ 0xbac4);
  const cluster = begin(seed, print, random, {});
  const leader = elected(cluster);
  cluster.run(timeoutMs(cluster));
  const { term } = must(leader.status, 'a leader');
  for (let round = 0; round < 3; round += 1) {
    const away = pick(random, others(cluster, leader)).id;
    const how = pick(random, ['alone', 'deaf', 'not to the leader', 'deaf to the leader']);
    const peers = how.endsWith('the leader')
      ? [leader.id]
      : [...cluster.members.keys()].filter((id) => id !== away);
    for (const peer of peers) {
      cluster.network.cut(peer, away);
      if (!how.startsWith('deaf')) cluster.network.cut(away, peer);
    }
    // Without proposals meanwhile, the log of the isolated replica is as good as any.
    const isBusy = chance(random, 0.5);
    for (let times = integerBetween(random, 1, 30); times > 0; times -= 1) {
      if (isBusy) cluster.propose(leader.id);
      cluster.run(timeoutMs(cluster) * random.next());
    }
    cluster.network.heal();
    cluster.run(4 * timeoutMs(cluster));
    const { status } = leader;
    assert(
      status?.role === 'leader' && status.term === term,
      `disruption: ${away}, which was ${how}, ends the term ${term} of ${leader.id}`,
    );
  }
  settle(cluster);
  return cluster;
}

/**
 * Leaders are stopped for a while. Another one has to replace each, and has to stay. The late
 * responses of a process that was stopped make the election timeout longer, and later ones make it
 * shorter; the heartbeats have to keep pace with it (raft/heartbeat-within-timeout).
 */
export function stoppedLeaders(seed: number, print: Print = null): Cluster {
  const random = new Prng(seed ^ 0x5709);
  const cluster = begin(seed, print, random, { voters: 3 });
  for (let round = 0; round < 6; round += 1) {
    const stopped = elected(cluster);
    cluster.run(timeoutMs(cluster) * random.next());
    const { term } = must(stopped.status, 'a leader');
    cluster.stop(stopped.id, integerBetween(random, 100, 10_000), false);
    const isReplaced = () => (cluster.leader()?.status?.term ?? 0) > term;
    if (!cluster.runUntil(isReplaced, 10_000)) continue; // the leader went on before an election timeout had passed
    const leader = must(cluster.leader(), 'a leader');
    const { elections } = cluster.invariants;
    for (let times = integerBetween(random, 1, 30); times > 0; times -= 1) {
      if (chance(random, 0.7)) cluster.propose(leader.id);
      cluster.run(4 * timeoutMs(cluster) * random.next());
    }
    assert(
      cluster.invariants.elections === elections,
      `${leader.id} is voted out, although it leads and is alive`,
    );
  }
  settle(cluster);
  return cluster;
}

/**
 * A leader that hears no quorum steps down, so that its clients turn to another replica
 * (check-quorum: 6.2).
 */
export function isolatedLeader(seed: number, print: Print = null): Cluster {
  const random = new Prng(seed ^ 0xa10e);
  const cluster = begin(seed, print, random, {});
  const leader = elected(cluster);
  cluster.run(timeoutMs(cluster) * 3 * random.next());
  const isDeaf = chance(random, 0.5);
  for (const { id } of others(cluster, leader)) {
    cluster.network.cut(id, leader.id);
    if (!isDeaf) cluster.network.cut(leader.id, id);
  }
  cluster.read(leader.id);
  const hasGivenUp = cluster.runUntil(
    () => leader.status?.role !== 'leader',
    4 * timeoutMs(cluster),
  );
  assert(
    hasGivenUp,
    `check-quorum: ${leader.id} has heard no quorum for four election timeouts, and still leads`,
  );
  assert(leader.reads.size === 0, `${leader.id} has stepped down without refusing its reads`);
  settle(cluster);
  return cluster;
}

/**
 * Leaders are cut off after a few messages, in the middle of an election or of replication, and may
 * not notice for a while. This leads to the situation of figure 8 of the paper, and old leaders may
 * serve stale reads.
 */
export function interruptedLeaders(seed: number, print: Print = null): Cluster {
  const random = new Prng(seed ^ 0xc075);
  return withLimits({ logBatchEntries: 1, raftMessagesInFlight: pick(random, [1, 4]) }, () => {
    const latencyMs = pick(random, [0.2, 5]);
    const network = {
      ...CALM_NETWORK,
      latencyMs,
      jitterMs: latencyMs,
      strayRate: pick(random, [0, 0.1]),
    };
    const cluster = begin(seed, print, random, {
      network,
      voters: pick(random, [3, 5]),
      syncMs: pick(random, [0, 5]),
    });
    for (let round = 0; round < 12; round += 1) {
      const ids = [...cluster.members.keys()].sort(() => random.next() - 0.5);
      const outside = ids.slice(0, integerBetween(random, 0, (ids.length - 1) / 2));
      for (const id of outside) for (const other of ids) cutBothWays(cluster, id, other);
      const isLed = (): boolean =>
        [...cluster.members.values()].some(
          ({ id, status }) => leads(status) && !outside.includes(id),
        );
      cluster.runUntil(isLed, 2_000);
      const leader = cluster.leader();
      if (!leader) continue;
      // Isolate the leader alone, or together with one follower.
      const friend = chance(random, 0.3) ? pick(random, others(cluster, leader)).id : null;
      if (friend === null) cluster.network.cutAfter(leader.id, integerBetween(random, 0, 6));
      cluster.propose(leader.id, integerBetween(random, 1, 2));
      cluster.run(random.next() * 20);
      cluster.network.heal();
      if (friend === null) cluster.network.cutAfter(leader.id, 0);
      else
        for (const { id } of others(cluster, leader)) {
          if (id === friend) continue;
          cutBothWays(cluster, id, friend);
          cutBothWays(cluster, id, leader.id);
        }
      if (chance(random, 0.5)) cluster.stop(leader.id, integerBetween(random, 100, 1_500), true);
      cluster.run(random.next() * 300);
      for (let times = 0; times < 3; times += 1) {
        cluster.read(leader.id);
        const other = cluster.leader();
        if (other && other !== leader) cluster.propose(other.id);
        cluster.run(random.next() * 300);
      }
      cluster.network.heal();
    }
    settle(cluster);
    return cluster;
  });
}

function leads(status: SimulatedReplica['status']): boolean {
  return status?.role === 'leader';
}

function cutBothWays(cluster: Cluster, one: ReplicaId, other: ReplicaId): void {
  cluster.network.cut(one, other);
  cluster.network.cut(other, one);
}

/**
 * A leader transfers its leadership within an election timeout under load, and every proposal is
 * answered (3.10).
 */
export function transfer(seed: number, print: Print = null): Cluster {
  const random = new Prng(seed ^ 0x4a9d);
  const cluster = begin(seed, print, random, {});
  elected(cluster);
  for (let round = 0; round < 5; round += 1) {
    cluster.run(2 * timeoutMs(cluster));
    const leader = must(cluster.leader(), 'a leader');
    cluster.propose(leader.id, integerBetween(random, 0, 40));
    const { id } = pick(random, others(cluster, leader));
    cluster.step(leader, { type: 'transferRequested', to: id });
    const isDone = cluster.runUntil(() => cluster.leader()?.id === id, 2 * timeoutMs(cluster));
    assert(
      isDone,
      `transfer: ${leader.id} hands over to ${id}, but after two election timeouts the leader is ${cluster.leader()?.id}`,
    );
  }
  settle(cluster);
  return cluster;
}

/** With any round trip, the group has to elect a leader, keep it, and commit proposals. */
export function highLatency(seed: number, print: Print = null): Cluster {
  const random = new Prng(seed ^ 0xfa4);
  const latencyMs = pick(random, [1, 25, 100, 300, 450, 600, 750]);
  const network = { ...CALM_NETWORK, latencyMs, jitterMs: latencyMs * pick(random, [0, 0.1, 0.3]) };
  const cluster = begin(seed, print, random, { network });
  elected(cluster, 60_000);
  const isSteady = (): boolean => (cluster.leader()?.status?.commit ?? 0) > 0;
  assert(
    cluster.runUntil(isSteady, 60_000),
    `round trips of ${2 * latencyMs} ms: no leader stays long enough to commit`,
  );
  cluster.run(10_000);
  const { elections } = cluster.invariants;
  for (let round = 0; round < 100; round += 1) {
    const leader = cluster.leader();
    if (leader) cluster.propose(leader.id);
    cluster.run(1_000);
  }
  const more = cluster.invariants.elections - elections;
  assert(
    more === 0,
    `round trips of ${2 * latencyMs} ms: ${more} elections in 100 s without any fault`,
  );
  assert(
    cluster.invariants.acknowledged.size >= 95,
    `only ${cluster.invariants.acknowledged.size} of 100 proposals are committed`,
  );
  return cluster;
}
