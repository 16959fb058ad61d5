/**
 * The same work on Tendril, Docker Swarm, Nomad and Kubernetes. docs/explanations/benchmarks.md
 * says what differs between them.
 *
 * Each system has two machines, which are network namespaces: a manager that also runs work, and a
 * worker. Tendril runs containers with its built-in backend, which prefers crun, with that backend
 * and runc, and on Docker. With Docker, each machine has its own engine. All machines have the
 * image already, and a shell loop around `runc` gives the lower bound for runc. The program is
 * `sleep`. A time ends when `/proc` shows this program, so no system's own report counts.
 *
 * The figures:
 *  - idle memory: the resident memory of all processes of a machine, with the container engine,
 *    before the first service. A program file that several of them share counts once.
 *  - memory with one instance: the same sum, 20 s after the start of an instance.
 *  - start one: from the request to the API; the median of five, in turns with the other systems.
 *  - CPU time of a list, or of an unchanged apply: of the client alone, the mean of 20 runs.
 *    Tendril lists sites, and the others nodes. The file has one service.
 *  - replace a killed process: SIGKILL to an instance that has run for 20 s; once.
 *  - replace a node without power: the link of the worker is cut and all its processes are killed,
 *    until its instance runs on the manager; once.
 *  - start 300: one service, on the manager, which is the machine that is left; once. The systems
 *    take turns, and each is switched off after its turn.
 */

import { execFile } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { isEnded, readStat } from '../../src/adapters/shared/linux/proc.ts';
import { must } from '../../src/core/base/assert.ts';
import { Network } from '../../test/rig/network.ts';
import { until } from '../../test/rig/until.ts';
import { type Bench, type BenchContext, type Figure, figure } from '../bench.ts';
import { isInstalled } from '../prerequisites.ts';
import { Sleepers } from '../sleepers.ts';
import { KUBERNETES_PROGRAMS, startKubernetes } from './kubernetes-system.ts';
import { PeerMachine } from './machine.ts';
import { nomadWith } from './nomad-system.ts';
import { startRuncLoop } from './runc-loop.ts';
import { startSwarm } from './swarm-system.ts';
import {
  type PeerMachines,
  type PeerSystem,
  type StartPeerSystem,
  withCleanups,
} from './system.ts';
import { tendrilWith } from './tendril-system.ts';

const SETTLE_MS = 20_000;
const STARTS = 5;
/** A system finishes its work on one step, before the next step is measured. */
const PAUSE_MS = 1_000;

const BUILTIN = 'Tendril, containers';
const SWARM = 'Swarm, containers';
const WITH_RUNC = 'Tendril with runc';
const NOMAD = 'Nomad, containers';
const KUBERNETES = 'Kubernetes';
const BARE = 'runc in a loop';

const COMMANDS = { list: 'CPU time of a list', apply: 'CPU time of an unchanged apply' } as const;
const COMMAND_RUNS = 20;

interface Contender extends PeerMachines, PeerSystem {
  readonly name: string;
  readonly figures: Figure[];
}

export const peers: Bench = {
  run: (context) =>
    withCleanups(async (atEnd) => {
      const network = await Network.open();
      atEnd(() => network.close());
      const machines: PeerMachine[] = [];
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
        const figures = contenders.flatMap((one) => one.figures);
        return [...figures, ...ratiosOf(figures, context)];
      } finally {
        for (const machine of machines) await machine.switchOff();
      }
    }),
};

/** The goals of the built-in backend, as ratios to the best of some other systems in this run. */
function ratiosOf(figures: readonly Figure[], { instances }: BenchContext): Figure[] {
  const goals = [
    ['idle memory, worker', BUILTIN, [SWARM], 0.5],
    ['memory with one instance, worker', BUILTIN, [SWARM], 0.5],
    ['start one', BUILTIN, [SWARM, NOMAD, KUBERNETES], 0.5],
    [`start ${instances}`, WITH_RUNC, [BARE], 1.5],
    [COMMANDS.list, BUILTIN, [NOMAD, KUBERNETES], 1],
    [COMMANDS.apply, BUILTIN, [NOMAD, KUBERNETES], 1],
  ] as const;
  return goals.flatMap(([work, own, others, atMost]) => {
    const of = (system: string) => figures.find(({ name }) => name === `${work}: ${system}`)?.value;
    const measured = others.filter((one) => of(one) !== undefined);
    const [best] = measured.toSorted((a, b) => Number(of(a)) - Number(of(b)));
    if (!best) return [];
    const unit = `× ${best.split(',')[0]}`;
    return figure({ name: `${work}: ratio`, unit, goal: { atMost } }, [
      Number(of(own)) / Number(of(best)),
    ]);
  });
}

