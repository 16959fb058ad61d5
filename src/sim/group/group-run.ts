/**
 * One simulated run of a replicated orchestrator. It grows from its founder. Then there are
 * requests and faults. Then all faults end, and the group and its nodes have to reach their desired
 * state. After that an idle group writes nothing, every replica answers requests, and a change of
 * the leader starts no instance again.
 */
import { Prng, pick } from '../../core/base/prng.ts';
import { FRUGAL_HEARTBEAT_MS } from '../../core/model/messages/heartbeat.ts';
import { unseenLostAfterMs } from '../../core/orchestrator/children/failure-detection.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import type { RaftLogComponents } from '../../drivers/replica/raft-log-components.ts';
import { currentVersion } from '../../services/rollouts/core/versions.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { RunSummary } from '../kernel/simulated-world.ts';
import { GroupClient } from './group-client.ts';
import { whyGroupNotSettled } from './group-convergence.ts';
import { GroupFaults } from './group-faults.ts';
import type { GroupKnobs } from './group-knobs.ts';
import { GroupWorld } from './group-world.ts';
import type { GroupReplicaMachine } from './replica-machine.ts';

/** The pauses of crashed instances are up to a minute long. */
const SETTLED_WITHIN_MS = 180_000;
const REST_MS = 5_000;
const ANSWERED_WITHIN_MS = 30_000;
const READ_EVERY_MS = 200;
const IDLE_MS = 20_000;
/** The time for an election after `unseenLostAfterMs`. */
const ELECTION_MS = 15_000;

export interface GroupResult extends RunSummary<GroupKnobs> {
  readonly requests: number;
  readonly fired: Readonly<Record<string, number>>;
  /** The time from the end of all faults until the desired state was reached. */
  readonly settledMs: number;
}

export async function runGroup(
  knobs: GroupKnobs,
  frames: RaftLogComponents['frames'],
  print: Print = null,
): Promise<GroupResult> {
  const world = new GroupWorld(knobs, frames, print);
  return await world.play(() => play(world));
}

async function play(world: GroupWorld): Promise<Omit<GroupResult, keyof RunSummary<GroupKnobs>>> {
  const { knobs, clock } = world;
  await world.boot();
  await settle(world);
  const random = new Prng(knobs.seed ^ 0xc11e);
  const clients = Array.from(
    { length: knobs.clients },
    (_, at) => new GroupClient(world, random, `c${at + 1}`, knobs.requests),
  );
  for (const client of clients) client.begin(knobs.faultsMs / knobs.requests);
  world.parent?.begin(knobs.faultsMs);
  const injector = new GroupFaults(world, new Prng(knobs.seed ^ 0xfa17));
  const { faults, faultsMs: durationMs } = knobs;
  const pauseMs = durationMs / Math.max(8, 1.5 * faults.length);
  const schedule = { faults, durationMs, pauseMs, extraMs: 0 };
  if (knobs.leadership === 'standing') readUntil(world, clock.nowMs() + durationMs);
  await injector.injectFaults(new Prng(knobs.seed ^ 0x50e5), schedule);
  world.trace.add('world', 'all faults end');
  injector.endAll();
  world.parent?.endFaults();
  const healedMs = clock.nowMs();
  for (const machine of world.machines()) if (machine.starts > 0) machine.start();
  const areAnswered = (): boolean =>
    injector.unanswered === 0 &&
    (world.parent?.unanswered ?? 0) === 0 &&
    clients.every(({ isDone }) => isDone);
  await world.until(areAnswered, SETTLED_WITHIN_MS, 'clients are answered');
  await settle(world, injector);
  const settledMs = clock.nowMs() - healedMs;
  await idle(world);
  await requestEverywhere(world, clients);
  await settle(world);
  await changeLeaders(world, random);
  await settle(world);
  await readEverywhere(world);
  for (const { process } of world.replicas) if (process) world.checkers.checkState(process);
  const differences = clients.flatMap((client) => client.differences());
  if (differences.length > 0) throw new SimulationFailure(differences.join('\n'));
  return {
    requests: clients.reduce((sum, { answered }) => sum + answered, 0),
    fired: Object.fromEntries(injector.fired),
    settledMs,
  };
}

/** Lets time pass until the group and its nodes have their desired state. */
async function settle(world: GroupWorld, faults: GroupFaults | null = null): Promise<void> {
  const whyNot = (): string[] => {
    faults?.removeFormerMembers();
    return whyGroupNotSettled(world);
  };
  await world.settle(whyNot, { withinMs: SETTLED_WITHIN_MS, restMs: REST_MS, everyMs: 500 });
}

/**
 * An idle group writes nothing. On demand its replicas send nothing either, except at first: a
 * replica that has started while the group was quiesced takes the children that it has not seen for
 * lost, and learns in an election that others are connected to them.
 */
