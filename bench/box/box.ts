/**
 * What a shop's box does most, on Tendril and on Docker, with the same Compose files.
 *
 * Tendril's box is a site with the built-in backend, and its commands go to a root. The other box
 * has a Docker engine, which Compose calls directly. Both have the images already, and take turns.
 *
 * The figures:
 *  - memory: the resident memory of all processes of the box, 20 s after the start of three
 *    containers that sleep. For this figure, the engine is a Swarm manager.
 *  - health check: the CPU time of all processes of the box, divided by the checks that have run.
 *  - seven services: from the start of `apply --wait` or `up --wait`, until all services accept
 *    connections, and until the command exits. Tendril's command also watches the last container
 *    for two seconds, to notice a program that crashes at once. Compose does not.
 *  - time without sales: the longest time between two sales of a client, during a release that
 *    replaces a web service and migrates its Postgres. Tendril also takes a snapshot.
 */
import { spawn } from 'node:child_process';
import { statSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { Network } from '../../test/rig/network.ts';
import { until } from '../../test/rig/until.ts';
import { type Bench, type Figure, ratioFigure, timeOf } from '../bench.ts';
import { withCleanups } from '../peers/system.ts';
import { Sleepers } from '../sleepers.ts';
import { type BenchBox, type BenchBoxes, startBoxes } from './boxes.ts';
import {
  APP_IMAGE,
  checkedContainer,
  idleContainers,
  SHOP_PORT,
  sevenServices,
  shop,
} from './projects.ts';

const SETTLE_MS = 20_000;
const CHECKING_MS = 5_000;
/** A box finishes its work on one step, before the next step is measured. */
const PAUSE_MS = 1_000;

/** Requests twenty sales a second, and prints the time of each that succeeds. */
const TILL = `setInterval(() => {
  const sale = http.get(process.argv[1], { agent: false }, (response) =>
    response.on('data', () => console.log(performance.now())));
  sale.on('error', () => undefined);
}, 50)`;

export const box: Bench = {
  run: ({ isQuick, logProgress }) =>
    withCleanups(async (atEnd) => {
      const runs = isQuick ? 2 : 7;
      const network = await Network.open();
      atEnd(() => network.close());
      const boxes = await startBoxes(network, atEnd);
      const figures: Figure[] = [];
      for (const compare of [compareMemory, compareChecks, compareStarts, compareReleases]) {
        logProgress(compare.name);
        figures.push(...(await compare(boxes, runs)));
      }
      return figures;
    }),
};

/** Returns the samples of Tendril and of Docker. Each goes first in every other run. */
async function inTurns<T>(
  { docker, tendril }: BenchBoxes,
  runs: number,
  measure: (box: BenchBox, run: number) => Promise<T>,
): Promise<[T[], T[]]> {
  const samples: [T[], T[]] = [[], []];
  for (let run = 0; run < runs; run += 1)
    for (const one of run % 2 === 0 ? [tendril, docker] : [docker, tendril]) {
      await delay(PAUSE_MS);
      samples[one === tendril ? 0 : 1].push(await measure(one, run));
    }
  return samples;
}

async function compareMemory({ docker, engine, tendril }: BenchBoxes): Promise<Figure[]> {
  const sleepers = new Sleepers();
  const project = idleContainers(sleepers.command);
  await tendril.up(project);
  await engine.docker('swarm', 'init', '--advertise-addr', docker.machine.host.address);
  const flags = ['--detach', '--no-resolve-image', '--replicas', '3', '--stop-grace-period', '0s'];
  await engine.docker('service', 'create', ...flags, APP_IMAGE, ...sleepers.command);
  await sleepers.untilFound(6);
  await delay(SETTLE_MS);
  const figure = ratioFigure(
    { name: 'memory with three containers', peer: 'a Swarm manager', unit: 'MB', atMost: 0.7 },
    [tendril.machine.residentMb],
    [docker.machine.residentMb],
  );
  await tendril.down(project);
  await engine.docker('swarm', 'leave', '--force');
  return [figure];
}

async function compareChecks(boxes: BenchBoxes, runs: number): Promise<Figure[]> {
  const samples = await inTurns(boxes, Math.ceil(runs / 2), async ({ down, machine, up }) => {
    const sleepers = new Sleepers();
    const project = checkedContainer(sleepers.command);
    await up(project);
    await sleepers.untilFound(1);
    const countChecks = () => statSync(`/proc/${sleepers.pids[0]}/root/tmp/checks`).size;
    const [checks, cpuMs] = [countChecks(), machine.cpuMs];
    await delay(CHECKING_MS);
    const eachMs = (machine.cpuMs - cpuMs) / (countChecks() - checks);
    await down(project);
    return eachMs;
  });
  const name = 'CPU time of a health check';
  return [ratioFigure({ name, peer: 'Docker', unit: 'ms', atMost: 0.5 }, ...samples)];
}

async function compareStarts(boxes: BenchBoxes, runs: number): Promise<Figure[]> {
  const [own, other] = await inTurns(boxes, runs, async ({ down, up }, run) => {
    const sleepers = new Sleepers();
    const project = sevenServices(`seven${run}`, sleepers.command);
    const startMs = performance.now();
    const [exitMs, foundMs] = await Promise.all([
      timeOf(() => up(project)),
      sleepers.untilFound(7),
    ]);
    await down(project);
    return { exitMs, answerMs: foundMs - startMs };
  });
  const compare = (name: string, key: 'answerMs' | 'exitMs') =>
    ratioFigure(
      { name: `seven services: ${name}`, peer: 'Compose', unit: 'ms', atMost: 0.5 },
      own.map((one) => one[key]),
      other.map((one) => one[key]),
    );
  return [compare('until all answer', 'answerMs'), compare('until the command exits', 'exitMs')];
}

async function compareReleases(boxes: BenchBoxes, runs: number): Promise<Figure[]> {
  for (const { up } of [boxes.tendril, boxes.docker]) await up(shop(0));
  const samples = await inTurns(boxes, runs, (one, run) =>
    timeLongestGap(one, () => one.up(shop(run + 1))),
  );
  const name = 'time without sales in a release with a migration';
  return [ratioFigure({ name, peer: 'Compose', unit: 'ms', atMost: 0.5 }, ...samples)];
}

async function timeLongestGap({ machine }: BenchBox, work: () => Promise<void>): Promise<number> {
  const { address, command } = machine.host;
  const url = `http://${address}:${SHOP_PORT}/cgi-bin/sell`;
  const [program = '', ...words] = [...command, process.execPath, '-e', TILL, url];
  const till = spawn(program, words, { env: { PATH: process.env.PATH } });
  const salesMs: number[] = [];
  createInterface(till.stdout).on('line', (line) => salesMs.push(Number(line)));
  const untilNextSale = (count = salesMs.length) =>
    until('the shop sells', () => salesMs.length > count, 60_000);
  try {
    await untilNextSale();
    await work();
    await untilNextSale();
    return Math.max(...salesMs.map((ms, at) => ms - (salesMs[at - 1] ?? ms)));
  } finally {
    till.kill();
  }
}
