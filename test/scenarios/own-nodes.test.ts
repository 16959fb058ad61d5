/** The root's own nodes are a site like any other: waves/own-nodes-return, pins and windows. */
import { describe, expect, test } from 'vitest';
import { DEADLINE_SECONDS, openShop } from '../sim/migrating-shop.ts';
import { SHOP, WaveFleet } from '../sim/wave-fleet.ts';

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
