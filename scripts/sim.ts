/** Simulation: `npm run sim -- --help` shows the options. */

import { parseArgs } from 'node:util';
import { decodeFrame, encodeFrame } from '../src/adapters/peer/frames.ts';
import { LEADERSHIP_MODES, type LeadershipMode } from '../src/core/model/views/replicas.ts';
import type { Print } from '../src/core/raft/testing/digest.ts';
import { type RunName, runs } from '../src/core/raft/testing/runs.ts';
import { runDeploymentSeed } from '../src/sim/deployment/deployment-run.ts';
import { runUsersSeed } from '../src/sim/deployment/users-run.ts';
import { runFormationSeed } from '../src/sim/formation/formation-run.ts';
import { runGossipSeed } from '../src/sim/gossip/gossip-run.ts';
import { runGroupSeed } from '../src/sim/group/group-run.ts';
import { runRaftSeed } from '../src/sim/raft/raft-run.ts';
import { runRolloutSeed } from '../src/sim/rollouts/rollout-run.ts';
import {
  BACKUP_KNOBS,
  FLEET_KNOBS,
  IMAGE_KNOBS,
  MACHINE_KNOBS,
  MOVE_KNOBS,
  type ShopKnobs,
} from '../src/sim/shops/shop-knobs.ts';
import { runShopSeed } from '../src/sim/shops/shop-run.ts';
import { runTasksSeed } from '../src/sim/tasks/task-run.ts';

const HELP = `npm run sim -- [WHAT] [--seed X] [--seeds N] [--trace] [--twice] [--keep-going]

WHAT
  deployments  whole deployments: root, clusters, nodes, requests (the default)
  shops        a chain of shops with databases, tills, an operator and faults
  shop-applications  the same shops, with releases of a per-site application
  shop-machines  the same shops, with broken engines, disks and clocks
  shop-backups  the same shops, whose databases are frozen and stopped for backups
  shop-moves   the same shops, with databases that move between boxes
  shop-images  the same shops, with slow and stalled downloads of images
  shop-fleet   the same shops, with boxes that are rebooted, revoked and replaced
  shop-rollouts  two shops with waves, maintenance windows and update locks
  tasks        tasks in whole deployments
  users        self-organising services and their users
  formations   clusters that are formed from free nodes, changed and dissolved
  group        an orchestrator of several replicas with its nodes; --mode standing or on-demand
  gossip       members of a cluster that find dead ones by gossip
  raft         replicated logs with their drivers, and clients whose histories are checked
  raft-core    the Raft core alone; --run NAME for one kind of run of: ${Object.keys(runs).join(', ')}

  --seed X      begins with seed X instead of a random one; alone, it repeats the run with its trace
  --seeds N     runs N seeds
  --trace       prints all events
  --twice       runs every seed twice and compares the traces; otherwise one in fifty
  --keep-going  continues after a failure
`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string' },
    run: { type: 'string' },
    mode: { type: 'string', default: 'standing' },
    trace: { type: 'boolean', default: false },
    twice: { type: 'boolean', default: false },
    'keep-going': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

interface Simulation {
  readonly command: string;
  readonly run: (seed: number, print: Print) => Promise<SimulationResult>;
}

interface SimulationResult {
  /** The same for the same seed. */
  readonly digest: string;
  /** The figures of the run. */
  readonly figures: Readonly<Record<string, number>>;
  /** How often each fault and event happened. */
  readonly fired: Readonly<Record<string, number>>;
}

const frames = { encode: encodeFrame, decode: decodeFrame };

const deployments: Simulation = {
  command: 'npm run sim --',
  async run(seed, print) {
    const { knobs, digest, fired, ...figures } = await runDeploymentSeed(seed, print);
    const { clusters, nodesPerCluster } = knobs;
    return { digest, fired, figures: { clusters, nodesPerCluster, ...figures } };
  },
};

const tasks: Simulation = {
  command: 'npm run sim -- tasks',
  async run(seed, print) {
    const { knobs, digest, fired, ...figures } = await runTasksSeed(seed, print);
    return { digest, fired, figures: { clusters: knobs.clusters, ...figures } };
  },
};

const rollouts: Simulation = {
  command: 'npm run sim -- shop-rollouts',
  async run(seed, print) {
    const { knobs: _, digest, fired, ...figures } = await runRolloutSeed(seed, print);
    return { digest, fired, figures };
  },
};

const shops = (name: string, own: Partial<ShopKnobs> = {}): Simulation => ({
  command: `npm run sim -- ${name}`,
  async run(seed, print) {
    const { knobs: _, digest, fired, ...figures } = await runShopSeed(seed, print, own);
    return { digest, fired, figures };
  },
});

const users: Simulation = {
  command: 'npm run sim -- users',
  async run(seed, print) {
    const { knobs, digest, fired, ...figures } = await runUsersSeed(seed, print);
    return { digest, fired, figures: { clusters: knobs.clusters, ...figures } };
  },
};

const formations: Simulation = {
  command: 'npm run sim -- formations',
  async run(seed, print) {
    const { knobs, digest, fired, ended, ...figures } = await runFormationSeed(seed, print);
    return { digest, fired: { ...fired, ...ended }, figures: { nodes: knobs.nodes, ...figures } };
  },
};

