/** Simulated fleets that are too large for the fast tier. */
import { expect, it } from 'vitest';
import { DEPLOYMENT_FAULTS } from '../../../src/sim/deployment/deployment-faults.ts';
import { deploymentKnobsOf } from '../../../src/sim/deployment/deployment-knobs.ts';
import { runDeployment } from '../../../src/sim/deployment/deployment-run.ts';
import { checkOneCallPerSite } from '../../sim/plans/one-call-per-site.ts';

const timeout = 600_000;

it.each([17, 5])('five clusters of 50 nodes recover with seed %i', { timeout }, async (seed) => {
  const size = { clusters: 5, nodesPerCluster: 50, faultsMs: 60_000, idleMs: 60_000 };
  const knobs = { ...deploymentKnobsOf(seed), ...size, faults: DEPLOYMENT_FAULTS };
  const result = await runDeployment(knobs);
  expect(result.requests).toBeGreaterThan(0);
  expect(Object.keys(result.fired).length).toBeGreaterThan(DEPLOYMENT_FAULTS.length / 2);
});

it('a plan asks each of 300 sites once', { timeout }, () => checkOneCallPerSite(300));
