/** A till with a fixed port, whose migration fails or rejects a newer schema (ADR 0151). */
import { describe, expect, test } from 'vitest';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import { WaveFleet } from './wave-fleet.ts';

const DEADLINE_SECONDS = 20;
const RESTART_SHOP = { type: 'restartApplication', name: 'shop' } as const;
const RESTART_TILL = { type: 'restartService', name: 'shop-till' } as const;

async function openShop(site: string, common: object, policy: string) {
  const fleet = await WaveFleet.start([site], common, true);
  const dependsOn = [{ service: 'shop-db' }, { service: 'shop-migrate', condition: 'completed' }];
  fleet.own = {
    migrate: { restart: { policy } },
    till: { dependsOn, ports: [{ name: 'http', hostPort: 8080 }] },
  };
  const programsOf = (service: string) =>
    fleet.world.nodes.flatMap(({ host }) =>
      [...host.instances.values()]
        .filter(
          ({ assignment, id }) => assignment.service === service && host.running().includes(id),
        )
        .map(({ assignment, id }) => ({ host, id, version: assignment.spec.env.VERSION })),
    );
  const shop = {
    fleet,
    schema: 1,
    tills: () => programsOf('shop-till').map(({ version }) => version),
    async run(seconds = 15) {
      for (let step = 0; step < 2 * seconds; step++) {
        await fleet.run(0.5);
        for (const { host, id, version } of programsOf('shop-migrate')) {
          host.exit(id, Number(version) < shop.schema ? 1 : 0);
          shop.schema = Math.max(shop.schema, Number(version));
        }
      }
    },
    async release(migrate: string, till: string, seconds?: number) {
      await fleet.release({ db: '1', migrate, till }, 0, ['db', 'migrate', 'till']);
      await shop.run(seconds);
    },
    async send(request: ClientRequest) {
      await fleet.send(request, 0);
      await shop.run();
    },
  };
  await shop.release('1', '1');
  return shop;
}

const WAVES = { rollout: { waves: [{ name: 'first', share: '50%' }] } };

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
    if (common === WAVES) await shop.fleet.steer('abort', 5);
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
    shop.schema = 2;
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
