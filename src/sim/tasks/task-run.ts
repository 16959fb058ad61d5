/**
 * One simulated run of tasks in a deployment, under faults. tasks/one-result,
 * tasks/one-state-per-part and tasks/unique-attempts hold all the time, and no final result
 * changes. After the last fault, every accepted run ends, tasks/late-result-counts holds, and
 * nothing is left of the runs on the machines.
 */
import { Prng } from '../../core/base/prng.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import { runView } from '../../features/tasks/core/run-views.ts';
import { TaskQueue } from '../../features/tasks/core/task-queue.ts';
import { DeploymentFaults } from '../deployment/deployment-faults.ts';
import { type DeploymentKnobs, deploymentKnobsOf } from '../deployment/deployment-knobs.ts';
import { DeploymentWorld } from '../deployment/deployment-world.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { RunSummary } from '../kernel/simulated-world.ts';
import type { OrchestratorMachine } from '../node-machine.ts';
import { TaskClient } from './task-client.ts';

/** A node that was off may still have to run tasks, one after the other. */
const ENDED_WITHIN_MS = 30 * 60_000;
const REST_MS = 20_000;

interface TasksResult {
  readonly runs: number;
  readonly succeeded: number;
  /** How many results have replaced the result of an overdue part. */
  readonly lateResults: number;
  readonly fired: Readonly<Record<string, number>>;
  /** The time from the end of all faults until all runs had ended. */
  readonly endedMs: number;
}

class TasksWorld extends DeploymentWorld {
  /** The results that were recorded, by orchestrator and part. */
  readonly #results = new Map<string, string>();
  readonly #overdue = new Set<string>();
  lateResults = 0;
  readonly #checkedIndexes = new Map<OrchestratorMachine, number>();

