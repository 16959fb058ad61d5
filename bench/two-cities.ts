/**
 * VineIO's last experiment (section 4.2.2): all instances run in Potsdam, and a user in Munich is
 * slow. The only free machine is beside the user, and has another architecture. A run in which it
 * gets no instance ends the benchmark with an error.
 */
import { type Bench, figure } from './bench.ts';
import { cumulativeShares, linePlot } from './plot/plot.ts';
import { roundUp } from './plot/scale.ts';
import { type ResponseTimes, timeAddition } from './users/decision-times.ts';
import { type Experiment, ROOT, withExperiment } from './users/experiment.ts';

const POTSDAM = [
  { name: 'potsdam-1', position: { latitude: 52.391, longitude: 13.064 } },
  { name: 'potsdam-2', position: { latitude: 52.394, longitude: 13.13 } },
  { name: 'potsdam-3', position: { latitude: 52.38, longitude: 13.02 } },
];
const MUNICH = {
  name: 'munich',
  position: { latitude: 48.262, longitude: 11.668 },
  architecture: 'arm64',
};
const USER = { name: 'user', position: { latitude: 48.137, longitude: 11.575 } };
const RUNS = 30;
const IN_CITY_MS = 1;
const BETWEEN_CITIES_MS = 7;
/** Between the user and Potsdam. */
const SLOW_MS = 50;
const RULES = { min: 0, max: POTSDAM.length + 1, latency: 50, idleAfter: 600_000 };
/** The figures of the thesis: milliseconds, and the percentile. */
const VINEIO_MEDIAN_MS = 132;
const VINEIO = [
  [VINEIO_MEDIAN_MS, 50],
  [195, 75],
] as const;
const TITLE = 'A slow user in Munich: time to the decision for a new instance there';

interface CitiesRun extends ResponseTimes {
  /** Other instances that the user got before the new one. */
  readonly uselessMoves: number;
}

export const twoCities: Bench = {
  async run({ logProgress, savePlot }) {
    const runs: CitiesRun[] = [];
    const options = { machines: [...POTSDAM, MUNICH], users: [USER], delayMs };
    await withExperiment(options, async (experiment) => {
      for (let run = 1; run <= RUNS; run += 1) {
        logProgress(`run ${run} of ${RUNS}`);
        runs.push(await measure(experiment, `httpd-${run}`));
      }
    });
    const decidedMs = runs.map((run) => run.decidedMs);
    savePlot('two-cities', TITLE, plotTimes(decidedMs));
    return [
      figure(
        {
          name: 'need of the user to the decision for a new instance in Munich',
          unit: 'ms',
          goal: { atMost: VINEIO_MEDIAN_MS / 2 },
          comparison: `VineIO ${VINEIO_MEDIAN_MS} ms`,
        },
        decidedMs,
      ),
      figure(
        { name: 'need of the user to the address of the new instance', unit: 'ms' },
        runs.map(({ answeredMs }) => answeredMs),
      ),
      figure({ name: 'useless moves in all runs', unit: 'moves', goal: { atMost: 0 } }, [
        runs.reduce((sum, { uselessMoves }) => sum + uselessMoves, 0),
      ]),
    ];
  },
};

function delayMs(one: string, other: string): number {
  const isInMunich = (name: string) => name === MUNICH.name || name === USER.name;
  if (isInMunich(one) === isInMunich(other)) return IN_CITY_MS;
  return [one, other].includes(USER.name) ? SLOW_MS : BETWEEN_CITIES_MS;
}

async function measure(experiment: Experiment, service: string): Promise<CitiesRun> {
  const { deployment } = experiment;
  const user = experiment.user(USER.name);
  await deployment.api(ROOT).cordon('node', MUNICH.name, true);
  await experiment.apply(service, POTSDAM.length, RULES);
  await deployment.api(ROOT).cordon('node', MUNICH.name, false);
  const from = await experiment.startUser(USER.name, service);
  const times = await timeAddition(experiment, {
    service,
    from,
    need: 'latency',
    to: MUNICH.name,
    user: USER.name,
  });
  // The first instance and the new one are expected.
  const uselessMoves = (await user.addresses()).length - 2;
  await user.stop();
  await deployment.remove(ROOT, service);
  return { ...times, uselessMoves };
}

function plotTimes(decidedMs: readonly number[]): string {
  return linePlot({
    title: TITLE,
    x: {
      label: 'time, ms',
      scale: 'linear',
      from: 0,
      to: roundUp(Math.max(...decidedMs, ...VINEIO.map(([ms]) => ms))),
    },
    y: { label: 'runs, %', scale: 'linear', from: 0, to: 100 },
    series: [{ name: 'Tendril', colour: 0, points: cumulativeShares(decidedMs) }],
    marks: VINEIO.map(([ms, percentile]) => ({
      x: ms,
      y: percentile,
      text: `VineIO, ${percentile} %`,
    })),
  });
}
