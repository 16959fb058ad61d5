/**
 * edgeIO's experiment (section 4.7, figures 4.2 and 4.3), in which nodes come and go and two
 * services run.
 *
 * A cluster below a root goes through the seven moments of the thesis: a notebook and an Esprimo
 * join, the notebook leaves, an Optiplex joins, the notebook returns and an object detection
 * starts, a Jetson joins, and a stress program runs on it. Two plots show the available memory and
 * cores, as the root knows them.
 *
 * The nodes are real processes on this machine, which offer about the capacity of those devices
 * with `--cpu` and `--memory`. Two programs that fill memory and keep cores busy stand for the
 * containers. All nodes would measure the same machine, so the solid line subtracts the measured
 * use of the instances instead. The dashed line subtracts their reservations, as placement does.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { accept } from '../src/cli/api/accept.ts';
import { must } from '../src/core/base/assert.ts';
import type { ResourceVector } from '../src/core/model/messages/summary.ts';
import { TOP_PATH, topViewSchema } from '../src/features/debug/core/top.ts';
import type { Deployment } from '../test/rig/deployment.ts';
import { type Bench, type BenchContext, figure, timeOf } from './bench.ts';
import { linePlot } from './plot/plot.ts';
import { withDeployment } from './with-deployment.ts';

const CLUSTER = 'cluster-1';
const GIB = 2 ** 30;
/** Between two moments. */
const PAUSE_MS = 4_000;
const BOUND_MS = 30_000;

/** The thesis gives the Jetson, and about 17 cores and 20 GB for the other three together. */
const NODES = {
  notebook: { cores: 8, gib: 7 },
  esprimo: { cores: 6, gib: 7 },
  optiplex: { cores: 4, gib: 6 },
  jetson: { cores: 4, gib: 30 },
} as const;
type NodeName = keyof typeof NODES;

type Amounts = Pick<ResourceVector, 'cpuMilli' | 'memoryBytes'>;

interface Sample {
  readonly atS: number;
  readonly unreserved: Amounts;
  /** The capacity without the measured use of the instances. */
  readonly unused: Amounts;
}

interface Timeline {
  readonly samples: Sample[];
  readonly moments: { readonly x: number; readonly text: string }[];
}

export const edgeio: Bench = {
  run: (context) =>
    withDeployment({ clusters: { [CLUSTER]: 0 } }, async (site) => {
      const timeline: Timeline = { samples: [], moments: [] };
      const startMs = performance.now();
      const nowS = () => (performance.now() - startMs) / 1000;
      const mark = async (what: string) => {
        await delay(PAUSE_MS);
        timeline.moments.push({ x: nowS(), text: what });
        context.logProgress(`t${timeline.moments.length}: ${what}`);
      };
      let isOver = false;
      const sample = async () => {
        while (!isOver) timeline.samples.push({ ...(await readAvailable(site)), atS: nowS() });
      };
      const play = () =>
        playMoments(site, mark).finally(() => {
          isOver = true;
        });
      const [{ joinsMs, leaveMs }] = await Promise.all([play(), sample()]);
      savePlots(timeline, context);
      return [
        figure({ name: 'start of a node until the root counts it', unit: 'ms' }, joinsMs),
        figure({ name: 'end of a node until the root misses it', unit: 'ms' }, [leaveMs]),
      ];
    }),
};

