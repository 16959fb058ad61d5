/**
 * VineIO's last experiment (section 4.2.2): all instances run in Potsdam, and a user in Munich is
 * slow. The only free machine is beside the user, and has another architecture. A run in which it
 * gets no instance ends the benchmark with an error.
 */
import { type Bench, figure } from './bench.ts';
import { cumulativeShares, linePlot } from './plot/plot.ts';
import { roundUp } from './plot/scale.ts';
import { type Experiment, ROOT, UNLIMITED, withExperiment } from './users/experiment.ts';
import { type MoveTimes, timeReplication } from './users/search-times.ts';

const POTSDAM = [
  { name: 'potsdam-1', position: { latitude: 52.391, longitude: 13.064 } },
  { name: 'potsdam-2', position: { latitude: 52.394, longitude: 13.13 } },
  { name: 'potsdam-3', position: { latitude: 52.38, longitude: 13.02 } },
];
const MUNICH = {
  name: 'munich-1',
  position: { latitude: 48.262, longitude: 11.668 },
  architecture: 'arm64',
};
const USER = { name: 'user', position: { latitude: 48.137, longitude: 11.575 } };
/** The root is in Potsdam too. */
const SITES = ['potsdam', 'munich'];
const RUNS = 30;
const IN_CITY_MS = 1;
const BETWEEN_CITIES_MS = 7;
/** Between the user and Potsdam. */
const SLOW_MS = 50;
const RULES = { min: 0, max: UNLIMITED, latency: 50, idleAfter: 600_000 };
/** The figures of the thesis: milliseconds, and the percentile. */
const VINEIO_MEDIAN_MS = 132;
const VINEIO = [
  [VINEIO_MEDIAN_MS, 50],
  [195, 75],
] as const;
const TITLE = 'A slow user in Munich: time to replicate';

interface CitiesRun extends MoveTimes {
  /** Other instances that the user got before the new one. */
  readonly uselessMoves: number;
}

export const twoCities: Bench = {
  async run({ isQuick, logProgress, savePlot }) {
    const runs: CitiesRun[] = [];
    const options = {
      machines: [...POTSDAM, MUNICH],
      users: [USER],
      clusters: SITES,
      parentOf,
      delayMs,
    };
    const count = isQuick ? 2 : RUNS;
    await withExperiment(options, async (experiment) => {
      for (let run = 1; run <= count; run += 1) {
        logProgress(`run ${run} of ${count}`);
        runs.push(await measure(experiment, `httpd-${run}`));
      }
    });
    const searchMs = runs.map((run) => run.searchMs);
    savePlot('two-cities', TITLE, plotTimes(searchMs));
    return [
      figure(
        {
          name: 'time to replicate',
          unit: 'ms',
          goal: { atMost: VINEIO_MEDIAN_MS / 2 },
          comparison: `VineIO ${VINEIO_MEDIAN_MS} ms`,
        },
        searchMs,
      ),
      figure(
        { name: 'need of the user to its first response from Munich', unit: 'ms' },
        runs.map(({ servedMs }) => servedMs),
      ),
      figure({ name: 'useless moves in all runs', unit: 'moves', goal: { atMost: 0 } }, [
        runs.reduce((sum, { uselessMoves }) => sum + uselessMoves, 0),
      ]),
    ];
  },
};

function parentOf(name: string): string {
  return SITES.find((site) => name.startsWith(`${site}-`)) ?? ROOT;
}

function delayMs(one: string, other: string): number {
  const isInMunich = (name: string) => name.startsWith('munich') || name === USER.name;
  if (isInMunich(one) === isInMunich(other)) return IN_CITY_MS;
  return [one, other].includes(USER.name) ? SLOW_MS : BETWEEN_CITIES_MS;
}

async function measure(experiment: Experiment, service: string): Promise<CitiesRun> {
  const { deployment } = experiment;
  const user = experiment.user(USER.name);
  await experiment.applyExceptAt(MUNICH.name, service, RULES);
  const sinceMs = Date.now();
  const from = await experiment.startUser(USER.name, service);
  const to = MUNICH.name;
  const times = await timeReplication(experiment, { from, need: 'latency', sinceMs, to });
  await experiment.untilServed(USER.name, (machine) => machine === to);
  const servedMs = (await user.lastMovedAtMs()) - times.neededAtMs;
  // The first instance and the new one are expected.
  const uselessMoves = (await user.report()).addresses.length - 2;
  await user.stop();
  await deployment.remove(ROOT, service);
  return { ...times, servedMs, uselessMoves };
}

function plotTimes(searchMs: readonly number[]): string {
  return linePlot({
    title: TITLE,
    x: {
      label: 'time, ms',
      scale: 'linear',
      from: 0,
      to: roundUp(Math.max(...searchMs, ...VINEIO.map(([ms]) => ms))),
    },
    y: { label: 'runs, %', scale: 'linear', from: 0, to: 100 },
    series: [{ name: 'Tendril', colour: 0, points: cumulativeShares(searchMs) }],
    marks: VINEIO.map(([ms, percentile]) => ({
      x: ms,
      y: percentile,
      text: `VineIO, ${percentile} %`,
    })),
  });
}