function systemsOf({ isRecorded, logProgress }: BenchContext) {
  const systems: [name: string, start: StartPeerSystem, programs?: readonly string[]][] = [
    [BUILTIN, tendrilWith('crun')],
    [WITH_RUNC, tendrilWith('runc')],
    ['Tendril on Docker', tendrilWith('engine')],
    [SWARM, startSwarm],
    [NOMAD, nomadWith('docker'), ['nomad']],
    [KUBERNETES, startKubernetes, KUBERNETES_PROGRAMS],
    ['Tendril, processes', tendrilWith('process')],
    ['Nomad, processes', nomadWith('raw_exec'), ['nomad']],
    [BARE, startRuncLoop],
  ];
  return systems.filter(([name, , programs = []]) => {
    const missing = programs.filter((program) => !isInstalled(program));
    if (missing.length > 0 && isRecorded)
      throw new Error(`cannot find ${missing.join(', ')}, and --record needs all systems`);
    if (missing.length > 0) logProgress(`skips ${name}: cannot find ${missing.join(', ')}`);
    return missing.length === 0;
  });
}

async function measureAll(all: readonly Contender[], context: BenchContext): Promise<void> {
  const { logProgress, instances } = context;
  logProgress('measures idle memory');
  await delay(SETTLE_MS);
  const orchestrators = all.filter(({ name }) => name !== BARE);
  for (const one of orchestrators) {
    addFigure(one, 'idle memory, manager', 'MB', [one.manager.residentMb]);
    addFigure(one, 'idle memory, worker', 'MB', [one.worker.residentMb]);
  }
  // The engines have their image already, so give both machines of the built-in backend theirs.
  for (const one of orchestrators) await startAndRemove(one, 'warm-up', 2);
  logProgress(`starts one instance, ${STARTS} times`);
  const startsMs = new Map(all.map((one) => [one, [] as number[]]));
  for (let run = 0; run < STARTS; run++)
    for (const [one, samples] of startsMs) samples.push(await startAndRemove(one, `one-${run}`));
  for (const [one, samples] of startsMs) addFigure(one, 'start one', 'ms', samples);
  logProgress('runs the command lines');
  for (const one of all) await measureCommands(one);
  logProgress('kills a process, and then a node');
  // The systems mostly wait for their timeouts, so they do that at the same time.
  const failures = await Promise.allSettled(
    orchestrators
      .toReversed()
      .map((one, at) => delay(2 * at * PAUSE_MS).then(() => measureFailures(one))),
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

async function measureCommands(one: Contender): Promise<void> {
  if (!one.commands) return;
  const env = { PATH: process.env.PATH };
  for (const kind of ['list', 'apply'] as const) {
    const command = one.commands[kind];
    const run = (count: number) => {
      const script = `for run in $(seq ${count}); do "$@" >/dev/null; done; times`;
      return promisify(execFile)('sh', ['-ec', script, 'sh', ...command], { env });
    };
    await run(2); // creates the service, and fills the client's caches
    // The second line of `times` has the user and system time of the shell's children.
    const times = [...(await run(COMMAND_RUNS)).stdout.matchAll(/(\d+)m([\d.]+)s/g)].slice(2);
    const seconds = times.reduce((sum, [, m, s]) => sum + 60 * Number(m) + Number(s), 0);
    addFigure(one, COMMANDS[kind], 'ms', [(1_000 * seconds) / COMMAND_RUNS]);
  }
}

async function start(one: Contender, name: string, replicas: number) {
  const sleepers = new Sleepers();
  const startMs = performance.now();
  await one.create(name, sleepers.command, replicas);
  return { sleepers, tookMs: (await sleepers.untilFound(replicas)) - startMs };
}

async function startAndRemove(one: Contender, name: string, replicas = 1): Promise<number> {
  const { sleepers, tookMs } = await start(one, name, replicas);
  await one.remove(name);
  await until(`${one.name} has ended ${name}`, () => countRunning(sleepers) === 0, 120_000);
  await delay(PAUSE_MS / 2);
  return tookMs;
}

async function measureFailures(one: Contender): Promise<void> {
  const { sleepers } = await start(one, 'pair', 2);
  // Nomad counts an instance as healthy after 10 s, and Swarm after 5 s.
  await delay(SETTLE_MS);
  addFigure(one, 'memory with one instance, worker', 'MB', [one.worker.residentMb]);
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
