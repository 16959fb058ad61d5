/**
 * All seeded simulations. `npm run sim` searches through their seeds, and the fast tests run a few
 * fixed seeds of each, with the same checks.
 */
import { expect } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { Prng } from '../../src/core/base/prng.ts';
import { LEADERSHIP_MODES } from '../../src/core/model/views/replicas.ts';
import type { Print } from '../../src/core/raft/testing/digest.ts';
import { type RunName, runs } from '../../src/core/raft/testing/runs.ts';
import { deploymentKnobsOf } from '../../src/sim/deployment/deployment-knobs.ts';
import { runDeployment, runDeploymentSeed } from '../../src/sim/deployment/deployment-run.ts';
import { runUsersSeed } from '../../src/sim/deployment/users-run.ts';
import { runFormationSeed } from '../../src/sim/formation/formation-run.ts';
import { runGossipSeed } from '../../src/sim/gossip/gossip-run.ts';
import type { GroupKnobs } from '../../src/sim/group/group-knobs.ts';
import { RAFT_FAULTS } from '../../src/sim/raft/raft-faults.ts';
import { runRolloutSeed } from '../../src/sim/rollouts/rollout-run.ts';
import {
  BACKUP_KNOBS,
  FLEET_KNOBS,
  IMAGE_KNOBS,
  MACHINE_KNOBS,
  MOVE_KNOBS,
  type ShopKnobs,
} from '../../src/sim/shops/shop-knobs.ts';
import { runShopSeed } from '../../src/sim/shops/shop-run.ts';
import { planCapacityRound } from '../../src/sim/shops/steps.ts';
import { runTasksSeed } from '../../src/sim/tasks/task-run.ts';
import { runFramedGroup } from './framed-group.ts';
import { runFramed } from './framed-raft.ts';
import { drawHistory, findViolation } from './overlapping-releases.ts';
import { comparePlan } from './plans/agreement.ts';
import { labelOf, replayCommand, type Simulation } from './search.ts';
import { runApplicationsSeed } from './seeded/applications.ts';
import { runAutoscalingSeed } from './seeded/autoscaling.ts';
import { runFullNodesSeed } from './seeded/full-nodes.ts';
import { runLostMembersSeed } from './seeded/lost-members.ts';
import { runPreemptionSeed } from './seeded/preemption.ts';
import { runReplicaRoutesSeed } from './seeded/replica-routes.ts';
import { runScalingSeed } from './seeded/scaling.ts';
import { runSettlingSeed } from './seeded/settling.ts';
import { runUpdateLocksSeed } from './seeded/update-locks.ts';

/** Changes of the members could leave only replicas that do not reach each other. */
const FAULTS_BEHIND_RELAYS = RAFT_FAULTS.filter(
  (fault) => !/member|learner|Removed|Rotten/.test(fault),
);

function shops(description: string, knobsOf: (seed: number) => Partial<ShopKnobs>, sales = 0) {
  return {
    description,
    async run(seed: number, print: Print) {
      const result = await runShopSeed(seed, print, knobsOf(seed));
      expect(result.sales, 'sales').toBeGreaterThan(sales);
      return result;
    },
  };
}

function group(description: string, knobs: Partial<GroupKnobs>) {
  return {
    description,
    variants: { option: 'mode', values: LEADERSHIP_MODES },
    run(seed: number, print: Print, variant?: string) {
      const mode = LEADERSHIP_MODES.find((one) => one === variant);
      return runFramedGroup(seed, must(mode, 'a leadership mode'), knobs, print);
    },
  };
}

