/** Versions pass through waves of sites (ADR 0026), in virtual time. */
import { describe, expect, it } from 'vitest';
import { AlertTable } from '../../src/features/alerts/core/alerts.ts';
import { siteView } from '../../src/services/sites/core/site-views.ts';
import { closeWindows, releaseBadVersion, SHOP, WaveFleet } from '../sim/wave-fleet.ts';

const TEST = { name: 'test', sites: 'name=a' };
const APPROVED = { name: 'shops', approval: 'manual' };
const policy = (waves: object[], onFailure = 'halt') => ({ rollout: { waves, onFailure } });
const start = (waves: object[] = [TEST, APPROVED], paths = ['a', 'b', 'c']) =>
  WaveFleet.start(paths, policy(waves));

describe('a working version', () => {
  it('is staged everywhere, and has worked only after the last wave', async () => {
    const fleet = await start();
    expect(fleet.running()).toBe('a:11 b:11 c:11');
    await fleet.release('2', 40);
    expect(fleet.running()).toBe('a:22 b:11 c:11');
    expect(fleet.view.state).toBe('awaiting-approval');
    expect(fleet.site('b')).toMatchObject({ state: 'staged', version: 1 });
    expect(fleet.application).toMatchObject({
      phase: 'UPDATING',
      versions: [{}, { outcome: 'open' }],
    });
    expect(fleet.application.reason).toContain('wave shops needs approval');
    expect(JSON.stringify(fleet.world.orchestrator('b').driver?.core.state)).not.toContain(
      'name=a',
    );
    await fleet.steer('promote', 1);
    await expect(fleet.steer('promote')).rejects.toThrow('no canary or wave');
    await fleet.run(15);
    expect(fleet.running()).toBe('a:22 b:22 c:22');
    expect(fleet.view.state).toBe('complete');
    expect(fleet.application).toMatchObject({
      phase: 'RUNNING',
      versions: [{}, { outcome: 'worked' }],
    });
  });

  it('waves/soak-in-steady-time: soaks through a clock step and a power cut', async () => {
    const fleet = await WaveFleet.start(['a', 'b', 'c'], policy([{ ...TEST, soak: '60s' }]), true);
    await fleet.release('2', 30);
    fleet.root.clock.skewMs += 120_000;
    await fleet.run(5);
    fleet.root.cutPower();
    fleet.root.clock.skewMs += 120_000;
    fleet.root.start();
    await fleet.run(25);
    expect(fleet.view.waves.map(({ state }) => state)).toEqual(['soaking', 'queued']);
    await fleet.run(45);
    expect(fleet.running()).toBe('a:22 b:22 c:22');
  });

  it('waits for an offline site only until its wave has a success', async () => {
    const fleet = await start([{ name: 'test', sites: 'name!=c' }]);
    for (const site of ['a', 'b']) fleet.cutOff(site);
    await fleet.release('2', 60);
    expect(fleet.sitesThatRan('2')).toEqual([]);
    fleet.reconnect('a');
    await fleet.run(60);
    expect(fleet.running()).toBe('a:22 b:11 c:22');
    fleet.reconnect('b');
    await fleet.run(60);
    expect(fleet.running()).toBe('a:22 b:22 c:22');
  });

  it('waves/no-silent-skip: waits at a misspelt selector until it is corrected', async () => {
    const fleet = await start([{ ...TEST, sites: 'nmae=a' }]);
    await fleet.release('2');
    expect(fleet.view.reason).toContain('wave test selects no site to update (nmae=a)');
    expect(fleet.sitesThatRan('2')).toEqual([]);
    fleet.common = policy([TEST, APPROVED]);
    await fleet.release('2');
    expect(fleet.running()).toBe('a:22 b:11 c:11');
  });

  it('waves/released-is-fixed: new labels and a removed policy release no site', async () => {
    const fleet = await start();
    await fleet.release('2');
    const starts = fleet.starts();
    await fleet.declare('b', {}, { name: 'a' });
    fleet.common = {};
    await fleet.release('2');
    expect(fleet.starts()).toBe(starts);
    expect(fleet.view.waves.map(({ sites }) => sites.length)).toEqual([1, 2]);
  });

  it('starts again at the first wave if it supersedes another', async () => {
    const fleet = await start();
    await fleet.release('2');
    fleet.cutOff('c');
    await fleet.run(40);
    await fleet.steer('promote', 2);
    await fleet.release('3');
    fleet.reconnect('c');
    await fleet.run(60);
    expect(fleet.running()).toBe('a:33 b:22 c:11');
    expect(fleet.sitesThatRan('2')).toEqual(['a', 'b']);
  });

  it.each([['b'], ['root'], ['south/b']])(
    'adds and removes members at %s with its wave',
    async (site) => {
      const fleet = await start(undefined, ['a', site]);
      await fleet.release('1', 25, ['db', 'web']);
      expect(fleet.membersAt('a')).toEqual(['shop-db', 'shop-web']);
      expect(fleet.membersAt(site)).toEqual(['shop-db', 'shop-till']);
      await fleet.steer('promote', 25);
      expect(fleet.membersAt(site)).toEqual(['shop-db', 'shop-web']);
      expect(fleet.view.state).toBe('complete');
    },
  );

  it('waves/working-version-first: is not given to a new or a replaced site', async () => {
    const fleet = await start(undefined, ['a', 'b', 'south/c']);
    await fleet.release('1', 15, ['till', 'old']);
    await fleet.steer('promote', 20);
    await fleet.release('2', 15, ['till', 'web']);
    await fleet.replace('b');
    await fleet.replace('south/c');
    await fleet.join('d');
    await fleet.run(60);
    expect(fleet.running()).toBe('a:22 b:11 d:11 south/c:11');
    expect(fleet.sitesThatRan('2')).toEqual(['a']);
    await fleet.steer('promote', 25);
    expect(fleet.running()).toBe('a:22 b:22 d:22 south/c:22');
  });
});