async function playMoments(site: Deployment, mark: (what: string) => Promise<void>) {
  let cores = 0;
  const change = (name: NodeName, sign: 1 | -1, act: () => Promise<unknown>) => {
    cores += sign * NODES[name].cores;
    const isCounted = async () => (await readSummary(site)).total.cpuMilli === 1000 * cores;
    return timeOf(() => Promise.all([act(), site.until(`${cores} cores`, isCounted, BOUND_MS)]));
  };
  const add = (name: NodeName) => {
    const flags = ['--cpu', `${NODES[name].cores}`, '--memory', `${NODES[name].gib}Gi`];
    return change(name, 1, () => site.addNode(name, CLUSTER, flags));
  };
  const joinsMs: number[] = [];
  await mark('+notebook');
  joinsMs.push(await add('notebook'));
  await mark('+Esprimo');
  joinsMs.push(await add('esprimo'));
  await mark('−notebook');
  const leaveMs = await change('notebook', -1, () => site.node('notebook').stop());
  await mark('+Optiplex');
  joinsMs.push(await add('optiplex'));
  await mark('+notebook and detection');
  joinsMs.push(await change('notebook', 1, () => site.node('notebook').start()));
  await delay(PAUSE_MS);
  await runLoad(site, 'detection', { node: 'esprimo', cores: 1, mib: 64, forMs: 2_000 });
  await mark('+Jetson');
  joinsMs.push(await add('jetson'));
  await mark('stress');
  await runLoad(site, 'stress', { node: 'jetson', cores: 2, mib: 1024, forMs: PAUSE_MS });
  await site.remove('root', 'stress');
  await delay(PAUSE_MS);
  return { joinsMs, leaveMs };
}

/** Fills memory and keeps cores busy. After `forMs`, the service is idle but still runs. */
async function runLoad(
  site: Deployment,
  name: string,
  load: { node: NodeName; cores: number; mib: number; forMs: number },
): Promise<void> {
  const work = `const end = Date.now() + ${load.forMs}; while (Date.now() < end);`;
  const script = `
    const { Worker } = require('node:worker_threads');
    for (let core = 0; core < ${load.cores}; core++) new Worker('${work}', { eval: true });
    const memory = Buffer.alloc(${load.mib} * 2 ** 20, 1);
    setInterval(() => memory.length, 60_000);`;
  await site.apply('root', name, {
    command: [process.execPath, '--eval', script],
    resources: { cpu: load.cores, memory: `${2 * load.mib + 128}Mi` },
    placement: { cluster: CLUSTER, node: load.node },
  });
  await site.running('root', name, 1, BOUND_MS);
  await delay(load.forMs);
}

async function readSummary(site: Deployment) {
  return must((await site.api('root').child('cluster', CLUSTER)).summary, 'a summary');
}

/** Takes about half a second. */
async function readAvailable(site: Deployment): Promise<Omit<Sample, 'atS'>> {
  const [top] = await Promise.all([site.api('root').transport.json('GET', TOP_PATH), delay(500)]);
  const { free, total } = await readSummary(site);
  const { instances } = accept(topViewSchema, top);
  const unused = (amount: keyof Amounts) =>
    instances.reduce((left, use) => left - use[amount], total[amount]);
  const [cpuMilli, memoryBytes] = [unused('cpuMilli'), unused('memoryBytes')];
  return { unreserved: free, unused: { cpuMilli, memoryBytes } };
}

function savePlots({ moments, samples }: Timeline, context: BenchContext): void {
  const to = must(samples.at(-1), 'a sample').atS;
  for (const [name, title, label, amount, unit, top] of [
    ['memory', 'Cluster 1: available memory (figure 4.2)', 'GiB', 'memoryBytes', GIB, 60],
    ['cores', 'Cluster 1: available CPU cores (figure 4.3)', 'cores', 'cpuMilli', 1000, 25],
  ] as const) {
    const pointsOf = (kind: 'unused' | 'unreserved') =>
      samples.map((sample) => [sample.atS, sample[kind][amount] / unit] as const);
    const plot = linePlot({
      title,
      moments,
      x: { label: 'time in s', scale: 'linear', from: 0, to },
      y: { label, scale: 'linear', from: 0, to: top },
      series: [
        { name: 'not used by instances', colour: 0, points: pointsOf('unused') },
        { name: 'not reserved', colour: 1, isDashed: true, points: pointsOf('unreserved') },
      ],
    });
    context.savePlot(`edgeio-${name}`, title, plot);
  }
}
