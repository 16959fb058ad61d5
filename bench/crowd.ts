/**
 * Many users and many instances of a self-organising service, simulated: the traffic that they
 * cause, a crowd that crosses a city, and lost machines.
 *
 * A simulated city, in virtual time, with the real cores and drivers. Each site has 30 machines,
 * and each machine has room for one instance. Users ask the directory of an orchestrator, keep the
 * answer for 5 s as DNS does, and send a request each second. They keep the old address until a
 * name server answers, and ask the next one if one is down. Their round trip follows from the
 * distance. Connections are not simulated, so these figures leave out the handover.
 *
 * The figures:
 *  - a crowd crosses a city: 1,000 users cross 30 km with 120 machines in an hour. Round trips are
 *    2 ms and 0.5 ms for each kilometre, and the limit is 5 ms. So only machines within 6 km meet
 *    it.
 *  - a machine loses power: eight instances and 300 users. Each node with users, each orchestrator
 *    of a site and the root lose their power, one after the other.
 *  - traffic for each node: messages between a node and its site, and the node's share of those
 *    between the site and the root. The first part is measured in a simulated site. For the second,
 *    a real orchestrator core is the root, and the sites exist only as messages. Each machine gets
 *    another load about every half hour. A service has at most 1,000 instances, so 10,000 are ten
 *    services.
 */
import { type Bench, type BenchContext, type Figure, figure, type Goal } from './bench.ts';
import { crossCity } from './crowd/crossing.ts';
import { loseMachines } from './crowd/losses.ts';
import { nodeTraffic } from './crowd/node-traffic.ts';
import { RootOfSites, type Traffic } from './crowd/root-of-sites.ts';

const INSTANCES = [100, 1_000, 10_000] as const;
/** The most that one service may have. */
const OF_ONE_SERVICE = 1_000;
/** Loads are sent to other sites once in this time. */
const MEASURED_S = 900;
const RUNS = 3;
/** The traffic of a node may grow by this factor at most. */
const GROWTH = 1.1;

export const crowd: Bench = {
  async run(context) {
    const seeds = Array.from({ length: RUNS }, (_, at) => at + 1);
    const crossings = [];
    const losses = [];
    for (const seed of seeds) {
      context.logProgress(`run ${seed} of ${RUNS}: a crowd crosses a city`);
      crossings.push(await crossCity(seed, context));
      context.logProgress(`run ${seed} of ${RUNS}: machines are lost`);
      losses.push(await loseMachines(seed));
    }
    const most = (samples: readonly number[]) => Math.max(...samples);
    const seconds = { unit: 's', goal: { atMost: 10 } };
    return [
      figure(
        {
          name: '1,000 users cross a city in 1 h: longest time of a user above the limit',
          unit: 's',
          goal: { atMost: 150 },
        },
        crossings.map(({ slowS }) => slowS),
        most,
      ),
      figure(
        { name: 'requests above the limit', unit: '%' },
        crossings.map(({ slowPercent }) => slowPercent),
      ),
      figure(
        { name: 'instances at the same time, at most', unit: 'instances' },
        crossings.map(({ instancesMost }) => instancesMost),
        most,
      ),
      figure(
        { name: 'a node with users loses power: longest time without an answer', ...seconds },
        losses.flatMap(({ nodeS }) => nodeS),
        most,
      ),
      figure(
        { name: 'the orchestrator of a site loses power: the same', ...seconds },
        losses.flatMap(({ siteS }) => siteS),
        most,
      ),
      figure(
        { name: 'the root loses power: the same', ...seconds },
        losses.map(({ rootS }) => rootS),
        most,
      ),
      ...(await trafficFigures(context)),
    ];
  },
};

async function trafficFigures({ logProgress }: BenchContext): Promise<readonly Figure[]> {
  const inSite = await nodeTraffic();
  const all = INSTANCES.map((instances) => {
    logProgress(`traffic of ${instances} instances`);
    return { instances, traffic: measureTraffic(instances, inSite) };
  });
  const least = all[0]?.traffic;
  return all.flatMap(({ instances, traffic }) =>
    (['messages', 'bytes'] as const).map((unit) =>
      figure(
        {
          name: `traffic for each node, ${instances.toLocaleString('en')} instances`,
          unit: `${unit}/s`,
          goal: least && traffic !== least ? goalBeside(least[unit]) : undefined,
        },
        [traffic[unit]],
      ),
    ),
  );
}

function goalBeside(least: number): Goal {
  return { atMost: Number((GROWTH * least).toPrecision(3)) };
}

/** For each node and second. `inSite`: between the node and the orchestrator of its site. */
function measureTraffic(instances: number, inSite: Traffic): Traffic {
  const root = new RootOfSites(instances);
  for (let first = 0; first < instances; first += OF_ONE_SERVICE)
    root.apply(`game-${first}`, Math.min(OF_ONE_SERVICE, instances - first));
  root.pass(10);
  const before = { ...root.traffic };
  root.pass(MEASURED_S);
  const each = (unit: keyof Traffic) =>
    inSite[unit] + (root.traffic[unit] - before[unit]) / (root.nodes * MEASURED_S);
  return { messages: each('messages'), bytes: each('bytes') };
}