describe('a failing version', () => {
  it('runs only in the first wave', async () => {
    const first = ['s0', 's1'];
    expect(await releaseBadVersion(20, '10%')).toEqual({
      state: 'halted',
      firstWave: first,
      sitesThatRan: first,
    });
  });

  it.each([['small'], ['south/small']])('halts at %s, and resumes without it', async (small) => {
    const fleet = await start([{ name: 'test', sites: 'name!=c' }], ['a', 'south/c', small]);
    fleet.common = { ...fleet.common, resources: { memory: '400Mi' } };
    await fleet.release('2', 40);
    expect(fleet.view.state).toBe('halted');
    expect(fleet.site(small)?.reason).toContain('memory');
    expect(fleet.sitesThatRan('2')).toEqual(['a']);
    await fleet.steer('resume', 20);
    expect(fleet.sitesThatRan('2')).toEqual(['a', 'south/c']);
    expect(fleet.view.state).toBe('complete');
    expect(fleet.application.halted).toBeUndefined();
  });

  it.each([
    ['a', 'online'],
    ['a', 'offline'],
    ['south/a', 'online'],
  ])('is followed by a fix for only one member, with %s %s', async (site, link) => {
    const fleet = await start([TEST], [site, 'b']);
    await fleet.release({ db: '2', till: 'bad' }, 30);
    expect(fleet.view.state).toBe('halted');
    if (link === 'offline') fleet.cutOff(site);
    await fleet.run(link === 'offline' ? 40 : 0);
    await fleet.release('2', 5);
    fleet.reconnect(site);
    await fleet.run(60);
    expect(fleet.view).toMatchObject({ state: 'complete' });
    expect(fleet.running().split(' ')).toEqual([`${site}:22`, 'b:22'].sort());
  });

  it('passes a wave that tolerates its failures', async () => {
    const fleet = await start([{ name: 'test', sites: 'name!=c', maxFailed: '50%' }]);
    fleet.crashing.add('b 2');
    await fleet.release('2', 30);
    expect(fleet.running()).toBe('a:22 b:11 c:22');
    expect(fleet.application.versions.at(-1)?.outcome).toBe('worked');
  });

  it.each([['a'], ['south/a']])('rolls back if it crashes at %s in the soak', async (site) => {
    const fleet = await WaveFleet.start([site, 'z'], policy([{ ...TEST, soak: '1h' }], 'rollback'));
    await fleet.release('2');
    await closeWindows(fleet, [site], 600);
    fleet.crashing.add(`${site} 2`);
    await fleet.run(15);
    expect(fleet.running()).toBe(`${site}:11 z:11`);
    expect(fleet.sitesThatRan('2')).toEqual([site]);
  });

  it('only halts if its rollback is manual', async () => {
    const common = { ...policy([TEST], 'rollback'), update: { rollback: 'manual' } };
    const fleet = await WaveFleet.start(['a', 'b'], common);
    await fleet.release('bad', 30);
    expect(fleet.view).toMatchObject({ state: 'halted', version: 2 });
    await fleet.steer('abort');
    expect(fleet.running()).toBe('a:11 b:11');
  });

  it.each([['a'], ['south/a']])('halts if its download stalls at %s', async (site) => {
    const fleet = await start([TEST], [site, 'b']);
    fleet.world.node(`${site}/box`).host.download = () => new Promise(() => {});
    await fleet.release('2', 30);
    expect(fleet.view).toMatchObject({
      state: 'halted',
      reason: expect.stringContaining('not ready'),
    });
  });

  it('waves/held-with-the-entry: is not activated by a site that returns after the halt', async () => {
    const fleet = await start();
    await fleet.release('2');
    fleet.cutOff('c');
    fleet.crashing.add('b 2');
    await fleet.steer('promote', 60);
    fleet.reconnect('c');
    await fleet.run(60);
    expect(fleet.running()).toBe('a:22 b:11 c:11');
    expect(fleet.site('c')?.state).toBe('staged');
  });

  it('waves/no-shortcut-by-rollback: does not spread through a rollback', async () => {
    const fleet = await start();
    await fleet.release('2');
    await fleet.release('3');
    await fleet.send({ type: 'rollbackApplication', name: 'shop', to: 2 });
    expect(fleet.running()).toBe('a:22 b:11 c:11');
    await fleet.steer('promote');
    await closeWindows(fleet, ['a', 'b', 'c'], 600);
    await fleet.send({ type: 'rollbackApplication', name: 'shop', to: 1 });
    expect(fleet.running()).toBe('a:11 b:11 c:11');
  });
});

