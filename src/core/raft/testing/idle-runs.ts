/** Directed runs of an idle group with a standing leader. */
import { assert, must } from '../../base/assert.ts';
import { Prng, pick } from '../../base/prng.ts';
import { IDLE_AFTER_MS } from '../idleness.ts';
import type { Cluster } from './cluster.ts';
import type { Print } from './digest.ts';
import { begin, elected, others, timeoutMs } from './directed-run.ts';
import { settle } from './settle.ts';

const MEASURED_MS = 20_000;

/**
 * An idle leader sends a heartbeat every two seconds. When it falls silent, it is replaced soon
 * after a client needs it, and after the longest election timeout otherwise
 * (raft/wake-restores-timeout).
 */
export function idleLeader(seed: number, print: Print = null): Cluster {
  const random = new Prng(seed ^ 0x1d1e);
  const cluster = begin(seed, print, random, { voters: 3 });
  const { electionTimeoutMaxMs } = cluster.knobs;
  const leader = elected(cluster);
  cluster.run(IDLE_AFTER_MS + electionTimeoutMaxMs * (1 + random.next()));
  const { term } = must(leader.status, 'a leader');
  const before = cluster.network.messages;
  cluster.run(MEASURED_MS);
  const perSecond = (cluster.network.messages - before) / (MEASURED_MS / 1_000);
  assert(perSecond <= 2.5, `an idle group sends ${perSecond} messages a second`);
  assert(leader.status?.term === term, 'an idle leader is voted out');
  assert(leader.raft?.status.unresponsive.size === 0, 'an idle follower counts as unresponsive');

  // A follower that cannot reach the leader wakes the other one, which must not suspect it.
  const away = pick(random, others(cluster, leader));
  cluster.network.cut(away.id, leader.id);
  cluster.network.cut(leader.id, away.id);
  cluster.step(away, { type: 'leadershipWanted' });
  cluster.run(6 * timeoutMs(cluster));
  cluster.network.heal();
  cluster.run(IDLE_AFTER_MS + 2 * electionTimeoutMaxMs);
  assert(leader.status?.term === term, `disruption: ${away.id} ends the term of an idle leader`);

  cluster.stop(leader.id, MEASURED_MS, false);
  const isNeeded = pick(random, [true, true, false]);
  if (isNeeded) cluster.step(pick(random, others(cluster, leader)), { type: 'leadershipWanted' });
  const isSuspected = () => others(cluster, leader).some(({ status }) => status?.leader === null);
  // The timeout is random, and up to twice the announced one.
  const withinMs = 2.2 * timeoutMs(cluster) + (isNeeded ? 0 : (electionTimeoutMaxMs * 7) / 8);
  assert(
    cluster.runUntil(isSuspected, withinMs),
    `raft/wake-restores-timeout: no campaign within ${withinMs} ms`,
  );
  const isReplaced = () => (cluster.leader()?.status?.term ?? 0) > term;
  assert(
    cluster.runUntil(isReplaced, 6 * timeoutMs(cluster)),
    'raft/wake-restores-timeout: no new leader',
  );
  settle(cluster);
  return cluster;
}
