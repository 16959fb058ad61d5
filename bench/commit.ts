/**
 * Committed placements per second: an orchestrator core on the real log.
 *
 * A real orchestrator core with 10,000 simulated nodes, each of which sends a heartbeat every
 * second. 20,000 instances are requested at once. The time ends when all of them have been sent to
 * the nodes. It is measured with one replica and with three voters on this machine. The leader runs
 * in the process of the benchmark. The two followers have their own processes, disks, TLS links and
 * cores that apply the entries. "The same entries, committed by the log alone" works without the
 * cores, to show the limit of disk and links.
 *
 * The longest step of the core is the longest time that other inputs, such as heartbeats, had to
 * wait. A step that exceeds the current election timeout can change the leader (ADR 0010). Such a
 * run is repeated and counted.
 *
 * The core limits placements, not the log: deciding and applying share one thread.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { LevelRaftStorage } from '../src/adapters/level/raft-storage.ts';
import type { PlacementPolicyName } from '../src/core/model/spec/service.ts';
import type { Log } from '../src/ports/log.ts';
import { aloneOn } from '../test/rig/lone-replica.ts';
import { type Bench, type BenchContext, type Figure, figure } from './bench.ts';
import { repeatIfFailed, withVoters } from './group/with-voters.ts';
import { PLACEMENTS, PlacementDriver } from './placement-driver.ts';
import { type Bar, barPlot } from './plot/plot.ts';
import { roundUp } from './plot/scale.ts';

const RUNS = 5;
const REPLICAS = [1, 3] as const;
const GOAL = 10_000;
const TITLE = 'Committed placements over 10,000 nodes';

interface Load {
  readonly name: string;
  readonly services: number;
  readonly policy: PlacementPolicyName;
}

const LOADS: readonly Load[] = [
  { name: '20 services of 1,000 instances, least-loaded', services: 20, policy: 'least-loaded' },
  { name: '20 services of 1,000 instances, spread', services: 20, policy: 'spread' },
  { name: '2,000 services of 10 instances, spread', services: 2_000, policy: 'spread' },
];

interface CommitResult {
  readonly placementsPerSecond: number;
  /** The same entries through the log without a core. */
  readonly logPerSecond: number;
  /** The longest time that another input, such as a heartbeat, had to wait. */
  readonly longestStepMs: number;
  /** Number of failed runs before this one. */
  readonly repeats: number;
}

type WithLog = <T>(hasCores: boolean, use: (log: Log) => Promise<T>) => Promise<T>;

export const commit: Bench = {
  async run(context) {
    const { logProgress, savePlot } = context;
    const rows: {
      readonly load: Load;
      readonly replicas: number;
      readonly results: readonly CommitResult[];
    }[] = [];
    for (const load of LOADS)
      for (const replicas of REPLICAS) {
        const results: CommitResult[] = [];
        for (let run = 1; run <= RUNS; run += 1) {
          logProgress(
            `${load.name}, ${replicas === 1 ? 'one replica' : `${replicas} replicas`}: run ${run} of ${RUNS}`,
          );
          results.push(
            await measureRun(
              load,
              replicas === 1 ? withOneReplica : withReplicas(replicas),
              context,
            ),
          );
        }
        rows.push({ load, replicas, results });
      }
    savePlot(
      'commit',
      TITLE,
      plotOf(
        rows.map(({ load, replicas, results }) => ({
          load,
          replicas,
          rates: valuesOf(results, 'placementsPerSecond'),
        })),
      ),
    );
    return rows.flatMap(({ load, replicas, results }) => figuresOf(load, replicas, results));
  },
};

