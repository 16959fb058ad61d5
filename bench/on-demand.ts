/**
 * Messina's experiment (Morabito et al., 2024, section 5.1): six nodes, of which two, four or six
 * are gateways, and two, four or six requests per second. The phases have the names of the paper.
 * The nodes are real orchestrators. As in the paper (section 4.2), the clock stops when the chosen
 * node has the deployment request, before the service starts.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { Prng } from '../src/core/base/prng.ts';
import { buildPatched } from '../test/rig/patched-build.ts';
import { type Bench, type BenchContext, type Figure, figure, meanFigure, median } from './bench.ts';
import { type Burst, Gateways, type GatewaysInit } from './gateways/gateways.ts';
import { type DecisionTimes, PHASES, type Phase } from './gateways/phases.ts';
import { PROBE_PATCHES } from './gateways/trace.ts';
import { DelayedLinks } from './links/delayed-links.ts';
import { type Bar, barPlot } from './plot/plot.ts';
import { roundUp } from './plot/scale.ts';
import type { PlotColour } from './plot/svg.ts';
import { measureSyncsMs } from './sync-latency.ts';

const NODES = 6;
const COUNTS = [2, 4, 6] as const;
const ROUND_TRIP_MS = 1;
const COMBINATION_MS = 16_000;
/**
 * With such a short quiet period, many requests find no leader, and their gateway has
 * to be elected first, as in the paper.
 */
const SHORT_QUIET_PERIOD_MS = 50;
/** The default of the program. */
const QUIET_PERIOD_MS = 1_000;
const BURSTS = 5;
const BURST_REQUESTS = 96;
const WARM_UP_REQUESTS = 12;
const TITLE = "Messina's phases: six nodes, a round trip of 1 ms";

interface Combination {
  readonly gateways: number;
  readonly perSecond: number;
  readonly decisions: readonly DecisionTimes[];
}

export const onDemand: Bench = {
  async run(context) {
    const links = await DelayedLinks.open(ROUND_TRIP_MS);
    const folder = await mkdtemp(join(tmpdir(), 'tendril-gateways-'));
    try {
      const program = await buildPatched(folder, PROBE_PATCHES);
      const init = { nodes: NODES, program, traceFolder: folder, links };
      if (context.isQuick)
        return await withGroup({ ...init, quietMs: QUIET_PERIOD_MS }, async (group) =>
          burstFigures(await measureBursts(group, context)),
        );
      const experiment = await withGroup({ ...init, quietMs: SHORT_QUIET_PERIOD_MS }, (group) =>
        runExperiment(group, context),
      );
      const defaultQuietPeriod = await withGroup(
        { ...init, quietMs: QUIET_PERIOD_MS },
        async (group) => {
          context.logProgress('six gateways, 6 requests/s, default quiet period');
          const { decisions } = await measureCombination(group, NODES, 6);
          return { decisions, bursts: await measureBursts(group, context) };
        },
      );
      const syncMs = median(await measureSyncsMs(1));
      const parallelSyncMs = median(await measureSyncsMs(NODES));
      for (const by of ['gateways', 'perSecond'] as const) savePhasePlot(experiment, by, context);
      return [
        ...phaseFigures(experiment),
        ...decisionFigures(experiment, { roundTripMs: links.roundTripMs, syncMs, parallelSyncMs }),
        figure(
          {
            name: 'quiet period of 1 s, 6 gateways, 6 requests/s: whole decision, median',
            unit: 'ms',
          },
          defaultQuietPeriod.decisions.map(({ wholeMs }) => wholeMs),
        ),
        ...burstFigures(defaultQuietPeriod.bursts),
      ];
    } finally {
      await Promise.all([rm(folder, { recursive: true }), links.close()]);
    }
  },
};

async function withGroup<T>(init: GatewaysInit, use: (group: Gateways) => Promise<T>): Promise<T> {
  const group = await Gateways.start(init);
  try {
    // The first requests load modules and open connections, so they are not counted.
    await group.measure((send) =>
      Promise.all(Array.from({ length: WARM_UP_REQUESTS }, (_, at) => send(at % NODES))),
    );
    return await use(group);
  } finally {
    await group.close();
  }
}

async function runExperiment(
  group: Gateways,
  { logProgress }: BenchContext,
): Promise<readonly Combination[]> {
  const combinations: Combination[] = [];
  for (const gateways of COUNTS)
    for (const perSecond of COUNTS) {
      logProgress(`${gateways} gateways, ${perSecond} requests/s`);
      combinations.push(await measureCombination(group, gateways, perSecond));
    }
  return combinations;
}

async function measureCombination(
  group: Gateways,
  gateways: number,
  perSecond: number,
): Promise<Combination> {
  // A Poisson process: for a given number of requests, the arrival times are uniformly distributed.
  const random = new Prng(perSecond * 100 + gateways);
  const length = (perSecond * COMBINATION_MS) / 1_000;
  const arrivalsMs = Array.from({ length }, () => random.next() * COMBINATION_MS);
  const decisions = await group.measure((send) =>
    Promise.all(arrivalsMs.map((ms, at) => setTimeout(ms, at % gateways).then(send))),
  );
  return { gateways, perSecond, decisions };
}

/** The same requests, all at one gateway and then spread over six, which compete for the lead. */
interface BurstPair {
  readonly alone: Burst;
  readonly competing: Burst;
}

