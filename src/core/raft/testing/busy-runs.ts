/**
 * Directed runs on slow machines, whose event loops stall while the group is healthy
 * (raft/busy-leader-stays).
 */
import { assert, must } from '../../base/assert.ts';
import { chance, integerBetween, Prng, pick } from '../../base/prng.ts';
import type { Cluster } from './cluster.ts';
import type { Print } from './digest.ts';
import { begin, elected, others, timeoutMs } from './directed-run.ts';
import { settle } from './settle.ts';
import type { SimulatedReplica } from './simulated-replica.ts';

/** The size of a request that submits a thousand runs. */
const ENTRY_BYTES = 50_000;
/** Long enough for the election timeout to return from its maximum to its minimum. */
const CALM_MS = 180_000;

/** Blocks the event loop. As in Node, timers then fire before the waiting messages are read. */
function stall(cluster: Cluster, member: SimulatedReplica, ms: number): void {
  if (member.isStopped) return;
  cluster.stop(member.id, ms, false);
  member.waiting.push(() => cluster.step(member, { type: 'timePassed' }));
}

function assertStays(cluster: Cluster, leader: SimulatedReplica, term: number): void {
  const { role, term: termNow } = must(leader.status, 'a replica');
  assert(
    role === 'leader' && termNow === term,
    `raft/busy-leader-stays: ${leader.id} is a ${role} in term ${termNow} at ${cluster.nowMs} ms`,
  );
}

/**
 * A burst of large entries arrives without warning. Each blocks every replica that applies it for
 * longer than the shortest election timeout, and the disks may be slow too.
 */
export function largeEntries(seed: number, print: Print = null): Cluster {
  const random = new Prng(seed ^ 0xb16);
  const cluster = begin(seed, print, random, { voters: 3, syncMs: pick(random, [1, 50, 800]) });
  const leader = elected(cluster, 60_000);
  cluster.run(5_000);
  const { term } = must(leader.status, 'a leader');
  const applyMs = pick(random, [200, 400, 700]);
  const paidIndices = new Map([...cluster.members.values()].map((one) => [one, one.appliedIndex]));
  if (chance(random, 0.5)) {
    // The leader first has to validate a request, while its followers are waiting for heartbeats.
    cluster.step(leader, { type: 'workExpected', bytes: 2 * ENTRY_BYTES });
    stall(cluster, leader, applyMs);
    cluster.run(applyMs);
  }
  const names = cluster.propose(leader.id, integerBetween(random, 1, 20), ENTRY_BYTES);
  cluster.runUntil(() => {
    for (const [member, index] of paidIndices) {
      if (member.isStopped || index === member.appliedIndex) continue;
      paidIndices.set(member, index + 1);
      stall(cluster, member, applyMs);
    }
    assertStays(cluster, leader, term);
    return false;
  }, 20_000);
  assert(
    names.every((name) => cluster.invariants.acknowledged.has(name)),
    'a busy leader has not committed all entries',
  );
  settle(cluster);
  return cluster;
}

/**
 * Work that the log does not see, such as garbage collection, blocks the replicas for
 * ever longer times. Once the load has ended, a silent leader is replaced as quickly as before.
 */
export function growingStalls(seed: number, print: Print = null): Cluster {
  const random = new Prng(seed ^ 0x57a1);
  const cluster = begin(seed, print, random, { voters: 3 });
  const leader = elected(cluster);
  cluster.run(2_000);
  const { term } = must(leader.status, 'a leader');
  const stalling = pick(random, [[leader], [leader, ...others(cluster, leader)]]);
  for (let stallMs = 60; stallMs < 2_000; stallMs *= 1.1) {
    for (let times = 0; times < 4; times += 1) {
      cluster.propose(leader.id);
      cluster.run(40 + 100 * random.next());
      for (const member of stalling) stall(cluster, member, stallMs);
      cluster.run(stallMs);
      assertStays(cluster, leader, term);
    }
  }
  for (let passedMs = 0; passedMs < CALM_MS; passedMs += 5_000) {
    cluster.run(5_000);
    cluster.propose(leader.id);
  }
  cluster.run(100);
  assertStays(cluster, leader, term);
  cluster.stop(leader.id, 10_000, false);
  const isSuspected = () => others(cluster, leader).some(({ status }) => status?.leader === null);
  assert(
    cluster.runUntil(isSuspected, 2.2 * timeoutMs(cluster)),
    'the election timeout stays long after the load has ended',
  );
  settle(cluster);
  return cluster;
}

/** A leader that is both busy and cut off still steps down (check-quorum: 6.2). */
export function busyIsolatedLeader(seed: number, print: Print = null): Cluster {
  const random = new Prng(seed ^ 0xb150);
  const cluster = begin(seed, print, random, { voters: 3 });
  const leader = elected(cluster);
  for (const { id } of others(cluster, leader)) cluster.network.cut(id, leader.id);
  const stallMs = pick(random, [100, 1_500]);
  const hasGivenUp = cluster.runUntil(() => {
    stall(cluster, leader, stallMs);
    return leader.status?.role !== 'leader';
  }, 5 * cluster.knobs.electionTimeoutMaxMs);
  assert(hasGivenUp, `check-quorum: ${leader.id} is busy and hears no quorum, but still leads`);
  settle(cluster);
  return cluster;
}
