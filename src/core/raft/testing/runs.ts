/**
 * All kinds of runs by name. A run depends on its seed only, and throws if an invariant is broken.
 */
import { busyIsolatedLeader, growingStalls, largeEntries } from './busy-runs.ts';
import type { Cluster } from './cluster.ts';
import type { Print } from './digest.ts';
import { idleLeader } from './idle-runs.ts';
import {
  highLatency,
  interruptedLeaders,
  isolatedLeader,
  rejoin,
  stoppedLeaders,
  transfer,
} from './leadership-runs.ts';
import { competingGateways, quiescence } from './on-demand-runs.ts';
import { anyFault, compaction, leaderChurn } from './random-runs.ts';
import { packetLoss, resize, slowReplica } from './replication-runs.ts';

export type RaftRun = (seed: number, print?: Print) => Cluster;

export const runs = {
  anyFault,
  leaderChurn,
  compaction,
  rejoin,
  isolatedLeader,
  transfer,
  highLatency,
  resize,
  competingGateways,
  quiescence,
  packetLoss,
  interruptedLeaders,
  stoppedLeaders,
  slowReplica,
  idleLeader,
  largeEntries,
  growingStalls,
  busyIsolatedLeader,
} as const satisfies Readonly<Record<string, RaftRun>>;

export type RunName = keyof typeof runs;
