/**
 * VineIO's experiment in binary trees of switches (section 4.2.1). Slow users get another instance.
 * Then one machine is free, all others run the service, and one of them is overloaded.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { must } from '../src/core/base/assert.ts';
import { Prng, pick } from '../src/core/base/prng.ts';
import type { SelfOrganising } from '../src/core/model/spec/self-organising.ts';
import { type Bench, type BenchContext, type Figure, figure, median, p99 } from './bench.ts';
import { cumulativeShares, linePlot, type Series } from './plot/plot.ts';
import { roundUp } from './plot/scale.ts';
import type { PlotColour } from './plot/svg.ts';
import {
  type ResponseTimes,
  type TimedAddition,
  timeAddition,
  timeMigration,
} from './users/decision-times.ts';
import {
  CALM,
  type Experiment,
  OVERLOADED,
  type PlacedHost,
  ROOT,
  withExperiment,
} from './users/experiment.ts';
import {
  delayMs,
  type Percentiles,
  placeRandomly,
  SWITCH_TREES,
  type SwitchTree,
} from './users/switch-trees.ts';

const MIGRATIONS = 20;
const REPLICATIONS = 10;
/** Users become slow one after the other, and not in the same second. */
const STAGGER_MS = 700;
/** The longest way through a tree and back takes 80 ms. */
const LIMIT_MS = 100;
const SLOW_MS = 75;

interface TreeTimes {
  readonly tree: SwitchTree;
  readonly migrations: readonly ResponseTimes[];
  readonly replications: readonly ResponseTimes[];
}

export const trees: Bench = {
  async run(context) {
    const all: TreeTimes[] = [];
    for (const tree of SWITCH_TREES) all.push(await measureTree(tree, context));
    for (const kind of ['migration', 'replication'] as const) savePlot(kind, all, context);
    return all.flatMap(figuresOf);
  },
};

/** Users move only once in a while. So a small tree is started several times. */
async function measureTree(tree: SwitchTree, { logProgress }: BenchContext): Promise<TreeTimes> {
  const migrations: ResponseTimes[] = [];
  const replications: ResponseTimes[] = [];
  for (let start = 1; migrations.length < MIGRATIONS; start += 1) {
    const random = new Prng(start);
    const machines = placeRandomly('machine', tree, random);
    const users = placeRandomly('user', tree, random);
    await withExperiment({ machines, users, delayMs }, async (experiment) => {
      const slow = users.slice(0, MIGRATIONS - migrations.length);
      logProgress(`tree ${tree.name}: ${slow.length} users get slow`);
      migrations.push(...(await measureMigrations(experiment, slow, machines.length)));
      while (migrations.length === MIGRATIONS && replications.length < REPLICATIONS) {
        const run = replications.length + 1;
        logProgress(`tree ${tree.name}: overload ${run} of ${REPLICATIONS}`);
        const free = pick(random, machines);
        const user = must(
          users.find((one) => isBeside(one, free)),
          'a user at each position',
        );
        const names = { service: `httpd-${run}`, to: free.name, user: user.name };
        replications.push(await measureReplication(experiment, names, machines.length));
      }
    });
  }
  return { tree, migrations, replications };
}

async function measureMigrations(
  experiment: Experiment,
  users: readonly PlacedHost[],
  machines: number,
): Promise<readonly ResponseTimes[]> {
  const service = 'httpd';
  await experiment.apply(service, machines, rulesFor(machines));
  for (const { name } of users) await experiment.startUser(name, service);
  const times = await Promise.all(
    users.map(async ({ name }, index) => {
      await delay(index * STAGGER_MS);
      return timeMigration(experiment, name, SLOW_MS);
    }),
  );
  for (const { name } of users) await experiment.user(name).stop();
  await experiment.deployment.remove(ROOT, service);
  return times;
}

