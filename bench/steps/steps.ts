/**
 * The longest step of an orchestrator's core for each kind of input. Heartbeats and requests wait
 * for a step. scenario.ts says what happens.
 *
 * A real orchestrator core on virtual time, with 100, 1,000 and 10,000 simulated nodes. They join,
 * and 20 services start two instances for each node. The nodes report instances, heartbeats and
 * readings for a minute. Then a snapshot is taken, one node in a hundred is lost, and the services
 * are deleted. The benchmark times each step of the core, and reports the longest one for each kind
 * of input. Pauses of the garbage collector count in the first figure. ADR 0012 names the steps
 * that this does not cover.
 */
import { Orchestrator } from '../../src/core/orchestrator/orchestrator.ts';
import { type Bench, type Figure, figure, median, timeOf } from '../bench.ts';
import { orchestratorInit } from '../core-driver.ts';
import { linePlot } from '../plot/plot.ts';
import { roundUp } from '../plot/scale.ts';
import { INSTANCES_PER_NODE, runScenario } from './scenario.ts';
import type { StepTime } from './step-times.ts';
import { TimedSite } from './timed-site.ts';

const MOST_NODES = 10_000;
const SIZES = [100, 1_000, MOST_NODES];
const RUNS = 3;
const GOAL = { atMost: 10 };
const TITLE = 'The longest step of an orchestrator';

interface TimedRun {
  readonly steps: readonly StepTime[];
  readonly restoreMs: number;
}

export const steps: Bench = {
  async run({ logProgress, savePlot }) {
    await measureRun(1_000); // lets V8 compile the code
    const runsBySize = new Map<number, TimedRun[]>();
    for (const nodes of SIZES) {
      const runs: TimedRun[] = [];
      for (let run = 1; run <= RUNS; run += 1) {
        logProgress(`${nodes} nodes: run ${run} of ${RUNS}`);
        runs.push(await measureRun(nodes));
      }
      runsBySize.set(nodes, runs);
    }
    savePlot('steps', TITLE, plotOf(runsBySize));
    return [...figuresOf(runsBySize.get(MOST_NODES) ?? []), exponentOf(runsBySize)];
  },
};

async function measureRun(nodes: number): Promise<TimedRun> {
  const site = new TimedSite();
  runScenario(site, nodes);
  const steps = await site.times.finish();
  const input = { type: 'snapshotRestored', snapshot: site.snapshot.join(''), index: 1 } as const;
  const restoreMs = await timeOf(async () =>
    new Orchestrator(orchestratorInit('spread')).step(1, input),
  );
  return { steps, restoreMs };
}

/** One sample for each run. */
function longest(runs: readonly TimedRun[], key: 'ms' | 'ownMs', kind?: string): number[] {
  return runs.map(({ steps }) =>
    steps.reduce(
      (most, step) => (kind && step.kind !== kind ? most : Math.max(most, step[key])),
      0,
    ),
  );
}

function figuresOf(runs: readonly TimedRun[]): readonly Figure[] {
  const kinds = new Set(runs.flatMap(({ steps }) => steps.map(({ kind }) => kind)));
  const [nodes, instances] = [1, INSTANCES_PER_NODE].map((one) =>
    (one * MOST_NODES).toLocaleString('en'),
  );
  return [
    figure(
      { name: `longest step, ${nodes} nodes and ${instances} instances`, unit: 'ms', goal: GOAL },
      longest(runs, 'ms'),
    ),
    figure(
      { name: 'steps of more than 10 ms', unit: 'of 100,000' },
      runs.map(
        ({ steps }) => (1e5 * steps.filter(({ ms }) => ms > GOAL.atMost).length) / steps.length,
      ),
    ),
    ...[...kinds].map((kind) =>
      figure(
        { name: `longest step without garbage collection: ${kind}`, unit: 'ms' },
        longest(runs, 'ownMs', kind),
      ),
    ),
    figure(
      { name: 'restoring the snapshot, while the replica serves no child', unit: 'ms' },
      runs.map(({ restoreMs }) => restoreMs),
    ),
  ];
}

type RunsBySize = ReadonlyMap<number, readonly TimedRun[]>;

function pointsOf(runsBySize: RunsBySize, key: 'ms' | 'ownMs'): (readonly [number, number])[] {
  return [...runsBySize].map(([nodes, runs]) => [nodes, median(longest(runs, key))]);
}

/** The sizes are evenly spaced on a logarithmic scale, so the ends give the best-fitting slope. */
function exponentOf(runsBySize: RunsBySize): Figure {
  const [[fromNodes, fromMs] = [1, 1], , [toNodes, toMs] = [1, 1]] = pointsOf(runsBySize, 'ms');
  return figure({ name: 'exponent of growth of the longest step', unit: '' }, [
    Math.log(toMs / fromMs) / Math.log(toNodes / fromNodes),
  ]);
}

function plotOf(runsBySize: RunsBySize): string {
  const all = pointsOf(runsBySize, 'ms');
  const highest = Math.max(GOAL.atMost, ...all.map(([, ms]) => ms));
  return linePlot({
    title: TITLE,
    x: { label: 'nodes, each with two instances', scale: 'log', from: 100, to: MOST_NODES },
    y: { label: 'longest step, ms', scale: 'linear', from: 0, to: roundUp(1.1 * highest) },
    series: [
      { name: 'with garbage collection', colour: 0, points: all },
      { name: 'without', colour: 1, points: pointsOf(runsBySize, 'ownMs') },
      {
        name: 'goal',
        colour: 2,
        isDashed: true,
        points: SIZES.map((nodes) => [nodes, GOAL.atMost]),
      },
    ],
    hasDots: true,
  });
}
