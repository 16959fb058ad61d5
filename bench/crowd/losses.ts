/** One machine after the other loses its power, until all users have a working address again. */
import { must } from '../../src/core/base/assert.ts';
import type { DeploymentWorld } from '../../src/sim/deployment/deployment-world.ts';
import type { Machine } from '../../src/sim/kernel/machine.ts';
import { applyGame, positionAt, SERVICE, startCity } from './city.ts';

const USERS = 300;
const NODES = 120;
const INSTANCES = 8;
const CITY_KM = 30;
const TIMEOUT_S = 300;

export interface Losses {
  /** For each lost machine, the longest time that a user had no answer. */
  readonly nodeS: readonly number[];
  readonly siteS: readonly number[];
  readonly rootS: number;
}

export async function loseMachines(seed: number): Promise<Losses> {
  const world = await startCity({ seed, nodes: NODES });
  await applyGame(world, INSTANCES, { min: INSTANCES, max: 2 * INSTANCES });
  const { random, users } = world;
  for (let n = 0; n < USERS; n += 1)
    users.add(SERVICE, positionAt(random.next() * CITY_KM, random.next() * 5)).nextQueryMs = // They do not all ask DNS in the same second.
      world.clock.nowMs() + random.next() * 5_000;
  await world.run(30_000);
  const serving = new Set(
    users.all.map(({ destination }) => must(destination?.node, 'an instance')),
  );
  const nodeS: number[] = [];
  for (const node of serving) nodeS.push(await lose(world, node));
  const siteS: number[] = [];
  for (const site of world.clusters) siteS.push(await lose(world, site));
  return { nodeS, siteS, rootS: await lose(world, world.root) };
}

/** Returns the longest time that a user had no answer, in seconds. */
async function lose(world: DeploymentWorld, machine: Machine): Promise<number> {
  await world.run(Math.round(world.random.next() * 5_000));
  machine.cutPower();
  const { all } = world.users;
  const waiting = all.map(() => 0);
  let longest = 0;
  let answeredS = 0;
  for (let second = 0; second < TIMEOUT_S && answeredS < 60; second += 1) {
    await world.run(1_000);
    for (const [at, { latencyMs }] of all.entries()) {
      waiting[at] = latencyMs === null ? (waiting[at] ?? 0) + 1 : 0;
      longest = Math.max(longest, waiting[at] ?? 0);
    }
    answeredS = waiting.every((one) => one === 0) ? answeredS + 1 : 0;
  }
  machine.start();
  await world.run(60_000);
  return longest;
}
