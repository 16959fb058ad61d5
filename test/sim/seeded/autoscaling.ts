import { must } from '../../../src/core/base/assert.ts';
import { chance, integerBetween, Prng, pick } from '../../../src/core/base/prng.ts';
import type { Print } from '../../../src/core/raft/testing/digest.ts';
import { serviceView } from '../../../src/services/reconcile/core/service-views.ts';
import { DeploymentFaults } from '../../../src/sim/deployment/deployment-faults.ts';
import { deploymentKnobsOf } from '../../../src/sim/deployment/deployment-knobs.ts';
import type { OrchestratorMachine } from '../../../src/sim/node-machine.ts';
import { Scenario, specOf } from '../scenario.ts';

/** One instance carries 0.05 cores at its target. */
export const WEB = {
  resources: { cpu: 0.1, memory: '16Mi' },
  ports: [{}],
  update: { provenAfter: '2s' },
  autoscale: { min: 1, max: 6, cpu: '50%', upAfter: '6s', downAfter: '30s' },
};
export const PER_SITE = { ...WEB, replicas: 'per-site' };

/** The cores that the users of each site need. The running instances there share them equally. */
export function shareDemand({ world }: Scenario): Record<string, number> {
  const demand: Record<string, number> = {};
  for (const { host, parent } of world.nodes) {
    const site = world.orchestrator(must(parent, 'a parent').machine);
    const used = new Map<string, { cpuMs: number; atMs: number }>();
    host.cpuMsOf = (id) => {
      const atMs = world.clock.nowMs();
      const before = used.get(id) ?? { cpuMs: 0, atMs };
      const { length } = world.nodesOf(site).flatMap((node) => node.host.running());
      const cores = (demand[site.name] ?? 0) / Math.max(length, 1);
      const cpuMs = before.cpuMs + cores * (atMs - before.atMs);
      used.set(id, { cpuMs, atMs });
      return cpuMs;
    };
  }
  return demand;
}

export function viewAt({ clock, driver }: OrchestratorMachine) {
  const { core } = must(driver, 'a running orchestrator');
  const service = must([...core.state.services.values()][0], 'a service');
  return serviceView(service, core.viewContext(clock.nowMs()));
}

export async function runAutoscalingSeed(seed: number, print: Print) {
  const random = new Prng(seed);
  const knobs = { ...deploymentKnobsOf(seed), nodesPerCluster: 0, startFailureRate: 0 };
  const s = await Scenario.boot({ ...knobs, print }, integerBetween(random, 1, 3));
  const { world } = s;
  const demand = shareDemand(s);
  const autoscale = { ...WEB.autoscale, min: integerBetween(random, 1, 2), max: 5 };
  const order = pick(random, ['start-first', 'stop-first']);
  const spec = { ...pick(random, [WEB, PER_SITE]), autoscale, update: { order } };
  await s.apply('web', spec);
  let isOver = false;
  const live = () => {
    if (isOver) return;
    const machine = pick(random, world.orchestrators);
    demand[machine.name] = pick(random, [0, 0.1, 0.2, 1]);
    if (chance(random, 0.1) && s.root.isReady) {
      const next = specOf({ ...spec, env: { RELEASE: String(random.next()) } });
      void s.root.driver?.submit({ type: 'applyService', name: 'web', labels: {}, spec: next });
    }
    // autoscaling/within-bounds
    for (const service of machine.driver?.core.state.services.values() ?? [])
      for (const { copies = service.replicas } of service.assignments?.values() ?? [service])
        if (copies > autoscale.max) world.fail(new Error(`${machine.name} wants ${copies}`));
    world.clock.startTimer(integerBetween(random, 500, 10_000), live);
  };
  live();
  const faults = new DeploymentFaults(world, new Prng(seed ^ 0xfa17));
  const pauseMs = knobs.faultsMs / 15;
  const schedule = { faults: knobs.faults, durationMs: knobs.faultsMs, pauseMs, extraMs: 0 };
  await faults.injectFaults(random, schedule);
  isOver = true;
  faults.endAll();
  for (const machine of world.machines()) machine.start();
  for (const { host } of world.nodes) host.init.startFailureRate = 0;
  await world.until(() => world.orchestrators.every((one) => one.isReady), 60_000, 'a start');
  for (const { parent } of world.machines()) {
    if (!parent) continue;
    const [at, { child }] = [world.orchestrator(parent.machine), parent];
    await world.submit(at, { type: 'drainChild', child, draining: false });
    await world.submit(at, { type: 'cordonChild', child, cordoned: false });
  }
  // No other count is within the tolerance of 2.9 instances.
  for (const { name } of world.orchestrators) demand[name] = 0.145;
  const sites = 'replicas' in spec ? Math.max(world.clusters.length, 1) : 1;
  const isRight = () =>
    s.ids('web').length === 3 * sites && viewAt(s.root).scaling?.every((one) => one.count === 3);
  await world.until(() => isRight() === true, 900_000, 'each group has three instances');
  await s.settled();
  for (const orchestrator of world.orchestrators) world.checkers.checkReplay(orchestrator);

  return { digest: world.trace.digest() };
}
