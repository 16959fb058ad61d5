/**
 * A soak run: a tree of real processes works in rounds for hours. A round has one action and at
 * most one fault, which the seed chooses. It ends when the tree is as it was before, so the
 * measurements of all rounds can be compared.
 *
 * A run fails if
 *  - an orchestrator does not show a change that it has acknowledged,
 *  - the tree does not complete an action, or does not recover from a fault,
 *  - a process ends by itself, or logs a defect,
 *  - memory, disk use or open files grow (growth.ts).
 */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { chance, integerBetween, Prng, pick, type Random } from '../../src/core/base/prng.ts';
import { Deployment } from '../rig/deployment.ts';
import { removeInstanceGroups } from '../rig/instance-processes.ts';
import { chooseFault, healFault, injectFault } from './faults.ts';
import { SAMPLES_MIN } from './growth.ts';
import { collectGarbage, HEAP_ENV, readLiveBytes } from './heap.ts';
import { fillHistories } from './histories.ts';
import { SoakSamples } from './samples.ts';
import { growTree, waitFor } from './tree.ts';
import { ACTIONS, Workload } from './workload.ts';

/** The pause between two rounds is as long as it takes to use only this share of a core. */
const CPU_SHARE = 0.25;
const PAUSE_MS_MIN = 4_000;
const PAUSE_MS_MAX = 30_000;
/** Some faults are over before a node counts as silent, and some last longer. */
const FAULT_MS_MAX = 8_000;

export interface SoakInit {
  readonly seed: number;
  readonly durationMs: number;
  /** Gets the logs and samples, and after a failure the data directories. */
  readonly directory: string;
  readonly program: string;
  readonly tell: (line: string) => void;
  /** Ends the run after the present round. */
  readonly signal: AbortSignal;
}

/** Rejects with what has failed. */
export async function soak(init: SoakInit): Promise<void> {
  const { directory, program } = init;
  mkdirSync(join(directory, 'logs'));
  mkdirSync(join(directory, 'nodes'));
  const site = new Deployment(join(directory, 'nodes'), { program: () => program, env: HEAP_ENV });
  try {
    await growTree(site);
    await fillHistories(site, init.tell, init.signal);
    await runRounds(site, init);
  } catch (error) {
    for (const node of site.processes.values()) await node.kill();
    execFileSync('cp', ['-a', site.directory, join(directory, 'data')]);
    throw error;
  } finally {
    saveLogs(site, directory);
    await site.abandon();
    for (const { uid } of site.processes.values()) if (uid !== null) removeInstanceGroups(uid);
  }
}

async function runRounds(site: Deployment, init: SoakInit): Promise<void> {
  const { directory, durationMs, signal, tell } = init;
  const random = new Prng(init.seed);
  const workload = new Workload(site);
  const samples = new SoakSamples([...site.processes.values()], join(directory, 'samples.csv'));
  await workload.begin('update', 0);
  await workload.settle();
  const [startMs, startCpuMs] = [performance.now(), readTreeCpuMs(site)];
  const elapsedMs = () => performance.now() - startMs;
  const cpuMs = () => readTreeCpuMs(site) - startCpuMs;
  let round = 0;
  while (elapsedMs() < durationMs && !signal.aborted) {
    round += 1;
    const begin = `${(elapsedMs() / 60_000).toFixed(1)} min, round ${round}`;
    const playing = playRound(site, workload, round, random, (plan) => tell(`${begin}: ${plan}`));
    await playing.catch((error: unknown) => {
      checkProcesses(site); // a crash explains more than the wait that it has caused
      throw error;
    });
    checkProcesses(site);
    for (const node of site.processes.values()) collectGarbage(node);
    const aheadMs = cpuMs() / CPU_SHARE - elapsedMs();
    await delay(Math.min(Math.max(aheadMs, PAUSE_MS_MIN), PAUSE_MS_MAX));
    checkProcesses(site);
    for (const node of site.processes.values())
      await waitFor(site, `${node.name} collects its garbage`, () => readLiveBytes(node));
    samples.take(elapsedMs() / 1_000);
    saveLogs(site, directory);
  }
  const { lines, leaks } = samples.judge(elapsedMs());
  for (const line of lines) tell(line);
  if (lines.length === 0) tell(`Growth was not judged: that takes ${SAMPLES_MIN} rounds.`);
  const cpuPercent = Math.round((cpuMs() * 100) / elapsedMs());
  tell(`${round} rounds, ${workload.changes} acknowledged changes, ${cpuPercent} % of a core`);
  if (leaks.length > 0) throw new Error(`These grow:\n${leaks.join('\n')}`);
}

async function playRound(
  site: Deployment,
  workload: Workload,
  round: number,
  random: Random,
  tell: (plan: string) => void,
): Promise<void> {
  const action = pick(random, ACTIONS);
  const fault = chooseFault(site, random);
  const faultMs = integerBetween(random, 0, FAULT_MS_MAX);
  // Otherwise the fault hits an action that has just been acknowledged.
  const isFaultFirst = chance(random, 0.5);
  const order = isFaultFirst ? 'during' : 'then';
  tell(fault.kind === 'none' ? action : `${action}, ${order} ${fault.kind} of ${fault.target}`);
  let complete = isFaultFirst ? null : await workload.begin(action, round);
  if (!isFaultFirst) await workload.writeRound(round);
  await injectFault(site, fault);
  workload.avoid(fault.kind === 'none' ? '' : fault.target);
  complete ??= await workload.begin(action, round);
  if (isFaultFirst) await workload.writeRound(round);
  if (fault.kind !== 'none') await delay(faultMs);
  await healFault(site, fault);
  workload.avoid('');
  await workload.checkRounds();
  await complete();
  await workload.settle();
}

function checkProcesses(site: Deployment): void {
  for (const node of site.processes.values()) {
    // The output of a crash is raw.
    const defect = node.log.find(({ level, msg }) => level === 'raw' || msg === 'defect');
    if (defect) throw new Error(`${node.name} has logged ${JSON.stringify(defect)}`);
    if (!node.isRunning) throw new Error(`${node.name} does not run\n${node.tail()}`);
  }
}

function saveLogs(site: Deployment, directory: string): void {
  for (const { name, log } of site.processes.values()) {
    const lines = log.splice(0).map((line) => `${JSON.stringify(line)}\n`);
    appendFileSync(join(directory, 'logs', `${name}.log`), lines.join(''));
  }
}

/** Of this process and all nodes, each with its ended children: fields 14 to 17 in proc(5). */
function readTreeCpuMs(site: Deployment): number {
  const pids = [process.pid, ...[...site.processes.values()].map(({ pid }) => pid)];
  return pids
    .flatMap((pid) =>
      readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ').slice(11, 15),
    )
    .reduce((sum, ticks) => sum + Number(ticks) * 10, 0);
}
