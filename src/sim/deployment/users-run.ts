/**
 * One simulated run of self-organising services under faults. Users come and move, loads change,
 * and an operator updates services and drains nodes. The `self-organising/` invariants hold all the
 * time. After the last fault, each user gets an instance that answers.
 */
import { chance, integerBetween, Prng, pick, type Random } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import {
  type Position,
  type ServiceSpec,
  serviceSpecSchema,
} from '../../core/model/spec/service.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import type { RunSummary } from '../kernel/simulated-world.ts';
import { DeploymentFaults } from './deployment-faults.ts';
import { type DeploymentKnobs, deploymentKnobsOf } from './deployment-knobs.ts';
import { DeploymentWorld } from './deployment-world.ts';
import { OrganisationChecker } from './organisation-checker.ts';

const SERVICES = ['game', 'map'] as const;
const CALM = { cpu: 10, memory: 10, disk: 10 };
/** After crashes and refusals, there are pauses of up to a minute. */
const SERVED_WITHIN_MS = 600_000;
const REST_MS = 30_000;

interface UsersResult {
  readonly users: number;
  readonly moves: number;
  readonly idle: number;
  readonly fired: Readonly<Record<string, number>>;
  /** The time from the end of all faults until all users were served. */
  readonly servedMs: number;
}

class UsersWorld extends DeploymentWorld {
  readonly organisation = new OrganisationChecker(this.orchestrators);

  protected override checkAfterEvent(): void {
    super.checkAfterEvent();
    this.organisation.checkAfterEvent();
  }
}

export async function runUsersSeed(
  seed: number,
  print: Print = null,
): Promise<UsersResult & RunSummary<DeploymentKnobs>> {
  const knobs = { ...deploymentKnobsOf(seed), nodesPerCluster: 0, startFailureRate: 0 };
  const world = new UsersWorld(knobs, print);
  return await world.play(() => play(world));
}

async function play(world: UsersWorld): Promise<UsersResult> {
  const { clock, clusters, knobs, organisation, users } = world;
  const random = new Prng(knobs.seed ^ 0x05e5);
  const parents = clusters.length > 0 ? clusters : [world.root];
  for (const parent of parents)
    for (let n = integerBetween(random, 2, 5); n > 0; n -= 1)
      world.addNode(parent, `n${n}`, { position: anyPosition(random) });
  await world.boot();
  const specs = SERVICES.map((_, at) => anySpec(random, at));
  for (const [at, name] of SERVICES.entries())
    await world.submit(world.root, apply(name, specs[at] ?? anySpec(random, at)));
  users.roundTrip = { lastMileMs: 1, msPerKm: pick(random, [0.02, 0.2, 1]) };
  for (let n = integerBetween(random, 1, 40); n > 0; n -= 1)
    users.add(pick(random, SERVICES), anyPosition(random));
  const life = { isOver: false };
  liveOn(world, random, life, specs);
  const faults = new DeploymentFaults(world, new Prng(knobs.seed ^ 0xfa17));
  const pauseMs = knobs.faultsMs / 15;
  const schedule = { faults: knobs.faults, durationMs: 2 * knobs.faultsMs, pauseMs, extraMs: 0 };
  await faults.injectFaults(random, schedule);
  world.trace.add('world', 'all faults end');
  life.isOver = true;
  faults.endAll();
  for (const machine of world.machines()) machine.start();
  for (const { host } of world.nodes) {
    host.use = CALM;
    host.init.startFailureRate = 0;
  }
  await world.until(
    () => world.orchestrators.every(({ isReady }) => isReady),
    60_000,
    'they start',
  );
  for (const machine of world.machines()) {
    if (machine.parent === null) continue;
    const parent = world.orchestrator(machine.parent.machine);
    const { child } = machine.parent;
    await world.submit(parent, { type: 'drainChild', child, draining: false });
    await world.submit(parent, { type: 'cordonChild', child, cordoned: false });
  }
  const healedMs = clock.nowMs();
  const times = { withinMs: SERVED_WITHIN_MS, restMs: REST_MS, everyMs: 1_000 };
  await world.settle(() => unserved(world), times);
  for (const orchestrator of world.orchestrators) world.checkers.checkReplay(orchestrator);
  return {
    ...organisation.counts,
    users: users.all.length,
    fired: Object.fromEntries(faults.fired),
    servedMs: clock.nowMs() - healedMs - REST_MS,
  };
}

function unserved({ users }: DeploymentWorld): string[] {
  return users.all
    .filter(({ latencyMs }) => latencyMs === null)
    .map(
      ({ address, destination, service }) =>
        `${address} has no answer of ${service} from ${destination?.node?.name ?? 'any node'}`,
    );
}

/** Every few seconds a user moves, a load changes, or the operator does something. */
function liveOn(
  world: UsersWorld,
  random: Random,
  life: { readonly isOver: boolean },
  specs: readonly ServiceSpec[],
): void {
  world.clock.startTimer(integerBetween(random, 100, 6_000), () => {
    if (life.isOver) return;
    const roll = random.next();
    const { host } = pick(random, world.nodes);
    if (roll < 0.4) pick(random, world.users.all).position = anyPosition(random);
    else if (roll < 0.7) host.use = { ...CALM, cpu: pick(random, [10, 50, 95]) };
    else if (roll < 0.75) world.users.add(pick(random, SERVICES), anyPosition(random));
    else operate(world, random, specs);
    liveOn(world, random, life, specs);
  });
}

function operate(world: UsersWorld, random: Random, specs: readonly ServiceSpec[]): void {
  const { driver, isReady } = pick(random, world.orchestrators);
  if (!driver || !isReady) return;
  const { children, instances } = driver.core.state;
  const requests: ClientRequest[] = [];
  const child = [...children.keys()].at(integerBetween(random, 0, children.size));
  if (child) requests.push({ type: 'drainChild', child, draining: chance(random, 0.3) });
  if (child) requests.push({ type: 'cordonChild', child, cordoned: false });
  const instance = [...instances.keys()].at(integerBetween(random, 0, instances.size));
  if (instance) requests.push({ type: 'migrateInstance', instance });
  const at = integerBetween(random, 0, SERVICES.length - 1);
  const [name, spec] = [SERVICES[at], specs[at]];
  const isRoot = driver === world.root.driver;
  if (name && spec && isRoot)
    requests.push(apply(name, { ...spec, env: { RELEASE: String(random.next()) } }));
  if (requests.length === 0) return;
  driver.submit(pick(random, requests)).catch((error) => world.fail(error));
}

function apply(name: string, spec: ServiceSpec): ClientRequest {
  return { type: 'applyService', name, labels: {}, spec };
}

/** Within about 100 km. */
function anyPosition(random: Random): Position {
  return { latitude: 48 + random.next(), longitude: 11 + 1.3 * random.next() };
}

function anySpec(random: Random, at: number): ServiceSpec {
  const min = integerBetween(random, 0, 2);
  const max = Math.max(1, min) + integerBetween(random, 0, 6);
  return serviceSpecSchema.parse({
    runtime: 'process',
    command: ['serve'],
    replicas: integerBetween(random, min, max),
    ports: [{ hostPort: 8_000 + at }],
    resources: { cpu: 0.1, memory: '16Mi' },
    selfOrganising: {
      min,
      max,
      idleAfter: pick(random, ['10s', '1m']),
      ...(chance(random, 0.8) ? { latency: pick(random, [3, 10, 30]) } : {}),
      ...(chance(random, 0.3) ? { distance: 'measured' } : {}),
    },
  });
}
