/**
 * One simulated run of a replicated log with its drivers. First there are requests and faults. Then
 * all faults end, every client has to get its answers, every replica has to apply the whole log,
 * and no replica may write while idle. At the end, the answers have to be linearizable.
 */
import { assert } from '../../core/base/assert.ts';
import { integerBetween, Prng, pick } from '../../core/base/prng.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import { setLimits } from '../../core/raft/testing/small-limits.ts';
import type { RaftLogComponents } from '../../drivers/replica/raft-log-components.ts';
import { ClientHistory } from '../client-history.ts';
import type { RunSummary } from '../kernel/simulated-world.ts';
import { RaftFaults } from './raft-faults.ts';
import type { RaftKnobs } from './raft-knobs.ts';
import { RaftWorld } from './raft-world.ts';
import { RegisterClient } from './register-client.ts';
import { registerModel } from './registers.ts';

/** Enough after the last fault, when back-offs of elections and dials have grown to seconds. */
const ANSWERED_WITHIN_MS = 180_000;
const CONVERGED_WITHIN_MS = 60_000;
const IDLE_MS = 20_000;

export interface RaftRunResult extends RunSummary<RaftKnobs> {
  /** The number of operations that were checked for linearizability. */
  readonly judged: number;
  /** The number of terms with a leader. */
  readonly terms: number;
  readonly fired: Readonly<Record<string, number>>;
  /** How often events happened that the replicas caused themselves. */
  readonly seen: Readonly<Record<string, number>>;
}

export async function runRaft(
  knobs: RaftKnobs,
  frames: RaftLogComponents['frames'],
  print: Print = null,
): Promise<RaftRunResult> {
  const restoreLimits = setLimits(knobs.limits);
  const world = new RaftWorld(knobs, frames, print);
  try {
    return await world.play(() => play(world));
  } finally {
    restoreLimits();
  }
}

async function play(world: RaftWorld): Promise<Omit<RaftRunResult, keyof RunSummary<RaftKnobs>>> {
  const { knobs, clock } = world;
  const random = new Prng(knobs.seed ^ 0xc11e);
  const history = new ClientHistory(clock, registerModel);
  for (const machine of world.machines.values()) machine.start();
  const paceMs = (0.7 * knobs.faultsMs) / knobs.requests;
  const clients = Array.from({ length: knobs.clients }, (_, at) => {
    const own = new Prng(integerBetween(random, 0, 2 ** 31));
    const init = { name: `c${at + 1}`, requests: knobs.requests, paceMs };
    return new RegisterClient(world, own, history, init);
  });
  for (const client of clients) client.begin();
  const faults = new RaftFaults(world, new Prng(knobs.seed ^ 0xfa17));
  const endMs = clock.nowMs() + knobs.faultsMs;
  while (clock.nowMs() < endMs) {
    await world.run(integerBetween(random, 0, 400));
    if (knobs.faults.length > 0) faults.inject(pick(random, knobs.faults));
  }
  world.trace.add('world', 'all faults end');
  faults.endAll();
  for (const machine of world.machines.values()) machine.start();
  const waiting = (): readonly RegisterClient[] => clients.filter(({ isDone }) => !isDone);
  await world.until(
    () => waiting().length === 0,
    ANSWERED_WITHIN_MS,
    () => `answers to ${waiting().length} clients; ${whyNotConverged(world).join('; ')}`,
  );
  const whyNot = (): readonly string[] => {
    removeLost(world);
    return whyNotConverged(world);
  };
  await world.settle(whyNot, { withinMs: CONVERGED_WITHIN_MS, restMs: 0, everyMs: 50 });
  history.check();
  for (const machine of world.machines.values()) {
    const server = world.server(machine);
    if (server && server.registers.index === world.checkers.registers.index)
      world.checkers.holds(machine, server.registers);
  }
  await idle(world);
  for (const { disk } of world.machines.values()) if (disk.tornWrites > 0) world.saw('tornWrite');
  return {
    judged: history.length,
    terms: world.checkers.terms,
    fired: Object.fromEntries(faults.fired),
    seen: Object.fromEntries(world.seen),
  };
}

/**
 * Removes members with damaged disks, as an administrator would. On demand, a replica first has to
 * lead for that.
 */
function removeLost(world: RaftWorld): void {
  const lost = world.newest()?.membership.find(({ id }) => world.machines.get(id)?.isLost);
  if (!lost) return;
  if (world.leader()) world.change({ do: 'remove', id: lost.id });
  else for (const { log } of world.machines.values()) log?.wantLeadership();
}

function whyNotConverged(world: RaftWorld): readonly string[] {
  const status = world.newest();
  if (status === null) return ['no replica runs'];
  const reasons: string[] = [];
  const { index } = world.checkers.registers;
  const isQuiesced = [...world.machines.values()].some(({ log }) => log?.status?.isQuiesced);
  if (!world.leader() && !isQuiesced) reasons.push('there is no leader');
  for (const { id } of status.membership) {
    const machine = world.machine(id);
    if (machine.isLost) reasons.push(`${id} has a damaged disk and is still a member`);
    const server = world.server(machine);
    const own = machine.log?.status;
    if (!server || !own) reasons.push(`${id} is down`);
    else if (server.registers.index < index)
      reasons.push(
        `${id}, ${own.role} of term ${own.term}, has applied ${server.registers.index} of ${index}`,
      );
    else if (server.unanswered > 0)
      reasons.push(`${id} has not answered ${server.unanswered} proposals`);
  }
  return reasons;
}

/** An idle group writes nothing. On demand, it also sends nothing. */
async function idle(world: RaftWorld): Promise<void> {
  const membership = world.newest()?.membership ?? [];
  // A removed replica that has not learned of its removal campaigns for ever. An administrator
  // would switch it off.
  for (const machine of world.machines.values())
    if (!membership.some(({ id }) => id === machine.name)) machine.kill();
  await world.run(IDLE_MS);
  const before = membership.map(({ id }) => ({ id, ...countsOf(world, id) }));
  await world.run(IDLE_MS);
  for (const { id, syncs, frames } of before) {
    const now = countsOf(world, id);
    assert(now.syncs === syncs, `${id} wrote ${now.syncs - syncs} times while idle`);
    if (world.knobs.leadership === 'on-demand')
      assert(now.frames === frames, `${id} sent ${now.frames - frames} frames while quiesced`);
  }
}

function countsOf(
  world: RaftWorld,
  id: string,
): { readonly syncs: number; readonly frames: number } {
  const { disk, frames } = world.machine(id);
  return { syncs: disk.syncs, frames };
}