async function measureReplication(
  experiment: Experiment,
  names: Omit<TimedAddition, 'need' | 'from'>,
  machines: number,
): Promise<ResponseTimes> {
  const { deployment } = experiment;
  const { service, to, user } = names;
  await deployment.api(ROOT).cordon('node', to, true);
  await experiment.apply(service, machines - 1, rulesFor(machines));
  await experiment.untilCalm(service, machines - 1); // the machine of the run before
  await deployment.api(ROOT).cordon('node', to, false);
  const from = await experiment.startUser(user, service);
  await experiment.setLoad(from, OVERLOADED);
  const times = await timeAddition(experiment, { ...names, from, need: 'overload' });
  await experiment.setLoad(from, CALM);
  await experiment.user(user).stop();
  await deployment.remove(ROOT, service);
  return times;
}

function rulesFor(machines: number): SelfOrganising {
  return { min: 0, max: machines, latency: LIMIT_MS, idleAfter: 600_000 };
}

function isBeside({ position: one }: PlacedHost, { position: other }: PlacedHost): boolean {
  return one.latitude === other.latitude && one.longitude === other.longitude;
}

function figuresOf({ migrations, replications, tree }: TreeTimes): readonly Figure[] {
  const { migration, name, replication } = tree;
  const decidedMs = migrations.map((one) => one.decidedMs);
  // The slowest migration of the thesis in tree D took 25 s, which is no goal.
  const slowest = name === 'D' ? 2 * median(decidedMs) : migration[99] / 2;
  return [
    ...timeFigures(`${name}: slow user to its move`, migrations, migration, {
      median: migration[50] / 4,
      p99: Math.round(slowest),
    }),
    ...timeFigures(`${name}: overload to a new instance`, replications, replication, {
      median: replication[50] / 2,
      p99: replication[99] / 2,
    }),
  ];
}

function timeFigures(
  name: string,
  times: readonly ResponseTimes[],
  thesis: Percentiles,
  goals: { readonly median: number; readonly p99: number },
): readonly Figure[] {
  const decidedMs = times.map((one) => one.decidedMs);
  const linksMs = median(times.map(({ from }) => delayMs(from, ROOT)));
  return [
    figure(
      {
        name: `${name}, decision`,
        unit: 'ms',
        goal: { atMost: goals.median },
        comparison: `VineIO ${thesis[50]} ms; the links alone ${linksMs} ms`,
      },
      decidedMs,
    ),
    figure(
      {
        name: `${name}, decision, 99th percentile`,
        unit: 'ms',
        goal: { atMost: goals.p99 },
        comparison: `VineIO ${thesis[99]} ms`,
      },
      decidedMs,
      p99,
    ),
    figure(
      { name: `${name}, answered by DNS`, unit: 'ms' },
      times.map(({ answeredMs }) => answeredMs),
    ),
  ];
}

function savePlot(
  kind: 'migration' | 'replication',
  all: readonly TreeTimes[],
  context: BenchContext,
): void {
  const title = `Time to decide a ${kind}, in four trees`;
  const series = all.flatMap((times, index): Series[] => {
    const { tree } = times;
    const decidedMs = times[`${kind}s`].map((one) => one.decidedMs);
    const thesis = Object.entries(tree[kind]).map(([share, ms]) => [ms, Number(share)] as const);
    const colour = index as PlotColour;
    return [
      { name: tree.name, colour, points: cumulativeShares(decidedMs) },
      { name: tree.name, colour, isDashed: true, points: thesis },
    ];
  });
  const longestMs = Math.max(...series.flatMap(({ points }) => points.map(([ms]) => ms)));
  const plot = linePlot({
    title,
    x: { label: 'time, ms', scale: 'log', from: 1, to: roundUp(longestMs) },
    y: { label: 'runs, %', scale: 'linear', from: 0, to: 100 },
    series,
    legend: [
      ...series.filter(({ isDashed }) => !isDashed),
      { name: 'Tendril', colour: 4 },
      { name: 'VineIO', colour: 4, isDashed: true },
    ],
  });
  context.savePlot(`trees-${kind}`, title, plot);
}
