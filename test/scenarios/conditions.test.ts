/** Nodes that stay connected but cannot run their instances (ADR 0039), in virtual time. */
import { describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { CodedError } from '../../src/core/model/errors.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import { siteKind } from '../../src/services/sites/core/kind.ts';
import {
  applyShop,
  breakEngine,
  DATA,
  FAULTS,
  imagesOn,
  SECOND,
  testReleaseToFaultyNodes,
  UNRESERVED,
  WEB,
} from '../sim/faulty-nodes.ts';
import { Scenario } from '../sim/scenario.ts';

const NOT_TWICE = { disconnect: { replace: false } };

async function allowPriorities(s: Scenario): Promise<void> {
  const namespace = { name: 'default', labels: {}, spec: { maxPriority: 9 } };
  await s.world.submit(s.root, { type: 'applyResource', kind: 'Namespace', ...namespace });
}

const logLengths = ({ world }: Scenario) =>
  world.orchestrators.map(({ driver }) => driver?.core.logPosition.index);

describe.each([
  { what: 'two nodes', clusters: 0, nodes: 2 },
  { what: 'a site of two nodes', clusters: 1, nodes: 2 },
  { what: 'two one-box sites', clusters: 2, nodes: 1 },
])('with $what', ({ clusters, nodes }) => {
  async function start(spec: object = {}) {
    const s = await Scenario.boot({ clusters }, nodes, 'container');
    await s.apply('web', { ...WEB, ...spec });
    await s.settled();
    const own = must(s.places('web')[0], 'a node');
    const other = must(
      s.world.nodes.find(({ name }) => name !== own),
      'another node',
    ).name;
    return { s, own, other };
  }

  it('replaces an instance within a minute, and places new ones on the healthy node', async () => {
    const { other, own, s } = await start();
    const repair = breakEngine(s, own);
    await s.world.run(60 * SECOND);
    expect(s.places('web')).toEqual([other]);
    await s.apply('api', { ...WEB, replicas: 2 });
    await s.world.run(5 * SECOND);
    expect(s.places('api')).toEqual([other, other]);
    repair();
    await s.settled();
    expect(s.places('web')).toEqual([other]);
  });

  it('completes an update that began before the fault was known', async () => {
    const { other, own, s } = await start({ replicas: 2 });
    breakEngine(s, other, { crashes: true });
    await s.apply('web', { ...WEB, replicas: 2, image: 'web:2' });
    await s.world.run(120 * SECOND);
    const { host } = s.world.node(own);
    const specs = host.running().map((id) => host.instances.get(id)?.assignment.spec);
    expect(specs).toMatchObject([{ image: 'web:2' }, { image: 'web:2' }]);
  });

  it.each([
    ['is still ready', {}, false],
    ['has a volume', { volumes: [{ name: 'data', path: '/data' }] }, true],
    ['must not run twice', { disconnect: { replace: false } }, true],
  ])('conditions/move-only-stateless: keeps an instance that %s', async (_, spec, crashes) => {
    const { other, own, s } = await start(spec);
    const repair = breakEngine(s, own, { crashes });
    await s.world.run(90 * SECOND);
    expect(s.places('web')).not.toContain(other);
    repair();
    await s.settled();
    expect(s.places('web')).toEqual([own]);
  });

  it('prefers a node that is low on memory to a broken one', async () => {
    const { other, own, s } = await start();
    s.world.node(other).host.findings = { MemoryPressure: 'memory usage has reached 97%' };
    breakEngine(s, own);
    await s.world.run(60 * SECOND);
    expect(s.places('web')).toEqual([other]);
  });

  it('updates and preempts on a full node although a broken one is empty', async () => {
    const large = { ...WEB, resources: { cpu: 2 } };
    const { other, own, s } = await start(large);
    const repair = breakEngine(s, other);
    await s.world.run(40 * SECOND);
    await s.apply('web', { ...large, image: 'web:2' });
    await s.world.run(30 * SECOND);
    expect(imagesOn(s, own)).toEqual(['web:2']);
    await allowPriorities(s);
    await s.apply('aid', { ...large, priority: 9 });
    await s.world.run(20 * SECOND);
    expect(s.places('aid')).toEqual([own]);
    repair();
    await s.settled();
  });

  it.each([{ order: 'stop-first' }, { strategy: 'recreate' }])(
    'does not wait for a broken node to stop an instance, with %j',
    async (update) => {
      const { other, own, s } = await start({ replicas: 2, update });
      breakEngine(s, own);
      await s.apply('web', { ...WEB, replicas: 2, update, image: 'web:2' });
      await s.world.run(90 * SECOND);
      expect(imagesOn(s, other)).toEqual(['web:2', 'web:2']);
    },
  );

  it('updates in place after a move, while the broken node is still stopping', async () => {
    const large = { ...WEB, resources: { cpu: 2 } };
    const { other, own, s } = await start(large);
    breakEngine(s, own);
    await s.world.run(60 * SECOND);
    await s.apply('web', { ...large, image: 'web:2' });
    await s.world.run(30 * SECOND);
    expect(imagesOn(s, other)).toEqual(['web:2']);
  });

  it('returns a service to its data, even on an impaired node', async () => {
    const spec = { ...WEB, volumes: [{ name: 'data', path: '/data' }] };
    const { own, s } = await start(spec);
    s.world.node(own).host.findings = { MemoryPressure: 'memory usage has reached 97%' };
    await s.world.submit(s.root, { type: 'deleteService', name: 'web' });
    await s.world.run(20 * SECOND);
    await s.apply('web', spec);
    await s.settled();
    expect(s.places('web')).toEqual([own]);
  });

  it.each([
    ['moves an application without data, also its ready member', {}, true],
    ['keeps an application with data', DATA, false],
    ['keeps an application of which a member must not run twice', NOT_TWICE, false],
  ])('%s', async (_, db, moves) => {
    const s = await Scenario.boot({ clusters }, nodes, 'container');
    await applyShop(s, { api: WEB, db: { ...WEB, ...db }, web: WEB });
    await s.settled();
    const own = must(s.places('shop-web')[0], 'a node');
    const other = must(
      s.world.nodes.find(({ name }) => name !== own),
      'another node',
    ).name;
    const repair = breakEngine(s, own, { crashes: false });
    s.world.node(own).host.crash(must(s.ids('shop-web')[0], 'web'));
    await s.world.run(90 * SECOND);
    expect(imagesOn(s, other)).toHaveLength(moves ? 3 : 0);
    repair();
    await s.settled();
    expect(imagesOn(s, moves ? other : own)).toHaveLength(3);
    expect(imagesOn(s, moves ? own : other)).toEqual([]);
  });

  it.each([0, 1])('leaves no replica on broken node %i while a canary waits', async (at) => {
    const spec = { ...WEB, replicas: 2, update: { strategy: 'canary' } };
    const { s } = await start(spec);
    await s.apply('web', { ...spec, image: 'web:2' });
    await s.world.run(30 * SECOND);
    const names = s.world.nodes.map(({ name }) => name);
    const [broken = '', healthy = ''] = at === 0 ? names : names.toReversed();
    breakEngine(s, broken);
    await s.world.run(90 * SECOND);
    expect(imagesOn(s, healthy).filter((image) => image === 'web:2')).toHaveLength(1);
    expect(imagesOn(s, healthy)).toContain('web:1');
    const kept = s.views('web').filter(({ state }) => state !== 'STOPPING');
    expect(kept).toHaveLength(imagesOn(s, healthy).length);
  });

  it('preemption/same-constraints: evicts nothing where the engine is down', async () => {
    const large = { ...WEB, resources: { cpu: 2 } };
    const { other, own, s } = await start({ ...large, replicas: 2 });
    const repairs = [own, other].map((node) => breakEngine(s, node, { crashes: false }));
    await s.world.run(40 * SECOND);
    await allowPriorities(s);
    await s.apply('aid', { ...large, priority: 9 });
    await s.world.run(60 * SECOND);
    expect(s.places('web')).toHaveLength(2);
    for (const repair of repairs) repair();
    await s.world.run(60 * SECOND);
    expect(s.places('aid')).toHaveLength(1);
  });

  it('conditions/attempt-anyway: nothing moves or is written if all nodes are broken', async () => {
    const { other, own, s } = await start();
    const repairs = [own, other].map((node) => breakEngine(s, node));
    await s.world.run(40 * SECOND);
    await s.apply('api', WEB);
    await s.world.run(150 * SECOND);
    expect(s.views('api')[0]?.reason).toContain('the container engine is not responding');
    const before = logLengths(s);
    await s.world.run(60 * SECOND);
    expect(logLengths(s)).toEqual(before);
    for (const repair of repairs) repair();
    await s.settled();
    expect(s.places('web')).toEqual([own]);
  });
});

/** Each fault begins on a node, and returns a function that ends it. */
// test/long/fleet/sim-release-layouts.test.ts has more layouts.
describe.each([
  { what: 'a per-site application', replicas: 'per-site', members: [DATA, UNRESERVED] },
  { what: 'a per-node service', replicas: 'per-node', members: [{}] },
])('the release of $what', testReleaseToFaultyNodes);

describe.each([
  ['a database', DATA],
  [
    'an urgent database that reserves disk space',
    { ...DATA, priority: 1, resources: { disk: '1Gi' } },
  ],
  ['a stateless service', {}],
])('conditions/attempt-anyway: on the full disk of its only box, %s', (_, own) => {
  it('returns after a drain, a stop, a restart and a rollback', async () => {
    const s = await Scenario.boot({ clusters: 1 }, 1, 'container');
    await allowPriorities(s);
    const site = s.world.orchestrator('c1');
    const spec = { ...WEB, ...own, replicas: 'per-site', update: { provenAfter: '60s' } };
    const submit = async (at: typeof site, request: ClientRequest, images: string[]) => {
      expect(await s.world.submit(at, request)).toMatchObject({ ok: true });
      await s.world.run(20 * SECOND);
      expect(imagesOn(s, 'c1/n1'), request.type).toEqual(images);
    };
    const drain = async (image: string) => {
      await submit(site, { type: 'drainChild', child: 'n1', draining: true, isForced: true }, []);
      await s.world.submit(site, { type: 'drainChild', child: 'n1', draining: false });
      await submit(site, { type: 'cordonChild', child: 'n1', cordoned: false }, [image]);
    };
    for (const image of ['web:1', 'web:2']) {
      await s.apply('web', { ...spec, image });
      await s.world.run(150 * SECOND);
    }
    s.world.node('c1/n1').host.isDiskFull = true;
    await drain('web:2');
    await submit(s.root, { type: 'stopService', name: 'web' }, []);
    await submit(s.root, { type: 'startService', name: 'web' }, ['web:2']);
    const before = s.ids('web');
    await submit(s.root, { type: 'restartService', name: 'web' }, ['web:2']);
    expect(s.ids('web')).not.toEqual(before);
    await drain('web:2'); // the restart is still on trial
    await submit(s.root, { type: 'rollbackService', name: 'web', to: 1 }, ['web:1']);
    await drain('web:1');
  });
});

it('conditions/attempt-anyway: a preempted instance returns to a full disk', async () => {
  const s = await Scenario.boot({ clusters: 1 }, 1, 'container');
  const large = { ...WEB, resources: { cpu: 2 } };
  await s.apply('web', large);
  await s.settled();
  await allowPriorities(s);
  await s.apply('alarm', { ...large, priority: 1 });
  await s.world.run(30 * SECOND);
  s.world.node('c1/n1').host.isDiskFull = true;
  await s.world.run(20 * SECOND);
  expect(s.places('web')).toEqual([]);
  await s.world.submit(s.root, { type: 'deleteService', name: 'alarm' });
  await s.world.run(60 * SECOND);
  expect(s.places('web')).toEqual(['c1/n1']);
});

it('adds a member to an application although the disk of one site is full', async () => {
  const s = await Scenario.boot({ clusters: 2 }, 1, 'container');
  const spec = { ...WEB, ...UNRESERVED, replicas: 'per-site', update: { deadline: '30s' } };
  await applyShop(s, { web: spec });
  await s.world.run(30 * SECOND);
  const repair = FAULTS['a full disk'](s, 'c1/n1');
  await s.world.run(70 * SECOND);
  await applyShop(s, { api: spec, web: spec });
  await s.world.run(90 * SECOND);
  expect(s.places('shop-api')).toEqual(['c2/n1']);
  repair();
  await s.world.run(90 * SECOND);
  expect(s.places('shop-api')).toEqual(['c1/n1', 'c2/n1']);
});

it('skips a site whose orchestrator cannot store the release either', async () => {
  const s = await Scenario.boot({ clusters: 2 }, 1, 'container');
  const spec = { ...WEB, ...DATA, replicas: 'per-site', update: { deadline: '30s' } };
  await s.apply('web', spec);
  await s.world.run(30 * SECOND);
  const repair = FAULTS['a read-only disk'](s, 'c1/n1');
  const { disk } = s.world.orchestrator('c1');
  disk.failure = new CodedError('disk_full', 'simulated');
  await s.apply('web', { ...spec, image: 'web:2' });
  await s.world.run(120 * SECOND);
  expect([imagesOn(s, 'c1/n1'), imagesOn(s, 'c2/n1')]).toEqual([['web:1'], ['web:2']]);
  repair();
  disk.failure = null;
  s.world.orchestrator('c1').start();
  await s.world.run(90 * SECOND);
  expect(imagesOn(s, 'c1/n1')).toEqual(['web:2']);
});

it('an offline site moves a per-site service by itself, and the root learns why', async () => {
  const s = await Scenario.boot({ clusters: 1 }, 2, 'container');
  await s.apply('web', { ...WEB, replicas: 'per-site' });
  await s.settled();
  const own = must(s.places('web')[0], 'a node');
  s.cutOff('c1');
  breakEngine(s, own);
  await s.world.run(60 * SECOND);
  expect(s.places('web')).toHaveLength(1);
  s.reconnect('c1');
  await s.world.run(90 * SECOND);
  const context = must(s.root.driver, 'the root').core.viewContext(s.root.clock.nowMs());
  expect(siteKind.view('c1', context)).toMatchObject({
    health: 'degraded',
    reason: `node ${own.slice('c1/'.length)}: engine down`,
  });
});

it('conditions/warnings-linger: a flickering sensor gives one warning', async () => {
  const s = await Scenario.boot({ clusters: 1 }, 1);
  const { host } = s.world.node('c1/n1');
  const shown = () => s.root.driver?.core.viewContext(0).observations.children.get('c1')?.summary;
  for (const findings of [{ Overheated: 'at 81 °C' }, {}, { Overheated: 'at 82 °C' }, {}]) {
    host.findings = findings;
    await s.world.run(20 * SECOND);
    expect(shown()?.conditions).toEqual([{ type: 'Overheated', node: 'n1', detail: 'at 81 °C' }]);
  }
  await s.world.run(300 * SECOND);
  expect(shown()).not.toHaveProperty('conditions');
});
