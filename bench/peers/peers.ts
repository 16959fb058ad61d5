/**
 * The same work on Tendril, Docker Swarm and Nomad. Each system has two machines. A time begins
 * with the request or the failure, and ends when the kernel shows the program running.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { isEnded, readStat } from '../../src/adapters/shared/linux/proc.ts';
import { must } from '../../src/core/base/assert.ts';
import { Network } from '../../test/rig/network.ts';
import { until } from '../../test/rig/until.ts';
import { type Bench, type BenchContext, type Figure, figure } from '../bench.ts';
import { Sleepers } from '../sleepers.ts';
import { isSwarmPossible } from '../swarm.ts';
import { writeComparison } from './comparison.ts';
import { PeerMachine } from './machine.ts';
import { nomadAt } from './nomad-system.ts';
import { startSwarm } from './swarm-system.ts';
import type { AddCleanup, PeerMachines, PeerSystem, StartPeerSystem } from './system.ts';
import { tendrilWith } from './tendril-system.ts';

const SETTLE_MS = 20_000;
const STARTS = 5;
/** A system finishes its work on one step, before the next step is measured. */
const PAUSE_MS = 1_000;

interface Contender extends PeerMachines, PeerSystem {
  readonly name: string;
  readonly figures: Figure[];
}

export const peers: Bench = {
  async run(context) {
    if (!isSwarmPossible()) throw new Error('peers needs root and dockerd');
    const network = await Network.open();
    const machines: PeerMachine[] = [];
    const cleanups: (() => Promise<unknown>)[] = [() => network.close()];
    const atEnd: AddCleanup = (cleanup) => void cleanups.unshift(cleanup);
    const addMachine = async () => {
      machines.push(await PeerMachine.add(network, `m${machines.length + 1}`));
      return must(machines.at(-1), 'the new machine');
    };
    try {
      const contenders: Contender[] = [];
      for (const [name, start] of systemsOf(context)) {
        context.logProgress(`starts ${name}`);
        const pair = { manager: await addMachine(), worker: await addMachine() };
        contenders.push({ name, figures: [], ...pair, ...(await start(pair, atEnd)) });
      }
      await measureAll(contenders, context);
      return contenders.flatMap(({ figures }) => figures);
    } finally {
      for (const machine of machines) await machine.switchOff();
      for (const cleanup of cleanups) await cleanup();
    }
  },
  onRecorded: writeComparison,
};

function systemsOf({ nomad }: BenchContext): ReadonlyMap<string, StartPeerSystem> {
  const systems = new Map([
    ['Tendril, containers', tendrilWith('container')],
    ['Swarm, containers', startSwarm],
    ['Tendril, processes', tendrilWith('process')],
  ]);
  return nomad === undefined ? systems : systems.set('Nomad, processes', nomadAt(nomad));
}

async function measureAll(all: readonly Contender[], context: BenchContext): Promise<void> {
  const { logProgress, instances } = context;
  logProgress('measures idle memory');
  await delay(SETTLE_MS);
  for (const one of all) {
    addFigure(one, 'idle memory, manager', 'MB', [one.manager.residentMb]);
    addFigure(one, 'idle memory, worker', 'MB', [one.worker.residentMb]);
  }
  logProgress(`starts one instance, ${STARTS} times`);
  const startsMs = new Map(all.map((one) => [one, [] as number[]]));
  for (let run = 0; run < STARTS; run++)
    for (const [one, samples] of startsMs) samples.push(await startAndRemove(one, `one-${run}`));
  for (const [one, samples] of startsMs) addFigure(one, 'start one', 'ms', samples);
  logProgress('kills a process, and then a node');
  // The systems mostly wait for their timeouts, so they do that at the same time.
  const failures = await Promise.allSettled(
    all.toReversed().map((one, at) => delay(2 * at * PAUSE_MS).then(() => measureFailures(one))),
  );
  for (const failure of failures) if (failure.status === 'rejected') throw failure.reason;
  for (const one of all) {
    logProgress(`${one.name}: starts ${instances}`);
    await delay(PAUSE_MS);
    const { tookMs } = await start(one, 'many', instances);
    addFigure(one, `start ${instances}`, 's', [tookMs / 1_000]);
    await delay(PAUSE_MS);
    await one.manager.switchOff();
  }
}

async function start(one: Contender, name: string, replicas: number) {
  const sleepers = new Sleepers();
  const startMs = performance.now();
  await one.create(name, sleepers.command, replicas);
  return { sleepers, tookMs: (await sleepers.untilFound(replicas)) - startMs };
}

async function startAndRemove(one: Contender, name: string): Promise<number> {
  const { sleepers, tookMs } = await start(one, name, 1);
  await one.remove(name);
  await until(`${one.name} has ended ${name}`, () => countRunning(sleepers) === 0, 120_000);
  await delay(PAUSE_MS / 2);
  return tookMs;
}

async function measureFailures(one: Contender): Promise<void> {
  const { sleepers } = await start(one, 'pair', 2);
  // Nomad counts an instance as healthy after 10 s, and Swarm after 5 s.
  await delay(11 * PAUSE_MS);
  const instanceOn = (role: keyof PeerMachines) => {
    const pid = one[role].pids.find((each) => sleepers.pids.includes(each));
    return must(pid, `an instance on the ${role} of ${one.name}`);
  };
  const victim = instanceOn('manager');
  let startMs = performance.now();
  process.kill(victim, 'SIGKILL');
  addFigure(one, 'replace a killed process', 'ms', [(await sleepers.untilFound(3)) - startMs]);

  await delay(PAUSE_MS);
  instanceOn('worker');
  startMs = performance.now();
  await one.worker.switchOff();
  const replacedMs = (await sleepers.untilFound(4)) - startMs;
  addFigure(one, 'replace a node without power', 's', [replacedMs / 1_000]);
}

function countRunning({ pids }: Sleepers): number {
  return pids.filter((pid) => !isEnded(readStat(pid))).length;
}

function addFigure(one: Contender, work: string, unit: string, samples: readonly number[]): void {
  one.figures.push(
    figure({ name: `${work}: ${one.name}`, unit, comparison: one.version }, samples),
  );
}
