/** What the list of sites, a rollout, `--wait` and the alerts say about the same fleet. */
import { expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { noticesOf } from '../../src/core/model/views/notices.ts';
import { AlertTable } from '../../src/features/alerts/core/alerts.ts';
import { hasCauseEnded } from '../../src/features/alerts/core/causes.ts';
import { siteView } from '../../src/services/sites/core/site-views.ts';
import { findSkippedInRollout } from '../../src/services/waves/cli/rollout-progress.ts';
import { SHOP, WaveFleet } from '../sim/wave-fleet.ts';

const siteOf = (fleet: WaveFleet, path: string) => must(siteView(path, fleet.context), path);
const skippedIn = (fleet: WaveFleet) =>
  findSkippedInRollout(fleet.view).map(({ name, state }) => `${name} ${state}`);
const alertsOf = (fleet: WaveFleet) => [...fleet.context.state.part(AlertTable).problems.values()];

test('sites/wanted-without-instance: a site that cannot run the application is not healthy', async () => {
  const fleet = await WaveFleet.start(['a', 'small'], { resources: { memory: '768Mi' } });
  expect(fleet.running()).toBe('a:11');
  expect(siteOf(fleet, 'small')).toMatchObject({
    health: 'degraded',
    reason: expect.stringMatching(/^shop: .*memory/),
    releases: [{ name: 'shop', state: 'blocked', wanted: 1, running: null }],
  });
  expect(fleet.view.reason).toBe('1 of 2 sites run this version');
  expect(skippedIn(fleet)).toEqual(['small skipped']);
  expect(fleet.application).toMatchObject({
    phase: 'DEGRADED',
    reason: expect.stringMatching(/^small: .*memory/),
    sites: { ready: 1, wanted: 2 },
  });

  fleet.common = {};
  await fleet.release('2', 30);
  expect(siteOf(fleet, 'small')).toMatchObject({ health: 'healthy', releases: [{ running: 2 }] });
  expect(skippedIn(fleet)).toEqual([]);
});

test('a site that a release no longer selects is idle, and the release does not wait for it', async () => {
  const fleet = await WaveFleet.start(['a', 'upstairs'], {});
  fleet.common = { placement: { labels: { floor: '0' } } };
  await fleet.release('2', 30);
  expect(siteOf(fleet, 'upstairs')).toMatchObject({ health: 'idle', releases: [] });
  expect(skippedIn(fleet)).toEqual([]);
});

test('offline and pinned sites, and a pinned root, lack the release', async () => {
  const fleet = await WaveFleet.start(['root', 'a', 'b', 'south/c'], {});
  for (const site of ['root', 'south/c'])
    await fleet.send({ type: 'pinSite', ...SHOP, site, version: 1 }, 3);
  expect(skippedIn(fleet)).toEqual([]);
  fleet.cutOff('b');
  await fleet.release('2', 60);
  expect(skippedIn(fleet)).toEqual(['b offline', 'root pinned', 'south/c pinned']);
  expect(['a', 'b', 'root', 'south/c'].map((path) => siteOf(fleet, path))).toMatchObject([
    { health: 'healthy', releases: [{ state: 'present', wanted: 2, running: 2 }] },
    { health: 'unknown', releases: [{ state: 'unknown', wanted: 2, running: 1 }] },
    { health: 'healthy', releases: [{ state: 'pinned', wanted: 1, running: 1 }] },
    { health: 'healthy', releases: [{ state: 'pinned', wanted: 1, running: 1 }] },
  ]);
});

test('a new site degrades nothing, and is healthy only once it runs the release', async () => {
  const fleet = await WaveFleet.start(['a'], {});
  await fleet.join('b');
  const seen = new Set<string>();
  for (let step = 0; step < 24; step++) {
    seen.add(fleet.application.phase).add(`${siteOf(fleet, 'b').health} ${fleet.versionsAt('b')}`);
    await fleet.run(0.25);
  }
  expect([...seen].filter((one) => /degraded|failed|idle/i.test(one))).toEqual([]);
  expect([...seen].filter((one) => one.startsWith('healthy'))).toEqual(['healthy 1 1']);
});

test("a person's rollback at one site is neither a halt nor a pin", async () => {
  const fleet = await WaveFleet.start(['a', 'b'], {});
  await fleet.release('2', 30);
  const site = must(
    fleet.world.clusters.find(({ name }) => name === 'a'),
    'a',
  );
  await fleet.world.submit(site, { type: 'rollbackApplication', name: 'parent:shop' });
  await fleet.run(20);
  expect(fleet.view).toMatchObject({ state: 'complete', reason: '1 of 2 sites run this version' });
  expect(fleet.application.halted).toBeUndefined();
  expect(skippedIn(fleet)).toEqual(['a rolled-back']);
  expect(siteOf(fleet, 'a').releases).toMatchObject([{ wanted: 1, running: 1 }]);
});

test('a wave that needs approval is a notice until it is approved', async () => {
  const waves = [
    { name: 'test', sites: 'name=a' },
    { name: 'rest', approval: 'manual' },
  ];
  const fleet = await WaveFleet.start(['a', 'b'], { rollout: { waves } });
  await fleet.release('2');
  expect(noticesOf(fleet.services)?.[0]?.text).toContain('tendril rollout promote shop');
  await fleet.steer('promote');
  expect(noticesOf(fleet.services)).toBeUndefined();
});

test('a failing till has one alert, which outlasts the replacement of its box', async () => {
  const update = { provenAfter: '2s', deadline: '20s', maxFailures: 2, rollback: 'manual' };
  const fleet = await WaveFleet.start(['a'], { update });
  fleet.crashing.add('a 2 shop-till');
  await fleet.release('2', 200);
  const describe = () => alertsOf(fleet).map(({ name, type }) => `${type} ${name}`);
  expect(describe()).toEqual(['ServiceDown shop-till']);
  await fleet.replace('a');
  for (let step = 0; step < 10; step++) {
    await fleet.run(10);
    expect(describe()).toEqual(['ServiceDown shop-till']);
  }
}, 60_000);

test('an outage is no longer listed once the site is back, although its alert waits', async () => {
  const fleet = await WaveFleet.start(['a'], {});
  fleet.cutOff('a');
  await fleet.world.run(330_000);
  const haveEnded = () => alertsOf(fleet).map((one) => hasCauseEnded(one, fleet.context));
  expect(haveEnded()).toEqual([false]);
  fleet.reconnect('a');
  await fleet.world.until(() => siteOf(fleet, 'a').state === 'online', 120_000, 'a is back');
  expect(haveEnded()).toEqual([true]);
});

test('a declared site that has not joined lacks the release, if the release selects it', async () => {
  const fleet = await WaveFleet.start(['a', 'south/b'], {});
  for (const path of ['new', 'south/new']) await fleet.declare(path);
  await fleet.run(3);
  expect(skippedIn(fleet)).toEqual(['new offline', 'south/new offline']);
  expect(fleet.site('new')?.reason).toBe('the site has not joined');
  expect(fleet.view).toMatchObject({ state: 'complete', reason: '2 of 4 sites run this version' });
  expect(fleet.application).toMatchObject({ phase: 'RUNNING', sites: { ready: 2, wanted: 4 } });
  fleet.common = { placement: { site: 'south' } };
  await fleet.release('2', 30);
  expect(skippedIn(fleet)).toEqual(['south/new offline']);
});

test('sites that are pinned to the wanted release run it', async () => {
  const fleet = await WaveFleet.start(['a', 'b'], {});
  await fleet.release('2', 30);
  for (const site of ['a', 'b']) await fleet.send({ type: 'pinSite', ...SHOP, site, version: 1 });
  expect(fleet.view.reason).toBe('0 of 2 sites run this version');
  await fleet.send({ type: 'rollbackApplication', name: 'shop' });
  expect(fleet.view).toMatchObject({ version: 1, reason: '2 of 2 sites run this version' });
  expect(skippedIn(fleet)).toEqual([]);
});

test('a removed member still runs at a pinned site', async () => {
  const fleet = await WaveFleet.start(['a', 'b'], {});
  await fleet.send({ type: 'pinSite', ...SHOP, site: 'b', version: 1 }, 3);
  await fleet.release('2', 30, ['db']);
  expect(fleet.services[1]).toMatchObject({
    phase: 'RUNNING',
    reason: expect.stringMatching(/but b is pinned$/),
  });
  expect(fleet.application.phase).toBe('RUNNING');
});

test('a failure blames no healthy member, and its alert is not listed after the fix', async () => {
  const fleet = await WaveFleet.start(['a'], {});
  await fleet.release({ db: '2', till: 'bad' }, 60);
  const haveEnded = () => new Set(alertsOf(fleet).map((one) => hasCauseEnded(one, fleet.context)));
  expect(haveEnded()).toEqual(new Set([false]));
  await fleet.release('3', 15);
  expect(haveEnded()).toEqual(new Set([true]));

  fleet.common = { rollout: { waves: [{ name: 'all' }] } };
  await fleet.release({ db: '4', till: 'bad' }, 40);
  for (const { reason } of [fleet.application, siteOf(fleet, 'a')]) {
    expect(reason).toContain('shop-till');
    expect(reason).not.toMatch(/^shop-db: /);
  }
}, 60_000);

test('a site that lacks a value is skipped at once, and named once', async () => {
  for (const paths of [['a'], ['a', 'b']]) {
    const fleet = await WaveFleet.start(paths, {});
    for (const path of paths) await fleet.declare(path, { values: { VAT: '19' } });
    fleet.common = { env: { VAT: `\${site.values.VAT}` } };
    await fleet.release('2', 30);
    await fleet.declare('a');
    await fleet.run(8);
    expect(fleet.services.map(({ skipped }) => skipped?.count)).toEqual([1, 1]);
    expect(fleet.site('a')).toMatchObject({
      state: 'skipped',
      reason: expect.stringMatching(/^lacks/),
    });
  }
}, 60_000);

test('the root shows the failure of a release that it has replaced before the verdict', async () => {
  const fleet = await WaveFleet.start(['a'], {});
  fleet.common = { update: { provenAfter: '2s', deadline: '20s', maxFailures: 4 } };
  await fleet.release({ db: '1', till: 'bad' }, 2);
  fleet.cutOff('a');
  await fleet.release('3', 60);
  fleet.reconnect('a');
  await fleet.run(90);
  expect(fleet.running()).toBe('a:33');
  expect(fleet.application.versions.slice(1)).toMatchObject([
    { version: 2, outcome: 'failed', reason: expect.stringMatching(/^a: shop-till/) },
    { version: 3, outcome: 'worked' },
  ]);
}, 60_000);
