/** Simulated releases to faulty and unsuitable nodes, in the layouts that test/sim leaves out. */
import { describe, test } from 'vitest';
import { DATA, testReleaseToFaultyNodes } from '../../sim/faulty-nodes.ts';
import { checkReleaseWithoutEngine } from '../../sim/missing-engine.ts';
import { testRollbacks } from '../../sim/unsuitable-nodes.ts';

describe.each([
  { what: 'a per-site service', replicas: 'per-site', members: [{}] },
  { what: 'a per-site database', replicas: 'per-site', members: [DATA] },
])('the release of $what', testReleaseToFaultyNodes);

describe.each([
  { clusters: 0, replicas: 'per-node', isApplication: true },
  { clusters: 0, replicas: 'per-node', isApplication: false },
  { clusters: 2, replicas: 'per-node', isApplication: true },
  { clusters: 3, replicas: 'per-site', isApplication: false },
])('rollouts/skip-unsuitable-nodes: %j', testRollbacks);

test.each([
  { clusters: 0, replicas: 1 },
  { clusters: 1, replicas: 1 },
  { clusters: 1, replicas: 'per-node' },
  { clusters: 2, replicas: 'per-site' },
])(
  'a release that needs an engine leaves the running version alone: %j',
  ({ clusters, replicas }) => checkReleaseWithoutEngine(clusters, replicas),
);
