/** Formed clusters that run only one namespace's work (topology/dedicated-to-namespace). */
import { expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import type { RequestResult } from '../../src/core/orchestrator/state/changes.ts';
import { instanceView } from '../../src/core/orchestrator/views/views.ts';
import { topologySpecSchema } from '../../src/features/micro-clouds/core/topology.ts';
import { taskSpecSchema, workOf } from '../../src/features/tasks/core/task.ts';
import { TaskQueue } from '../../src/features/tasks/core/task-queue.ts';
import { formationKnobsOf } from '../../src/sim/formation/formation-knobs.ts';
import { FormationWorld } from '../../src/sim/formation/formation-world.ts';
import { specOf } from './scenario.ts';

const [OPEN, RESCUE] = ['open-north-a', 'city-rescue-north-a'];
const CITY: ClientRequest = {
  type: 'applyResource',
  kind: 'Namespace',
  name: 'city',
  labels: {},
  spec: {},
};

function topology(name: string, node: string, dedicated: boolean): ClientRequest {
  const regions = { north: { a: { nodes: { [node]: {} } } } };
  const spec = topologySpecSchema.parse({ dedicated, regions });
  return { type: 'applyTopologies', items: [{ name, labels: {}, spec }] };
}

function service(name: string, spec: object = {}): ClientRequest {
  const placement = { labels: { region: 'north' } }; // not the home's own workers
  return { type: 'applyService', name, labels: {}, spec: specOf({ placement, ...spec }) };
}

/** A home with two free nodes. */
class Pool {
  readonly world = new FormationWorld({
    ...formationKnobsOf(1),
    nodes: 2,
    faults: [],
    lossRate: 0,
  });

  static async play(scenario: (pool: Pool) => Promise<void>): Promise<void> {
    const pool = new Pool();
    await pool.world.play(async () => {
      await pool.world.boot();
      await pool.apply(CITY);
      await scenario(pool);
      return {};
    });
  }

  async apply(request: ClientRequest): Promise<void> {
    expect(await this.submit(request)).toMatchObject({ ok: true });
  }

  /** Sends the request to the home, or to the cluster of the node. */
  async submit(request: ClientRequest, node?: string): Promise<RequestResult | null> {
    const { world } = this;
    const to = () => (node ? world.machine(node).folder?.group.leader : world.home.process) ?? null;
    let result: RequestResult | null = null;
    world.request('user', to, request, (given) => {
      result = given;
    });
    await world.run(30_000);
    return result;
  }

  /** The cluster of each running instance, or else why the instance waits. */
  placesOf(name: string): string[] {
    const { core, nowMs } = must(this.world.home.process, 'a leader');
    return core.state
      .instancesOf(name)
      .map((one) => instanceView(one, core.viewContext(nowMs)))
      .map(({ child, reason, state }) => (state === 'RUNNING' ? String(child) : reason))
      .sort();
  }
}

test('other namespaces wait, until the dedication ends', () =>
  Pool.play(async (pool) => {
    await pool.apply(topology('rescue.city', 'n1', true));
    await pool.apply(service('vitals.city'));
    await pool.apply(service('ads'));
    expect(pool.placesOf('vitals.city')).toEqual([RESCUE]);
    expect(pool.placesOf('ads').join()).toContain('is dedicated to namespace city');
    await pool.apply(topology('rescue.city', 'n1', false));
    expect(pool.placesOf('ads')).toEqual([RESCUE]);
  }));

test('other namespaces leave a running cluster when it is dedicated', () =>
  Pool.play(async (pool) => {
    await pool.apply(topology('rescue.city', 'n1', false));
    await pool.apply(service('ads'));
    await pool.apply(topology('open', 'n2', false));
    const perPlace = { sites: 'per-site', nodes: 'per-node', 'own.city': 'per-site' };
    for (const [name, replicas] of Object.entries(perPlace))
      await pool.apply(service(name, { replicas }));
    const places = () => ['ads', ...Object.keys(perPlace)].map((name) => pool.placesOf(name));
    expect(places()).toEqual([[RESCUE], [RESCUE, OPEN], [RESCUE, OPEN], [RESCUE, OPEN]]);
    await pool.apply(topology('rescue.city', 'n1', true));
    expect(places()).toEqual([[OPEN], [OPEN], [OPEN], [RESCUE, OPEN]]);
  }));

test('only the tasks of the namespace are leased to a dedicated cluster', () =>
  Pool.play(async (pool) => {
    await pool.apply(topology('rescue.city', 'n1', true));
    const spec = taskSpecSchema.parse({
      runtime: 'process',
      command: ['sort'],
      select: 'region=north',
    });
    const works = [workOf(spec), workOf({ ...spec, queue: 'default.city' })];
    const runs = [
      { id: 'other', name: 'sort', work: 0 },
      { id: 'city_own', name: 'sort.city', work: 1 },
    ];
    await pool.apply({ type: 'submitRuns', runs, works });
    const queue = must(pool.world.home.process, 'a leader').core.state.part(TaskQueue);
    const children = runs.map(({ id }) => must(queue.runs.get(id), id).parts[0]?.child);
    expect(children).toEqual([undefined, RESCUE]);
  }));

test('a dedicated cluster refuses direct commands of other namespaces', () =>
  Pool.play(async (pool) => {
    await pool.apply(topology('rescue.city', 'n1', true));
    expect(await pool.submit(service('ads'), 'n1')).toMatchObject({
      error: { what: expect.stringContaining('is dedicated to namespace city') },
    });
    for (const request of [CITY, service('vitals.city')])
      expect(await pool.submit(request, 'n1')).toMatchObject({ ok: true });
  }));
