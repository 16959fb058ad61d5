/**
 * VineIO's first experiment (section 4.1.2): a machine and a user in each of three cities. A slow
 * user gets another instance, an overloaded machine gets help, and without users all instances end.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { type Bench, type BenchContext, figure, timeOf } from './bench.ts';
import { CALM, type Experiment, OVERLOADED, ROOT, withExperiment } from './users/experiment.ts';
import type { RequestCounts } from './users/user.ts';

const CITIES = [
  { name: 'munich', position: { latitude: 48.137, longitude: 11.575 } },
  { name: 'garching', position: { latitude: 48.249, longitude: 11.651 } },
  { name: 'mountain-view', position: { latitude: 37.386, longitude: -122.084 } },
] as const;
const SERVICE = 'httpd';
const LINK_DELAY_MS = 1;
/** Of the connection to the slow user, in each direction. */
const ADDED_DELAY_MS = 100;
const IDLE_AFTER_MS = 20_000;
const RULES = { min: 0, max: CITIES.length, latency: 50, idleAfter: IDLE_AFTER_MS };
/**
 * The users are served this long before one gets slow. Its node then has a full window of short
 * round trips, and its DNS response has expired. `two-cities` has a user who has just connected.
 */
const SERVED_MS = 10_000;
const TIMEOUT_MS = 120_000;

interface CityTimes {
  readonly movedMs: number;
  readonly relievedMs: number;
  readonly endedMs: number;
  readonly requests: RequestCounts;
}

export const cities: Bench = {
  async run(context) {
    const runs: CityTimes[] = [];
    for (const { name } of context.isQuick ? CITIES.slice(0, 1) : CITIES) {
      context.logProgress(`the user in ${name} gets slow`);
      const users = CITIES.map((city) => ({ ...city, name: userIn(city.name) }));
      const delayMs = () => LINK_DELAY_MS;
      const options = { machines: CITIES, users, delayMs, clusters: [], parentOf: () => ROOT };
      runs.push(await withExperiment(options, (experiment) => measure(experiment, name, context)));
    }
    return [
      figure(
        { name: 'delay of a user to another instance', unit: 's', goal: { atMost: 4 } },
        runs.map(({ movedMs }) => movedMs / 1_000),
      ),
      figure(
        { name: 'overload to a ready instance on the free machine', unit: 's' },
        runs.map(({ relievedMs }) => relievedMs / 1_000),
      ),
      figure(
        {
          name: `last request to the end of all instances, less ${IDLE_AFTER_MS / 1_000} s of idleness`,
          unit: 's',
        },
        runs.map(({ endedMs }) => (endedMs - IDLE_AFTER_MS) / 1_000),
      ),
      figure(
        {
          name: 'failed requests',
          unit: 'requests',
          goal: { atMost: 0 },
          comparison: `of ${runs.map(({ requests }) => requests.sent).join(', ')}`,
        },
        runs.map(({ requests }) => requests.failed),
      ),
    ];
  },
};

async function measure(
  experiment: Experiment,
  slowCity: string,
  { logProgress }: BenchContext,
): Promise<CityTimes> {
  const { deployment, network } = experiment;
  const until = (what: string, isMet: (machines: readonly string[]) => boolean) =>
    timeOf(() =>
      deployment.until(what, async () => isMet(await experiment.machinesOf(SERVICE)), TIMEOUT_MS),
    );
  await experiment.apply(SERVICE, CITIES.length, RULES);
  for (const { name } of CITIES) {
    await experiment.startUser(userIn(name), SERVICE);
    await experiment.untilServed(userIn(name), (machine) => machine === name);
  }
  await delay(SERVED_MS);
  await network.setDelay(userIn(slowCity), slowCity, ADDED_DELAY_MS);
  let helper = '';
  const movedMs = await timeOf(async () => {
    helper = await experiment.untilServed(userIn(slowCity), (machine) => machine !== slowCity);
  });
  logProgress(`the instance in ${helper} serves it; the one in ${slowCity} ends without users`);
  await until(`${slowCity} is free`, (machines) => !machines.includes(slowCity));
  logProgress(`${helper} is overloaded`);
  await experiment.setLoad(helper, OVERLOADED);
  const relievedMs = await until(`${slowCity} helps`, (machines) => machines.includes(slowCity));
  await experiment.setLoad(helper, CALM);
  logProgress('the users leave');
  for (const { name } of CITIES) await experiment.user(userIn(name)).stop();
  const endedMs = await until('all instances end', (machines) => machines.length === 0);
  return { movedMs, relievedMs, endedMs, requests: await experiment.requestCounts() };
}

function userIn(city: string): string {
  return `user-${city}`;
}
