/**
 * The time of one placement in the core, with an area and a label as constraints, and of a batch.
 * The children differ in label, position, load and free resources. A third of them are in the area,
 * and half of these have the label.
 */
import { performance } from 'node:perf_hooks';
import { assert, must } from '../src/core/base/assert.ts';
import { Prng } from '../src/core/base/prng.ts';
import { summaryOfNode } from '../src/core/capacity/summaries.ts';
import { serviceSpecSchema } from '../src/core/model/spec/service.ts';
import { Ranking } from '../src/core/placement/ranking.ts';
import { type Candidate, type Demand, demandOf } from '../src/core/placement/requirement.ts';
import { refusalsOf } from '../src/core/placement/scoring.ts';
import { type Bench, type Figure, figure } from './bench.ts';

export interface PlacementTimes {
  readonly children: number;
  /** Median time of one placement. Each has a new demand, and the children stay the same. */
  readonly placementMs: number;
  /** Median time of one placement that fits on no child, with the reason for each child. */
  readonly refusalMs: number;
  /** Placements per second, in batches of 1,000 instances of one service. */
  readonly batchPerSecond: number;
}

const MIB = 2 ** 20;
const RUNS = 5;
const DEMANDS = 101;

export const placement: Bench = {
  run: async ({ logProgress }) => {
    const runs: (readonly [PlacementTimes, PlacementTimes])[] = [];
    for (let run = 1; run <= RUNS; run++) {
      logProgress(`run ${run} of ${RUNS}`);
      runs.push(measurePlacement());
    }
    return [
      ...figuresOf(
        runs.map(([small]) => small),
        0.5,
      ),
      ...figuresOf(
        runs.map(([, large]) => large),
        5,
      ),
    ];
  },
};

function figuresOf(runs: readonly PlacementTimes[], atMost: number): Figure[] {
  const among = `among ${runs[0]?.children.toLocaleString('en')} children`;
  return [
    figure(
      { name: `one placement ${among}`, unit: 'ms', goal: { atMost } },
      runs.map(({ placementMs }) => placementMs),
    ),
    figure(
      { name: `one refusal ${among}, with the reasons`, unit: 'ms' },
      runs.map(({ refusalMs }) => refusalMs),
    ),
    figure(
      { name: `a batch of 1,000 placements ${among}`, unit: 'ms' },
      runs.map(({ batchPerSecond }) => 1_000_000 / batchPerSecond),
    ),
  ];
}

export function measurePlacement(): readonly [PlacementTimes, PlacementTimes] {
  return [measure(500), measure(10_000)];
}

function measure(childCount: number): PlacementTimes {
  const children = createChildren(childCount);
  const demandFor = (number: number, cpu: number): Demand =>
    demandOf({
      spec: serviceSpecSchema.parse({
        runtime: 'process',
        command: ['true'],
        resources: { cpu, memory: '64Mi' },
        placement: {
          labels: { tier: 'edge' },
          area: { latitude: 48.25, longitude: 11.65, radiusKm: 50 },
        },
      }),
      tieBreaker: `web-${number}`,
    });
  const demands = Array.from({ length: DEMANDS }, (_, number) => demandFor(number, 0.1));
  const warmUp = demands.slice(0, 20);
  for (const demand of warmUp) place(demand, children, 1);
  const placementMs = measureMedianMs(demands, (demand) => place(demand, children, 1));
  const refusalMs = measureMedianMs(
    warmUp.map((_, number) => demandFor(number, 64)),
    (demand) => {
      assert(Ranking.of(demand, POLICY, children).best() === null, 'no child has 64 free cores');
      refusalsOf(demand, children);
    },
  );
  const batchMs = measureMedianMs(warmUp, (demand) => place(demand, children, 1_000));
  return { children: childCount, placementMs, refusalMs, batchPerSecond: 1_000_000 / batchMs };
}

const POLICY = 'least-loaded';

/** Places like `Placer`: one ranking for each demand, which is updated after each placement. */
function place(demand: Demand, children: readonly Candidate[], instances: number): void {
  const ranking = Ranking.of(demand, POLICY, children);
  const byName = instances === 1 ? null : new Map(children.map((child) => [child.name, child]));
  for (let placed = 0; placed < instances; placed++) {
    const best = must(ranking.best(), 'room');
    const child = byName?.get(best.child);
    if (child) ranking.update({ ...child, summary: best.left });
  }
}

function createChildren(count: number): Candidate[] {
  const random = new Prng(7);
  return Array.from({ length: count }, (_, index) => {
    const total = { cpuMilli: 8_000, memoryBytes: 16_384 * MIB, diskBytes: 10 ** 11 };
    const isInArea = index % 3 === 0;
    return {
      name: `n${index}`,
      kind: 'node',
      connected: true,
      cordoned: false,
      protocol: 1,
      instancesOfService: 0,
      summary: summaryOfNode({
        name: `n${index}`,
        total,
        free: { ...total, cpuMilli: 2_000 + Math.floor(random.next() * 6_000) },
        load: random.next(),
        architecture: 'amd64',
        runtimes: ['process', 'python'],
        labels: { tier: index % 2 === 0 ? 'edge' : 'far', site: `s${index % 40}` },
        position: {
          latitude: (isInArea ? 48 : 52) + random.next() * 0.4,
          longitude: 11.4 + random.next() * 0.4,
        },
      }),
    };
  });
}

function measureMedianMs<T>(inputs: readonly T[], run: (input: T) => void): number {
  const times = inputs.map((input) => {
    const start = performance.now();
    run(input);
    return performance.now() - start;
  });
  return times.sort((a, b) => a - b)[times.length >> 1] ?? 0;
}
