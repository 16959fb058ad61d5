/** The root's own nodes are a site like any other: waves/own-nodes-return, pins and windows. */

import { describe, expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { siteView } from '../../src/services/sites/core/site-views.ts';
import { CHECKED, DEADLINE_SECONDS, openShop } from '../sim/migrating-shop.ts';
import { closeWindows, SHOP, WaveFleet } from '../sim/wave-fleet.ts';

const BOTH_AT_ONCE = {
  update: { maxParallel: 2, provenAfter: '2s', deadline: '20s', maxFailures: 2 },
};
const ROOT_FIRST = { rollout: { waves: [{ name: 'first', sites: 'name=root' }] } };
const ROOT_LAST = { rollout: { waves: [{ name: 'first', sites: 'name=b' }] } };

function restartRoot({ root }: WaveFleet): void {
  root.cutPower();
  root.start();
}

describe.each([
  ['no waves', BOTH_AT_ONCE],
  ['waves', ROOT_LAST],
])('a migration that fails on the own nodes, with %s', (_, common) => {
  async function failAtRoot() {
    const shop = await openShop('root b', common);
    shop.fleet.crashing.add('root 2 shop-till');
    await shop.release('2', '2', 2 * DEADLINE_SECONDS);
    return shop;
  }

  test('returns them alone, halts, and gives way to a fix', async () => {
    const shop = await failAtRoot();
    const { fleet } = shop;
    expect([shop.tills(), shop.migrated.slice(2)]).toEqual([
      ['1', '2'],
      ['2', '2'],
    ]);
    expect(fleet.view).toMatchObject({
      state: 'halted',
      reason: expect.stringMatching(/^root.* rolled back: shop-till/),
    });
    expect(fleet.site('root')).toMatchObject({ state: 'failed', version: 2 });
    expect(siteView('root', fleet.context)).toMatchObject({ state: 'online', health: 'degraded' });
    restartRoot(fleet);
    await shop.run();
    expect([shop.tills(), fleet.view.state]).toEqual([['1', '2'], 'halted']);
    await shop.release('2', '3', 2 * DEADLINE_SECONDS);
    expect([shop.tills(), fleet.view.state, fleet.application.phase]).toEqual([
      ['3', '3'],
      'complete',
      'RUNNING',
    ]);
  });

  test('is tried again by a rollback to that release', async () => {
    const shop = await failAtRoot();
    shop.fleet.crashing.clear();
    await shop.send({ type: 'rollbackApplication', name: 'shop', to: 3 });
    if (common === ROOT_LAST) await shop.fleet.steer('resume');
    await shop.run(DEADLINE_SECONDS);
    expect([shop.tills(), shop.fleet.view.state]).toEqual([['2', '2'], 'complete']);
  });

  test('stays rolled back there if the rollout is resumed', async () => {
    const shop = await failAtRoot();
    await shop.fleet.steer('resume');
    // The last wave has no other site, so it waits for an operator.
    if (common === ROOT_LAST) await shop.fleet.steer('promote');
    expect([shop.tills(), shop.fleet.view.state]).toEqual([['1', '2'], 'complete']);
    expect(shop.fleet.application.reason).toContain('root rolled back');
    shop.fleet.crashing.clear();
    await shop.fleet.declare('b', { values: { KEY: 'new' } });
    await shop.run();
    expect([shop.tills(), shop.fleet.view.state]).toEqual([['1', '2'], 'complete']);
    expect(shop.fleet.running('KEY')).toBe('b:newnew root:oldold');
    // The release that has worked for the fleet is not the last good one of the own nodes.
    shop.fleet.crashing.add('root 3 shop-till');
    await shop.release('3', '3', 2 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['1', '3']);
  });

  test('is tried again with a corrected value', async () => {
    const shop = await failAtRoot();
    shop.fleet.crashing.clear();
    const defaults = { name: 'defaults', labels: {}, spec: { values: { KEY: 'new' } } };
    await shop.send({ type: 'applyResource', kind: 'ValueSet', ...defaults });
    if (common === ROOT_LAST) await shop.fleet.steer('resume', 0);
    await shop.run(DEADLINE_SECONDS);
    expect([shop.tills(), shop.fleet.view.state]).toEqual([['2', '2'], 'complete']);
  });

  test('is tried again after a pin', async () => {
    const shop = await failAtRoot();
    shop.fleet.crashing.clear();
    await shop.send({ type: 'pinSite', ...SHOP, site: 'root', version: 3 });
    expect(shop.tills()).toEqual(['2', '2']);
    await shop.send({ type: 'unpinSite', ...SHOP, site: 'root' });
    expect(shop.tills()).toEqual(['2', '2']);
  });

  test('can be aborted', async () => {
    const shop = await failAtRoot();
    await shop.fleet.steer('abort', 0);
    await shop.run(DEADLINE_SECONDS);
    expect([shop.tills(), shop.fleet.application.phase]).toEqual([['1', '1'], 'RUNNING']);
  });
});

test('a failed fix returns them to the release that has worked only there', async () => {
  const shop = await openShop('root b', BOTH_AT_ONCE);
  shop.fleet.crashing.add('b 2 shop-till').add('root 3 shop-till');
  await shop.release('2', '2', DEADLINE_SECONDS);
  expect(shop.tills()).toEqual(['2', '1']);
  await shop.release('2', '3', 2 * DEADLINE_SECONDS);
  expect([shop.tills(), shop.fleet.view.state]).toEqual([['2', '3'], 'halted']);
});

test('a failed migration on the own nodes spares the sites that have yet to get it', async () => {
  const shop = await openShop('root b c d', BOTH_AT_ONCE);
  for (const site of ['c', 'd']) shop.fleet.cutOff(site);
  await shop.run(60);
  shop.fleet.crashing.add('root 2 shop-till');
  await shop.release('2', '2', DEADLINE_SECONDS);
  for (const site of ['c', 'd']) shop.fleet.reconnect(site);
  await shop.run(DEADLINE_SECONDS);
  expect([shop.tills(), shop.fleet.view.state]).toEqual([['1', '2', '1', '1'], 'halted']);
});

test.each(['root', 'a'])(
  'a migration is not passed on while %s has yet to prove it',
  async (site) => {
    const shop = await openShop(`${site} b`, CHECKED);
    shop.fleet.cutOff('b');
    await shop.run(60);
    await shop.release('2', 'hangs', 1);
    shop.fleet.reconnect('b');
    await shop.run(2 * DEADLINE_SECONDS);
    expect([shop.tills(), ...shop.schemas.values()]).toEqual([['1', '1'], 2, 1]);
  },
);

test('a pin to an earlier release does not repeat its migration', async () => {
  const shop = await openShop('root', {});
  await shop.release('2', '2');
  await shop.send({ type: 'pinSite', ...SHOP, site: 'root', version: 2 });
  expect([shop.tills(), shop.migrated]).toEqual([['1'], ['1', '2']]);
  expect(shop.fleet.application).toMatchObject({
    phase: 'RUNNING',
    reason: expect.stringContaining('pinned'),
  });
});

/** `web` replaces `till` on the same port, and `db` has a volume. */
async function startWithPort(common: object) {
  const fleet = await WaveFleet.start(['root', 'b'], common, true);
  const ports = [{ name: 'http', hostPort: 8080 }];
  fleet.own = { till: { ports }, web: { ports } };
  await fleet.release('1', 20);
  return fleet;
}

function volumesOf({ context }: WaveFleet) {
  return context.state
    .instancesOf('shop-db')
    .map(({ child }) => child)
    .sort();
}

test.each([0, 2, 3, 4, 5])(
  'added and removed members return, with a restart after %i s',
  async (seconds) => {
    const fleet = await startWithPort(ROOT_FIRST);
    const volumes = volumesOf(fleet);
    fleet.crashing.add('root 2 shop-web');
    await fleet.release('2', seconds, ['db', 'web']);
    restartRoot(fleet);
    await fleet.run(40);
    expect([fleet.running(), fleet.membersAt('root')]).toEqual([
      'b:11 root:11',
      ['shop-db', 'shop-till'],
    ]);
    expect([fleet.view.state, fleet.sitesThatRan('2')]).toEqual(['halted', ['root']]);
    await fleet.release('3', 30, ['db', 'web']);
    expect([fleet.running(), fleet.membersAt('root')]).toEqual([
      'b:33 root:33',
      ['shop-db', 'shop-web'],
    ]);
    expect([fleet.view.state, volumesOf(fleet)]).toEqual(['complete', volumes]);
  },
);

test('a pin moves them between releases with other members', async () => {
  const fleet = await startWithPort({});
  await fleet.send({ type: 'pinSite', ...SHOP, site: 'b', version: 2 }, 0);
  await fleet.release('3', 20, ['db', 'web']);
  const defaults = { name: 'defaults', labels: {}, spec: { values: { KEY: 'new' } } };
  await fleet.send({ type: 'applyResource', kind: 'ValueSet', ...defaults });
  await fleet.send({ type: 'pinSite', ...SHOP, site: 'root', version: 2 }, 0.5);
  restartRoot(fleet);
  await fleet.run(20);
  expect([fleet.versionsAt('root'), fleet.membersAt('root')]).toEqual([
    '1 1',
    ['shop-db', 'shop-till'],
  ]);
  expect(fleet.running('KEY')).toContain('root:newnew');
  expect(fleet.site('root')).toMatchObject({ state: 'pinned', version: 2 });
  await fleet.send({ type: 'unpinSite', ...SHOP, site: 'root' });
  expect([fleet.versionsAt('root'), fleet.membersAt('root')]).toEqual([
    '3 3',
    ['shop-db', 'shop-web'],
  ]);
});

test('all own nodes of a per-node application return, and leave the site alone', async () => {
  const fleet = await WaveFleet.start(['root', 'b'], { ...ROOT_FIRST, replicas: 'per-node' });
  const second = fleet.world.addNode(fleet.root, 'second', {
    total: { cpuMilli: 2_000, memoryBytes: 2 ** 31, diskBytes: 2 ** 33 },
  });
  await fleet.world.join(second);
  second.start();
  await fleet.run(15);
  await fleet.release('2', 40);
  expect(fleet.running()).toBe('b:22 root:2222');
  await fleet.send({ type: 'pinSite', ...SHOP, site: 'root', version: 1 }, 25);
  expect(fleet.running()).toBe('b:22 root:1111');
  await fleet.send({ type: 'unpinSite', ...SHOP, site: 'root' }, 25);
  await fleet.release({ db: '3', till: 'bad' }, 40);
  expect([fleet.running(), fleet.view.state]).toEqual(['b:22 root:2222', 'halted']);
});

describe.each(['wave', 'window'])('a release that waits for its %s', (gate) => {
  test.each(['update', 'rollback'])('lets the own nodes finish their %s', async (change) => {
    const fleet = await WaveFleet.start(['root', 'b'], {});
    await fleet.release('2', change === 'update' ? 0 : 25, ['db', 'till', 'web']);
    if (change === 'rollback') await fleet.send({ type: 'rollbackApplication', name: 'shop' }, 0);
    const isStopping = () =>
      fleet.context.state.instancesOf('shop-db').some(({ leaving }) => leaving === 'updating');
    await fleet.world.until(isStopping, 30_000, 'the switch begins');
    fleet.common =
      gate === 'wave'
        ? { rollout: { waves: [{ name: 'first', sites: 'name=b', soak: '1h' }] } }
        : {};
    const maintenanceWindows = [
      {
        from: new Date(fleet.root.clock.nowMs() + 36e6).toISOString().slice(11, 16),
        to: new Date(fleet.root.clock.nowMs() + 38e6).toISOString().slice(11, 16),
      },
    ];
    if (gate === 'window') await fleet.declare('root', { timeZone: 'UTC', maintenanceWindows });
    await fleet.release('3', 30, ['db', 'other']);
    expect([fleet.versionsAt('root'), fleet.versionsAt('b')]).toEqual([
      change === 'update' ? '2 2 2' : '1 1',
      '3 3',
    ]);
  });
});

// The same tests run for a site, so that the two cannot differ.
describe.each(['root', 'a'])('the maintenance window of %s', (site) => {
  const ports = [{ name: 'http', hostPort: 8080 }];
  const SECOND = {
    rollout: {
      waves: [
        { name: 'first', sites: 'name=b' },
        { name: 'second', sites: `name=${site}`, approval: 'manual' },
      ],
    },
  };

  async function start(common: object, inMinutes: number) {
    const fleet = await WaveFleet.start(
      [site, 'b'],
      { update: { ...BOTH_AT_ONCE.update, maxParallel: site === 'root' ? 1 : 2 }, ...common },
      true,
    );
    fleet.own = { till: { ports }, web: { ports } };
    await closeWindows(fleet, [site], inMinutes);
    return fleet;
  }

  test('holds a staged release with other members, also through a restart', async () => {
    const fleet = await start({}, 3);
    await fleet.release('2', 30, ['db', 'web']);
    restartRoot(fleet);
    await fleet.run(30);
    expect([fleet.versionsAt(site), fleet.versionsAt('b')]).toEqual(['1 1', '2 2']);
    expect(fleet.membersAt(site)).toEqual(['shop-db', 'shop-till']);
    expect(fleet.site(site)).toMatchObject({ state: 'staged', hold: 'window', version: 1 });
    expect(fleet.application.reason).toContain('waiting for the maintenance window');
    expect(siteView(site, fleet.context)?.health).toBe('healthy');
    await fleet.run(140);
    expect([fleet.versionsAt(site), fleet.view.state]).toEqual(['2 2', 'complete']);
    expect([fleet.membersAt(site), fleet.application.phase]).toEqual([
      ['shop-db', 'shop-web'],
      'RUNNING',
    ]);
  });

  test('lets --now and a rollback pass, and holds the next release again', async () => {
    const fleet = await start({}, 600);
    await fleet.release('2');
    await fleet.steer('expedite');
    expect([fleet.versionsAt(site), fleet.view.state]).toEqual(['2 2', 'complete']);
    await fleet.send({ type: 'rollbackApplication', name: 'shop' }, 25);
    expect(fleet.versionsAt(site)).toBe('1 1');
    await fleet.release('3');
    expect([fleet.versionsAt(site), fleet.versionsAt('b')]).toEqual(['1 1', '3 3']);
  });

  test('keeps its programs running through an abort', async () => {
    const fleet = await start({}, 600);
    const { host } = must(fleet.world.nodes[0], site);
    const before = host.running();
    await fleet.release('2', 15, ['db', 'web']);
    await fleet.steer('abort', 25);
    expect([host.running(), fleet.view.state, fleet.application.phase]).toEqual([
      before,
      'complete',
      'RUNNING',
    ]);
  });

  test('lets the fix of a broken release pass', async () => {
    const fleet = await start({}, 600);
    fleet.crashing.add(`${site} 1 shop-till`);
    await fleet.release('2', 60);
    expect(fleet.versionsAt(site)).toBe('2 2');
  });

  test('does not hold a change that concerns only another site', async () => {
    const fleet = await start({}, 600);
    await fleet.declare('b', { values: { KEY: 'new' } });
    await fleet.run(20);
    expect([fleet.running('KEY'), fleet.view.state, fleet.application.phase]).toEqual([
      expect.stringContaining('b:newnew'),
      'complete',
      'RUNNING',
    ]);
  });

  test('does not open for a wave that has not been released', async () => {
    const fleet = await start(SECOND, 2);
    await fleet.release('2', 150);
    expect(fleet.site(site)).toMatchObject({ state: 'staged', hold: 'release' });
    expect(fleet.application.reason).toContain('needs approval');
    await fleet.declare(site);
    await fleet.run(15);
    expect([fleet.versionsAt(site), fleet.versionsAt('b')]).toEqual(['1 1', '2 2']);
    await fleet.steer('promote');
    expect([fleet.versionsAt(site), fleet.view.state]).toEqual(['2 2', 'complete']);
  });

  test('holds up its wave, and still applies after the wave is skipped', async () => {
    const fleet = await start(
      { rollout: { waves: [{ name: 'first', sites: `name=${site}` }] } },
      3,
    );
    await fleet.release('2', 30);
    expect([fleet.versionsAt(site), fleet.versionsAt('b')]).toEqual(['1 1', '1 1']);
    await fleet.steer('skip', 30);
    expect([fleet.versionsAt(site), fleet.versionsAt('b')]).toEqual(['1 1', '2 2']);
    await fleet.run(140);
    expect(fleet.versionsAt(site)).toBe('2 2');
  });

  test('holds a pin to a later release', async () => {
    const fleet = await start({}, 3);
    await fleet.send({ type: 'pinSite', ...SHOP, site, version: 1 }, 0);
    await fleet.release('2');
    await fleet.release('3');
    await fleet.send({ type: 'pinSite', ...SHOP, site, version: 2 });
    expect(fleet.versionsAt(site)).toBe('1 1');
    await fleet.run(150);
    expect(fleet.versionsAt(site)).toBe('2 2');
  });

  test('does not delay the return from a release that fails in it', async () => {
    const fleet = await start(ROOT_LAST, 2);
    fleet.crashing.add(`${site} 2 shop-web`);
    await fleet.release('2', 160, ['db', 'web']);
    expect([fleet.versionsAt(site), fleet.site(site)?.state]).toEqual(['1 1', 'failed']);
    expect(fleet.sitesThatRan('2')).toContain(site);
  });

  test('holds a service with a fixed number of replicas', async () => {
    const fleet = await WaveFleet.start([site], { replicas: 1 });
    await closeWindows(fleet, [site], 2);
    await fleet.release('2', 45, ['db', 'web']);
    expect([fleet.running(), fleet.membersAt(site)]).toEqual([
      `${site}:11`,
      ['shop-db', 'shop-till'],
    ]);
    await fleet.run(100);
    expect([fleet.running(), fleet.view.state]).toEqual([`${site}:22`, 'complete']);
  });
});
