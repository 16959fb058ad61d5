/**
 * The experiment of RODS (its figures 7 and 8): 1 to 30 idle workers join an orchestrator. The
 * memory and CPU time of the orchestrator and of a worker should not depend on their number.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { LeadershipMode } from '../src/core/model/views/replicas.ts';
import type { Deployment } from '../test/rig/deployment.ts';
import { type BenchContext, type Figure, figure, median } from './bench.ts';
import { linePlot } from './plot/plot.ts';
import { roundUp } from './plot/scale.ts';
import { type IdleUsage, measureIdle, valuesOf } from './process-usage.ts';
import { withDeployment } from './with-deployment.ts';

const COUNTS = [1, 5, 10, 20, 30] as const;
/** The table has only these numbers of workers. The plots have all. */
const TABLE_COUNTS: readonly number[] = [1, 10, 30];
const SETTLE_MS = 20_000;
/** Each step measures for this share of `--minutes`. */
const TIME_SHARE = 0.1;
/** The memory with 30 workers may be at most this many times the memory with one. */
const GROWTH_MAX = 1.2;

interface Step {
  readonly workers: number;
  readonly orchestrators: readonly IdleUsage[];
  readonly nodes: readonly IdleUsage[];
}

/** With one replica, or with several in both leadership modes. */
export async function measureGrowth(context: BenchContext): Promise<readonly Figure[]> {
  const modes: readonly LeadershipMode[] =
    context.replicas === 1 ? ['standing'] : ['standing', 'on-demand'];
  const figures: Figure[] = [];
  for (const mode of modes) figures.push(...(await measureMode(mode, context)));
  return figures;
}

function measureMode(mode: LeadershipMode, context: BenchContext): Promise<readonly Figure[]> {
  const flags = (name: string): readonly string[] =>
    name === 'root' ? ['--leadership', mode] : [];
  return withDeployment({ flags }, async (deployment) => {
    for (let number = 2; number <= context.replicas; number += 1)
      await deployment.addReplica(`replica-${number}`, 'root', 'voter');
    const steps: Step[] = [];
    for (const workers of COUNTS)
      steps.push(await measureStep(deployment, workers, `${mode}: `, context));
    const name = context.replicas === 1 ? 'one replica' : `${context.replicas} replicas, ${mode}`;
    savePlots(steps, name, context);
    return figuresOf(steps, name);
  });
}

async function measureStep(
  deployment: Deployment,
  workers: number,
  mode: string,
  { logProgress, idleMinutes }: BenchContext,
): Promise<Step> {
  const orchestrators = [...deployment.processes.values()].filter(({ port }) => port !== null);
  for (
    let number = deployment.processes.size - orchestrators.length + 1;
    number <= workers;
    number += 1
  )
    await deployment.addNode(`worker-${number}`, 'root');
  const nodes = [...deployment.processes.values()].filter(({ port }) => port === null);
  logProgress(`${mode}${workers === 1 ? 'one idle worker' : `${workers} idle workers`}`);
  await delay(SETTLE_MS);
  const pids = [...orchestrators, ...nodes].map(({ pid }) => pid);
  const idle = await measureIdle(pids, TIME_SHARE * idleMinutes);
  return {
    workers,
    orchestrators: idle.slice(0, orchestrators.length),
    nodes: idle.slice(orchestrators.length),
  };
}

function figuresOf(steps: readonly Step[], name: string): readonly Figure[] {
  const first = steps[0];
  const last = steps.at(-1);
  if (!first || !last) return [];
  const tableSteps = steps.filter(({ workers }) => TABLE_COUNTS.includes(workers));
  const rows = tableSteps.flatMap(({ workers, orchestrators, nodes }) => {
    const prefix = `${name}, ${workers === 1 ? 'one worker' : `${workers} workers`}`;
    const [orchestrator, worker] = [`${prefix}: orchestrator`, `${prefix}: worker`];
    return [
      figure(
        {
          name: `${orchestrator}, resident memory`,
          unit: 'MB',
        },
        valuesOf(orchestrators, 'residentMb'),
      ),
      figure(
        { name: `${orchestrator}, CPU`, unit: '% of a core' },
        valuesOf(orchestrators, 'cpuPercent'),
      ),
      figure(
        {
          name: `${worker}, resident memory`,
          unit: 'MB',
        },
        valuesOf(nodes, 'residentMb'),
      ),
      figure({ name: `${worker}, CPU`, unit: '% of a core' }, valuesOf(nodes, 'cpuPercent')),
    ];
  });
  const growthOf = (kind: 'orchestrators' | 'nodes') => [
    median(valuesOf(last[kind], 'residentMb')) / median(valuesOf(first[kind], 'residentMb')),
  ];
  const written = steps.flatMap(({ orchestrators, nodes }) =>
    valuesOf([...orchestrators, ...nodes], 'writtenBytes'),
  );
  return [
    ...rows,
    figure(
      {
        name: `${name}: orchestrator's memory, ratio of 30 workers to one`,
        unit: '×',
        goal: { atMost: GROWTH_MAX },
      },
      growthOf('orchestrators'),
    ),
    figure(
      {
        name: `${name}: worker's memory, ratio of 30 workers to one`,
        unit: '×',
        goal: { atMost: GROWTH_MAX },
      },
      growthOf('nodes'),
    ),
    figure(
      {
        name: `${name}: written to disk while idle, all processes together`,
        unit: 'bytes',
        goal: { atMost: 0 },
      },
      [written.reduce((sum, bytes) => sum + bytes, 0)],
    ),
  ];
}

function savePlots(steps: readonly Step[], name: string, context: BenchContext): void {
  const file = name.replaceAll(/[ ,]+/g, '-');
  for (const [key, label] of [
    ['residentMb', 'resident memory, MB'],
    ['cpuPercent', 'CPU, % of a core'],
  ] as const) {
    const lines = (['orchestrators', 'nodes'] as const).map((kind) =>
      steps.map((step) => [step.workers, median(valuesOf(step[kind], key))] as const),
    );
    const highest = Math.max(...lines.flat().map(([, value]) => value));
    const title = `Idle: ${label.replace(/,.*/, '')} from 1 to 30 workers, ${name}`;
    const [orchestrator = [], worker = []] = lines;
    context.savePlot(
      `footprint-${key === 'residentMb' ? 'memory' : 'cpu'}-${file}`,
      title,
      linePlot({
        title,
        x: { label: 'workers', scale: 'linear', from: 0, to: 30 },
        y: { label, scale: 'linear', from: 0, to: roundUp(1.1 * highest) },
        hasDots: true,
        series: [
          { name: 'orchestrator', colour: 0, points: orchestrator },
          { name: 'worker', colour: 2, isDashed: true, points: worker },
        ],
      }),
    );
  }
}
