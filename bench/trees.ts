/**
 * VineIO's experiment in binary trees of switches (section 4.2.1). Slow users get another instance.
 * Then one machine is free, all others run the service, and one of them is overloaded.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { must } from '../src/core/base/assert.ts';
import { Prng, pick } from '../src/core/base/prng.ts';
import type { SelfOrganising } from '../src/core/model/spec/self-organising.ts';
import { type Bench, type BenchContext, type Figure, figure, p99 } from './bench.ts';
import { cumulativeShares, linePlot, type Series } from './plot/plot.ts';
import { roundUp } from './plot/scale.ts';
import type { PlotColour } from './plot/svg.ts';
import {
  CALM,
  type Experiment,
  OVERLOADED,
  type PlacedHost,
  ROOT,
  UNLIMITED,
  withExperiment,
} from './users/experiment.ts';
import {
  type MoveTimes,
  type SearchTimes,
  timeMigration,
  timeReplication,
} from './users/search-times.ts';
import {
  delayMs,
  hierarchyOf,
  type Percentiles,
  placeRandomly,
  SWITCH_TREES,
  type SwitchTree,
} from './users/switch-trees.ts';

const FULL_SIZE = { trees: SWITCH_TREES, migrations: 20, replications: 10 };
/** Tree B is the smallest one with three levels of orchestrators. */
const QUICK_SIZE = { trees: SWITCH_TREES.slice(1, 2), migrations: 3, replications: 2 };
/** Users become slow one after the other, and not in the same second. */
const STAGGER_MS = 700;
/** The longest way through a tree and back takes 80 ms. */
const LIMIT_MS = 100;
const SLOW_MS = 75;
const RULES: SelfOrganising = { min: 0, max: UNLIMITED, latency: LIMIT_MS, idleAfter: 600_000 };

interface TreeTimes {
  readonly tree: SwitchTree;
  readonly migrations: readonly MoveTimes[];
  readonly replications: readonly SearchTimes[];
}

export const trees: Bench = {
  async run(context) {
    const all: TreeTimes[] = [];
    const size = context.isQuick ? QUICK_SIZE : FULL_SIZE;
    for (const tree of size.trees) all.push(await measureTree(tree, size, context));
    for (const kind of ['migration', 'replication'] as const) savePlot(kind, all, context);
    return all.flatMap(figuresOf);
  },
};

/** Users move only once in a while. So a small tree is started several times. */
async function measureTree(
  tree: SwitchTree,
  size: typeof FULL_SIZE,
  { logProgress }: BenchContext,
): Promise<TreeTimes> {
  const migrations: MoveTimes[] = [];
  const replications: SearchTimes[] = [];
  for (let start = 1; migrations.length < size.migrations; start += 1) {
    const random = new Prng(start);
    const machines = placeRandomly('machine', tree, random);
    const users = placeRandomly('user', tree, random);
    await withExperiment({ machines, users, delayMs, ...hierarchyOf(tree) }, async (experiment) => {
      const slow = users.slice(0, size.migrations - migrations.length);
      logProgress(`tree ${tree.name}: ${slow.length} users get slow`);
      migrations.push(...(await measureMigrations(experiment, slow, machines.length)));
      while (migrations.length === size.migrations && replications.length < size.replications) {
        const run = replications.length + 1;
        logProgress(`tree ${tree.name}: overload ${run} of ${size.replications}`);
        const free = pick(random, machines);
        const user = must(
          users.find((one) => isBeside(one, free)),
          'a user at each position',
        );
        const names = { service: `httpd-${run}`, to: free.name, user: user.name };
        replications.push(await measureReplication(experiment, names));
      }
    });
  }
  return { tree, migrations, replications };
}

async function measureMigrations(
  experiment: Experiment,
  users: readonly PlacedHost[],
  machines: number,
): Promise<readonly MoveTimes[]> {
  const service = 'httpd';
  // With a higher maximum, Tendril would first look for a free machine, and there is none.
  await experiment.apply(service, machines, { ...RULES, max: machines });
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
  { service, to, user }: Readonly<Record<'service' | 'to' | 'user', string>>,
): Promise<SearchTimes> {
  await experiment.applyExceptAt(to, service, RULES);
  const from = await experiment.startUser(user, service);
  const sinceMs = Date.now();
  await experiment.setLoad(from, OVERLOADED);
  const times = await timeReplication(experiment, { from, need: 'overload', sinceMs, to });
  await experiment.setLoad(from, CALM);
  await experiment.user(user).stop();
  await experiment.deployment.remove(ROOT, service);
  return times;
}

function isBeside({ position: one }: PlacedHost, { position: other }: PlacedHost): boolean {
  return one.latitude === other.latitude && one.longitude === other.longitude;
}

function figuresOf({ migrations, replications, tree }: TreeTimes): readonly Figure[] {
  const { migration, name, replication } = tree;
  return [
    ...timeFigures(`${name}: time to migrate`, migrations, migration),
    figure(
      { name: `${name}: slow user to a response from its new instance`, unit: 'ms' },
      migrations.map(({ servedMs }) => servedMs),
    ),
    ...timeFigures(`${name}: time to replicate`, replications, replication),
  ];
}

function timeFigures(
  name: string,
  times: readonly SearchTimes[],
  thesis: Percentiles,
): readonly Figure[] {
  const searchMs = times.map((one) => one.searchMs);
  const atRoot = times.filter(({ decider }) => decider === ROOT).length;
  return [
    figure(
      {
        name,
        unit: 'ms',
        goal: { atMost: thesis[50] / 2 },
        comparison: `VineIO ${thesis[50]} ms; the root decided ${atRoot} of ${times.length}`,
      },
      searchMs,
    ),
    figure(
      {
        name: `${name}, 99th percentile`,
        unit: 'ms',
        goal: { atMost: thesis[99] / 2 },
        comparison: `VineIO ${thesis[99]} ms`,
      },
      searchMs,
      p99,
    ),
  ];
}

function savePlot(
  kind: 'migration' | 'replication',
  all: readonly TreeTimes[],
  context: BenchContext,
): void {
  const title = `Time of a ${kind}, by tree`;
  const series = all.flatMap((times, index): Series[] => {
    const { tree } = times;
    const searchMs = times[`${kind}s`].map((one) => one.searchMs);
    const thesis = Object.entries(tree[kind]).map(([share, ms]) => [ms, Number(share)] as const);
    const colour = index as PlotColour;
    return [
      { name: tree.name, colour, points: cumulativeShares(searchMs) },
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
