/**
 * One simulated run of a deployment. First there are requests and faults. Then all faults end, and
 * the deployment has to reach its desired state and stay idle (as in TigerBeetle's simulator:
 * safety always, liveness in the end). The answers to the clients have to be linearizable, and each
 * chosen fault has to have happened.
 */

import { Prng } from '../../core/base/prng.ts';
import { FRUGAL_HEARTBEAT_MS } from '../../core/model/messages/heartbeat.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import { ClientHistory } from '../client-history.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { RunSummary } from '../kernel/simulated-world.ts';
import { serviceModel } from '../service-model.ts';
import { whyNotSettled } from './deployment-convergence.ts';
import { DeploymentFaults } from './deployment-faults.ts';
import { type DeploymentKnobs, deploymentKnobsOf } from './deployment-knobs.ts';
import { DeploymentWorld } from './deployment-world.ts';
import { ServiceClient } from './service-client.ts';
import { type ReadDesiredReplicas, readApplied, ServiceReader } from './service-reader.ts';

/**
 * After the last fault, pauses after refusals and crashes are up to a minute long, and a move fails
 * after two.
 */
const SETTLED_WITHIN_MS = 600_000;
/** A late decision would show within this time. */
const REST_MS = 10_000;
/** How much longer faults are injected if some have not had an effect. */
const EXTRA_FAULTS_MS = 20 * 60_000;

interface DeploymentResult {
  readonly requests: number;
  /** The number of operations that were checked for linearizability. */
  readonly judged: number;
  readonly fired: Readonly<Record<string, number>>;
  /** The time from the end of all faults until the desired state was reached. */
  readonly settledMs: number;
}

export async function runDeploymentSeed(seed: number, print: Print = null) {
  return await runDeployment(deploymentKnobsOf(seed), print);
}

/** Clients read with `read`. Tests replace it by a faulty one. */
export async function runDeployment(
  knobs: DeploymentKnobs,
  print: Print = null,
  read = readApplied,
): Promise<DeploymentResult & RunSummary<DeploymentKnobs>> {
  const world = new DeploymentWorld(knobs, print);
  return await world.play(() => play(world, read));
}

async function play(world: DeploymentWorld, read: ReadDesiredReplicas): Promise<DeploymentResult> {
  const { knobs, clock, orchestrators, checkers } = world;
  await world.boot();
  const random = new Prng(knobs.seed ^ 0xc11e);
  const history = new ClientHistory(clock, serviceModel);
  const requests = Math.ceil(knobs.requests / 2 / orchestrators.length);
  const clients = orchestrators.flatMap((orchestrator) =>
    [0, 1].map((n) => {
      const name = `${orchestrator.name}-${n}`;
      return new ServiceClient({ world, random, history }, orchestrator, name, requests);
    }),
  );
  for (const client of clients) client.begin(knobs.faultsMs / 15);
  const areDone = (): boolean => clients.every(({ isDone }) => isDone);
  for (const [at, { orchestrator, services }] of clients.entries()) {
    // Readers have random generators of their own, so they do not change requests and faults.
    const components = { world, random: new Prng(knobs.seed ^ (0x4ead + at)), history, read };
    const name = `reader-${orchestrator.name}-${at % 2}`;
    const reader = new ServiceReader(components, orchestrator, name, services);
    reader.begin(knobs.faultsMs / 60, areDone);
  }
  const faults = new DeploymentFaults(world, new Prng(knobs.seed ^ 0xfa17));
  await injectFaults(world, faults, random);
  world.trace.add('world', 'all faults end');
  faults.endAll();
  for (const machine of world.machines()) machine.start();
  for (const { host } of world.nodes) host.init.startFailureRate = 0;
  await world.until(areDone, 600_000, 'clients are answered');
  const healedMs = clock.nowMs();
  await settle(world);
  const settledMs = clock.nowMs() - healedMs;
  const differences = clients.flatMap((client) => client.differences());
  if (differences.length > 0) throw new SimulationFailure(differences.join('\n'));
  history.check();
  await idle(world);
  for (const orchestrator of orchestrators) {
    checkers.checkReplay(orchestrator);
    checkers.checkWatch(orchestrator);
  }
  for (const fault of knobs.faults)
    if (!faults.fired.has(fault) && !faults.lackedInstance.has(fault))
      throw new SimulationFailure(`the fault ${fault} never happened`);
  return {
    requests: clients.reduce((sum, { answered }) => sum + answered, 0),
    judged: history.length,
    fired: Object.fromEntries(faults.fired),
    settledMs,
  };
}

function injectFaults(
  world: DeploymentWorld,
  injector: DeploymentFaults,
  random: Prng,
): Promise<void> {
  const { faults, faultsMs: durationMs } = world.knobs;
  if (faults.length === 0) return world.run(durationMs);
  const pauseMs = durationMs / Math.max(10, 2 * faults.length);
  const schedule = { faults, durationMs, pauseMs, extraMs: EXTRA_FAULTS_MS };
  return injector.injectFaults(random, schedule);
}

/** Lets time pass until the deployment has its desired state. */
export async function settle(world: DeploymentWorld): Promise<void> {
  const times = { withinMs: SETTLED_WITHIN_MS, restMs: REST_MS, everyMs: 500 };
  await world.settle(() => whyNotSettled(world), times);
}

/**
 * An idle deployment writes nothing, and sends only heartbeats. Alerts follow their causes with a
 * delay, so a period in which one was raised or resolved is repeated, at most `repeats` times.
 */
async function idle(world: DeploymentWorld, repeats = 3): Promise<void> {
  const { checkers, network, knobs } = world;
  const isWaiting = hasWaitingInstance(world);
  await world.run(5_000); // the last acknowledgements
  const { heartbeats, others } = network.carried;
  const before = world.machines().map((machine) => ({ machine, syncs: machine.disk.syncs }));
  const { alertEntries } = checkers;
  checkers.isIdle = !isWaiting;
  await world.run(knobs.idleMs);
  if (knobs.idleMs > FRUGAL_HEARTBEAT_MS && network.carried.heartbeats === heartbeats)
    throw new SimulationFailure('no heartbeats while idle');
  if (isWaiting) return;
  if (checkers.alertEntries > alertEntries && repeats > 0) return idle(world, repeats - 1);
  for (const { machine, syncs } of before)
    if (machine.disk.syncs > syncs)
      throw new SimulationFailure(`${machine.name} wrote while the deployment was idle`);
  if (network.carried.others > others)
    throw new SimulationFailure(`sent while idle: ${network.carried.lastOther}`);
}

/**
 * The root offers a waiting instance to its clusters again and again, because a refusal may have
 * reasons that no summary shows.
 */
function hasWaitingInstance({ root, clusters }: DeploymentWorld): boolean {
  const instances = root.driver?.core.state.instances.values() ?? [];
  return clusters.length > 0 && [...instances].some(({ child }) => child === null);
}
