/** Nodes that stay connected but cannot run their instances (ADR 0082), in virtual time. */
import { describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { siteKind } from '../../src/services/sites/core/kind.ts';
import { Scenario } from './scenario.ts';

const SECOND = 1_000;
const WEB = { runtime: 'container', image: 'web:1' };

/** Hangs the node's engine and crashes its containers. Returns a function that repairs it. */
function breakEngine({ world }: Scenario, node: string, { crashes = true } = {}): () => void {
  const { host } = world.node(node);
  let resume = () => {};
  host.engineHang = new Promise((resolve) => {
    resume = resolve;
  });
  if (crashes) for (const id of host.running()) host.crash(id);
  return () => {
    host.engineHang = null;
    resume();
  };
}

function imagesOn({ world }: Scenario, node: string) {
  const { host } = world.node(node);
  const specs = host.running().map((id) => must(host.instances.get(id), id).assignment.spec);
  return specs.map((spec) => 'image' in spec && spec.image);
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
    const namespace = { name: 'default', labels: {}, spec: { maxPriority: 9 } };
    await s.world.submit(s.root, { type: 'applyResource', kind: 'Namespace', ...namespace });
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
    reason: `node ${own.slice('c1/'.length)} is faulty`,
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