it('raises an alert for a halt', async () => {
  const fleet = await start([TEST], ['a']);
  fleet.world.node('a/box').host.download = () => new Promise(() => {});
  await fleet.release('2', 160);
  expect(JSON.stringify(fleet.context.state.part(AlertTable))).toContain('the rollout is halted');
});

describe('values', () => {
  const NEW = { values: { KEY: 'new' } };

  it('of one site wait for no wave', async () => {
    const fleet = await start([{ ...TEST, soak: '1h' }, APPROVED]);
    for (const site of ['a', 'c']) {
      await fleet.declare(site, NEW);
      await fleet.run(15);
    }
    expect(fleet.running('KEY')).toBe('a:newnew b:oldold c:newnew');
  });

  it('reach a held site without the new program, and keep the progress', async () => {
    const fleet = await start([{ ...TEST, soak: '1h' }, APPROVED]);
    await fleet.release('2');
    await fleet.steer('promote', 1);
    for (const site of ['a', 'c']) await fleet.declare(site, NEW);
    await fleet.run(15);
    expect(fleet.running('KEY')).toBe('a:newnew b:oldold c:newnew');
    expect(fleet.sitesThatRan('2')).toEqual(['a']);
    await fleet.steer('promote');
    expect(fleet.running()).toBe('a:22 b:22 c:22');
  });

  it('reach a pinned site', async () => {
    const fleet = await start([TEST]);
    await fleet.send({ type: 'pinSite', ...SHOP, site: 'b', version: 1 }, 0);
    await fleet.release('2', 20);
    await fleet.declare('b', NEW);
    await fleet.run(15);
    expect(fleet.running('KEY')).toBe('a:oldold b:newnew c:oldold');
    expect(fleet.running()).toBe('a:22 b:11 c:22');
  });
});

