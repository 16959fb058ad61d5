/** Simulated deployments whose policy modules answer late, at random, or not at all. */
import { it } from 'vitest';
import { decodeFrame, encodeFrame } from '../../src/adapters/peer/frames.ts';
import { LEADERSHIP_MODES } from '../../src/core/model/views/replicas.ts';
import { deploymentKnobsOf } from '../../src/sim/deployment/deployment-knobs.ts';
import { runDeployment } from '../../src/sim/deployment/deployment-run.ts';
import { groupKnobsOf } from '../../src/sim/group/group-knobs.ts';
import { runGroup } from '../../src/sim/group/group-run.ts';
import { series } from '../rig/series.ts';

const SEEDS = Array.from({ length: series(1, 8) }, (_, at) => at + 1);

it.each(SEEDS)('a deployment recovers with seed %i', async (seed) => {
  await runDeployment({ ...deploymentKnobsOf(seed), idleMs: 30_000, hasPolicyModule: true });
});

it.each(LEADERSHIP_MODES.flatMap((mode) => SEEDS.map((seed) => [mode, seed] as const)))(
  'replicas with leadership %s recover with seed %i',
  async (leadership, seed) => {
    const frames = { encode: encodeFrame, decode: decodeFrame };
    await runGroup({ ...groupKnobsOf(seed, leadership), hasPolicyModule: true }, frames);
  },
);
