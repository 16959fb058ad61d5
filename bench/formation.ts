/**
 * How long it takes to form micro clouds, and what an idle member costs.
 *
 * Twelve free nodes become four clusters of three (micro clouds), as in the experiment of
 * constellations (c12s, section 5.3.1). All processes are on one machine.
 *
 * The figures:
 *  - four clusters of three: `tendril apply --wait`, from the start of the command to its end, five
 *    times.
 *  - the same, beside 12 new `tendril up`: the time divided by that of twelve new nodes that start
 *    at the same time.
 *  - idle member: a worker of a formed cluster, which also gossips, for a minute. Beside it is an
 *    ordinary worker.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Deployment } from '../test/rig/deployment.ts';
import { type Bench, type BenchContext, type Figure, figure, timeOf } from './bench.ts';
import { type IdleUsage, measureIdle } from './process-usage.ts';
import { withDeployment } from './with-deployment.ts';

const NODES = Array.from({ length: 12 }, (_, at) => `pi-${at + 1}`);
const RUNS = 5;
const TIMEOUT_MS = 120_000;
const SETTLE_MS = 30_000;
const MEASURE_MINUTES = 1;
/** Workers that never had a home, for comparison. */
const ORDINARY = 2;

export const formation: Bench = {
  run: (context) =>
    withDeployment({ nodes: ORDINARY }, async (deployment) => {
      for (const name of NODES) await deployment.addNode(name, 'root', [], 'free');
      const formedMs: number[] = [];
      for (let run = 0; run < RUNS; run += 1) {
        if (run > 0) await dissolve(deployment);
        formedMs.push(await timeOf(() => form(deployment)));
        context.logProgress(`four clusters after ${Math.round(formedMs.at(-1) ?? 0)} ms`);
      }
      const idle = await measureMembers(context, deployment);
      const startedMs = await timeOf(() =>
        Promise.all(NODES.map((name) => deployment.addOrchestrator(`new-${name}`, null, true))),
      );
      const comparison = `12 new tendril up ${(startedMs / 1_000).toFixed(2)} s`;
      return [
        figure(
          { name: 'four clusters of three', unit: 's', comparison },
          formedMs.map((ms) => ms / 1_000),
        ),
        figure(
          { name: 'the same, beside 12 new tendril up', unit: '×', goal: { atMost: 1.5 } },
          formedMs.map((ms) => ms / startedMs),
        ),
        ...idle,
      ];
    }),
};

/** As a user does it, with the start of the command line. */
async function form(deployment: Deployment): Promise<void> {
  const cluster = (at: number) => clusterOf(NODES.slice(3 * at, 3 * at + 3));
  await apply(deployment, 'milan', {
    north: { m1: cluster(0), m2: cluster(1) },
    south: { m3: cluster(2), m4: cluster(3) },
  });
}

const clusterOf = (nodes: readonly string[]) => {
  return { nodes: Object.fromEntries(nodes.map((node) => [node, {}])) };
};

async function apply(deployment: Deployment, name: string, regions: object): Promise<void> {
  const file = join(deployment.directory, `${name}.json`);
  const manifest = { apiVersion: 'tendril/v1', kind: 'Topology', metadata: { name } };
  await writeFile(file, JSON.stringify({ ...manifest, spec: { regions } }));
  const { exitCode, stderr } = await deployment.cli(
    ...['--context', 'root', 'apply', '-f', file, '--wait', '--timeout', '120s'],
  );
  if (exitCode !== 0) throw new Error(stderr);
}

async function dissolve(deployment: Deployment): Promise<void> {
  await deployment.cli('--context', 'root', 'delete', 'topology', 'milan', '--no-wait');
  await deployment.until(
    'all nodes are free',
    async () => {
      const { items } = await deployment.api('root').nodes();
      return items.filter(({ state }) => state === 'free').length === NODES.length;
    },
    TIMEOUT_MS,
  );
}

/** Workers of a formed cluster. They have never run an orchestrator, which would leave memory. */
async function measureMembers(
  { logProgress }: BenchContext,
  deployment: Deployment,
): Promise<readonly Figure[]> {
  const [founder = '', ...members] = ['idle-1', 'idle-2', 'idle-3'];
  for (const name of [founder, ...members]) await deployment.addNode(name, 'root', [], 'free');
  const cluster = { ...clusterOf([founder, ...members]), voters: 1 };
  await apply(deployment, 'idle', { north: { m1: cluster } });
  const ordinary = Array.from({ length: ORDINARY }, (_, at) => `root-${at + 1}`);
  logProgress('measuring idle members');
  await delay(SETTLE_MS);
  const pids = [...members, ...ordinary].map((name) => deployment.node(name).pid);
  const usages = await measureIdle(pids, MEASURE_MINUTES);
  const of = (key: keyof IdleUsage) => usages.slice(0, members.length).map((one) => one[key]);
  const besides = (key: keyof IdleUsage) => {
    const values = usages.slice(members.length).map((one) => one[key]);
    return `ordinary worker ${Math.max(...values).toFixed(2)}`;
  };
  return [
    figure(
      {
        name: 'idle member, resident memory',
        unit: 'MB',
        comparison: besides('residentMb'),
      },
      of('residentMb'),
    ),
    figure(
      {
        name: 'idle member, CPU',
        unit: '% of a core',
        goal: { atMost: 0.3 },
        comparison: besides('cpuPercent'),
      },
      of('cpuPercent'),
    ),
    figure(
      { name: 'idle member, written', unit: 'bytes', goal: { atMost: 0 } },
      of('writtenBytes'),
    ),
  ];
}