describe.each([
  ['waves', policy([TEST])],
  ['no waves', {}],
])('a pin with %s', (_, common) => {
  it.each([['b'], ['root'], ['south/b']])('keeps %s on its version', async (site) => {
    const fleet = await WaveFleet.start(['a', site, 'south/c'], common);
    await fleet.send({ type: 'pinSite', ...SHOP, site, version: 1 }, 0);
    await fleet.release('2', 25);
    await fleet.release('3', 30, ['db', 'web']);
    expect(fleet.running()).toBe(`a:33 ${site}:11 south/c:33`);
    expect(fleet.site(site)).toMatchObject({ state: 'pinned', version: 1 });
    expect(fleet.view.state).toBe('complete');
    expect(siteView(site, fleet.context)?.pins).toEqual([{ ...SHOP, version: 1 }]);
    await fleet.send({ type: 'unpinSite', ...SHOP, site });
    expect(fleet.running()).toBe(`a:33 ${site}:33 south/c:33`);
  });

  it.each([['b'], ['root'], ['south/b']])(
    'returns %s to an earlier version at once',
    async (site) => {
      const fleet = await WaveFleet.start(['a', site], common);
      await fleet.release('2', 30, ['db', 'till', 'web']);
      await closeWindows(fleet, [site], 600);
      await fleet.send({ type: 'pinSite', ...SHOP, site, version: 1 });
      expect(fleet.running()).toBe(`a:222 ${site}:11`);
      expect(fleet.application.reason).toContain('pinned');
    },
  );
});

it('treats sites below a region, region nodes and root nodes individually', async () => {
  const waves = [
    TEST,
    { name: 'hubs', sites: 'name in (south,root)', approval: 'manual' },
    APPROVED,
  ];
  const fleet = await start(waves, ['root', 'south', 'south/a', 'south/b']);
  await fleet.release('2', 30);
  expect(fleet.sitesThatRan('2')).toEqual(['south/a']);
  await fleet.steer('promote', 30);
  expect(fleet.sitesThatRan('2')).toEqual(['root', 'south', 'south/a']);
  await fleet.steer('promote');
  expect(fleet.running()).toBe('root:22 south/a:22 south/b:22 south:22');
  expect(fleet.view.state).toBe('complete');
});

describe('maintenance windows', () => {
  it('without waves: one site proves the version, and then all others get it', async () => {
    const fleet = await WaveFleet.start(['a', 'b', 'c', 'd'], {});
    await closeWindows(fleet, ['a', 'b', 'c', 'd'], 600);
    await fleet.release('2', 40);
    const sites = (wanted: string) =>
      fleet.view.waves[0]?.sites.flatMap(({ name, state }) => (state === wanted ? name : [])) ?? [];
    expect(sites('queued')).toHaveLength(3);
    expect(fleet.application).toMatchObject({ phase: 'UPDATING', version: 2 });
    await closeWindows(fleet, sites('staged'), -1);
    await fleet.run(20);
    expect(sites('staged')).toHaveLength(3);
    expect(fleet.application.versions.at(-1)?.outcome).toBe('open');
    await fleet.steer('pause', 2);
    await closeWindows(fleet, sites('staged'), -1);
    await fleet.run(15);
    expect(fleet.sitesThatRan('2')).toHaveLength(1);
    await fleet.steer('resume');
    expect(fleet.running()).toBe('a:22 b:22 c:22 d:22');
  });

  it('are skipped by an urgent version, unlike waves, and only by that version', async () => {
    const fleet = await start();
    await closeWindows(fleet, ['a', 'b', 'c'], 600);
    await fleet.release('2', 30);
    expect(fleet.site('a')).toMatchObject({ state: 'staged', untilMs: expect.any(Number) });
    await fleet.steer('expedite');
    await fleet.release('3');
    expect(fleet.running()).toBe('a:22 b:11 c:11');
  });
});

it('resumes a halted rollout without waves', async () => {
  const update = { rollback: 'manual', provenAfter: '2s', maxFailures: 2 };
  const fleet = await WaveFleet.start(['a', 'b', 'c'], { update });
  for (const site of ['a', 'b', 'c']) fleet.crashing.add(`${site} 2`);
  await fleet.release('2');
  expect(fleet.view.state).toBe('halted');
  fleet.crashing.clear();
  fleet.crashing.add(`${fleet.sitesThatRan('2').join()} 2`);
  await fleet.steer('resume', 30);
  expect(fleet.sitesThatRan('2')).toEqual(['a', 'b', 'c']);
  expect(fleet.view.state).toBe('complete');
});
