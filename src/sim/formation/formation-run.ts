/**
 * One simulated run of formations. Users apply, change and delete topologies, while nodes, links
 * and the home fail. formation/one-per-node and formation/reserve-all-or-none hold all the time.
 * After the last fault, each operation ends, each cluster works with exactly its nodes, and the
 * others are at home. In the end all topologies are deleted, and nothing is left of them.
 */
import { must } from '../../core/base/assert.ts';
import { Prng } from '../../core/base/prng.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import type { OperationRecord } from '../../features/micro-clouds/core/orchestrator/formation-records.ts';
import { Formations } from '../../features/micro-clouds/core/orchestrator/formations.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { RunSummary } from '../kernel/simulated-world.ts';
import { FormationClient } from './formation-client.ts';
import { whyNotFormed } from './formation-convergence.ts';
import { FormationFaults } from './formation-faults.ts';
import { type FormationKnobs, formationKnobsOf } from './formation-knobs.ts';
import { FormationWorld } from './formation-world.ts';
import { ScalingClient } from './scaling-client.ts';
import { ServiceContinuity } from './service-continuity.ts';

/** An operation may have to fail first, and nodes ask their home at growing intervals. */
const FORMED_WITHIN_MS = 30 * 60_000;
const REST_MS = 5_000;

interface FormationResult {
  readonly requests: number;
  readonly fired: Readonly<Record<string, number>>;
  /** How often each kind of operation has ended in which way. */
  readonly ended: Readonly<Record<string, number>>;
  /** The longest time in which an operation has succeeded. */
  readonly slowestMs: number;
  /** The time from the end of all faults until everything was as it should be. */
  readonly settledMs: number;
}

export async function runFormationSeed(
  seed: number,
  print: Print = null,
): Promise<FormationResult & RunSummary<FormationKnobs>> {
  const world = new FormationWorld(formationKnobsOf(seed), print);
  return await world.play(() => play(world));
}

async function play(world: FormationWorld): Promise<FormationResult> {
  const { clock, home, knobs, machines } = world;
  const { faults, faultsMs: durationMs } = knobs;
  await world.boot();
  const client = new FormationClient(world, new Prng(knobs.seed ^ 0xc11e), knobs.requests);
  client.begin(durationMs / knobs.requests);
  const scaling = knobs.isScaled ? new ScalingClient(world, new Prng(knobs.seed ^ 0x5ca1)) : null;
  const isGentle = knobs.isRolling && faults.length === 0;
  const continuity = isGentle ? new ServiceContinuity(world) : null;
  const injector = new FormationFaults(world, new Prng(knobs.seed ^ 0xfa17));
  const schedule = { faults, durationMs, pauseMs: durationMs / 12, extraMs: 0 };
  await injector.injectFaults(new Prng(knobs.seed ^ 0x50e5), schedule);
  await world.until(() => client.isDone, 2 * durationMs, 'the user has sent all requests');
  world.trace.add('world', 'all faults end');
  injector.endAll();
  scaling?.end();
  world.lossRate = 0;
  home.start();
  for (const machine of machines) machine.start();
  const healedMs = clock.nowMs();
  await settle(world);
  continuity?.end();
  const settledMs = clock.nowMs() - healedMs;
  const formations = must(home.process, 'a leader').core.state.part(Formations);
  const operations = [...formations.operations.values()];
  if (faults.length === 0) checkReasons(operations);
  const result = {
    requests: client.answered,
    fired: Object.fromEntries(injector.fired),
    ended: countEach(operations.map(({ action, state }) => `${action} ${state}`)),
    slowestMs: Math.max(0, ...operations.map(durationOf)),
    settledMs,
  };
  await deleteAll(world);
  return result;
}

async function deleteAll(world: FormationWorld): Promise<void> {
  const topologies = () =>
    world.home.process?.core.state.resourcesOf('Topology').map(({ name }) => name) ?? [];
  // A request may get lost.
  for (let times = 0; times < 20; times += 1) {
    for (const name of topologies())
      world.ask({ type: 'deleteResource', kind: 'Topology', name }, () => undefined);
    await world.run(5_000);
  }
  await settle(world);
  if (world.freeNodes().length < world.machines.length || topologies().length > 0)
    throw new SimulationFailure(`${topologies().join(', ')} should have been deleted`);
}

/** Without faults, an operation fails only if it cannot get its nodes, or if the user ends it. */
function checkReasons(operations: readonly OperationRecord[]): void {
  for (const { action, id, reason, state, steps } of operations) {
    const hasReserved = steps.some(({ message }) => message.startsWith('has reserved'));
    if (state === 'FAILED' && hasReserved && reason !== 'the topology was deleted')
      throw new SimulationFailure(`${id} has failed without a fault: ${action}: ${reason}`);
  }
}

function settle(world: FormationWorld): Promise<void> {
  const times = { withinMs: FORMED_WITHIN_MS, restMs: REST_MS, everyMs: 1_000 };
  return world.settle(() => whyNotFormed(world), times);
}

function durationOf({ createdAtMs, endedAtMs, state }: OperationRecord): number {
  return state === 'CREATED' && endedAtMs !== null ? endedAtMs - createdAtMs : 0;
}

function countEach(texts: readonly string[]): Readonly<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const text of texts) counts[text] = (counts[text] ?? 0) + 1;
  return counts;
}
