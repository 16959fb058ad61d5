/**
 * A tree of up to 100,000 nodes. The root has 30 regions at each size, so its figures show what it
 * pays for the nodes below them.
 *
 * One root with 30 regions, and below them 100 to 100,000 nodes in clusters of at most 100. Each
 * orchestrator is the real core, on virtual time, in one process. Each message is encoded and
 * checked as on a real link. The nodes exist only as messages: no two have the same free resources,
 * each reports another load once a minute, and an instance starts in 0.5 s. The clocks of
 * neighbours differ by up to two days.
 *
 * Each scenario ends when:
 *  - join: all members have joined within one second, and the root knows all nodes.
 *  - service on every node: the root shows the service as ready in all regions. Also checked: each
 *    node runs it.
 *  - update: the root has completed the version, with `maxParallel: 50` and `provenAfter: 1s`. Also
 *    checked: each node has started exactly one new instance.
 *  - idle: 3 s have passed. Also checked: no log has grown.
 *  - region lost and back: the root has counted a silent region as lost, and it is ready again.
 *    Also checked: no node has started an instance.
 *  - root replaced: a new core has read the log, and knows all nodes and instances. Also checked:
 *    no node has started an instance.
 *
 * The figures of a level are the mean for one orchestrator. Messages and traffic are those on the
 * links to its children, in both directions, without MQTT and TLS. CPU and memory are those of the
 * core and of JSON: a real process also pays for connections, its log and Node, which
 * `site-sessions` measures. The exponent of growth is the slope of a figure over the size, both on
 * a logarithmic scale: 0 is constant, and 1 is proportional. `--nodes 10000` leaves out the largest
 * size.
 */
import { must } from '../src/core/base/assert.ts';
import { type Bench, type BenchContext, type Figure, figure, type Goal } from './bench.ts';
import { exponentOfGrowth, growthPlot } from './plot/growth.ts';
import type { PlotColour } from './plot/svg.ts';
import { LEVEL_NAMES, type LevelName } from './scale/level.ts';
import { runCluster, runTree, type TreeResult } from './scale/run-tree.ts';
import { measureSummarySteps } from './scale/summary-steps.ts';

const REGIONS = 30;
const NODES_PER_CLUSTER = 100;
const SIZES = [100, 1_000, 10_000, 100_000];
const CLUSTER_SIZES = [100, 1_000, 10_000];
const COLOURS: Record<LevelName, PlotColour> = { root: 0, region: 1, cluster: 2 };
/** For the exponent of the root: a thousand times the nodes at most double the figure. */
const CONSTANT: Goal = { atMost: 0.1 };

interface Quantity {
  readonly file: string;
  readonly name: string;
  readonly unit: string;
  readonly of: (result: TreeResult, level: LevelName) => number;
  readonly rootGoal?: Goal;
}

const RATES = [
  { key: 'cpuMs', name: 'CPU', unit: '% of a core', divisor: 10 },
  { key: 'messages', name: 'messages', unit: '1/s', divisor: 1 },
  { key: 'bytes', name: 'traffic', unit: 'kB/s', divisor: 1_000 },
] as const;

const QUANTITIES: readonly Quantity[] = [
  ...(['idle', 'update'] as const).flatMap((scenario) =>
    RATES.map(
      ({ divisor, key, name, unit }): Quantity => ({
        file: `scale-${scenario}-${name.toLowerCase()}`,
        name: `${scenario}: ${name}`,
        unit,
        of: ({ scenarios }, level) => scenarios[scenario].rates[level][key] / divisor,
        // During changes, the size of summaries grows with the nodes, up to its limit.
        ...(key === 'messages' || (scenario === 'idle' && key === 'bytes')
          ? { rootGoal: CONSTANT }
          : {}),
      }),
    ),
  ),
  {
    file: 'scale-memory',
    name: 'memory of the core',
    unit: 'MB',
    of: ({ heapBytes }, level) => heapBytes[level] / 1e6,
  },
];

export const scale: Bench = {
  async run(context) {
    const { logProgress } = context;
    const summarySteps = measureSummarySteps();
    // Otherwise the time of the compiler would count for the smallest tree.
    logProgress('warming up');
    runTree({ regions: 3, clusters: 6, nodes: 600 }, () => {});
    const oneCluster = measureOneCluster(context);
    const results = SIZES.filter((nodes) => nodes <= context.nodes).map((nodes) => {
      const clusters = Math.max(REGIONS, nodes / NODES_PER_CLUSTER);
      return runTree({ regions: REGIONS, clusters, nodes }, logProgress);
    });
    return [
      ...figuresOfTree(must(results.at(-1), 'a size')),
      ...QUANTITIES.flatMap((quantity) => plotGrowth(quantity, results, context)),
      ...oneCluster,
      ...summarySteps,
    ];
  },
};

function figuresOfTree({ heapBytes, largestMessageBytes, scenarios, shape }: TreeResult): Figure[] {
  const size = `${shape.nodes.toLocaleString('en')} nodes`;
  return [
    ...Object.entries(scenarios).flatMap(([scenario, { rates, seconds }]) => [
      figure({ name: `${size}, ${scenario}: virtual time`, unit: 's' }, [seconds]),
      ...LEVEL_NAMES.flatMap((level) =>
        RATES.map(({ divisor, key, name, unit }) =>
          figure({ name: `${size}, ${scenario}: ${name} of a ${level}`, unit }, [
            rates[level][key] / divisor,
          ]),
        ),
      ),
    ]),
    ...LEVEL_NAMES.flatMap((level) => [
      figure({ name: `${size}: memory of the core of a ${level}`, unit: 'MB' }, [
        heapBytes[level] / 1e6,
      ]),
      figure({ name: `${size}: largest message of a ${level}'s children`, unit: 'kB' }, [
        largestMessageBytes[level] / 1e3,
      ]),
    ]),
  ];
}

function plotGrowth(
  { file, name, of, rootGoal, unit }: Quantity,
  results: readonly TreeResult[],
  { savePlot }: BenchContext,
): Figure[] {
  const series = LEVEL_NAMES.map((level) => ({
    name: level,
    colour: COLOURS[level],
    points: results.map((result) => [result.shape.nodes, of(result, level)] as const),
  }));
  const title = `One orchestrator of each level, ${name}`;
  const xLabel = `nodes below ${REGIONS} regions, at most ${NODES_PER_CLUSTER} in a cluster`;
  savePlot(file, title, growthPlot({ title, xLabel, yLabel: unit, series }));
  return series.map(({ name: level, points }) =>
    figure(
      {
        name: `${name} of a ${level}: exponent of growth`,
        unit: '',
        goal: level === 'root' ? rootGoal : undefined,
        comparison: `${points.map(([, value]) => Number(value.toPrecision(3))).join(', ')} ${unit}`,
      },
      [exponentOfGrowth(points)],
    ),
  );
}

/** What an orchestrator pays for nodes of its own. */
function measureOneCluster({ logProgress, nodes: most }: BenchContext): Figure[] {
  return CLUSTER_SIZES.filter((nodes) => nodes <= most).flatMap((nodes) => {
    const size = `one idle cluster of ${nodes.toLocaleString('en')} nodes`;
    logProgress(size);
    const result = runCluster(nodes);
    return [
      ...RATES.map(({ divisor, key, name, unit }) =>
        figure({ name: `${size}: ${name}`, unit }, [result[key] / divisor]),
      ),
      figure({ name: `${size}: memory of the core`, unit: 'MB' }, [result.heapBytes / 1e6]),
    ];
  });
}
