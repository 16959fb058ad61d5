/** The knobs of a replicated orchestrator and its nodes. The seed decides them. */
import { chance, integerBetween, Prng, pick } from '../../core/base/prng.ts';
import type { PlacementPolicyName } from '../../core/model/spec/service.ts';
import type { LeadershipMode } from '../../core/model/views/replicas.ts';
import type { NodeWorldKnobs } from '../node-world.ts';
import { GROUP_FAULTS, type GroupFaultName } from './group-faults.ts';

export interface GroupKnobs extends NodeWorldKnobs {
  readonly leadership: LeadershipMode;
  readonly replicas: number;
  /** The nodes that are no replicas. */
  readonly nodes: number;
  readonly policy: PlacementPolicyName;
  /** The latency of any link in one direction. Jitter may double it. */
  readonly latencyMs: number;
  /** As `keepAliveMs`, for connections between replicas. */
  readonly peerSilenceMs: number;
  readonly clients: number;
  /** The number of requests of each client. */
  readonly requests: number;
  readonly faults: readonly GroupFaultName[];
  /** How long faults are injected. */
  readonly faultsMs: number;
  /** Whether the group is a cluster of another orchestrator. */
  readonly hasParent: boolean;
}

/** One seed in so many has a parent. */
const SEEDS_PER_PARENT = 5;

export function groupKnobsOf(seed: number, leadership: LeadershipMode): GroupKnobs {
  const random = new Prng(seed ^ 0x6709);
  const rate = pick(random, [0.2, 0.5, 1]);
  const faults = GROUP_FAULTS.filter(() => chance(random, rate));
  return {
    seed,
    leadership,
    replicas: pick(random, [3, 3, 5]),
    nodes: integerBetween(random, 2, 6),
    policy: pick(random, ['spread', 'first-fit', 'least-loaded', 'best-fit']),
    latencyMs: pick(random, [0.5, 2, 10, 40]),
    peerSilenceMs: pick(random, [3_000, 10_000]),
    keepAliveMs: pick(random, [3_000, 6_000]),
    syncMs: pick(random, [0, 1, 5, 20]),
    startMs: pick(random, [5, 100, 1_000]),
    startFailureRate: 0,
    skewMs: pick(random, [0, 500, 60_000]),
    driftPpm: pick(random, [0, 50, 5_000]),
    entriesPerSnapshot: pick(random, [4, 16, 4_096]),
    requests: integerBetween(random, 3, 8),
    clients: integerBetween(random, 1, 3),
    faults: chance(random, 0.1) ? [] : faults,
    faultsMs: pick(random, [15_000, 30_000, 60_000]),
    hasParent: seed % SEEDS_PER_PARENT === 1,
  };
}
