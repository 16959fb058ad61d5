/**
 * A service at 200 simulated sites, each a cluster with one node: from the request to ready
 * everywhere, in virtual time, next to what the network and the start of a program take.
 */
import { must } from '../src/core/base/assert.ts';
import { serviceSpecSchema } from '../src/core/model/spec/service.ts';
import { serviceView } from '../src/services/reconcile/core/service-views.ts';
import { CALM_DEPLOYMENT } from '../src/sim/deployment/deployment-knobs.ts';
import { DeploymentWorld } from '../src/sim/deployment/deployment-world.ts';
import { type Bench, figure } from './bench.ts';

const SITES = 200;
const LATENCIES_MS = [1, 20, 100] as const;
const START_MS = 500;
const RUNS = 3;
const GOAL_ROUND_TRIPS = 3;

export const everywhere: Bench = {
  async run({ logProgress }) {
    const figures = [];
    for (const latencyMs of LATENCIES_MS) {
      const roundTrips: number[] = [];
      for (let seed = 1; seed <= RUNS; seed += 1) {
        logProgress(`links of ${latencyMs} ms: run ${seed} of ${RUNS}`);
        roundTrips.push(await measure(seed, latencyMs));
      }
      figures.push(
        figure(
          {
            name: `apply to ready at ${SITES} sites, less a start of ${START_MS} ms, links of ${latencyMs} ms (simulated)`,
            unit: 'round trips of the slowest site',
            goal: { atMost: GOAL_ROUND_TRIPS },
          },
          roundTrips,
        ),
      );
    }
    return figures;
  },
};

async function measure(seed: number, latencyMs: number): Promise<number> {
  const world = new DeploymentWorld({
    ...CALM_DEPLOYMENT,
    seed,
    latencyMs,
    clusters: SITES,
    nodesPerCluster: 1,
    startMs: START_MS,
    syncMs: 1,
  });
  const { roundTrips } = await world.play(async () => {
    await world.boot();
    await world.run(15_000);
    const { network, root } = world;
    const { core } = must(root.driver, 'root runs');
    const slowestMs = Math.max(
      ...world.nodes.map(({ parent }) => {
        const { child = '', machine = '' } = parent ?? {};
        return (
          2 * (network.path('root', machine).latencyMs + network.path(machine, child).latencyMs)
        );
      }),
    );
    const spec = serviceSpecSchema.parse({
      runtime: 'process',
      command: ['serve'],
      replicas: 'per-site',
      resources: { cpu: 0.1, memory: '16Mi' },
    });
    const startMs = world.clock.nowMs();
    await world.submit(root, { type: 'applyService', name: 'shop', labels: {}, spec });
    const isReady = () => {
      const service = must(core.state.services.get('shop'), 'service shop');
      return serviceView(service, core.viewContext(root.clock.nowMs())).running === SITES;
    };
    await world.until(isReady, 600_000, 'ready at all sites');
    return { roundTrips: (world.clock.nowMs() - startMs - START_MS) / slowestMs };
  });
  return roundTrips;
}