async function idle(world: GroupWorld, repeats = 3): Promise<void> {
  const isOnDemand = world.knobs.leadership === 'on-demand';
  const children = world.nodes.length + world.replicas.length;
  // A frugal child gets one more heartbeat to appear.
  if (isOnDemand)
    await world.run(unseenLostAfterMs(children, false) + FRUGAL_HEARTBEAT_MS + ELECTION_MS);
  // The leader records a version as complete only after its instances have run for a while.
  const areVersionsJudged = (): boolean =>
    [...world.checkers.state.services.values()].every(
      (service) => service.replicas === 0 || currentVersion(service)?.outcome !== 'open',
    );
  await world.until(areVersionsJudged, SETTLED_WITHIN_MS, 'all rollouts are complete');
  const { alertEntries } = world.checkers;
  await world.run(2_000); // the last acknowledgements
  const isStored = (): boolean => world.parent?.hasStoredSites ?? true;
  await world.until(isStored, SETTLED_WITHIN_MS, 'the parent has stored the status of the group');
  await world.run(1_000);
  const frames = world.replicas.map((replica) => ({ replica, before: replica.frames }));
  const syncs = world.machines().map(({ name, disk }) => ({ name, disk, before: disk.syncs }));
  await world.run(IDLE_MS);
  // An alert follows its cause, such as a wrong clock, with a delay.
  // On demand, a replica that sees such a cause may also wake the group and find nothing to commit.
  const hasWoken = isOnDemand && frames.some(({ before, replica }) => replica.frames > before);
  const isAlerting = world.checkers.alertEntries > (hasWoken ? 0 : alertEntries);
  if (isAlerting && repeats > 0) return idle(world, repeats - 1);
  for (const { replica, before } of isOnDemand ? frames : []) {
    const { name, process } = replica;
    if (process?.isVoter && !process.log.status?.isQuiesced)
      throw new SimulationFailure(`${name} has not quiesced`);
    if (replica.frames > before)
      throw new SimulationFailure(`${name} sent ${replica.frames - before} frames while quiesced`);
  }
  for (const { name, disk, before } of syncs)
    if (disk.syncs !== before) throw new SimulationFailure(`${name} wrote while idle`);
}

/** Every replica answers a request, first one after the other and then all at once. */
async function requestEverywhere(
  world: GroupWorld,
  clients: readonly GroupClient[],
): Promise<void> {
  const [client] = clients;
  if (!client) return;
  let unanswered = 0;
  const areAnswered = (): boolean => unanswered === 0;
  const request = (replica: GroupReplicaMachine, at: number): void => {
    unanswered += 1;
    client.send(client.randomApply(`each${at}`), replica, () => {
      unanswered -= 1;
    });
  };
  for (const [at, replica] of world.replicas.entries()) {
    request(replica, at);
    await world.until(areAnswered, ANSWERED_WITHIN_MS, `a request to ${replica.name} is answered`);
    await world.run(3_000);
  }
  world.replicas.forEach(request);
  await world.until(areAnswered, ANSWERED_WITHIN_MS, 'requests to all replicas are answered');
}

/** Sends reads to random replicas, to check group-sim/no-stale-reads under faults. */
function readUntil(world: GroupWorld, endMs: number): void {
  if (world.clock.nowMs() >= endMs) return;
  world.read(pick(world.random, world.replicas), () => undefined);
  world.clock.startTimer(READ_EVERY_MS, () => readUntil(world, endMs));
}

/** A read succeeds at every replica, also if the group has quiesced. */
async function readEverywhere(world: GroupWorld): Promise<void> {
  for (const replica of world.replicas) {
    let isServed = false;
    world.repeat(
      1_000,
      (answered) => world.read(replica, answered),
      ({ ok }) => {
        isServed = ok;
      },
    );
    await world.until(() => isServed, ANSWERED_WITHIN_MS, `a read at ${replica.name} is served`);
  }
}

/** No instance starts when the leader is killed, or transfers its leadership. */
async function changeLeaders(world: GroupWorld, random: Prng): Promise<void> {
  const { checkers } = world;
  const countStarts = (): number =>
    world
      .machines()
      .flatMap(({ host }) => [...host.starts.values()])
      .reduce((sum, { starts }) => sum + starts, 0);
  const before = { starts: countStarts(), losses: checkers.losses };
  for (const how of ['kill', 'transfer'] as const) {
    const machine = world.newest().leader ?? pick(random, world.replicas);
    if (how === 'kill') {
      machine.kill();
      await world.run(500); // less than the shortest time until a service is lost
      machine.start();
    } else await transferLeadership(world, machine);
    await settle(world);
  }
  const starts = countStarts() - before.starts;
  if (starts !== 0)
    throw new SimulationFailure(`${starts} instances started when the leader changed`);
  if (checkers.losses !== before.losses)
    throw new SimulationFailure('a child was declared lost when the leader changed');
}

/** As a replica does before it stops. */
async function transferLeadership(
  world: GroupWorld,
  { process, name }: GroupReplicaMachine,
): Promise<void> {
  let isDone = false;
  process?.reconciler.handOver().then(
    () => {
      isDone = true;
    },
    (error: unknown) => world.fail(error),
  );
  await world.until(() => isDone, ANSWERED_WITHIN_MS, `${name} transfers its leadership`);
}
