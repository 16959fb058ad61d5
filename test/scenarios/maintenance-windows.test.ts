/** A site stages a version at once, and activates it in its window (ADR 0026), in virtual time. */
import { describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { findHold } from '../../src/services/maintenance/core/holds.ts';
import { serviceView } from '../../src/services/reconcile/core/service-views.ts';
import { siteView } from '../../src/services/sites/core/site-views.ts';
import type { OrchestratorMachine } from '../../src/sim/node-machine.ts';
import { ApplicationFleet, FIRST, SECOND, type Versions } from '../sim/application-fleet.ts';

const MINUTE = 60 * SECOND;
const NEXT = { db: '2', front: '2', till: '2' };
const QUICK = { update: { deadline: '20s' } };

function viewsOf({ clock, driver }: OrchestratorMachine) {
  return must(driver, 'a driver').core.viewContext(clock.nowMs());
}

/** One shop that runs `versions`, shortly after midnight. Its window is from 02:00 to 03:00. */
async function openShop(
  layout: {
    nodes?: number;
    replicas?: number | string;
    lacksHardwareClock?: true;
    namespace?: string;
  } = {},
  versions: Versions = FIRST,
  more: Record<string, object> = {},
) {
  const all = { clusters: 1, nodes: 1, replicas: 'per-site', ...layout };
  const fleet = await ApplicationFleet.start(all, versions, more);
  const { root, world } = fleet.scenario;
  const site = world.orchestrator('c1');
  const spec = { timeZone: 'UTC', maintenanceWindows: [{ from: '02:00', to: '03:00' }] };
  await world.submit(root, { type: 'applyResource', kind: 'Site', name: 'c1', labels: {}, spec });
  const till = () => must(viewsOf(site).state.servicesOfParent('shop-till')[0], 'the till');
  return {
    fleet,
    world,
    site,
    till,
    hold: () => findHold(viewsOf(site), till()),
    stays: (expected: Versions, ms = 15 * SECOND) =>
      fleet.run(ms, () => expect(fleet.versions()).toEqual(expected)),
    async becomes(expected: Versions, ms = 40 * SECOND) {
      await fleet.run(ms);
      expect(fleet.versions()).toEqual(expected);
    },
    skipHours(hours: number) {
      for (const { clock } of world.machines()) clock.jump(hours * 60 * MINUTE);
    },
  };
}

describe('outside its window', () => {
  it.each([1, 'per-site'])('a site with replicas: %s serves, and is idle', async (replicas) => {
    const { becomes, fleet, site, skipHours, stays, world } = await openShop({ replicas });
    await fleet.apply(NEXT, { till: QUICK });
    await stays(FIRST, 30 * SECOND);
    const positions = () => world.orchestrators.map(({ driver }) => driver?.core.logPosition.index);
    const before = positions();
    skipHours(1);
    await stays(FIRST, MINUTE);
    expect(positions()).toEqual(before);
    const root = viewsOf(world.root);
    expect(serviceView(must(root.state.services.get('shop-till'), 'till'), root)).toMatchObject({
      phase: 'UPDATING',
      running: 1,
      reason: expect.stringContaining('c1: waiting for the maintenance window on Thu 02:00'),
    });
    expect(siteView('c1', root)).toMatchObject({ health: 'healthy' });
    skipHours(1);
    await becomes(NEXT);
    expect(fleet.view.phase).toBe('RUNNING');
    world.checkers.checkReplay(site);
  });

  it('a download that has outlasted the window waits for the next one', async () => {
    const { fleet, hold, skipHours, stays } = await openShop();
    skipHours(2);
    await fleet.apply({ ...FIRST, till: 'slow' });
    await stays(FIRST);
    skipHours(1);
    fleet.isLinkSlow = false;
    await stays(FIRST);
    expect(hold()).toMatchObject({ cause: 'window', untilMs: Date.UTC(2026, 0, 2, 2) });
  });

  it('a version that does not fit says so, and fails only in the window', async () => {
    const { fleet, skipHours, stays, world } = await openShop();
    await fleet.apply(NEXT, { till: { ...QUICK, resources: { cpu: 3 } } });
    await stays(FIRST, MINUTE);
    expect(siteView('c1', viewsOf(world.root))?.reason).toContain('shop-till does not fit');
    skipHours(2);
    await stays(FIRST, MINUTE);
    expect(fleet.view.versions[1]?.outcome).toBe('failed');
  });

  it.each([
    ['1', [], {}],
    ['2', [{ service: 'db' }], {}],
    ['2', [{ service: 'db' }], { namespace: 'team' }],
  ])('a broken till leads to db %s if it depends on %j, with %j', async (db, dependsOn, layout) => {
    const more = { till: { ...QUICK, dependsOn } };
    const { fleet } = await openShop(layout, { db: '1', till: '1' }, more);
    await fleet.apply({ db: '2', till: '1' }, more);
    await fleet.run(MINUTE, () => fleet.versions().till === '1' && fleet.exit('till', 1));
    expect(fleet.versions().db).toBe(db);
  });

  it('a broken application takes the fix, but a crash is only repaired', async () => {
    const { becomes, fleet } = await openShop({}, FIRST, { till: QUICK });
    await fleet.apply(NEXT);
    fleet.exit('till', 1);
    await becomes(FIRST);
    await fleet.run(MINUTE, () => fleet.versions().till === '1' && fleet.exit('till', 1));
    expect(fleet.versions()).toEqual(NEXT);
  });
});

describe('maintenance/repair-with-serving', () => {
  const [old, next] = [
    { till: '1', web: '1' },
    { till: '2', front: '2' },
  ];

  it.each(['lost', 'drained'])('replaces all members of a %s node', async (fault) => {
    const { becomes, fleet, hold, site, skipHours, stays, world } = await openShop(
      { nodes: 2 },
      old,
    );
    await fleet.apply(next);
    await stays(old);
    const home = world.node(fleet.scenario.places('shop-till')[0] ?? '');
    if (fault === 'lost') home.cutPower();
    else await world.submit(site, { type: 'drainChild', child: home.init.name, draining: true });
    await becomes(old, MINUTE);
    expect([home.host.running(), hold()?.isStaged]).toEqual([[], true]);
    skipHours(2);
    await becomes(next);
  });

  it('restarts, stops and starts the old version, which ignores a staged migration', async () => {
    const more = {
      job: { restart: { policy: 'never' } },
      till: { dependsOn: [{ service: 'job', condition: 'completed' }] },
    };
    const shop = await openShop({}, { job: '1', till: '1' }, more);
    const { becomes, fleet, hold, site, till, world } = shop;
    fleet.exit('job', 0);
    await becomes({ till: '1' }, 20 * SECOND);
    await fleet.apply({ job: '2', till: '2' }, more);
    await shop.stays({ till: '1' });
    await world.submit(site, { type: 'stopService', name: till().key });
    await becomes({}, 10 * SECOND);
    await world.submit(site, { type: 'startService', name: till().key });
    await becomes({ till: '1' }, 10 * SECOND);
    const ids = fleet.scenario.ids('shop-till');
    await world.submit(site, { type: 'restartService', name: till().key });
    await becomes({ till: '1' });
    expect(fleet.scenario.ids('shop-till')).not.toEqual(ids);
    expect(hold()).toMatchObject({ cause: 'window', isStaged: true });
  });

  it('scales the old version with its load', async () => {
    const autoscale = { max: 2, cpu: '50%', upAfter: '6s' };
    const more = { till: { autoscale, resources: { cpu: 0.25 } } };
    const { becomes, fleet, stays, world } = await openShop({}, { till: '1' }, more);
    await fleet.apply({ till: '2' }, more);
    await stays({ till: '1' });
    for (const { clock, host } of world.nodes) host.cpuMsOf = () => clock.elapsedMs();
    await becomes({ till: '1 1' });
  });
});

describe('a switch that has begun', () => {
  async function beginSwitch(versions: Versions) {
    const shop = await openShop();
    await shop.fleet.apply(versions);
    await shop.stays(FIRST);
    shop.skipHours(2);
    await shop.world.until(() => !shop.till().pendingSwitch, MINUTE, 'the switch begins');
    shop.skipHours(1);
    return shop;
  }

  it('maintenance/switch-together: finishes after a power cut, offline and late', async () => {
    const { becomes, fleet } = await beginSwitch(NEXT);
    fleet.scenario.cutOff('c1');
    await fleet.cutPower();
    await becomes(NEXT);
  });

  it.each([
    [NEXT, NEXT],
    [{ ...NEXT, till: 'bad' }, FIRST],
  ])('site/finish-first: %j ends before the next one', async (tried, result) => {
    const { becomes, fleet, skipHours } = await beginSwitch(tried);
    await fleet.apply({ ...NEXT, till: '3' });
    await becomes(result, MINUTE);
    skipHours(23);
    await becomes({ ...NEXT, till: '3' });
  });
});

describe('maintenance/trusted-clock-only', () => {
  async function bootOfflineAtNight(shop: Awaited<ReturnType<typeof openShop>>) {
    await shop.fleet.apply(NEXT);
    await shop.stays(FIRST);
    shop.fleet.scenario.cutOff('c1');
    await shop.fleet.cutPower();
    shop.skipHours(2);
    await shop.fleet.cutPower();
    await shop.becomes(FIRST);
  }

  it('a box with a hardware clock activates once it has given up on its parent', async () => {
    const shop = await openShop();
    await bootOfflineAtNight(shop);
    expect(shop.hold()?.cause).toBe('parent');
    await shop.becomes(NEXT, 3 * MINUTE);
  });

  it('a box without one waits for the time of its parent', async () => {
    const shop = await openShop({ lacksHardwareClock: true });
    await bootOfflineAtNight(shop);
    await shop.stays(FIRST, 3 * MINUTE);
    await shop.fleet.reconnect();
    await shop.becomes(NEXT);
  });

  it('a clock that was wrong stays in doubt after a power cut', async () => {
    const shop = await openShop();
    shop.site.clock.skewMs = 20 * MINUTE;
    await bootOfflineAtNight(shop);
    expect(shop.hold()?.reason).toContain("the clock differs from the root's");
  });
});