function group(mode: LeadershipMode): Simulation {
  return {
    command: `npm run sim -- group --mode ${mode}`,
    async run(seed, print) {
      const { knobs, digest, fired, ...figures } = await runGroupSeed(seed, mode, frames, print);
      const { replicas, nodes } = knobs;
      return { digest, fired, figures: { replicas, nodes, ...figures } };
    },
  };
}

const replicatedLogs: Simulation = {
  command: 'npm run sim -- raft',
  async run(seed, print) {
    const { knobs, digest, fired, seen, ...figures } = await runRaftSeed(seed, frames, print);
    return { digest, fired: { ...fired, ...seen }, figures: { voters: knobs.voters, ...figures } };
  },
};

const gossip: Simulation = {
  command: 'npm run sim -- gossip',
  async run(seed, print) {
    const { knobs, digest, fired, ...figures } = await runGossipSeed(seed, print);
    return { digest, fired, figures: { members: knobs.members, ...figures } };
  },
};

function core(name: RunName): Simulation {
  return {
    command: `npm run sim -- raft-core --run ${name}`,
    run: async (seed, print) => {
      const { digest, invariants, readsDone, fired } = runs[name](seed, print);
      const { committed, acknowledged, elections } = invariants;
      const counts = { committed: committed.length, acknowledged: acknowledged.size };
      return {
        digest: digest.value.toString(16),
        fired: Object.fromEntries(fired),
        figures: { ...counts, reads: readsDone, elections },
      };
    },
  };
}

/** The pause between two reports of a long series. */
const PROGRESS_MS = 5_000;
/** Without --twice, one seed in so many runs twice. */
const SEEDS_PER_REPEAT = 50;

/** Returns the number of seeds that failed. */
async function simulate(simulation: Simulation, first: number, count: number): Promise<number> {
  const { command } = simulation;
  const isTraced = values.trace || (count === 1 && values.seed !== undefined);
  const print: Print = isTraced ? (line) => console.log(line) : null;
  const fired = new Map<string, number>();
  const startedMs = performance.now();
  let reportedMs = startedMs;
  let failed = 0;
  let done = 0;
  const report = (): void => {
    reportedMs = performance.now();
    const each = ((reportedMs - startedMs) / done).toFixed(1);
    console.log(`${command}: ${done} of ${count} seeds, ${failed} failed, ${each} ms each`);
  };
  while (done < count && (failed === 0 || values['keep-going'])) {
    const seed = first + done;
    done += 1;
    try {
      const result = await simulation.run(seed, print);
      for (const [fault, times] of Object.entries(result.fired))
        fired.set(fault, (fired.get(fault) ?? 0) + times);
      if (count === 1)
        console.log(`seed ${seed}: ${result.digest} ${JSON.stringify(result.figures)}`);
      if (values.twice || seed % SEEDS_PER_REPEAT === 0) {
        const { digest } = await simulation.run(seed, null);
        if (digest !== result.digest)
          throw new Error(`the digest is ${result.digest} first, and then ${digest}`);
      }
    } catch (error) {
      failed += 1;
      console.error(error instanceof Error ? (error.stack ?? error.message) : error);
      console.error(`seed ${seed} FAILED: ${command} --seed ${seed}`);
    }
    if (performance.now() - reportedMs > PROGRESS_MS) report();
  }
  if (count > 1) report();
  console.log(`faults and events: ${JSON.stringify(Object.fromEntries(fired))}`);
  return failed;
}

function simulationsOf(what: string): readonly Simulation[] | null {
  if (what === 'deployments') return [deployments];
  if (what === 'users') return [users];
  if (what === 'shops') return [shops(what)];
  if (what === 'shop-applications') return [shops(what, { rounds: 0, applicationRounds: 3 })];
  if (what === 'shop-backups') return [shops(what, BACKUP_KNOBS)];
  if (what === 'shop-machines') return [shops(what, MACHINE_KNOBS)];
  if (what === 'shop-fleet') return [shops(what, FLEET_KNOBS)];
  if (what === 'shop-images') return [shops(what, IMAGE_KNOBS)];
  if (what === 'shop-moves') return [shops(what, MOVE_KNOBS)];
  if (what === 'shop-rollouts') return [rollouts];
  if (what === 'tasks') return [tasks];
  if (what === 'formations') return [formations];
  if (what === 'gossip') return [gossip];
  if (what === 'raft') return [replicatedLogs];
  const mode = LEADERSHIP_MODES.find((one) => one === values.mode);
  if (what === 'group') return mode ? [group(mode)] : null;
  const names = Object.keys(runs).filter(
    (name): name is RunName => values.run === undefined || name === values.run,
  );
  return what === 'raft-core' && names.length > 0 ? names.map(core) : null;
}

const simulations = simulationsOf(positionals[0] ?? 'deployments');
const areNumbers = [values.seed, values.seeds].every((text) => /^\d+$/.test(text ?? '1'));
if (values.help || simulations === null || positionals.length > 1 || !areNumbers) {
  process.stdout.write(HELP);
  process.exitCode = values.help ? 0 : 2;
} else {
  const first =
    values.seed === undefined ? Math.floor(Math.random() * 2 ** 30) : Number(values.seed);
  for (const simulation of simulations)
    if ((await simulate(simulation, first, Number(values.seeds ?? 1))) > 0) process.exitCode = 1;
}
