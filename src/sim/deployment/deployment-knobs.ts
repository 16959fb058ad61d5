/** The knobs of a deployment: machines, networks, requests and faults. The seed decides them. */
import { chance, integerBetween, Prng, pick, type Random } from '../../core/base/prng.ts';
import type { NodeWorldKnobs } from '../node-world.ts';
import { DEPLOYMENT_FAULTS, type DeploymentFaultName } from './deployment-faults.ts';

export interface DeploymentKnobs extends NodeWorldKnobs {
  /** With none, the nodes are children of the root. */
  readonly clusters: number;
  readonly nodesPerCluster: number;
  /** The greatest latency of a link in one direction. Jitter may double it. */
  readonly latencyMs: number;
  readonly requests: number;
  readonly faults: readonly DeploymentFaultName[];
  /** How long faults are injected. */
  readonly faultsMs: number;
  /** How long the deployment has to stay idle at the end. */
  readonly idleMs: number;
  readonly lacksHardwareClock?: true | undefined;
  /** Large deployments are measured without the checks of the invariants. */
  readonly isUnchecked?: true;
}

export const CALM_DEPLOYMENT: Omit<DeploymentKnobs, 'seed'> = {
  clusters: 2,
  nodesPerCluster: 3,
  latencyMs: 5,
  syncMs: 2,
  keepAliveMs: 10_000,
  startMs: 50,
  startFailureRate: 0,
  skewMs: 0,
  driftPpm: 0,
  entriesPerSnapshot: 4_096,
  requests: 0,
  faults: [],
  faultsMs: 0,
  idleMs: 0,
};

export function deploymentKnobsOf(seed: number): DeploymentKnobs {
  const random = new Prng(seed);
  const clusters = pick(random, [0, 1, 2, 2, 3]);
  return {
    seed,
    clusters,
    nodesPerCluster: integerBetween(random, clusters === 0 ? 2 : 1, 5),
    latencyMs: pick(random, [1, 5, 20, 100, 300]),
    syncMs: pick(random, [0, 1, 5, 40]),
    keepAliveMs: pick(random, [3_000, 10_000, 45_000]),
    startMs: pick(random, [5, 100, 2_000]),
    startFailureRate: pick(random, [0, 0, 0.1, 0.5]),
    skewMs: pick(random, [0, 500, 120_000]),
    driftPpm: pick(random, [0, 50, 5_000]),
    entriesPerSnapshot: pick(random, [4, 16, 64, 4_096]),
    requests: integerBetween(random, 10, 60),
    faults: chance(random, 0.1) ? [] : someFaults(random),
    faultsMs: pick(random, [30_000, 90_000, 240_000]),
    idleMs: chance(random, 0.1) ? 3_600_000 : 120_000,
  };
}

function someFaults(random: Random): readonly DeploymentFaultName[] {
  const rate = pick(random, [0.2, 0.5, 1]);
  const some = DEPLOYMENT_FAULTS.filter(() => chance(random, rate));
  return some.length > 0 ? some : [pick(random, DEPLOYMENT_FAULTS)];
}
