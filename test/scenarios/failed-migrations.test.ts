/** A till with a fixed port, whose migration fails or rejects a newer schema (ADR 0025). */
import { describe, expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { limits } from '../../src/core/base/limits/limits.ts';
import { CHECKED, DEADLINE_SECONDS, openShop, WAVES } from '../sim/migrating-shop.ts';
import { SHOP } from '../sim/wave-fleet.ts';

const RESTART_SHOP = { type: 'restartApplication', name: 'shop' } as const;
const ROLL_BACK = { type: 'rollbackApplication', name: 'shop' } as const;
const RESTART_TILL = { type: 'restartService', name: 'shop-till' } as const;

describe.each([
  ['root', {}, 'never'],
  ['a', {}, 'never'],
  ['a', {}, 'on-failure'],
  ['north/a', WAVES, 'never'],
])('at %s with %j and the policy %s', (site, common, policy) => {
  async function rollBack() {
    const shop = await openShop(site, common, policy);
    await shop.release('2', 'bad', 25);
    expect([shop.tills(), shop.schema]).toEqual([['1'], 2]);
    if (site !== 'root') await shop.fleet.steer('abort', 5);
    return shop;
  }

  test('after a rollback, the till survives restarts and gets its fix', async () => {
    const shop = await rollBack();
    for (const request of [RESTART_TILL, RESTART_SHOP]) {
      await shop.send(request);
      await shop.run(DEADLINE_SECONDS);
      expect(shop.tills(), request.type).toEqual(['1']);
    }
    await shop.release('3', '3', 2 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['3']);
  });

  test('after a rollback, the till starts after a stop, and gets a release of its own', async () => {
    const shop = await rollBack();
    await shop.send({ type: 'stopApplication', name: 'shop' });
    await shop.send({ type: 'startApplication', name: 'shop' });
    expect(shop.tills()).toEqual(['1']);
    await shop.release('1', '3', 2 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['3']);
  });

  test('a restart whose migration fails brings the till back', async () => {
    const shop = await openShop(site, common, policy);
    for (const host of shop.schemas.keys()) shop.schemas.set(host, 2);
    await shop.send(RESTART_SHOP);
    expect(shop.tills()).toEqual(['1']);
    await shop.release('1', '2', 2 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['2']);
  });

  test('the till keeps serving while its successor could not start', async () => {
    const shop = await openShop(site, common, policy);
    await shop.send({ type: 'stopService', name: 'shop-db' });
    await shop.release('1', '2', 2 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['1']);
    await shop.send({ type: 'startService', name: 'shop-db' });
    expect(shop.tills()).toEqual(['2']);
  });
});

/** The till depends only on its migration, whose database is stopped. */
async function stopDatabaseOfMigration() {
  const shop = await openShop('a', {}, 'never');
  const { own } = shop.fleet;
  own.migrate = { ...own.migrate, dependsOn: [{ service: 'shop-db' }] };
  own.till = { ...own.till, dependsOn: [{ service: 'shop-migrate', condition: 'completed' }] };
  await shop.release('1', '1');
  await shop.send({ type: 'stopService', name: 'shop-db' });
  return shop;
}

test('a till keeps serving while the migration of an earlier release waits', async () => {
  const shop = await stopDatabaseOfMigration();
  await shop.release('2', '1');
  await shop.release('2', '2', 2 * DEADLINE_SECONDS);
  expect(shop.tills()).toEqual(['1']);
  await shop.send({ type: 'startService', name: 'shop-db' });
  expect([shop.tills(), shop.schema]).toEqual([['2'], 2]);
});

test('a till waits for the dependency of its migration, unless the release is urgent', async () => {
  const shop = await stopDatabaseOfMigration();
  await shop.release('2', '2');
  expect(shop.tills()).toEqual(['1']);
  await shop.fleet.steer('expedite');
  expect(shop.tills()).toEqual([]);
  await shop.send({ type: 'startService', name: 'shop-db' });
  expect(shop.tills()).toEqual(['2']);
});

test('a region keeps the migration of each site when the fix follows a rollback', async () => {
  const shop = await openShop('north/a north/b', { update: { maxParallel: 2 } }, 'never');
  // The region resumes only members that were part of the application's first version.
  await shop.send({ type: 'deleteApplication', name: 'shop' });
  await shop.release('1', '1', 30);
  const region = shop.fleet.world.orchestrator('north');
  const listIds = () => shop.fleet.views('parent:shop-migrate', region).map(({ id }) => id);
  const ids = listIds();
  await shop.release('2', 'bad');
  await shop.fleet.release('3', 0, ['db', 'migrate', 'till']);
  await shop.run(2 * DEADLINE_SECONDS);
  expect([shop.tills(), ...shop.schemas.values()]).toEqual([['3', '3'], 3, 3]);
  expect([ids.length, listIds()]).toEqual([2, ids]);
});

describe('a till that is ready, but breaks its database', () => {
  async function releaseHarmfulTill(common: object) {
    const shop = await openShop('a', { ...common, ...CHECKED }, 'never');
    const { own, world } = shop.fleet;
    own.till = { ...own.till, dependsOn: [{ service: 'shop-db', condition: 'healthy' }] };
    await shop.release('1', '1');
    for (const { host } of world.nodes) {
      const isAnswering = host.isAnswering.bind(host);
      host.isAnswering = (id) =>
        isAnswering(id) && !(id.startsWith('shop-db') && shop.tills().includes('2'));
    }
    const { version } = shop.fleet.application;
    await shop.release('1', '2');
    expect(shop.tills()).toEqual(['2']);
    return { shop, version };
  }

  test.each([{}, WAVES])('is replaced by a rollback, with %j', async (common) => {
    const { shop } = await releaseHarmfulTill(common);
    await shop.send({ type: 'rollbackApplication', name: 'shop' });
    expect(shop.tills()).toEqual(['1']);
  });

  test('is replaced by a pin', async () => {
    const { shop, version } = await releaseHarmfulTill(WAVES);
    await shop.send({ type: 'pinSite', ...SHOP, site: 'a', version });
    expect(shop.tills()).toEqual(['1']);
  });

  test('is replaced by a release only with --now', async () => {
    const { shop } = await releaseHarmfulTill({});
    await shop.release('1', '1');
    expect(shop.tills()).toEqual(['2']);
    await shop.fleet.steer('expedite');
    expect(shop.tills()).toEqual(['1']);
  });
});

test("the parent's rollback brings the till back although a dependency is stopped", async () => {
  const shop = await openShop('a', {}, 'never');
  await shop.release('1', '2');
  await shop.send({ type: 'stopService', name: 'shop-migrate' });
  await shop.send({ type: 'rollbackApplication', name: 'shop' });
  expect(shop.tills()).toEqual(['1']);
});

test('a till that was stopped during its trial keeps no later release on trial', async () => {
  const shop = await openShop('a', CHECKED, 'never');
  await shop.release('1', 'hangs', 5);
  await shop.send({ type: 'stopService', name: 'shop-till' });
  await shop.release('2', 'hangs', 3 * DEADLINE_SECONDS);
  expect(shop.fleet.application.versions.at(-1)?.outcome).toBe('worked');
});

test.each([
  ['Application', 'shop'],
  ['Service', 'shop-till'],
] as const)('a stop of the %s does not prove a release that hangs', async (kind, name) => {
  const shop = await openShop('a', CHECKED, 'never');
  await shop.release('2', 'hangs', 5);
  await shop.send({ type: `stop${kind}`, name });
  await shop.send({ type: `start${kind}`, name });
  await shop.run(DEADLINE_SECONDS);
  expect(shop.tills()).toEqual(['1']);
});

test('a stop does not let the till switch before its migration has downloaded', async () => {
  const shop = await openShop('a', {}, 'never');
  for (const { host } of shop.fleet.world.nodes)
    host.download = ({ service, spec }) =>
      service === 'shop-migrate' && spec.env.VERSION === '2'
        ? new Promise(() => {})
        : Promise.resolve();
  await shop.release('2', '2', 2);
  await shop.send({ type: 'stopApplication', name: 'shop' });
  await shop.send({ type: 'startApplication', name: 'shop' });
  expect([shop.tills(), shop.schema]).toEqual([['1'], 1]);
});

describe.each(['b', 'north/b'])('a new box at %s, whose data has the newer schema', (site) => {
  async function joinAfter(till: string) {
    const first = site.replace(/b$/, 'a');
    const shop = await openShop(first, {}, 'never');
    await shop.release('2', till, 25);
    if (till === 'bad') await shop.send(ROLL_BACK);
    await shop.restoreOnNewBox(site, first);
    shop.schemas.set(must(shop.fleet.world.nodes[1], 'the new box').host, 3);
    await shop.run();
    return shop;
  }

  test('starts its till after a rollback, survives restarts and gets the fix', async () => {
    const shop = await joinAfter('bad');
    expect(shop.tills()).toEqual(['1', '1']);
    for (const machine of shop.fleet.world.nodes) machine.cutPower();
    for (const machine of shop.fleet.world.nodes) machine.start();
    await shop.run();
    await shop.send({ type: 'stopApplication', name: 'shop' });
    await shop.send({ type: 'startApplication', name: 'shop' });
    expect(shop.tills()).toEqual(['1', '1']);
    await shop.send(RESTART_SHOP);
    await shop.run(DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['1', '1']);
    await shop.release('3', '3', 2 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['3', '3']);
  });

  test('otherwise keeps waiting for a migration that has failed', async () => {
    expect((await joinAfter('2')).tills()).toEqual(['2']);
  });
});

describe.each(['a', 'north/a'])('a replacement box at %s with the newer schema', (site) => {
  test.each(['halt', 'pin'])(
    'starts the earlier till after a %s, and gets a fix',
    async (cause) => {
      const shop = await openShop(site, WAVES, 'never');
      const { fleet } = shop;
      const { version } = fleet.application;
      await shop.release('2', cause === 'halt' ? 'bad' : '2', 25);
      if (cause === 'pin') await shop.send({ type: 'pinSite', ...SHOP, site, version });
      await shop.restoreOnNewBox(site);
      await shop.run(2 * DEADLINE_SECONDS);
      expect(shop.tills()).toEqual(['1']);
      await shop.release('3', '3', 0);
      if (cause === 'pin') await shop.send({ type: 'unpinSite', ...SHOP, site });
      await shop.run(2 * DEADLINE_SECONDS);
      expect(shop.tills()).toEqual(['3']);
    },
  );
});

test('after a rollback, the till survives more restarts at its site than the history keeps', async () => {
  const shop = await openShop('a', {}, 'never');
  await shop.release('2', 'bad', 25);
  const { world } = shop.fleet;
  for (let restart = 0; restart < limits.serviceVersions + 2; restart++) {
    const request = { ...RESTART_SHOP, name: 'parent:shop' };
    expect(await world.submit(world.orchestrator('a'), request)).toMatchObject({ ok: true });
    await shop.run(8);
    expect(shop.tills(), `restart ${restart}`).toEqual(['1']);
  }
});

test("a replacement box's till survives a release that keeps the earlier migration", async () => {
  const shop = await openShop('a', WAVES, 'never');
  await shop.release('2', 'bad', 25);
  await shop.restoreOnNewBox('a');
  await shop.run(2 * DEADLINE_SECONDS);
  await shop.release('1', '3', 2 * DEADLINE_SECONDS);
  await shop.send({ type: 'stopApplication', name: 'shop' });
  await shop.send({ type: 'startApplication', name: 'shop' });
  expect(shop.tills()).toEqual(['3']);
});

describe('after an aborted release', () => {
  async function replaceBox(valueChanges = 0) {
    const shop = await openShop('a b', WAVES, 'never');
    const { fleet } = shop;
    await shop.release('2', 'bad', 2 * DEADLINE_SECONDS);
    await fleet.steer('abort', 5);
    for (let change = 0; change < valueChanges; change++) {
      await fleet.declare('b', { values: { KEY: `${change}` } });
      await shop.run(2 * DEADLINE_SECONDS);
    }
    await shop.restoreOnNewBox('a');
    await shop.run(2 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['1', '1']);
    return shop;
  }

  test('a replacement box starts its till although the history has dropped the release', async () => {
    await replaceBox(limits.serviceVersions + 1);
  });

  test('a replacement box rolls back a release whose migration fails', async () => {
    const shop = await replaceBox();
    await shop.release('0', '3', 3 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['1', '1']);
  });

  test("a replacement box's till survives a new value during its trial", async () => {
    const shop = await replaceBox();
    await shop.release('1', '3', 2);
    await shop.fleet.declare('a', { values: { KEY: 'new' } });
    await shop.run(5 * DEADLINE_SECONDS);
    expect(shop.tills()).toHaveLength(2);
  });
});

test.each([1, 2])('a new box waits for a migration released after %i rollbacks', async (count) => {
  const shop = await openShop('a', {}, 'never');
  for (let release = 0; release < count; release++) await shop.release('2', 'bad', 45);
  await shop.release('2', '2', 2 * DEADLINE_SECONDS);
  expect(shop.tills()).toEqual(['2']);
  await shop.fleet.replace('a');
  shop.schemas.set(must(shop.fleet.world.nodes.at(-1), 'the new box').host, 3);
  await shop.run(2 * DEADLINE_SECONDS);
  expect(shop.tills()).toEqual([]);
});

test('a new box that is pinned to the newest version waits for its migration', async () => {
  const shop = await openShop('a', WAVES, 'never');
  const { fleet } = shop;
  await shop.send({ type: 'pinSite', ...SHOP, site: 'a', version: fleet.application.version });
  await fleet.replace('a');
  shop.schemas.set(must(fleet.world.nodes.at(-1), 'the new box').host, 2);
  await shop.run(2 * DEADLINE_SECONDS);
  expect(shop.tills()).toEqual([]);
});

test.each([
  ['restart', 1],
  ['restart', 2 * limits.serviceVersions + 2],
  ['release', 1],
])(
  'a box that is replaced after a rollback and a %s (%i times) starts its till',
  async (next, times) => {
    const shop = await openShop('a', {}, 'never');
    await shop.release('2', 'bad', 25);
    await shop.send(ROLL_BACK);
    for (let time = 0; time < times; time++) {
      if (next === 'restart') await shop.send(RESTART_SHOP);
      else await shop.release('1', '3');
      await shop.run(DEADLINE_SECONDS);
    }
    await shop.restoreOnNewBox('a');
    await shop.run(2 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual([next === 'restart' ? '1' : '3']);
  },
);

test('a till that has never worked at its site waits for the migration of its fix', async () => {
  const shop = await openShop('a', WAVES, 'never');
  await shop.release('1', 'bad', 1);
  await shop.fleet.replace('a');
  await shop.run(30);
  const downloads: (() => void)[] = [];
  const { host } = must(shop.fleet.world.nodes.at(-1), 'the new box');
  host.download = async ({ service }) => {
    if (service === 'shop-migrate') await new Promise<void>((resolve) => downloads.push(resolve));
  };
  await shop.release('3', '3', 10);
  expect(shop.tills()).not.toContain('3');
  host.download = () => Promise.resolve();
  for (const finish of downloads) finish();
  await shop.run();
  expect([shop.tills(), shop.schemas.get(host)]).toEqual([['3'], 3]);
});
