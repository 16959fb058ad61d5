/** What a fleet does when a release that runs a migration fails, and when its fix arrives. */
import { describe, expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { explainHalt } from '../../src/services/rollouts/core/halts.ts';
import { CHECKED, DEADLINE_SECONDS, openShop, WAVES } from '../sim/migrating-shop.ts';
import type { WaveFleet } from '../sim/wave-fleet.ts';

const ROLLING_BACK = {
  rollout: { waves: [{ name: 'first', sites: 'name=a' }], onFailure: 'rollback' },
};

function haltOf({ context }: WaveFleet): string {
  const till = must(context.state.services.get('shop-till'), 'the till');
  return explainHalt(till, context.state.instancesOf(till.key), context);
}

/** The release 2 works at the first site, and its till crashes at the second. */
async function failAtSecondSite(sites: string, common: object, migrate = '2') {
  const shop = await openShop(sites, common);
  await shop.run(30);
  const [, second = ''] = sites.split(' ');
  for (const till of ['2', '3']) shop.fleet.crashing.add(`${second} ${till} shop-till`);
  await shop.release(migrate, '2', 3 * DEADLINE_SECONDS);
  return { second, shop };
}

describe.each([
  ['a b', {}],
  ['a b', ROLLING_BACK],
  ['north/a north/b', {}],
  ['north/a north/b', ROLLING_BACK],
  ['north/a south/b', {}],
  ['root b', { update: { maxParallel: 2, provenAfter: '2s', deadline: '20s', maxFailures: 2 } }],
])('at %s with %j', (sites, common) => {
  test('a migration stays where it works, through a failed fix and until a good one', async () => {
    const { shop } = await failAtSecondSite(sites, common);
    expect([shop.tills(), ...shop.schemas.values()]).toEqual([['2', '1'], 2, 2]);
    expect(haltOf(shop.fleet)).toMatch(/\bb\b/);
    await shop.release('2', '3', 3 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual([expect.stringMatching(/2|3/), '1']);
    expect(haltOf(shop.fleet)).toMatch(/\bb\b/);
    await shop.release('2', '4', 3 * DEADLINE_SECONDS);
    expect([shop.tills(), haltOf(shop.fleet)]).toEqual([['4', '4'], '']);
    expect(shop.fleet.application.versions.at(-1)?.outcome).toBe('worked');
  });

  test('a release without a migration is rolled back everywhere', async () => {
    const { shop } = await failAtSecondSite(sites, common, '1');
    expect(shop.tills()).toEqual(['1', '1']);
  });
});

describe.each(['a b', 'north/a north/b'])('after a halt at %s', (sites) => {
  test('a failed release that removes the migration does not cross it', async () => {
    const { shop } = await failAtSecondSite(sites, {});
    shop.fleet.own.till = {};
    await shop.fleet.release({ db: '1', till: 'bad' }, 0);
    await shop.run(3 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['2', '1']);
  });

  test('a release that selects no site does not cross the migration', async () => {
    const { shop } = await failAtSecondSite(sites, {});
    shop.fleet.common = { placement: { labels: { floor: 'misspelt' } } };
    await shop.release('2', '2', 3 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['2', '1']);
  });

  test.each(['abort', 'rollback'])('an operator can still %s', async (action) => {
    const { shop } = await failAtSecondSite(sites, {});
    if (action === 'abort') await shop.fleet.steer('abort', 0);
    else await shop.fleet.send({ type: 'rollbackApplication', name: 'shop' }, 0);
    await shop.run(3 * DEADLINE_SECONDS);
    expect([shop.tills(), haltOf(shop.fleet)]).toEqual([['1', '1'], '']);
    expect(shop.migrated).toEqual(['1', '1', '2', '2']);
    expect(shop.fleet.application.phase).toBe('RUNNING');
  });

  test('a new site gets the release that worked everywhere, and then the fix', async () => {
    const { second, shop } = await failAtSecondSite(sites, {});
    await shop.fleet.join(second.replace(/b$/, 'c'));
    await shop.run(3 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['2', '1', '1']);
    await shop.release('2', '4', 4 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['4', '4', '4']);
  });

  test('a corrected value lets the failed site try again, which ends the halt', async () => {
    const { second, shop } = await failAtSecondSite(sites, {});
    shop.fleet.crashing.clear();
    await shop.fleet.declare(second, { values: { KEY: 'corrected' } });
    await shop.run(3 * DEADLINE_SECONDS);
    expect([shop.tills(), haltOf(shop.fleet)]).toEqual([['2', '2'], '']);
  });
});

test.each(['a b c', 'north/a north/b north/c'])('the halt spares the last of %s', async (sites) => {
  const { shop } = await failAtSecondSite(sites, {});
  expect([shop.tills(), ...shop.schemas.values()]).toEqual([['2', '1', '1'], 2, 2, 1]);
  await shop.release('2', '4', 4 * DEADLINE_SECONDS);
  expect([shop.tills(), ...shop.schemas.values()]).toEqual([['4', '4', '4'], 2, 2, 2]);
});

test('a release that adds the first migration halts too', async () => {
  const shop = await openShop('a b', {});
  const { own } = shop.fleet;
  shop.fleet.own = {};
  await shop.fleet.release('1', 3 * DEADLINE_SECONDS);
  shop.fleet.own = own;
  shop.fleet.crashing.add('b 2 shop-till');
  await shop.release('2', '2', 3 * DEADLINE_SECONDS);
  expect(shop.tills()).toEqual(['2', '1']);
});

test('a value that fails is rolled back, although it repeats the migration', async () => {
  const shop = await openShop('a b', {});
  await shop.run(30);
  shop.fleet.crashing.add('b 1');
  const defaults = { name: 'defaults', labels: {}, spec: { values: { KEY: 'new' } } };
  await shop.send({ type: 'applyResource', kind: 'ValueSet', ...defaults });
  await shop.run(DEADLINE_SECONDS);
  shop.fleet.crashing.clear();
  await shop.run(4 * DEADLINE_SECONDS);
  expect(shop.fleet.running('KEY')).toBe('a:oldold b:oldold');
});

test('an offline site returns to its last good till by itself', async () => {
  const shop = await openShop('a', {});
  shop.isMigrationSlow = true;
  await shop.release('2', 'bad', 3);
  shop.fleet.cutOff('a');
  shop.isMigrationSlow = false;
  await shop.run(DEADLINE_SECONDS);
  expect([shop.tills(), shop.migrated]).toEqual([['1'], ['1', '2']]);
});

test('after a rollback, a new value reaches the till and repeats no migration', async () => {
  const shop = await openShop('a', {});
  await shop.release('2', '2');
  await shop.send({ type: 'rollbackApplication', name: 'shop' });
  await shop.fleet.declare('a', { values: { KEY: 'new' } });
  await shop.run(2 * DEADLINE_SECONDS);
  expect([shop.fleet.running('KEY'), shop.tills()]).toEqual(['a:newnew', ['1']]);
  expect([shop.migrated, shop.fleet.application.phase]).toEqual([['1', '2'], 'RUNNING']);
});

test.each(['root', 'north/a'])(
  'at %s, a rollback skips a migration that differs in a variable',
  async (site) => {
    const shop = await openShop(site, {});
    await shop.fleet.release({ db: '1', migrate: '2', till: '2' }, 0, ['db', 'migrate', 'till']);
    await shop.run();
    await shop.send({ type: 'rollbackApplication', name: 'shop' });
    expect([shop.tills(), shop.migrated]).toEqual([['1'], ['1', '2']]);
  },
);

const PATIENT = { ...CHECKED, update: { provenAfter: '2s', deadline: '5m', maxFailures: 2 } };

describe.each([
  ['root', PATIENT],
  ['a', PATIENT],
  ['a', { ...PATIENT, ...WAVES }],
  ['north/a', { ...PATIENT, ...WAVES }],
])('a fix at %s with %j', (site, common) => {
  test('replaces a release that serves nothing at once', async () => {
    const shop = await openShop(site, common);
    await shop.release('2', 'hangs');
    expect(shop.tills()).toEqual(['hangs']);
    await shop.release('3', '3');
    expect([shop.tills(), shop.schema]).toEqual([['3'], 3]);
  });

  test('replaces a rollback that serves nothing at once', async () => {
    const shop = await openShop(site, common);
    for (const { host } of shop.fleet.world.nodes) {
      const isAnswering = host.isAnswering.bind(host);
      const isOldTill = (id: string) => id.startsWith('shop-till') && shop.tills().includes('1');
      host.isAnswering = (id) => isAnswering(id) && !(isOldTill(id) && shop.schema > 1);
    }
    await shop.release('2', 'bad');
    expect(shop.tills()).toEqual(['1']);
    await shop.release('3', '3');
    expect([shop.tills(), shop.schema]).toEqual([['3'], 3]);
  });

  test('lets a running migration complete first', async () => {
    const shop = await openShop(site, common);
    shop.isMigrationSlow = true;
    await shop.release('2', 'hangs');
    await shop.release('3', '3', 60);
    expect(shop.migrations()).toEqual(['2']);
    shop.isMigrationSlow = false;
    await shop.run();
    expect([shop.tills(), shop.migrated.slice(-2)]).toEqual([['3'], ['2', '3']]);
  });

  test('replaces a migration that has used up its deadline', async () => {
    const shop = await openShop(site, { ...common, update: { deadline: '40s' } });
    shop.isMigrationSlow = true;
    await shop.release('2', '2');
    await shop.release('3', '3', 40);
    expect(shop.migrations()).not.toContain('2');
    shop.isMigrationSlow = false;
    await shop.run(30);
    expect([shop.tills(), shop.schema]).toEqual([['3'], 3]);
  });
});

test.each([PATIENT, { ...PATIENT, ...WAVES }])('--now interrupts a migration', async (common) => {
  const shop = await openShop('a', common);
  shop.isMigrationSlow = true;
  await shop.release('2', '2');
  await shop.release('3', '3');
  await shop.fleet.steer('expedite');
  expect(shop.migrations()).toEqual(['3']);
});