async function measureBursts(
  group: Gateways,
  { isQuick, logProgress }: BenchContext,
): Promise<readonly BurstPair[]> {
  const runs = isQuick ? 3 : BURSTS;
  const pairs: BurstPair[] = [];
  await group.measureBurst(BURST_REQUESTS, NODES); // compiles the code, so it is not counted
  for (let run = 1; run <= runs; run += 1) {
    logProgress(`bursts at one and at six gateways: run ${run} of ${runs}`);
    const alone = await group.measureBurst(BURST_REQUESTS, 1);
    pairs.push({ alone, competing: await group.measureBurst(BURST_REQUESTS, NODES) });
  }
  return pairs;
}

function burstFigures(pairs: readonly BurstPair[]): readonly Figure[] {
  const perSecond = ({ decisions }: Burst) => {
    const startMs = Math.min(...decisions.map(({ receivedAtMs }) => receivedAtMs));
    const endMs = Math.max(...decisions.map(({ receivedAtMs, wholeMs }) => receivedAtMs + wholeMs));
    return (decisions.length * 1_000) / (endMs - startMs);
  };
  return [
    figure(
      { name: 'decisions at saturation, 6 gateways', unit: '1/s' },
      pairs.map(({ competing }) => perSecond(competing)),
    ),
    figure(
      { name: 'CPU time for a decision, one gateway', unit: 'ms' },
      pairs.map(({ alone }) => alone.cpuMs / BURST_REQUESTS),
    ),
    figure(
      { name: 'CPU time for a decision, 6 competing gateways', unit: 'ms' },
      pairs.map(({ competing }) => competing.cpuMs / BURST_REQUESTS),
    ),
    figure(
      {
        name: 'CPU time for a decision with competing gateways',
        unit: '× one gateway',
        goal: { atMost: 1.5 },
      },
      pairs.map(({ alone, competing }) => competing.cpuMs / alone.cpuMs),
    ),
  ];
}

function phasesOf(decisions: readonly DecisionTimes[], phase: Phase): readonly number[] {
  return decisions.flatMap(({ phases }) => phases[phase] ?? []);
}

const PHASE_NAMES = Object.keys(PHASES) as readonly Phase[];

function phaseFigures(experiment: readonly Combination[]): readonly Figure[] {
  const all = experiment.flatMap(({ decisions }) => decisions);
  return PHASE_NAMES.map((phase) =>
    meanFigure({ name: `${phase}, mean`, unit: 'ms' }, phasesOf(all, phase)),
  );
}

interface BaseLatencies {
  readonly roundTripMs: number;
  readonly syncMs: number;
  readonly parallelSyncMs: number;
}

function decisionFigures(
  experiment: readonly Combination[],
  { roundTripMs, syncMs, parallelSyncMs }: BaseLatencies,
): readonly Figure[] {
  const wholeMsOf = (decisions: readonly DecisionTimes[]) =>
    decisions.map(({ wholeMs }) => wholeMs);
  const elected = experiment.flatMap(({ decisions }) =>
    decisions.filter(({ hadElection }) => hadElection),
  );
  const forwarded = experiment.flatMap(({ decisions }) =>
    decisions.filter(({ hadElection }) => !hadElection),
  );
  return [
    ...experiment.map(({ gateways, perSecond, decisions }) =>
      meanFigure(
        { name: `whole decision, ${gateways} gateways, ${perSecond} requests/s, mean`, unit: 'ms' },
        wholeMsOf(decisions),
      ),
    ),
    figure({ name: 'whole decision with its election, median', unit: 'ms' }, wholeMsOf(elected)),
    ...(forwarded.length === 0
      ? []
      : [
          figure(
            { name: 'whole decision with an existing leader, median', unit: 'ms' },
            wholeMsOf(forwarded),
          ),
        ]),
    figure({ name: 'round trip between nodes', unit: 'ms' }, [roundTripMs]),
    figure({ name: 'write with a sync, six processes in parallel', unit: 'ms' }, [parallelSyncMs]),
    figure({ name: 'write with a sync, one process', unit: 'ms' }, [syncMs]),
  ];
}

function savePhasePlot(
  experiment: readonly Combination[],
  by: 'gateways' | 'perSecond',
  context: BenchContext,
): void {
  const groups = PHASE_NAMES.map((phase) => ({
    name: phase,
    bars: COUNTS.map((count): Bar | null => {
      const samples = experiment.flatMap((each) =>
        each[by] === count ? phasesOf(each.decisions, phase) : [],
      );
      if (samples.length === 0) return null;
      const { value, spread } = meanFigure({ name: phase, unit: 'ms' }, samples);
      return { value, low: spread[0], high: spread[1] };
    }),
  }));
  const highest = Math.max(...groups.flatMap(({ bars }) => bars.map((bar) => bar?.high ?? 0)));
  const title = `${TITLE}, by ${by === 'gateways' ? 'gateways' : 'requests per second'}`;
  context.savePlot(
    `on-demand-${by === 'gateways' ? 'gateways' : 'rates'}`,
    title,
    barPlot({
      title,
      y: { label: 'mean, ms', scale: 'linear', from: 0, to: roundUp(highest) },
      series: COUNTS.map((count, index) => ({
        name: `${count} ${by === 'gateways' ? 'gateways' : 'requests/s'}`,
        colour: index as PlotColour,
      })),
      groups,
      note: 'whiskers: 95 % confidence interval of the mean',
    }),
  );
}
