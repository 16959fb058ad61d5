/**
 * One orchestrator with hundreds of real workers on this machine. They join, idle, start eight
 * instances each, and then a tenth of them is killed.
 */
import { freemem } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { signalProcess } from '../../src/adapters/shared/linux/proc.ts';
import { LimitedQueue } from '../../src/async/limited-queue.ts';
import { limits } from '../../src/core/base/limits/limits.ts';
import type { Deployment } from '../../test/rig/deployment.ts';
import { removeInstanceGroups } from '../../test/rig/instance-processes.ts';
import type { TendrilProcess } from '../../test/rig/tendril-process.ts';
import { type Bench, type BenchContext, type Figure, figure, timeOf } from '../bench.ts';
import { InstanceWatch } from '../instance-watch.ts';
import { linePlot } from '../plot/plot.ts';
import { roundUp } from '../plot/scale.ts';
import { measureIdle, valuesOf } from '../process-usage.ts';
import { Sleepers } from '../sleepers.ts';
import { Subprocess } from '../subprocess/subprocess.ts';
import { withDeployment } from '../with-deployment.ts';
import type { BareLoad } from './bare-loop.ts';

const INSTANCES_OF_WORKER = 8;
const RESOURCES = { cpu: 0.1, memory: 32 * 2 ** 20 };
/** A worker with its instances, without the pages that all workers share. */
const WORKER_BYTES = 48e6;
/** The start of a worker needs the CPU, so more at once would not be faster. */
const PARALLEL_JOINS = 6;
const SETTLE_MS = 10_000;
const IDLE_MINUTES = 0.25;
const TIMEOUT_MS = 600_000;
const PLOT_TITLE = 'Instances that run, after the request';
const PLOT_POINTS = 20;

/** The name of each service, and its replicas. */
type Services = ReadonlyMap<string, number>;
/** Seconds since the request, and the number of instances that run. */
type Progress = readonly (readonly [number, number])[];

export const fleet: Bench = {
  async run(context) {
    if (freemem() < context.workers * WORKER_BYTES)
      throw new Error(`the free memory is too small for ${context.workers} workers; use --workers`);
    const killedIds: string[] = [];
    try {
      return await withDeployment({}, (site) => measureFleet(site, context, killedIds));
    } finally {
      for (const id of killedIds) removeInstanceGroups(id);
    }
  },
};

async function measureFleet(
  site: Deployment,
  context: BenchContext,
  killedIds: string[],
): Promise<readonly Figure[]> {
  const { logProgress } = context;
  const count = context.workers * INSTANCES_OF_WORKER;
  const names = Array.from({ length: context.workers }, (_, at) => `worker-${at + 1}`);
  logProgress(`${names.length} workers start and join`);
  const joinMs = await timeOf(() => joinAll(site, names));
  const workers = names.map((name) => site.node(name));
  logProgress('measures them idle');
  const idle = await measureIdleFleet(site.root, workers);

  logProgress(`a bare loop starts ${count} programs`);
  const bare = await startBare(count);
  logProgress(`Tendril starts ${count} instances`);
  const services = splitIntoServices(count);
  const tendril = await startServices(site, services, count);
  const [tendrilS, bareS] = [secondsOf(tendril), secondsOf(bare)];
  logProgress(`${tendrilS.toFixed(1)} s; the bare loop took ${bareS.toFixed(1)} s`);
  await waitUntilSettled(site, count);
  const placements = (await site.api('root').verifyDecisions()).tip.number;
  const watch = await InstanceWatch.open(site.api('root'));
  context.savePlot('fleet', PLOT_TITLE, plotOf(tendril, bare, count));

  const killed = workers.filter((_, at) => at % 10 === 0);
  killedIds.push(...killed.flatMap(({ uid }) => uid ?? []));
  logProgress(`kills ${killed.length} workers`);
  const replacedMs = await killWorkers(site, watch, services, killed);
  const silent = workers.filter(hasLostLink).length;
  logProgress('removes the instances');
  await removeServices(site, watch, services, killed);

  const started = `${count} instances run`;
  return [
    figure({ name: `${names.length} workers start and join`, unit: 's' }, [joinMs / 1_000]),
    ...idle,
    figure({ name: `${started}: Tendril`, unit: 's' }, [tendrilS]),
    figure({ name: `${started}: bare loop`, unit: 's' }, [bareS]),
    figure({ name: `${started}: ratio`, unit: '×', goal: { atMost: 1.5 } }, [tendrilS / bareS]),
    figure({ name: 'falsely silent', unit: 'nodes', goal: { atMost: 0 } }, [silent]),
    figure({ name: 'needless placements', unit: 'instances' }, [placements - count]),
    figure(
      {
        name: `${killed.length} workers killed to all replacements RUNNING`,
        unit: 's',
        goal: { atMost: 5 },
      },
      [replacedMs / 1_000],
    ),
  ];
}

/** After a failure no further worker starts, so that none outlives the deployment. */
async function joinAll(site: Deployment, names: readonly string[]): Promise<void> {
  const joins = new LimitedQueue(PARALLEL_JOINS);
  const failures: unknown[] = [];
  const join = async (name: string) => {
    if (failures.length === 0)
      await site.addNode(name, 'root').catch((error) => failures.push(error));
  };
  await Promise.all(names.map((name) => joins.run(() => join(name))));
  if (failures.length > 0) throw failures[0];
}