export const SIMULATIONS = {
  deployments: {
    description: 'whole deployments: root, clusters, nodes, requests (the default)',
    run: runDeploymentSeed,
  },
  'policy-modules': {
    description: 'deployments whose policy modules respond late, at random or never',
    run: (seed, print) =>
      runDeployment({ ...deploymentKnobsOf(seed), idleMs: 30_000, hasPolicyModule: true }, print),
  },
  shops: shops('a chain of shops with databases, tills, an operator and faults', () => ({}), 1_000),
  'shop-applications': shops('the shops, with releases of a per-site application', () => ({
    rounds: 0,
    applicationRounds: 3,
  })),
  'shop-machines': shops('the shops, with broken engines, disks and clocks', () => MACHINE_KNOBS),
  'shop-backups': shops('the shops, with snapshots and restores of databases', () => BACKUP_KNOBS),
  'shop-moves': shops('the shops, with databases that move between boxes', () => MOVE_KNOBS),
  'shop-images': shops('the shops, with slow and stalled downloads of images', () => IMAGE_KNOBS),
  'shop-fleet': shops('the shops, with rebooted, revoked and replaced boxes', () => FLEET_KNOBS),
  'shop-capacity': shops('the shops, with services that compete for capacity', (seed) => {
    const random = new Prng(seed);
    return { rounds: [planCapacityRound(random), planCapacityRound(random)] };
  }),
  'shop-rollouts': {
    description: 'two shops with waves, maintenance windows and update locks',
    async run(seed, print) {
      const result = await runRolloutSeed(seed, print);
      expect(result.activations, 'activations').toBeGreaterThan(1);
      return result;
    },
  },
  applications: {
    description: 'good and bad releases of an application, with faults',
    run: runApplicationsSeed,
  },
  'full-nodes': { description: 'releases on a node without spare capacity', run: runFullNodesSeed },
  'overlapping-releases': {
    description: 'releases that arrive before a site has judged the previous one',
    async run(seed) {
      const { layout, steps } = drawHistory(seed);
      expect(await findViolation(layout, steps), JSON.stringify({ layout, steps })).toBeNull();
      return { layout, steps };
    },
  },
  'update-locks': { description: 'releases while a till takes locks', run: runUpdateLocksSeed },
  settling: { description: 'requests that steer rollouts in any order', run: runSettlingSeed },
  plans: {
    description: 'plans, compared with what then happens',
    async run(seed) {
      const { actual, predicted } = await comparePlan(seed);
      expect(predicted).toEqual(actual);
      return actual;
    },
  },
  autoscaling: { description: 'autoscaled services with faults', run: runAutoscalingSeed },
  preemption: { description: 'services with priorities, and power cuts', run: runPreemptionSeed },
  tasks: {
    description: 'tasks in whole deployments',
    async run(seed, print) {
      const result = await runTasksSeed(seed, print);
      expect(result.runs, 'runs').toBeGreaterThan(0);
      expect(result.succeeded, 'successful runs').toBeGreaterThan(0);
      return result;
    },
  },
  users: { description: 'self-organising services and their users', run: runUsersSeed },
  formations: {
    description: 'clusters that are formed from free nodes, changed and dissolved',
    run: runFormationSeed,
  },
  scaling: { description: 'a formed cluster that grows and shrinks', run: runScalingSeed },
  'lost-members': { description: 'a formed cluster that loses a member', run: runLostMembersSeed },
  gossip: { description: 'members of a cluster that find dead ones by gossip', run: runGossipSeed },
  group: group('an orchestrator of several replicas with its nodes', {}),
  'group-policy-modules': group('a group with policy modules', { hasPolicyModule: true }),
  'replica-routes': {
    description: 'routes between replicas in networks of any shape',
    run: runReplicaRoutesSeed,
  },
  raft: {
    description: 'replicated logs with their drivers, and linearizable clients',
    run: (seed, print) => runFramed(seed, {}, print),
  },
  'raft-relays': {
    description: 'a log of which two replicas reach each other only through others',
    run(seed, print) {
      const [voters, severed] = [2 * (seed % 2) + 3, [['r1', 'r2']] as const];
      return runFramed(seed, { voters, severed, faults: FAULTS_BEHIND_RELAYS }, print);
    },
  },
  'raft-chain': {
    description: 'a log whose five replicas form a chain',
    run(seed, print) {
      const ids = ['r1', 'r2', 'r3', 'r4', 'r5'];
      const severed = ids.flatMap((a, at) => ids.slice(at + 2).map((b) => [a, b] as const));
      return runFramed(seed, { voters: ids.length, severed, faults: FAULTS_BEHIND_RELAYS }, print);
    },
  },
  'raft-core': {
    description: 'the Raft core alone',
    variants: { option: 'run', values: Object.keys(runs) },
    async run(seed, print, variant = '') {
      const play = must(runs[variant as RunName], 'a kind of run');
      const { digest, fired, invariants, readsDone } = play(seed, print);
      return {
        digest: digest.value.toString(16),
        fired: Object.fromEntries(fired),
        committed: invariants.committed.length,
        acknowledged: invariants.acknowledged.size,
        reads: readsDone,
        elections: invariants.elections,
      };
    },
  },
} satisfies Record<string, Simulation>;

type SimulationName = keyof typeof SIMULATIONS;

/** Runs one seed in a test. A failure names the command that replays it. */
export async function runSeed<Name extends SimulationName>(
  name: Name,
  seed: number,
  variant?: string,
) {
  const simulation: Simulation = SIMULATIONS[name];
  try {
    const result = await simulation.run(seed, null, variant);
    return result as Awaited<ReturnType<(typeof SIMULATIONS)[Name]['run']>>;
  } catch (cause) {
    const label = labelOf(name, simulation, variant);
    throw new Error(`${replayCommand(label, seed)} fails`, { cause });
  }
}

/** A simulated hour takes several seconds. A scenario has one, and so has `npm run sim`. */
const IDLE_MS_MAX = 120_000;

export function runShortDeployment(seed: number) {
  const knobs = deploymentKnobsOf(seed);
  return runDeployment({ ...knobs, idleMs: Math.min(knobs.idleMs, IDLE_MS_MAX) });
}
