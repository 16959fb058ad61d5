/** What a parent sends to a replacement box, and to a site that a person has rolled back. */
import { describe, expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { sealSecret } from '../../src/core/kinds/secret/seal.ts';
import { CodedError } from '../../src/core/model/errors.ts';
import { applicationKind } from '../../src/services/applications/core/kind.ts';
import { siteView } from '../../src/services/sites/core/site-views.ts';
import { cipher } from '../../src/services/values/core/testing/fleet.ts';
import { CHECKED, DEADLINE_SECONDS, openShop, WAVES } from '../sim/migrating-shop.ts';
import { closeWindows, SHOP, WaveFleet } from '../sim/wave-fleet.ts';

const SLOW = { update: { provenAfter: '10s', deadline: '20s', maxFailures: 2 } };

/** The distinct values of `read` while the seconds pass, without the empty ones. */
async function watch(run: (seconds: number) => Promise<void>, seconds: number, read: () => string) {
  const seen: string[] = [];
  for (let step = 0; step < 2 * seconds; step++) {
    await run(0.5);
    if (read() !== '' && read() !== seen.at(-1)) seen.push(read());
  }
  return seen;
}

async function rollBackAt(fleet: WaveFleet, path: string, to?: number): Promise<void> {
  const site = fleet.world.orchestrator(path);
  const context = must(site.driver, path).core.viewContext(site.clock.nowMs());
  const { name } = must(applicationKind.views(context)[0], 'the application');
  const result = await fleet.world.submit(site, { type: 'rollbackApplication', name, to });
  expect(result).toMatchObject({ value: { effect: 'changed' } });
  await fleet.run(20);
}

describe.each([
  ['a', 'b'],
  ['north/a', 'north/b'],
])('waves/last-good-first: a replacement box at %s', (a, b) => {
  const watchFleet = (fleet: WaveFleet, seconds: number) =>
    watch(
      (some) => fleet.run(some),
      seconds,
      () => fleet.versionsAt(a),
    );

  test.each([{}, WAVES])('returns from a bad release without its uplink: %j', async (common) => {
    const fleet = await WaveFleet.start([a], { ...CHECKED, ...SLOW, ...common });
    await fleet.run(15);
    await fleet.release({ db: '1', till: 'hangs' }, 5);
    await fleet.replace(a);
    expect((await watchFleet(fleet, 8)).join()).toMatch(/^(1,)?1 1$/);
    for (let step = 0; step < 120 && !fleet.versionsAt(a).includes('hangs'); step++)
      await fleet.run(0.5);
    expect(fleet.versionsAt(a)).toContain('hangs');
    fleet.cutOff(a);
    await fleet.run(3 * DEADLINE_SECONDS);
    expect(fleet.versionsAt(a)).toBe('1 1');
  });

  test("runs the members of the good release with today's values, then the wanted one", async () => {
    const fleet = await WaveFleet.start([a], SLOW);
    await fleet.run(15);
    await fleet.declare(a, { values: { KEY: 'first' } });
    await fleet.run(40);
    await fleet.release('2', 2, ['db', 'web']);
    await fleet.declare(a, { values: { KEY: 'today' } });
    await fleet.replace(a);
    const read = () =>
      `${fleet.membersAt(a)} ${fleet.versionsAt(a)} ${fleet.running('KEY')}`.trim();
    const seen = await watch((some) => fleet.run(some), 70, read);
    // A region is not sent the values of a removed member.
    const keys = a === 'a' ? 'todaytoday' : '(todayfirst|firsttoday)';
    expect(seen.join(';')).toMatch(new RegExp(`shop-db,shop-till 1 1 ${a}:${keys};`));
    expect(seen.at(-1)).toBe(`shop-db,shop-web 2 2 ${a}:todaytoday`);
    expect(fleet.application.versions.at(-1)?.outcome).toBe('worked');
  });

  test('starts a release that has worked there at once', async () => {
    const fleet = await WaveFleet.start([a], {});
    await fleet.release('2', 20);
    await fleet.replace(a);
    expect((await watchFleet(fleet, 20)).join()).toMatch(/^(2,)?2 2$/);
  });

  test('starts the good release while its window is closed', async () => {
    const fleet = await WaveFleet.start([a], {});
    await closeWindows(fleet, [a], 120);
    await fleet.release('2');
    await fleet.replace(a);
    await fleet.run(40);
    expect([fleet.versionsAt(a), fleet.sitesThatRan('2')]).toEqual(['1 1', []]);
  });

  test('goes on to the wanted release if the good one fails', async () => {
    const fleet = await WaveFleet.start([a], SLOW);
    await fleet.run(15);
    await fleet.release('2', 2);
    fleet.crashing.add(`${a} 1 shop-till`);
    await fleet.replace(a);
    await fleet.run(80);
    expect(fleet.versionsAt(a)).toBe('2 2');
    expect(fleet.application.versions.at(-1)).toMatchObject({ version: 2, outcome: 'worked' });
  });

  test('does not start a release that the root has rolled back', async () => {
    const fleet = await WaveFleet.start([a], {});
    await fleet.release('2', 20);
    fleet.cutOff(a);
    await fleet.send({ type: 'rollbackApplication', name: 'shop' });
    await fleet.replace(a);
    await fleet.run(40);
    expect(fleet.versionsAt(a)).toBe('1 1');
  });

  test('is not given a release whose failure at its site was tolerated', async () => {
    const rollout = { waves: [{ name: 'all', share: '100%', maxFailed: '50%' }] };
    const fleet = await WaveFleet.start([a, b], { rollout });
    fleet.crashing.add(`${a} 2`);
    await fleet.release('2', 40);
    expect([fleet.running(), fleet.view.state]).toEqual([`${a}:11 ${b}:22`, 'complete']);
    fleet.crashing.clear();
    await fleet.replace(a);
    expect((await watchFleet(fleet, 30)).join()).toMatch(/^(1,)?1 1$/);
    await fleet.declare(a, { values: { KEY: 'corrected' } });
    await fleet.run(40);
    expect(fleet.running()).toBe(`${a}:22 ${b}:22`);
  });

  test('keeps the rollback and the halt of a migration, until the fix', async () => {
    const c = a.replace(/a$/, 'c');
    const shop = await openShop(`${a} ${b} ${c}`, {});
    const { fleet } = shop;
    await shop.run(30);
    fleet.crashing.add(`${b} 2 shop-till`);
    await shop.release('2', '2', 3 * DEADLINE_SECONDS);
    await shop.restoreOnNewBox(b);
    expect((await watch(shop.run, 60, () => fleet.versionsAt(b))).join()).not.toContain('2');
    expect([a, b, c].map((one) => fleet.versionsAt(one))).toEqual(['1 2', '1 1', '1 1']);
    expect(fleet.view).toMatchObject({ state: 'halted', reason: expect.stringMatching(/\bb\b/) });
    await shop.release('2', '4', 5 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['4', '4', '4']);
  });

  test.each([
    ['2', ['2']],
    ['hangs', ['hangs', '1']],
  ])('waves/never-behind-the-data: with the till %s, it runs %j', async (till, expected) => {
    const shop = await openShop(a, { ...CHECKED, ...SLOW });
    await shop.run(30);
    await shop.release('2', till, 6);
    expect(shop.schema).toBe(2);
    await shop.restoreOnNewBox(a);
    expect(await watch(shop.run, 90, () => shop.tills().join())).toEqual(expected);
  });
});

describe.each([
  ['a', 'b', {}],
  ['a', 'b', WAVES],
  ['north/a', 'north/b', {}],
  ['north/a', 'north/b', WAVES],
])('waves/rollback-is-wanted: %s beside %s with %j', (a, b, common) => {
  async function rollBack() {
    const fleet = await WaveFleet.start([a, b], common);
    await fleet.declare(a, { values: { KEY: 'first' } });
    await fleet.run(30);
    await fleet.release({ db: '1', till: '2' }, 30);
    await fleet.declare(a, { values: { KEY: 'today' } });
    await fleet.run(30);
    await rollBackAt(fleet, a, 1);
    return fleet;
  }

  function expectRollback(fleet: WaveFleet, key: string): void {
    expect([fleet.versionsAt(a), fleet.versionsAt(b)]).toEqual(['1 1', '1 2']);
    expect(fleet.running('KEY')).toBe(`${a}:${key}${key} ${b}:oldold`);
    const reason = expect.stringContaining('rolled back');
    expect(fleet.site(a)).toMatchObject({ version: 1, reason });
    const { services } = must(siteView(a, fleet.context), a);
    expect(services.find(({ name }) => name === 'shop-till')).toMatchObject({ reason });
    if (a === 'a') expect(fleet.application).toMatchObject({ phase: 'DEGRADED', reason });
  }

  test("has today's values, and outlasts a new value and a new box", async () => {
    const fleet = await rollBack();
    expectRollback(fleet, 'today');
    await fleet.declare(a, { values: { KEY: 'new' } });
    await fleet.run(40);
    expectRollback(fleet, 'new');
    await fleet.replace(a);
    await fleet.run(40);
    expectRollback(fleet, 'new');
    await fleet.release({ db: '3', till: '2' }, 60);
    expect(fleet.running()).toMatch(new RegExp(`^${a}:(32|23) ${b}:(32|23)$`));
    expect([fleet.application.phase, fleet.view.state]).toEqual(['RUNNING', 'complete']);
  });

  test.each(a === 'a' ? ['site', 'root'] : ['site'])('ends with --to at the %s', async (where) => {
    const fleet = await rollBack();
    await fleet.declare(a, { values: { KEY: 'new' } });
    await fleet.run(40);
    if (where === 'site') await rollBackAt(fleet, a, 2);
    else await fleet.send({ type: 'rollbackApplication', name: 'shop', to: 2 });
    await fleet.run(40);
    expect(fleet.versionsAt(a)).toBe('1 2');
    expect(fleet.running('KEY')).toBe(`${a}:newnew ${b}:oldold`);
    expect(fleet.application.phase).toBe('RUNNING');
  });
});

describe.each(['a', 'north/a'])('waves/rollback-is-wanted: at %s', (path) => {
  test('outlasts a value that was changed while the site was offline', async () => {
    const fleet = await WaveFleet.start([path], {});
    await fleet.declare(path, { values: { KEY: 'first' } });
    await fleet.run(20);
    await fleet.release('2', 20);
    fleet.cutOff(path);
    await fleet.run(120);
    await rollBackAt(fleet, path);
    await fleet.declare(path, { values: { KEY: 'new' } });
    await fleet.run(10);
    fleet.reconnect(path);
    await fleet.run(120);
    expect([fleet.running(), fleet.running('KEY')]).toEqual([`${path}:11`, `${path}:newnew`]);
  });

  test.each([{}, { site: path }])('a single service gets a new secret for %j', async (scope) => {
    const fleet = await WaveFleet.start([path], {});
    const { world } = fleet;
    const storeSecret = (TOKEN: string) => {
      const spec = sealSecret('token', { ...scope, data: { TOKEN } }, cipher);
      return fleet.send(
        { type: 'applyResource', kind: 'Secret', name: 'token', labels: {}, spec },
        30,
      );
    };
    const programs = () =>
      world.nodes
        .flatMap(({ host }) => host.running().map((id) => must(host.instances.get(id), id)))
        .filter(({ assignment }) => assignment.service === 'pos')
        .map(({ assignment: { spec } }) => `${spec.env.VERSION} ${spec.sealed?.texts}`);
    await storeSecret('first');
    for (const VERSION of ['1', '2']) {
      const secrets = [{ name: 'token' }];
      await fleet.apply('pos', { replicas: 'per-site', env: { VERSION }, secrets });
      await fleet.run(30);
    }
    await storeSecret('second');
    const name = path === 'a' ? 'parent:pos' : 'parent:pos.2';
    const request = { type: 'rollbackService', name, to: 1 } as const;
    expect(await world.submit(world.orchestrator(path), request)).toMatchObject({ ok: true });
    await fleet.run(30);
    expect(programs()).toEqual([expect.stringMatching(/^1 .*second/)]);
    await storeSecret('third');
    expect(programs()).toEqual([expect.stringMatching(/^1 .*third/)]);
  });
});

describe.each([
  ['b', {}],
  ['north/b', {}],
  ['b', { rollout: { ...WAVES.rollout, onFailure: 'rollback' } }],
])("site/fallback-is-no-retry: a person's rollback at %s with %j", (site, common) => {
  test.each([false, true])(
    'outlasts a later release that fails (offline: %s)',
    async (isOffline) => {
      const fleet = await WaveFleet.start(['a', site], common);
      await fleet.run(15);
      await fleet.release('2', 60);
      await rollBackAt(fleet, site);
      if (isOffline) fleet.cutOff(site);
      await fleet.release({ db: '2', till: 'bad' }, 90);
      if (isOffline) fleet.reconnect(site);
      await fleet.run(60);
      expect([fleet.versionsAt('a'), fleet.versionsAt(site)]).toEqual(['2 2', '1 1']);
      if (site === 'b') await fleet.send({ type: 'rollbackApplication', name: 'shop', to: 2 }, 40);
      else await rollBackAt(fleet, site, 2);
      expect(fleet.versionsAt(site)).toBe('2 2');
    },
  );
});

test.each([{}, WAVES])('a pin after a failure is no rollback at the site: %j', async (common) => {
  const fleet = await WaveFleet.start(['a', 'b'], common);
  await fleet.run(15);
  await fleet.release('2', 60);
  await fleet.release('bad', 60);
  if (fleet.view.state === 'halted') await fleet.steer('abort', 30);
  const pin = { ...SHOP, site: 'b' };
  await fleet.send({ type: 'pinSite', ...pin, version: 1 }, 40);
  expect(fleet.running()).toBe('a:22 b:11');
  await fleet.send({ type: 'unpinSite', ...pin }, 40);
  expect([fleet.running(), fleet.view.state]).toEqual(['a:22 b:22', 'complete']);
});

test('a replacement box does not wait for a good release whose download hangs', async () => {
  const fleet = await WaveFleet.start(['a', 'b'], {});
  await fleet.run(15);
  fleet.cutOff('a');
  await fleet.release('2', 120);
  fleet.reconnect('a');
  await fleet.replace('a');
  for (const { host } of fleet.world.nodes)
    host.download = async ({ spec }) => {
      if (spec.env.VERSION === '1') await new Promise(() => {});
    };
  await fleet.run(4 * DEADLINE_SECONDS);
  expect([fleet.versionsAt('a'), fleet.sitesThatRan('2')]).toEqual(['2 2', ['a', 'b']]);
});

describe.each([
  ['a', 'b', {}],
  ['a', 'b', WAVES],
  ['north/a', 'north/b', {}],
])('a replacement box at %s that waits for its data does not hold up %s: %j', (a, b, common) => {
  test.each([
    ['before', 'completes'],
    ['during', 'completes'],
    ['before', 'crashes'],
  ])('if it arrives %s the release, and its migration %s', async (when, migration) => {
    const c = b.replace(/b$/, 'c');
    const shop = await openShop(`${a} ${b} ${c}`, common);
    const { fleet } = shop;
    await shop.run(30);
    if (when === 'during') await shop.release('2', '2', 1);
    await fleet.replace(a);
    const { host } = must(fleet.world.nodes.at(-1), 'the new box');
    const start = host.start.bind(host);
    host.start = (runtime, request) =>
      request.assignment.spec.volumes.length > 0
        ? Promise.reject(new CodedError('volume_missing', 'shop-db/data'))
        : start(runtime, request);
    if (migration === 'crashes')
      for (const version of ['1', '2']) fleet.crashing.add(`${a} ${version} shop-migrate`);
    await shop.run(10);
    if (when === 'before') await shop.release('2', '2', 0);
    await shop.run(4 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['2', '2']);
    await shop.release('2', '3', 4 * DEADLINE_SECONDS);
    expect(shop.tills()).toEqual(['3', '3']);
    host.start = start;
    fleet.crashing.clear();
    if (migration === 'crashes') await shop.send({ type: 'restartApplication', name: 'shop' });
    await shop.run(150);
    expect(shop.tills()).toEqual(['3', '3', '3']);
  });
});

test("a site's history shows its automatic rollback as working", async () => {
  const fleet = await WaveFleet.start(['a', 'b'], { ...WAVES });
  await fleet.release('bad', 40);
  const site = fleet.world.orchestrator('a');
  const context = must(site.driver, 'a').core.viewContext(site.clock.nowMs());
  expect(applicationKind.views(context)[0]?.versions.slice(-2)).toMatchObject([
    { version: 2, outcome: 'failed' },
    { version: 1, cause: 'failure', outcome: 'worked' },
  ]);
});