async function measureIdleFleet(
  root: TendrilProcess,
  workers: readonly TendrilProcess[],
): Promise<Figure[]> {
  await delay(SETTLE_MS);
  const pids = [root, ...workers].map(({ pid }) => pid);
  const usages = await measureIdle(pids, IDLE_MINUTES);
  const [ofRoot, ofWorkers] = [usages.slice(0, 1), usages.slice(1)];
  const cpu = '% of a core';
  // The kernel counts CPU time in steps that are too coarse for the median of single workers.
  const mean = (all: readonly number[]) => all.reduce((sum, each) => sum + each, 0) / all.length;
  return [
    figure({ name: 'idle orchestrator, CPU', unit: cpu }, valuesOf(ofRoot, 'cpuPercent')),
    figure(
      { name: 'idle orchestrator, resident memory', unit: 'MB' },
      valuesOf(ofRoot, 'residentMb'),
    ),
    figure({ name: 'idle worker, mean CPU', unit: cpu }, valuesOf(ofWorkers, 'cpuPercent'), mean),
    figure({ name: 'idle worker, resident memory', unit: 'MB' }, valuesOf(ofWorkers, 'residentMb')),
    figure(
      { name: 'idle worker, proportional memory', unit: 'MB' },
      valuesOf(ofWorkers, 'proportionalMb'),
    ),
  ];
}

async function startBare(count: number): Promise<Progress> {
  const loop = new Subprocess('bare-loop');
  try {
    await loop.call('ready');
    const sleepers = new Sleepers();
    const load: BareLoad = { count, command: sleepers.command, resources: RESOURCES };
    return await followStart(sleepers, count, () => loop.call('start', load));
  } finally {
    await loop.call('remove');
    await loop.kill();
  }
}

function splitIntoServices(count: number): Services {
  const services = new Map<string, number>();
  for (let left = count; left > 0; left -= limits.replicas)
    services.set(`sleep-${services.size + 1}`, Math.min(left, limits.replicas));
  return services;
}

function startServices(site: Deployment, services: Services, count: number): Promise<Progress> {
  const sleepers = new Sleepers();
  return followStart(sleepers, count, async () => {
    for (const [name, replicas] of services)
      await site.apply('root', name, {
        replicas,
        command: [...sleepers.command],
        resources: RESOURCES,
      });
  });
}

/** Falsely silent workers leave extra instances, which have to end before the next measurement. */
async function waitUntilSettled(site: Deployment, count: number): Promise<void> {
  const isSettled = async () => {
    await delay(SETTLE_MS / 2);
    const instances = await site.api('root').instances();
    return instances.length === count && instances.every(({ state }) => state === 'RUNNING');
  };
  await site.until(`exactly ${count} instances run`, isSettled, TIMEOUT_MS);
}

async function followStart(
  sleepers: Sleepers,
  count: number,
  request: () => Promise<unknown>,
): Promise<Progress> {
  const progress: [number, number][] = [[0, 0]];
  const startMs = performance.now();
  const follow = async () => {
    for (let point = 1; point <= PLOT_POINTS; point++) {
      const found = Math.ceil((count * point) / PLOT_POINTS);
      progress.push([((await sleepers.untilFound(found, startMs)) - startMs) / 1_000, found]);
    }
  };
  await Promise.all([request(), follow()]);
  return progress;
}

function secondsOf(progress: Progress): number {
  return progress.at(-1)?.[0] ?? Number.NaN;
}

/** Kills the workers with their instances. */
async function killWorkers(
  site: Deployment,
  watch: InstanceWatch,
  services: Services,
  killed: readonly TendrilProcess[],
): Promise<number> {
  const names = new Set(killed.map(({ name }) => name));
  const pids = [...killed, ...site.instanceProcesses(killed)].map(({ pid }) => pid);
  const replaced = [...services].map(([service, replicas]) =>
    watch.until(
      `the replacements of ${service}`,
      service,
      (all) =>
        all.filter(({ state, child }) => state === 'RUNNING' && !names.has(child ?? '')).length >=
        replicas,
      TIMEOUT_MS,
    ),
  );
  const startMs = performance.now();
  for (const pid of pids) signalProcess(pid, 'SIGKILL');
  return Math.max(...(await Promise.all(replaced))) - startMs;
}

/** This takes longer than the end of a deployment waits. */
async function removeServices(
  site: Deployment,
  watch: InstanceWatch,
  services: Services,
  killed: readonly TendrilProcess[],
): Promise<void> {
  const names = new Set(killed.map(({ name }) => name));
  for (const service of services.keys()) {
    await site.api('root').deleteService(service);
    await watch.until(
      `the end of ${service}`,
      service,
      (all) => all.every(({ child }) => names.has(child ?? '')),
      TIMEOUT_MS,
    );
  }
}

/** The orchestrator ends the link of a silent node, and the node logs that. */
function hasLostLink({ log }: TendrilProcess): boolean {
  return log.some(({ msg, connected }) => msg === 'link to orchestrator' && connected === false);
}

function plotOf(tendril: Progress, bare: Progress, count: number): string {
  const endS = roundUp(Math.max(secondsOf(tendril), secondsOf(bare)));
  return linePlot({
    title: PLOT_TITLE,
    x: { label: 'time, s', scale: 'linear', from: 0, to: endS },
    y: { label: 'instances', scale: 'linear', from: 0, to: count },
    series: [
      { name: 'Tendril', colour: 0, points: tendril },
      { name: 'bare loop', colour: 1, points: bare },
    ],
  });
}
