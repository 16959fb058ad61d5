/** Simulated deployments: the same seeds every time, and seeds that once found a defect. */
import { describe, expect, it } from 'vitest';
import { DEPLOYMENT_FAULTS } from '../../src/sim/deployment/deployment-faults.ts';
import { deploymentKnobsOf } from '../../src/sim/deployment/deployment-knobs.ts';
import { runDeployment } from '../../src/sim/deployment/deployment-run.ts';
import { once } from './once.ts';

const SEEDS = [1, 2, 3, 4, 5];
/** A simulated hour takes several seconds. A scenario has one, and so has `npm run sim`. */
const IDLE_MS_MAX = 120_000;

/**
 * The defect that each of these seeds once found. After a change of the simulation they test
 * something else, so most defects also have a scenario or a unit test.
 */
const REGRESSIONS = [
  [3, 'a child sent its hello again and again while the orchestrator had not answered the first'],
  [1, 'a watch missed cordons, removed instances and changed refusals'],
  [2, 'a service without instances was never deleted'],
  [13, 'an instance that no child ever had was never removed, because no child reported its end'],
  [31, 'the host ports of removed instances stayed in use'],
  [20, 'an instance that no cluster accepted was offered without end, each time with writes'],
  [70, 'an instance that was taken back and assigned again, while its child was away, was lost'],
  [879_751_094, 'an instance waited for room that another one had given back'],
  [1416, 'after a reboot, a node started an instance that it had refused before'],
  [93, 'between two ticks, a silent node got an instance and lost it again, without end'],
  [64, 'a move never ended when the clock was set back'],
  [1235, 'a move to another node of the same cluster never started'],
  [1353, 'the last report of an earlier child was taken for one of the present child'],
  [5503, 'an instance got two successors in one round, one to move it and one to update it'],
  [46_253_274, 'a node held capacity for a rollback whose runtime it lacks'],
  [7_000_131, 'an update gave two replicas on one node the same volume'],
  [7_000_137, 'a rollback with start-first waited forever for the capacity of the failed version'],
  [7_000_280, 'a watch showed a node as skipped after its fault had ended'],
  [86, 'a node held capacity for a rollback that had been placed on another node'],
  [54, 'a node held capacity forever for a rollback that cannot fit there'],
] as const;

function run(seed: number) {
  const knobs = deploymentKnobsOf(seed);
  return runDeployment({ ...knobs, idleMs: Math.min(knobs.idleMs, IDLE_MS_MAX) });
}

const runOnce = once(run);

describe('a deployment with any faults', () => {
  const fired = new Set<string>();
  const total = { judged: 0, requests: 0 };

  it.each(SEEDS)('recovers with seed %i', async (seed) => {
    const { judged, requests, ...result } = await runOnce(seed);
    total.judged += judged;
    total.requests += requests;
    for (const fault of Object.keys(result.fired)) fired.add(fault);
  });

  it('has every kind of fault, and more reads than changes', () => {
    expect([...fired].sort()).toEqual([...DEPLOYMENT_FAULTS].sort());
    expect(total.judged).toBeGreaterThan(2 * total.requests);
  });

  it.each(REGRESSIONS)('recovers with seed %i, which once failed: %s', async (seed) => {
    await runOnce(seed);
  });

  it.each([1, 2])('is the same each time with seed %i', async (seed) => {
    const [first, second] = [await runOnce(seed), await run(seed)];
    expect(second).toEqual(first);
  });
});
