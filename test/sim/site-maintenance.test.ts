/**
 * Maintenance at a site never takes a service away from the site (places/otherwise-keep,
 * summary/cover-every-child), in virtual time.
 */
import { describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { serviceView } from '../../src/services/reconcile/core/service-views.ts';
import { Scenario } from './scenario.ts';

const SECOND = 1_000;

/** Two sites with one node each, which run the service `till`. */
async function twoShops(spec: object) {
  const s = await Scenario.boot({}, 1);
  await s.apply('till', spec);
  await s.settled();
  const site = must(s.world.clusters[0], 'a site');
  const node = must(s.world.nodes[0], 'a node');
  const view = () => {
    const { core } = must(s.root.driver, 'the root runs');
    const service = must(core.state.services.get('till'), 'the service');
    return serviceView(service, core.viewContext(s.root.clock.nowMs()));
  };
  const cordon = (cordoned: boolean) =>
    s.world.submit(site, { type: 'cordonChild', child: 'n1', cordoned });
  const commands = () =>
    s.world.nodes.flatMap(({ host }) =>
      host.running().map((id) => host.instances.get(id)?.assignment.spec.env.VERSION),
    );
  return { s, site, node, view, cordon, commands, ids: s.ids('till') };
}

describe.each([
  { replicas: 'per-site' },
  { replicas: 'per-node' },
  { replicas: 'per-site', volumes: [{ name: 'data', path: 'data' }] },
])('a service with %j', (base) => {
  const version = (VERSION: string, more = {}) => ({ ...base, env: { VERSION }, ...more });

  it('keeps running, and in the count, while the only node of a site is cordoned', async () => {
    const { s, cordon, ids, view } = await twoShops(version('1'));
    await cordon(true);
    await s.world.run(120 * SECOND);
    expect(s.ids('till')).toEqual(ids);
    expect(view()).toMatchObject({ phase: 'RUNNING', running: 2, wanted: 2 });
  });

  it('keeps running while the node is offline, and the root shows that', async () => {
    const { s, ids, view } = await twoShops(version('1'));
    s.cutOff('c1/n1');
    await s.world.run(30 * SECOND);
    expect(view()).toMatchObject({ running: 1, wanted: 2 });
    expect(view().reason).toMatch(/^c1: (waiting for )?n1.* is offline/);
    s.cutOff('c1');
    s.reconnect('c1/n1');
    await s.world.run(120 * SECOND);
    expect(s.ids('till')).toEqual(ids);
    expect(s.starts()).toBe(2);
  });

  it('keeps running if the site restarts while its node is offline', async () => {
    const { s, ids, site } = await twoShops(version('1'));
    s.cutOff('c1/n1');
    site.cutPower();
    site.start();
    await s.world.run(300 * SECOND);
    s.cutOff('c1');
    s.reconnect('c1/n1');
    await s.world.run(60 * SECOND);
    expect(s.ids('till')).toEqual(ids);
  });

  it('rolls out past a cordoned site, which catches up without its uplink', async () => {
    const { s, commands, cordon, view } = await twoShops(version('1'));
    await cordon(true);
    await s.apply('till', version('2'));
    await s.world.run(400 * SECOND);
    expect(commands()).toEqual(['1', '2']);
    expect(view()).toMatchObject({ phase: 'UPDATING', running: 2, failedUpdate: null });
    expect(view().reason).toBe('c1: n1 is cordoned; 1 of 2 have the new version; not yet: c1');
    s.cutOff('c1');
    await cordon(false);
    await s.world.run(60 * SECOND);
    expect(commands()).toEqual(['2', '2']);
  });

  it('is updating until the last site has stayed ready with the new version', async () => {
    const { s, commands, view } = await twoShops(version('1'));
    await s.apply('till', version('2'));
    await s.world.until(() => commands().join() === '2,2', 120 * SECOND, 'both run version 2');
    await s.world.until(() => view().phase === 'RUNNING', 60 * SECOND, 'the update is over');
    const { versions } = must(s.root.driver?.core.state.services.get('till'), 'the service');
    expect(versions?.map(({ outcome }) => outcome)).toEqual(['worked', 'worked']);
  });

  it('returns to a drained site without the uplink', async () => {
    const { s, commands, cordon, site } = await twoShops(version('1'));
    await s.world.submit(site, { type: 'drainChild', child: 'n1', draining: true });
    await s.world.run(60 * SECOND);
    expect(commands()).toEqual(['1']);
    s.cutOff('c1');
    await s.world.submit(site, { type: 'drainChild', child: 'n1', draining: false });
    await cordon(false);
    await s.world.run(30 * SECOND);
    expect(commands()).toEqual(['1', '1']);
  });

  it.each([
    { placement: { labels: { disk: 'sdd' } } },
    { resources: { memory: '64Gi' } },
    { resources: { devices: { gpu: 1 } } },
  ])('keeps running, and rolls back, if no node can run an update: %j', async (change) => {
    const { s, ids, view } = await twoShops(version('1'));
    await s.apply('till', version('2', change));
    await s.world.run(400 * SECOND);
    expect(view().failedUpdate).toMatchObject({ generation: 2 });
    expect(s.ids('till')).toEqual(ids);
    expect(s.starts()).toBe(2);
  });

  it('leaves a site that its placement no longer selects, even with a cordoned node', async () => {
    const { s, cordon } = await twoShops(version('1'));
    await cordon(true);
    await s.apply('till', version('1', { placement: { cluster: 'c2' } }));
    await s.world.run(60 * SECOND);
    expect(s.places('till')).toEqual(['c2/n1']);
  });
});