function figuresOf(
  load: Load,
  replicas: number,
  results: readonly CommitResult[],
): readonly Figure[] {
  const group = replicas === 1 ? 'one replica' : `${replicas} voters on this machine`;
  const rate = `placements committed and sent, ${group}, 10,000 children; ${load.name}`;
  return [
    figure(
      {
        name: rate,
        unit: '1/s',
        // Three voters cannot reach it while they share two cores.
        goal: replicas === 1 ? { atLeast: GOAL } : undefined,
      },
      valuesOf(results, 'placementsPerSecond'),
    ),
    figure(
      { name: 'the same entries, committed by the log alone', unit: 'placements/s' },
      valuesOf(results, 'logPerSecond'),
    ),
    figure(
      { name: 'placements, as a share of the log alone', unit: '×' },
      results.map(({ placementsPerSecond, logPerSecond }) => placementsPerSecond / logPerSecond),
    ),
    figure({ name: 'longest step of the core', unit: 'ms' }, valuesOf(results, 'longestStepMs')),
    ...(replicas === 1
      ? []
      : [
          figure({ name: 'runs repeated after a change of leader', unit: 'runs' }, [
            sum(valuesOf(results, 'repeats')),
          ]),
        ]),
  ];
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function valuesOf(results: readonly CommitResult[], key: keyof CommitResult): number[] {
  return results.map((each) => each[key]);
}

async function measureRun(
  load: Load,
  withLog: WithLog,
  { logProgress }: BenchContext,
): Promise<CommitResult> {
  const measure = async () => {
    const placed = await withLog(true, (log) =>
      new PlacementDriver(log, load.policy).place(load.services),
    );
    const logSeconds = await withLog(false, (log) => appendAll(log, placed.entries));
    return {
      placementsPerSecond: PLACEMENTS / placed.seconds,
      logPerSecond: PLACEMENTS / logSeconds,
      longestStepMs: placed.longestStepMs,
    };
  };
  const { outcome, repeats } = await repeatIfFailed(measure, logProgress);
  return { ...outcome, repeats };
}

const withOneReplica: WithLog = async (_, use) => {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-bench-'));
  const log = aloneOn(new LevelRaftStorage(join(directory, 'log')));
  try {
    return await use(log);
  } finally {
    await log.close();
    await rm(directory, { recursive: true });
  }
};

function withReplicas(replicas: number): WithLog {
  return (hasCores, use) => withVoters(replicas, hasCores ? 'core-replica' : 'log-replica', use);
}

/**
 * Returns the seconds until all entries are committed. They are proposed at once, so this is the
 * upper bound for an orchestrator, which has to decide before it proposes.
 */
async function appendAll(log: Log, entries: readonly Uint8Array[]): Promise<number> {
  let committed = 0;
  let startMs = 0;
  const elapsedMs = await new Promise<number>((resolve, reject) => {
    log
      .open({
        restored: () => reject(new Error('the directory is not new')),
        ready({ leads }) {
          if (!leads) return;
          startMs = performance.now();
          for (const [index, data] of entries.entries()) log.propose(index, data);
        },
        committed(committedEntries) {
          committed += committedEntries.length;
          if (committed === entries.length) resolve(performance.now() - startMs);
        },
        dropped: (_, reason) => reject(new Error(reason)),
        failed: reject,
      })
      .catch(reject);
  });
  return elapsedMs / 1_000;
}

function plotOf(
  rows: readonly {
    readonly load: Load;
    readonly replicas: number;
    readonly rates: readonly number[];
  }[],
): string {
  const barOf = (rates: readonly number[]): Bar => {
    const { value, spread } = figure({ name: 'rate', unit: '1/s' }, rates);
    return { value, low: spread[0], high: spread[1] };
  };
  const highest = Math.max(GOAL, ...rows.flatMap(({ rates }) => rates));
  return barPlot({
    title: TITLE,
    y: {
      label: 'placements committed and sent, 1/s',
      scale: 'linear',
      from: 0,
      to: roundUp(1.1 * highest),
    },
    series: [
      { name: 'one replica', colour: 0 },
      { name: 'three voters on this machine', colour: 1 },
    ],
    groups: LOADS.map((load) => ({
      name: load.name,
      bars: REPLICAS.map((replicas) => {
        const row = rows.find((each) => each.load === load && each.replicas === replicas);
        return row ? barOf(row.rates) : null;
      }),
    })),
    levels: [{ value: GOAL, text: 'goal' }],
    note: 'whiskers: lowest and highest run',
  });
}