  protected override checkAfterEvent(): void {
    super.checkAfterEvent();
    for (const orchestrator of this.orchestrators) {
      const index = orchestrator.driver?.core.logPosition.index ?? 0;
      if (index === 0 || index === this.#checkedIndexes.get(orchestrator)) continue;
      this.#checkedIndexes.set(orchestrator, index);
      this.#checkResults(orchestrator);
    }
  }

  /** tasks/one-result. */
  #checkResults(orchestrator: OrchestratorMachine): void {
    for (const run of runsOf(orchestrator).values())
      for (const [index, { end, overdue }] of run.parts.entries()) {
        if (!end) continue;
        const part = `${orchestrator.name}/${run.id}.${index}`;
        if (overdue !== undefined && !this.#results.has(part)) {
          this.#overdue.add(part);
          continue;
        }
        if (this.#overdue.delete(part) && end.state !== 'MISSED') this.lateResults += 1;
        const result = JSON.stringify(end);
        const known = this.#results.get(part) ?? result;
        if (known !== result)
          throw new SimulationFailure(
            `tasks/one-result: ${part} ended as ${known}, and now as ${result}`,
          );
        this.#results.set(part, result);
      }
  }
}

export async function runTasksSeed(
  seed: number,
  print: Print = null,
): Promise<TasksResult & RunSummary<DeploymentKnobs>> {
  const knobs = { ...deploymentKnobsOf(seed), startFailureRate: 0 };
  const world = new TasksWorld(knobs, print);
  return await world.play(() => play(world));
}

async function play(world: TasksWorld): Promise<TasksResult> {
  const { clock, knobs, orchestrators } = world;
  const random = new Prng(knobs.seed ^ 0x7a5c);
  await world.boot();
  const runs = Math.ceil(knobs.requests / orchestrators.length);
  const clients = orchestrators.map((one) => new TaskClient(world, random, one, runs));
  for (const client of clients) client.begin(knobs.faultsMs / runs);
  const faults = new DeploymentFaults(world, new Prng(knobs.seed ^ 0xfa17));
  const pauseMs = knobs.faultsMs / 15;
  const schedule = { faults: knobs.faults, durationMs: knobs.faultsMs, pauseMs, extraMs: 0 };
  await faults.injectFaults(random, schedule);
  world.trace.add('world', 'all faults end');
  faults.endAll();
  for (const machine of world.machines()) machine.start();
  await world.until(() => clients.every(({ isDone }) => isDone), 600_000, 'clients are answered');
  const healedMs = clock.nowMs();
  const times = { withinMs: ENDED_WITHIN_MS, restMs: REST_MS, everyMs: 500 };
  await world.settle(() => whyNotEnded(world, clients), times);
  for (const client of clients) checkLateResults(world, client);
  const ended = clients.flatMap(({ accepted, orchestrator }) =>
    [...accepted].flatMap((id) => runsOf(orchestrator).get(id) ?? []),
  );
  const succeeded = ended.filter(({ parts }) =>
    parts.every(({ end }) => end?.state === 'SUCCEEDED'),
  );
  return {
    runs: ended.length,
    succeeded: succeeded.length,
    lateResults: world.lateResults,
    fired: Object.fromEntries(faults.fired),
    endedMs: clock.nowMs() - healedMs - REST_MS,
  };
}

/**
 * tasks/late-result-counts, judged by what the programs really did. A part that is bound to a place
 * is never stopped, and does not stay MISSED if it has succeeded on a node.
 */
function checkLateResults(world: TasksWorld, { accepted, orchestrator }: TaskClient): void {
  const queue = queueOf(orchestrator);
  for (const run of queue.runs.values()) {
    const { parallel, timeout } = queue.workOf(run).rules;
    if (!accepted.has(run.id) || typeof parallel === 'number' || timeout !== undefined) continue;
    for (const { id, node, state } of runView(run).parts) {
      const prefix = `${id.replace(/\.\d+$/, '')}.`;
      const has = (attempts: ReadonlySet<string>) =>
        [...attempts].some((attempt) => attempt.startsWith(prefix));
      // The nodes of a cluster share the id of its attempt.
      const isOnOneNode = parallel === 'per-node' && node.includes('/');
      for (const { host, name: where } of world.nodes) {
        if (isOnOneNode && where !== node) continue;
        // Within a site, another node may take over a per-site part.
        const wasStopped = parallel === 'per-node' && has(host.tasks.stopped);
        if (wasStopped || (state === 'MISSED' && has(host.tasks.succeeded)))
          throw new SimulationFailure(
            `tasks/late-result-counts: ${id} is ${state}, but ${wasStopped ? 'was stopped' : 'succeeded'} on ${where}`,
          );
      }
    }
  }
}

function runsOf(orchestrator: OrchestratorMachine) {
  return queueOf(orchestrator).runs;
}

function queueOf({ driver, name }: OrchestratorMachine) {
  if (!driver) throw new SimulationFailure(`${name} is down`);
  return driver.core.state.part(TaskQueue);
}

function whyNotEnded(world: TasksWorld, clients: readonly TaskClient[]): string[] {
  const open = clients.flatMap(({ accepted, orchestrator }) =>
    [...accepted].flatMap((id) => {
      const run = runsOf(orchestrator).get(id);
      if (!run) return `tasks/no-lost-run: ${orchestrator.name} has lost ${id}`;
      const isOpen = run.endedAtMs === undefined || run.parts.some(({ overdue }) => overdue);
      return isOpen ? `${id} has not ended: ${JSON.stringify(run)}` : [];
    }),
  );
  const left = world.clusters.flatMap((cluster) =>
    [...runsOf(cluster).values()].flatMap(({ id, isOfParent }) =>
      isOfParent ? `${cluster.name} still has ${id}` : [],
    ),
  );
  const running = world.nodes.flatMap(({ host, name }) =>
    host.tasks.running().map((id) => `${name} still runs ${id}`),
  );
  return [...open, ...left, ...running, ...clients.flatMap((client) => wrongFiles(world, client))];
}

/** Nodes of the orchestrator and of its clusters that lack its config, or should not have it. */
function wrongFiles(
  world: TasksWorld,
  { config, configName, orchestrator }: TaskClient,
): readonly string[] {
  const nodes = orchestrator.parent === null ? world.nodes : world.nodesOf(orchestrator);
  return nodes.flatMap(({ host, init, name }) => {
    const wanted = init.labels.zone === config?.zone ? config?.text : undefined;
    const present = host.files.get(`Config/${configName}`)?.text;
    return present === wanted ? [] : `${name} has ${present} of ${configName}, and not ${wanted}`;
  });
}
